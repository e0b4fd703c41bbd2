"""Moves the default values of a resident function's arguments into its calls.

A function object with defaults takes a second block of heap, and a small constant takes one byte.
"""

import copy
from collections.abc import Container

from host_tools.toolchain.linker.candidates import candidates, given
from host_tools.toolchain.linker.passes import slots
from host_tools.toolchain.linker.passes.calls import relocate
from host_tools.toolchain.linker.passes.calls.inline_small import callers_by_name
from host_tools.toolchain.linker.program import Program


def move_to_calls(program: Program, kept: Container[str]) -> None:
    """kept: as in `inline.inline`."""
    with_defaults = candidates(program, kept, lambda one: one.function.args.defaults, ())
    callers = callers_by_name(program, with_defaults.values())
    for name, found in with_defaults.items():
        if relocate.is_lazy(program, found.module):
            continue
        complete = {call: given(found, call) or [] for call in found.calls}
        if not all(complete.values()):
            continue
        cheap = [one.function for one in callers[name] if not slots.is_dear(one.function)]
        written = {call: call.args for call in found.calls}
        for call, arguments in complete.items():
            omitted = arguments[found.is_method + len(call.args) :]
            call.args = call.args + [copy.copy(value) for _, value in omitted]
        if any(map(slots.is_dear, cheap)):  # A caller's frame would no longer fit on the stack.
            for call in found.calls:
                call.args = written[call]
        else:
            found.function.args.defaults = []
            program.changed([found.module, *found.callers])
