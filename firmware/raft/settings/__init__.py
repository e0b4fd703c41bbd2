"""Settings that an app declares (SETTINGS.md)."""
