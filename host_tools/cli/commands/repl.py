"""`raftctl repl`"""

import re
import sys

import click
import serial

from host_tools.cli import completion
from host_tools.cli.options import NOT_POSSIBLE, Failure, chosen_port, ports_of
from host_tools.compat import Keyboard
from host_tools.device import ports
from host_tools.device.ports import PortError
from host_tools.terminal import has_keyboard

LEAVE = re.compile(rb"[\x1d\x18]")  # Ctrl-] and Ctrl-X, as with mpremote
LOOK_S = 0.02  # between two looks at the keyboard


@click.command()
@click.argument(
    "target", required=False, metavar="[NODE|PORT]", shell_complete=completion.nodes_and_ports
)
@click.option("--port", metavar="PORT", help="The board's port, as in the other commands.")
def repl(target: str | None, port: str | None) -> None:
    """Open a board's MicroPython REPL.

    Name the board by node id or port. A running node continues until Ctrl-C, and Ctrl-D restarts
    it. Ctrl-] quits.
    """
    target = target or port
    try:
        found = ports_of([target] if target else [], may_reset=False)
        _talk(chosen_port(found[0] if found else None))
    except PortError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e


def _talk(name: str) -> None:
    """Carry what is typed and what is printed. Raises PortError.

    `mpremote repl` can't at a URL, and ends in a traceback when a board is unplugged.
    """
    port = ports.open_port(name)
    try:
        if not has_keyboard():
            raise PortError(
                f"a REPL needs a terminal: in a script, `mpremote connect {name} exec CODE`"
            )
        click.echo(f"Connected to MicroPython at {name}\nCtrl-] leaves")
        with Keyboard(raw=True) as keyboard:
            _carry(keyboard, port)
    except OSError as e:
        click.echo()  # behind the prompt
        raise PortError(f"{name} has gone away: check the cable, and try again") from e
    finally:
        ports.close(port)


def _carry(keyboard: Keyboard, port: serial.Serial) -> None:
    while (keys := keyboard.read()) is not None:
        if keys:
            typed, *left = LEAVE.split(keys, maxsplit=1)
            port.write(typed)
            if left:
                return
        sys.stdout.buffer.write(ports.read(port, LOOK_S))
        sys.stdout.flush()
