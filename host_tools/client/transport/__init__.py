"""Sends requests to nodes, repeats them, and reads the replies."""
