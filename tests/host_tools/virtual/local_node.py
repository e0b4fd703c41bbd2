"""Runs a project's app on a local node."""

import sys
from contextlib import ExitStack

from tests.support.processes.node_process import Process
from tests.support.project import projects


def local(stack, folder, id, interpreter, *options, **environment):
    command = [sys.executable, "-m", "host_tools.cli", "node", "--id", str(id), *options]
    command += ["--cluster", folder / "cluster.toml", "--interpreter", interpreter]
    node = Process(command, environment=environment)
    stack.callback(node.end)
    return node


def lines_of(folder, app, interpreter, *options, **environment):
    """What the app prints before its node runs, three hours east of Greenwich."""
    projects.make(folder, app, 1, apps__dht="OWN = True")
    options = "--app", folder / "apps" / "mine.py", *options
    with ExitStack() as stack:
        node = local(stack, folder, 1, interpreter, *options, TZ="EAST-3", **environment)
        node.until(lambda: node.events("leader"))
        return projects.printed(node.lines)
