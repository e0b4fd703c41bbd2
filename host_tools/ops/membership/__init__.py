"""Changes a running cluster's members and its key, without losing its majority."""
