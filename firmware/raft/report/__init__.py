"""What a node reports about itself: its status on request, and its events."""
