"""Whether an app and the store fit into each board of a cluster."""
