"""The command `raftctl`."""

import errno
import keyword
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from importlib import import_module
from typing import Any

import click

from host_tools import compat
from host_tools.cli import make_advice
from host_tools.cli.examples import epilog
from host_tools.cli.options import NOT_COMMITTED, NOT_POSSIBLE, UNKNOWN, Failure
from host_tools.client import NotCommitted, Refused, Unknown
from host_tools.config.tomlfile import FileError
from host_tools.version import version

# Section of the help, command -> its module in host_tools/commands, loaded when it is needed:
# `node` starts at once.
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
    """Knows where each command is, and which exit code belongs to which failure."""

    def main(self, *args: Any, **options: Any) -> Any:
        compat.prepare_streams()
        # On Windows, click would expand *, ~ and %NAME% in keys and values, even quoted ones.
        options.setdefault("windows_expand_args", False)
        with make_advice.spelling(sys.argv[1:]), _exiting_at_sigterm():
            return super().main(*args, **options)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, name: str) -> click.Command | None:
        return _command(name) if name in COMMANDS else None

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, COMMANDS))
        left = formatter.width - width - 4  # two columns before the name, two behind it
        for section, names in SECTIONS.items():
            rows = [(name.ljust(width), _command(name).get_short_help_str(left)) for name in names]
            with formatter.section(section):
                formatter.write_dl(rows)

    def invoke(self, ctx: click.Context) -> object:
        try:
            return super().invoke(ctx)
        except Refused as e:
            raise Failure(str(e), NOT_POSSIBLE) from e
        except NotCommitted as e:
            raise Failure(str(e), NOT_COMMITTED) from e
        except Unknown as e:
            raise Failure(str(e), UNKNOWN) from e
        except FileError as e:
            raise Failure(str(e), NOT_POSSIBLE) from e
        except UnicodeError as e:  # without what it was, which may be a password
            raise Failure(
                "an argument isn't valid UTF-8: set the terminal's encoding to UTF-8", NOT_POSSIBLE
            ) from e
        except OSError as e:
            if e.errno == errno.EPIPE:  # as of `head`, when it has read enough
                raise
            raise Failure(str(e), NOT_POSSIBLE) from e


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
    command: click.Command = getattr(module, f"{name}_" if keyword.iskeyword(name) else name)
    command.epilog = epilog(name)
    return command


@click.command(
    cls=Commands, context_settings={"help_option_names": ["-h", "--help"]}, epilog=EXIT_STATUSES
)
@click.version_option(version(), message="raftctl %(version)s")
def main() -> None:
    """Run, monitor and use a Raft cluster of ESP32 boards, or of processes on this machine.

    A cluster is described by a file, cluster.toml, which `raftctl init` writes. Every command
    locates the leader automatically. If you are new here, try `raftctl demo`, and then read
    `raftctl manual first-app`.
    """
