"""Parses what boards print, and puts it into sentences."""
