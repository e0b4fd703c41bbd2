"""A node's process prints through raft/standalone/output.py, so no reader can stall it."""

import builtins
import io
import sys

from host_tools.virtual import system
from raft import interpreter
from raft.standalone.output import LAST_WAIT_MS, Output, traceback_of

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import TextIO

    from raft.node.events import Events

FAILED = 1  # exit status

_outputs: list[Output] = []
_counters: "list[Events]" = []  # of the node, once it is open


def install() -> None:
    """Call it before anything of the node is imported but `raft.interpreter`."""
    if interpreter.IS_CPYTHON:
        sys.stdout, sys.stderr = _wrapped(sys.stdout), _wrapped(sys.stderr)
    else:  # MicroPython's streams can't be replaced.
        _outputs.append(Output(sys.stdout))
        builtins.print = _print  # type: ignore[assignment]
        interpreter.print_exception = lambda error: _print(traceback_of(error), end="")


def count_in(events: "Events") -> None:
    """From now on, dropped lines are among those that the node's status counts."""
    _counters.append(events)


def drain() -> None:
    """The process is about to end, or to be replaced."""
    for output in _outputs:
        output.drain(LAST_WAIT_MS)


def end(sentence: str) -> None:
    """End the process at once, as a failure. An exception could be caught by the app."""
    print(sentence)
    drain()
    system.exit_now(FAILED)


def _on_lost(lines: int) -> None:
    if _counters:
        _counters[-1].lost += lines


def _print(
    *values: object, sep: str | None = None, end: str | None = None, file: "TextIO | None" = None
) -> None:
    text = (" " if sep is None else sep).join([str(value) for value in values])
    text += "\n" if end is None else end
    if file is not None and file is not sys.stdout:
        file.write(text)
    elif text:
        _outputs[0].put(text.encode(), _on_lost)


def _wrapped(stream: "TextIO") -> "TextIO":
    if not stream:  # It was closed at the start.
        return stream
    output = Output(stream)
    _outputs.append(output)

    class Raw(io.RawIOBase):
        name, fileno, isatty = stream.name, stream.fileno, stream.isatty

        def writable(self) -> bool:
            return True

        def write(self, data: bytes) -> int:  # type: ignore[override]
            output.put(bytes(data), _on_lost)
            return len(data)

    buffered = io.BufferedWriter(Raw())  # type: ignore[type-var]
    return io.TextIOWrapper(buffered, stream.encoding, stream.errors, line_buffering=True)
