"""Finds out what may refer to what, for the passes. Nothing here makes a program smaller."""
