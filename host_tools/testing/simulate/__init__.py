"""`raftctl simulate`: random faults for a project's apps. Start reading at schedule.py."""
