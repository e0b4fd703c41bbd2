"""What the members agree on besides the state: their capacities, their versions and the epoch."""
