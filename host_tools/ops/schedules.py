"""A schedule's record, for the product simulator. It is defined in client/schedules.py."""

from host_tools.client.schedules import DONE, PREFIX, RUNNING, Record, record, requesting

__all__ = ["DONE", "PREFIX", "RUNNING", "Record", "record", "requesting"]
