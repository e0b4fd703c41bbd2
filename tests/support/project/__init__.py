"""Users' projects for tests."""
