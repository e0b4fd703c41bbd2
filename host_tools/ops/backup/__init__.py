"""Exports and imports a cluster's keys, and reads them from the flash of a lost cluster."""
