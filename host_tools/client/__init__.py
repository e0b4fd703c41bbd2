"""The network client of a cluster. The names here are stable; so is `host_tools.aio`."""

from host_tools.client.operations import Copy
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.schedules import Job, Run
from host_tools.client.sync import Client, ClusterError, Gone, NotCommitted, Refused, Unknown
from host_tools.client.watch import Watch
from host_tools.config.cluster import Member

__all__ = [
    "Client", "ClusterError", "Copy", "Gone", "Job", "Member", "Membership", "NotCommitted",
    "Refused", "Run", "Unknown", "Watch",
]  # fmt: skip
