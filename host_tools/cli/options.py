"""What commands have in common: their options, and how they fail."""

from collections import deque
from collections.abc import Callable, Iterable
from functools import wraps
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from host_tools.cli import completion
from host_tools.config import secrets_file
from host_tools.config.cluster import DEFAULT_FILE
from host_tools.config.model import FILE_VARIABLE
from host_tools.device import ports
from host_tools.device.ports import PortError
from host_tools.terminal import is_somebody_there

TIMEOUT_S = 5.0

# Exit codes; 0 is success, and 1 an answer in the negative (no such key; cas did not match).
NEGATIVE = 1
NOT_POSSIBLE = 2  # as asked: the command line, cluster.toml, a port or a folder in use
NOT_COMMITTED = 3
UNKNOWN = 4


class TakesValues(click.Command):
    """Takes what begins with `-` for a value, unless it is an option of this command."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        options = {
            name: option
            for option in self.get_params(ctx)
            if isinstance(option, click.Option)
            for name in (*option.opts, *option.secondary_opts)
        }
        found, values, left = list[str](), list[str](), deque(args)
        while left:
            word = left.popleft()
            if word == "--":
                values += left
                break
            option = options.get(word.partition("=")[0] if word.startswith("--") else word)
            (found if option else values).append(word)
            if option and "=" not in word:
                found += [left.popleft() for _ in range(min(_words(option), len(left)))]
        return super().parse_args(ctx, [*found, "--", *values])


def _words(option: click.Option) -> int:
    """How many follow its name."""
    return 0 if option.is_flag or option.count else option.nargs


class Failure(click.ClickException):
    """Ends the command with one line on stderr and this exit code."""

    def __init__(self, message: str, exit_code: int) -> None:
        super().__init__(message)
        self.exit_code = exit_code  # type: ignore[misc]


cluster_option = click.option(
    "--cluster",
    "cluster_file",
    type=click.Path(path_type=Path),
    envvar=FILE_VARIABLE,
    show_envvar=True,
    default=DEFAULT_FILE,
    show_default=True,
    metavar="FILE",
    help="The cluster's configuration file.",
)

timeout_option = click.option(
    "--timeout",
    type=click.FloatRange(0, min_open=True),
    default=TIMEOUT_S,
    show_default=True,
    metavar="SECONDS",
    help="How long to keep trying.",
)

baud_option = click.option(
    "--baud",
    type=click.IntRange(9600),
    default=ports.FLASH_BAUD,
    show_default=True,
    metavar="N",
    help=f"Serial baud rate for flashing. If that fails, {ports.BAUD} is tried.",
)

json_option = click.option("--json", "as_json", is_flag=True, help="Print JSON.")

PORT_VARIABLE = "RAFTCTL_PORT"

Command = Callable[..., None]


def _boards(argument: str, of_port: str, is_one: bool = False) -> Callable[[Command], Command]:
    """The command takes boards, by their ports or nodes, as `names`, of ports: none for all.

    argument: how its help calls them behind the command; empty: --port alone names them. of_port:
    the help of that. is_one: it takes one alone, as `port`, None for the only one there is.
    """

    def decorated(command: Command) -> Command:
        @wraps(command)
        def taking(names: tuple[str, ...], named: tuple[str, ...] = (), **others: Any) -> None:
            source = click.get_current_context().get_parameter_source("names")
            if named and source is not ParameterSource.COMMANDLINE:
                names = ()  # those of the environment are for who names none
            elif source is ParameterSource.ENVIRONMENT:
                click.echo(f"note: {PORT_VARIABLE} chooses {' '.join(names)}", err=True)
            found = ports_of((*named, *(names[-1:] if is_one else names)))
            if not is_one:
                command(names=found, **others)
            elif len(found) > 1:
                raise click.UsageError(f"one board at a time, and not {' and '.join(found)}")
            else:
                command(port=found[0] if found else None, **others)

        option = click.option(
            "--port", "names", envvar=PORT_VARIABLE, show_envvar=True, multiple=True,
            metavar="PORT", shell_complete=completion.found_ports, help=of_port,
        )  # fmt: skip
        complete = completion.nodes_and_ports
        named = click.argument("named", nargs=-1, metavar=argument, shell_complete=complete)
        return named(option(taking)) if argument else option(taking)

    return decorated


port_option = _boards(
    "[NODE|PORT]",
    "The board: /dev/ttyUSB0, COM3, a URL, or a node id.  [default: the only board on USB]",
    True,
)
ports_option = _boards("", "A board's port or node id; repeatable.  [default: all on USB]")
boards_argument = _boards(
    "[NODES|PORTS]", "A board's port or node id; repeatable.  [default: all on USB]"
)


def ports_of(names: Iterable[str], may_reset: bool = True) -> tuple[str, ...]:
    """Where the boards are that were named by nodes or ports (targets.py). Raises Failure."""
    from host_tools.cli import targets  # It imports esptool, which most commands don't need.

    try:
        file = completion.cluster_file(click.get_current_context())
        return targets.ports_of(names, file, may_reset)
    except PortError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e


def chosen_port(port: str | None) -> str:
    """That port, or the only one with a board; if there are several, whoever is there is asked.

    Raises PortError if there is none, and Failure where nobody can be asked.
    """
    names = [port] if port else ports.candidates()
    if len(names) == 1:
        return names[0]
    if not is_somebody_there():
        raise Failure(
            f"several boards were found: choose one with --port: {', '.join(names)}", NOT_POSSIBLE
        )
    for number, name in enumerate(names, 1):
        click.echo(f"  {number}  {name}  {ports.description(name)}")
    number = click.prompt("Which one", type=click.IntRange(1, len(names)))
    return names[number - 1]


def tell_openness(secrets: Path) -> None:
    """Say so, where a file that was made for its owner alone can be read by others all the same."""
    if secrets_file.is_open(secrets):
        click.echo(
            f"{secrets.resolve().parent} keeps no permissions, as a Windows drive or a network "
            f"share does: whoever can open that folder can read {secrets.name}.",
            err=True,
        )
