"""Nodes as processes whose environment can ask for faults.

    python -m tests.support.processes.faulty_process node --id 1 --cluster cluster.toml

is `raftctl node`, except that it runs faulty_run.py.
"""

from pathlib import Path

from host_tools import cli
from host_tools.local import launcher
from host_tools.local.supervisor import Processes

RUN = Path(__file__).resolve().with_name("faulty_run.py")


class FaultyProcesses(Processes):
    def command(self, node):
        return [__name__ if word == cli.__name__ else word for word in super().command(node)]


if __name__ == "__main__":
    launcher.RUN = RUN
    cli.main()
