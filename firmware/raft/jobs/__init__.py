"""Jobs that one board does at a time: their locks' helpers, schedules and the time of day."""
