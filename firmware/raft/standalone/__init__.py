"""Runs an app's node without board/ and raftctl (manual/library.md). Start at standalone.py."""
