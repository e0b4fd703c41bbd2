"""Checks an app's state machine when it is added. Loaded for that time."""

from raft.interpreter import IS_CPYTHON

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft._types import StateMachine


def check_members(machine: "StateMachine") -> None:
    """Raises TypeError if it lacks a member, or has one that can't work."""
    try:
        methods: list[Callable] = [machine.apply, machine.is_valid, machine.room_for]
        methods += [machine.snapshot, machine.reset, machine.restore]
        max_bytes = machine.max_bytes
    except AttributeError as e:
        raise TypeError("the state machine lacks a member: %s" % e)
    if not isinstance(max_bytes, int) or max_bytes < 0:
        raise TypeError("a state machine's max_bytes must be a number of bytes")
    if not all(map(callable, methods)):
        raise TypeError("a state machine's members, other than max_bytes, must be methods")
    if IS_CPYTHON:  # Under MicroPython, these mistakes show at the first call.
        for method, count in zip(methods, (2, 1, 1, 0, 0, 1)):
            _check_signature(method, count)


def _check_signature(method: "Callable", count: int) -> None:
    import inspect  # type: ignore[import-not-found, unused-ignore]

    if inspect.iscoroutinefunction(method) or inspect.isasyncgenfunction(method):
        raise TypeError("%r must not be async" % method)
    try:
        inspect.signature(method).bind(*range(count))
    except TypeError:
        raise TypeError("%r must take %d arguments besides self" % (method, count)) from None
    except ValueError:
        pass  # A built-in method may have no signature.
