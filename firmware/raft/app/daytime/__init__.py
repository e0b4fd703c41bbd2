"""The time of day: how boards get it and share it, and the calendar."""
