"""Builds the firmware for a kind of board and the features that its app uses."""
