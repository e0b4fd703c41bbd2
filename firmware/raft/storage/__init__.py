"""The log in flash, and its snapshots. store.py writes them, and log.py is the core's view."""
