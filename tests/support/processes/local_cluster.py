"""A cluster of local processes, with raftctl and a client for it."""

from functools import cached_property

from click.testing import CliRunner

from host_tools.cli import main
from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.support.waiting import PATIENCE_S, until


class LocalCluster:
    """A context manager that leaves no node running.

    `lines` has what the nodes printed, as (node, line), and `outputs` what raftctl printed.
    """

    def __init__(self, cluster, interpreter=CPYTHON, timeout_s=PATIENCE_S):
        self.timeout_s = timeout_s
        self.cluster = cluster
        self.file = cluster.path
        self.lines = []
        self.outputs = []
        self.processes = Processes(cluster, interpreter, lambda *line: self.lines.append(line))

    def __enter__(self):
        return self

    def __exit__(self, *exc_info):
        with self.processes:
            self.close_client()

    @cached_property
    def client(self):
        return Client(self.file, self.timeout_s)

    def close_client(self):
        """The next use of `client` opens another."""
        if "client" in vars(self):
            self.client.close()
            del self.client

    def start_all(self):
        for node in self.cluster.nodes:
            self.processes.start(node)

    def raftctl(self, *arguments, file=None):
        result = CliRunner().invoke(main, [*arguments, "--cluster", str(file or self.file)])
        self.outputs.append(result.output)
        return result

    def done(self, *arguments, file=None):
        """Run a command that must succeed, and return its output."""
        result = self.raftctl(*arguments, file=file)
        assert result.exit_code == 0, (result.output, self.lines[-20:])
        return result.stdout

    def until_members(self, condition):
        """Wait until a leader reports a membership that meets the condition, and return it."""
        members = None

        def is_met():
            nonlocal members
            members = self.client.members()
            return members.leader and condition(members)

        until(is_met, lambda: members)
        return members

    def has_said(self, node, words):
        return any(n == node and f" {words} " in f"{line} " for n, line in self.lines)

    def wait_for(self, node, words):
        until(lambda: self.has_said(node, words), lambda: self.lines[-20:])
