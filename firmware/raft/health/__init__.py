"""Whether a cluster is healthy: survey.py collects the statuses, and verdict.py judges them."""
