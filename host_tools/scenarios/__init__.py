"""Test the shipped Raft core in virtual time, under CPython or MicroPython (how-it-works.md)."""

# The ends of long chains of imports come first: deeply nested imports overflow MicroPython's stack.
import raft.consensus.leader
import raft.storage.log
import raft.storage.store  # noqa: F401

# isort: split
from host_tools.scenarios.plain import PlainRaft
from host_tools.scenarios.properties import Violation
from host_tools.scenarios.scenario import Scenario

__all__ = ["PlainRaft", "Scenario", "Violation"]
