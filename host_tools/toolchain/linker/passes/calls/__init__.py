"""The passes that bring a function to its callers, or shorten its calls."""
