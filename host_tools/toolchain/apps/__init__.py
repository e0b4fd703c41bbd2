"""Collects an app's files, follows its imports, and compiles it."""
