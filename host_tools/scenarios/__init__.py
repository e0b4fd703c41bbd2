"""Test the shipped Raft core in virtual time, under CPython or MicroPython (manual/raft.md)."""

from host_tools.scenarios.plain import PlainRaft
from host_tools.scenarios.properties import Violation
from host_tools.scenarios.scenario import Scenario

__all__ = ["PlainRaft", "Scenario", "Violation"]
