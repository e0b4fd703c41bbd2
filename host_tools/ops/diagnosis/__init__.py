"""Whether a cluster is healthy, and what to do if it isn't. Start reading at survey.py."""
