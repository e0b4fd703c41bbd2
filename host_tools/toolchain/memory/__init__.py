"""What an app costs in a board's heap, and whether it fits."""
