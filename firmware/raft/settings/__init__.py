"""Settings that an app declares (manual/settings.md)."""
