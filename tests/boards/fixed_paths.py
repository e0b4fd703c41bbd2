"""Starts a board's interpreter with the same arguments in every checkout.

MicroPython keeps its arguments and the paths of its modules in the heap. Their lengths move every
later object, and so decide whether a nearly full heap has room. With links of fixed names in their
place, a run in virtual time (world.py) is the same wherever the checkout and the flash are.
"""

from pathlib import Path

from host_tools.local.supervisor import PROJECT
from tests.boards import board

ENVIRONMENT = {"MICROPYPATH": "project:.frozen"}


def command(folder, flash, program, number, heap):
    """Like `board.command`, for a process that runs in the empty `folder` with ENVIRONMENT.

    program: stands for the hardware. number: of a file that outlives resets.
    """
    executable, *options = board.interpreter(heap)
    links = {"project": PROJECT, "flash": flash.resolve().parent, "bin": Path(executable).parent}
    for name, target in links.items():
        (folder / name).symlink_to(target)
    # MicroPython resolves the links in the path of the script that it is given.
    module = ".".join(program.relative_to(PROJECT).with_suffix("").parts)
    (folder / "start.py").write_text(f"import {module}\n")
    interpreter = [f"bin/{Path(executable).name}", *options]
    return [*interpreter, "start.py", f"flash/{flash.name}", f"{number:05}", *interpreter]
