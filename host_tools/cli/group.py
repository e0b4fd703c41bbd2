"""The command `raftctl`.

Imports take most of a short command's time. So this module loads the client and a command's module
only when that command runs, and the help loads neither.
"""

import atexit
import gc
import keyword
import re
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from importlib import import_module
from pathlib import Path
from typing import Any

import click

from host_tools import compat, garbage
from host_tools.cli import make_advice, waiting
from host_tools.cli.examples import epilog

# Section of the help, command -> its module in commands/
SECTIONS = {
    "First steps": {
        "demo": "demo",
        "init": "init",
        "view": "view",
        "firmware": "firmware",
        "up": "up",
        "status": "status",
        "manual": "manual",
    },
    "Apps": {
        "deploy": "up",
        "simulate": "simulate",
        "logs": "logs",
        "jobs": "jobs",
        "settings": "settings",
        "readings": "readings",
        "time": "clock",
    },
    "Members": {
        "members": "members",
        "add": "members",
        "remove": "members",
        "replace": "members",
        "promote": "members",
        "transfer": "transfer",
        "recover": "recover",
    },
    "Keys and values": {
        "put": "values",
        "get": "values",
        "delete": "values",
        "cas": "values",
        "keys": "values",
        "watch": "values",
        "count": "count",
        "lock": "lock",
        "export": "backup",
        "import": "backup",
        "salvage": "salvage",
    },
    "Home Assistant": {"bridge": "bridge"},
    "Security": {"key": "key", "credential": "credential"},
    "Boards": {
        "boards": "boards",
        "flash": "flash",
        "monitor": "monitor",
        "doctor": "doctor",
        "selftest": "selftest",
        "repl": "repl",
        "erase": "erase",
    },
    "This computer": {"node": "node", "micropython": "micropython"},
}
COMMANDS = {name: module for section in SECTIONS.values() for name, module in section.items()}
EXIT_STATUSES = """\b
Exit status:
  0  success: any write is committed
  1  negative result: no such key, cas found another value, or a check such
     as doctor or simulate found a problem
  2  invalid command line or configuration, port in use, request refused,
     or deployment failed
  3  not committed, no effect: no reply, or no majority
  4  outcome unknown: it may have taken effect, or still may
"""


class Commands(click.Group):
    """Knows where each command is."""

    def main(self, *args: Any, **options: Any) -> Any:
        atexit.register(gc.freeze)  # Collections at the exit took a quarter of a short command.
        compat.prepare_streams()
        # On Windows, click would expand *, ~ and %NAME% in keys and values, even quoted ones.
        options.setdefault("windows_expand_args", False)
        with (
            waiting.shown(sys.argv[1:]),
            make_advice.spelling(sys.argv[1:]),
            _exiting_at_sigterm(),
            garbage.collected_seldom(),
        ):
            return super().main(*args, **options)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, name: str) -> click.Command | None:
        return _command(name) if name in COMMANDS else None

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, COMMANDS))
        left = formatter.width - width - 4  # two columns before the name, two behind it
        for section, names in SECTIONS.items():
            rows = [(name.ljust(width), _outline(name).get_short_help_str(left)) for name in names]
            with formatter.section(section):
                formatter.write_dl(rows)

    def invoke(self, ctx: click.Context) -> object:
        from host_tools.cli.failures import as_failures

        with as_failures():
            return super().invoke(ctx)


@contextmanager
def _exiting_at_sigterm() -> Iterator[None]:
    """A command then cleans up as at Ctrl-C, and leaves no board stopped or in its loader."""
    with ExitStack() as stack:
        with suppress(ValueError):  # Only the main thread can do that.
            usual = signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(128 + number))
            stack.callback(signal.signal, signal.SIGTERM, usual)
        yield


def _command(name: str) -> click.Command:
    module = import_module(f"host_tools.cli.commands.{COMMANDS[name]}")
    command: click.Command = getattr(module, _function(name))
    command.epilog = epilog(name)
    return command


def _function(name: str) -> str:
    return f"{name}_" if keyword.iskeyword(name) else name


def _outline(name: str) -> click.Command:
    """A command that has only the docstring of that one, which is read from its source."""
    source = (Path(__file__).with_name("commands") / f"{COMMANDS[name]}.py").read_text("utf-8")
    found = re.search(rf'\ndef {_function(name)}\(.*?"""(.*?)"""', source, re.DOTALL)
    return click.Command(name, help=found[1]) if found else _command(name)


def _print_version(ctx: click.Context, option: click.Parameter, is_given: bool) -> None:
    if is_given and not ctx.resilient_parsing:
        from host_tools.version import version

        click.echo(f"raftctl {version()}")
        ctx.exit()


@click.command(
    cls=Commands, context_settings={"help_option_names": ["-h", "--help"]}, epilog=EXIT_STATUSES
)
@click.option(
    "--version", is_flag=True, is_eager=True, expose_value=False, callback=_print_version,
    help="Show the version and exit.",
)  # fmt: skip
def main() -> None:
    """Run, monitor and use a Raft cluster of ESP32 boards, or of processes on this machine.

    A cluster is described by a file, cluster.toml, which `raftctl init` writes. Every command
    locates the leader automatically. If you are new here, try `raftctl demo`, and then read
    `raftctl manual first-app`.
    """
