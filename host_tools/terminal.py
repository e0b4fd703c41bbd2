"""Whether a person is at the terminal, and how a message reaches them."""

import sys

from host_tools.compat import is_terminal


def is_somebody_there() -> bool:
    """Whether questions reach somebody who can answer."""
    return has_keyboard() and is_terminal(sys.stdout)


def notify(message: str) -> None:
    """Print a message that stays on the screen, from any thread.

    Progress bars replace `sys.stderr` to keep such lines above them. `click.echo` would write to
    the stream underneath, and the bars would erase its line.
    """
    if sys.stderr is not None:
        sys.stderr.write(f"{message}\n")
        sys.stderr.flush()


def has_keyboard() -> bool:
    """Whether what is typed comes here. There may be no stdin at all, as of services."""
    return sys.stdin is not None and is_terminal(sys.stdin)
