"""Decides whether a new version works: judge.py applies the rule of regressions.py."""
