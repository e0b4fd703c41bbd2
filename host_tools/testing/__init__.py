"""Test a project's apps on simulated boards, in virtual time (manual/desk.md).

with Project("cluster.toml") as project:
    (first,) = project.wait_for(lambda: project.driving(26))
    first.cut_power()
    project.wait_for(lambda: project.driving(26), seconds=30)
"""

from host_tools.testing.board import Board
from host_tools.testing.findings import Finding
from host_tools.testing.project import Project
from host_tools.testing.runs import Run

__all__ = ["Board", "Finding", "Project", "Run"]
