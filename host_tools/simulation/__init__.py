"""Runs a whole cluster in one process, in virtual time: unchanged firmware, apps and clients.

One seed decides everything that is left to chance, so a run can be repeated exactly.
"""

from host_tools.simulation.board import Board
from host_tools.simulation.cluster import Simulation

__all__ = ["Board", "Simulation"]
