"""Jobs that run at set times or intervals (manual/jobs-design.md)."""
