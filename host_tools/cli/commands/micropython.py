"""`raftctl micropython`"""

import click

from host_tools import compat
from host_tools import micropython as interpreters
from host_tools.cli.options import NOT_POSSIBLE, Failure


@click.command()
def micropython() -> None:
    """Get MicroPython for this computer, for --interpreter.

    On Debian and Ubuntu it unpacks Debian's packages into raftctl's own folder, which needs no
    root. Elsewhere it says how to install one. For boards, see `raftctl firmware`.
    """
    if compat.IS_WINDOWS:
        raise Failure("MicroPython's Unix port doesn't run on Windows: use WSL", NOT_POSSIBLE)
    if interpreters.main():
        raise SystemExit(NOT_POSSIBLE)
