"""Deploys by USB. preparation.py and install.py flash MicroPython first, for `up`."""
