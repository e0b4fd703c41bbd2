"""What is behind the methods of an app's node (raft/program.py). Apps don't import it."""
