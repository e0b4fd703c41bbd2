"""Runs an app from its source, as the main program, when a desk node imports this module.

A board imports the compiled app instead (host_tools/toolchain/apps/app.py).
"""

import sys

from host_tools.local.runtime import desk
from host_tools.virtual import config, system
from raft.program import Node


class Namespace:
    """Stands for the app's module, which other modules may import: MicroPython can't make one."""

    def __init__(self, variables) -> None:
        self._variables = variables

    def __getattr__(self, name: str):
        if name not in self._variables:
            raise AttributeError(name)
        return self._variables[name]


def main() -> None:
    settings = Node.deployed_on.config
    folder, module = settings["desk"]["apps"], "apps." + settings["app"]["name"]
    path = folder + "/" + settings["desk"]["main"]
    hardware = settings["desk"]["hardware"]
    if sys.implementation.name == "micropython":
        for name, own in desk.app_modules().items():
            sys.modules[name] = sys.modules["u" + name] = own
    else:
        from host_tools.virtual import dialect

        dialect.install([folder, folder + "/lib"], desk.chip.schedule)
        if not desk.chip.is_computer:
            dialect.explain_missing_modules()
        dialect.give_apps(folder, hardware, desk.app_modules(), not desk.chip.is_computer)
    if settings["desk"].get("spectator"):
        from host_tools.local.runtime.spectator import Spectator

        Node.deployed_on = Spectator(Node.deployed_on, settings["desk"]["boards_jobs"])
    system.umask(config.umask)
    desk.begin(hardware)
    with open(path, "rb") as file:
        source = file.read().lstrip(b"\xef\xbb\xbf")
    # As on a board, relative imports need the name of a module in a package.
    is_relative = any(line.lstrip().startswith(b"from .") for line in source.split(b"\n"))
    variables = {"__name__": module if is_relative else "__main__", "__file__": path}
    sys.modules[module] = Namespace(variables)  # type: ignore[assignment]
    exec(desk.compiled(path), variables)


main()
