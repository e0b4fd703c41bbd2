"""Keeps the logs of different foundings apart (manual/protocol.md, "Foundings")."""
