"""Clients for tests, and fake nodes for them."""
