"""What the driver (raft/node.py) does beside consensus: it serves clients."""
