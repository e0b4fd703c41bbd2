"""Decides whether an exception of a dry run proves a mistake.

The check refuses an app only by facts that are this project's or MicroPython's:

- The firmware has refused an argument, or the chip has no such pin.
- The node's API or a pin is misused: a name that it lacks, a missing `await` or `@`, an assignment
  to a method, or a method or a setting in the place of its value (also slips.py).
- A name is undefined, or a built-in module lacks it according to MicroPython's published stubs, and
  no file of the app replaces that module.
- A line of the app's own files has failed on plain values that the dry run didn't make up, in a way
  that MicroPython shares.
- The app blocks until the watchdog bites, whatever its inputs, and isn't on its way to a reset.

What fails inside apps/lib/ or an imitation, or after a device or a network was silent, is a doubt.

It goes by where the exception was raised and by the operands of the app's line, and never by the
text of the error. A wrong refusal costs more than a missed mistake, since a deployment has its own
checks, so whatever is unknown counts as a doubt.
"""

import ast
import dis
import inspect
from collections.abc import Container, Iterator
from itertools import islice
from pathlib import Path
from types import FrameType, ModuleType, NoneType, TracebackType

from host_tools.dry_run import stock
from host_tools.dry_run.app_code import AppCode, Place, definition_of, is_library, path_of
from host_tools.dry_run.names import Names
from host_tools.dry_run.surroundings import Reliance, Surroundings
from host_tools.dry_run.values import A_COROUTINE, UNKNOWN, Operation, Values, is_of_firmware
from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.simulation.app_library import OF_BOARDS
from host_tools.simulation.boot import Boot
from host_tools.testing.findings import APP_FOLDER
from host_tools.virtual.hardware.chip import Chip

# These only wrap the firmware's functions and the app's.
WRAPPERS = [
    PACKAGE / f"{one}.py" for one in ("dry_run/recorder", "dry_run/loads", "testing/takeovers")
]
# These raise for what any board has stored, and not for their arguments.
JOB_CONTROL = FIRMWARE / "raft/app/job_control/controller.py"
SETTING = FIRMWARE / "raft/app/settings/setting.py"
# The node's parameters that take a function, with the other types that each may get
FUNCTIONS = {"function": (NoneType,), "measure": (NoneType,), "proof": (NoneType, int)}
MAX_ITEMS = 1000  # of an operand, at any depth


def entries(error: BaseException) -> Iterator[TracebackType]:
    entry = error.__traceback__
    while entry:
        yield entry
        entry = entry.tb_next


class Certainty:
    """`ran` has the lines that the dry run has reached."""

    def __init__(
        self, code: AppCode, names: Names, values: Values, around: Surroundings, boot: Boot,
        ran: Container[tuple[str, int]],
    ) -> None:  # fmt: skip
        self._code, self._names, self._values = code, names, values
        self._around, self._boot, self._ran = around, boot, ran

    @property
    def _is_silent(self) -> bool:
        return self._around.reliance == Reliance.SILENCE

    def is_mistake(self, error: BaseException) -> bool:
        stack = [one for one in entries(error) if _file(one) not in WRAPPERS]
        inner = max((i for i, one in enumerate(stack) if path_of(one.tb_frame)), default=-1)
        below = stack[inner + 1 :]
        if inner < 0:
            return self._has_failed_to_call(error, below)
        place = Place(path_of(stack[inner].tb_frame), stack[inner].tb_lineno)
        if is_library(place.path) or place.path not in self._code.own and self._is_silent:
            return False
        if isinstance(error, NameError):
            is_listed = not below and place in self._names.undefined(place.path)
            return is_listed and not (self._code.is_dynamic and self._around.reliance)
        if isinstance(error, ImportError):
            return self._is_bad_import(error, place)
        operation = self._values.operation_at(place, stack[inner].tb_frame)
        if isinstance(error, AttributeError) and operation.name == "Attribute":
            return self._is_bad_attribute(error, place.path, *operation.operands[0])
        if self._is_refusal(error, below):
            if _lacks_function(below[0].tb_frame):
                return True
            if isinstance(error, ValueError) and not operation.operands:  # An earlier argument
                return not self._is_silent
            return self._is_real(place.path, operation, by_value=isinstance(error, ValueError))
        if isinstance(error, TypeError) and not below and _has_own_signature(operation.callee):
            return all(value is not UNKNOWN for _, value in operation.operands)
        is_imitated = stock.module_of(operation.name) not in ("", *self._code.brought)
        return (is_imitated or not below) and self._fails_too(error, place.path, operation)

    # Facts of ours

    def _is_refusal(self, error: BaseException, below: list[TracebackType]) -> bool:
        """Whether the firmware has refused something, or the chip's data sheet a pin."""
        if not (below and isinstance(error, ValueError | TypeError | RuntimeError)):
            return False
        frame = below[-1].tb_frame
        if frame.f_code is Chip.pin.__code__:  # Other pins depend on the module around the chip.
            spec, pin = self._boot.board.spec, frame.f_locals["number"]
            is_of_chip = isinstance(pin, int) and pin not in spec.psram + spec.flash
            return is_of_chip and bool(self._boot.board.member.mac)
        is_raised = dis.opname[frame.f_code.co_code[below[-1].tb_lasti]] == "RAISE_VARARGS"
        if JOB_CONTROL in map(_file, below) or is_raised and _file(below[-1]) == SETTING:
            return False
        is_ours = _file(below[-1]).is_relative_to(FIRMWARE)
        return is_ours and (is_raised or isinstance(error, TypeError))

    def _has_failed_to_call(self, error: BaseException, stack: list[TracebackType]) -> bool:
        """No line of the app has raised it: the firmware couldn't use what the app has left it."""
        if not self._boot.node:  # Is there no start of the node, even in another branch?
            calls = (one for one in self._code.everything if isinstance(one, ast.Call))
            has_start = any(getattr(call.func, "attr", "") in ("run", "serve") for call in calls)
            return self._is_refusal(error, stack) and not has_start
        if isinstance(error, TypeError) and self._code.has_generators:
            return False
        if not stack:
            return isinstance(error, TypeError)
        return self._is_refusal(error, stack) and not self._is_silent

    def _is_bad_import(self, error: ImportError, place: Place) -> bool:
        if isinstance(error, ModuleNotFoundError):
            return str(error.name).startswith("raft.")
        name = str(error.name)
        module = OF_BOARDS[name]() if name in OF_BOARDS else self._boot.importer.modules.get(name)
        aliases = (one for each in self._code.around(place) for one in getattr(each, "names", ()))
        return bool(module) and any(self._names.lacks(module, one.name) for one in aliases)

    def _is_bad_attribute(
        self, error: AttributeError, path: str, node: ast.AST, owner: object
    ) -> bool:
        attribute = self._code.parents[node]
        assert isinstance(attribute, ast.Attribute)
        if type(owner) in stock.PLAIN:
            is_made_up = self._is_silent or self.is_made_up(path, node, owner, False)
            return not (is_made_up or attribute.attr.startswith("_"))
        if owner is A_COROUTINE:
            return not self._code.has_generators and attribute.attr != "pend_throw"
        if isinstance(attribute.ctx, ast.Store):
            return is_of_firmware(owner)
        return error.obj is owner and self._names.lacks(owner, attribute.attr)

    # Plain values

    def _fails_too(self, error: BaseException, path: str, operation: Operation) -> bool:
        items = [item for _, value in operation.operands for item in _flattened(value)]
        types = {*map(self._type_of, items)}
        if "" in types or not stock.fails_too(operation.name, types, error):
            return False
        if operation.name == "Await":  # No input is awaitable, so its value doesn't matter.
            return True
        is_plain = any(type(item) in stock.PLAIN for item in items)
        by_value = not isinstance(error, TypeError)
        return not (is_plain and self._is_silent) and self._is_real(path, operation, by_value)

    def _type_of(self, value: object) -> str:
        """As the sweep names it; empty for any other."""
        if type(value) in stock.PLAIN:
            return type(value).__name__
        if value is A_COROUTINE:
            return stock.COROUTINE * (not self._code.has_generators)
        if inspect.isroutine(value):
            return stock.FUNCTION
        return stock.OBJECT * (is_of_firmware(value) and not isinstance(value, type))

    def _is_real(self, path: str, operation: Operation, by_value: bool) -> bool:
        return not any(self.is_made_up(path, *one, by_value) for one in operation.operands)

    def is_made_up(self, path: str, node: ast.AST | None, value: object, by_value: bool) -> bool:
        """Whether a real board may have another type there, or, if `by_value`, another value."""
        owner = self._values.latest.get(node.value) if isinstance(node, ast.Attribute) else None
        is_stock = isinstance(owner, ModuleType) and stock.module_of(owner.__name__)
        if value is UNKNOWN or is_stock and by_value:  # Such a module's data are CPython's here.
            return True
        if not self._around.reliance or type(value) not in stock.PLAIN or self.is_fixed(path, node):
            return False
        if by_value or self._is_silent:
            return True
        # Code that has got no input says so by None, or by a literal that it returns.
        signs = [None] + [
            one.value
            for file, nodes in self._code.nodes.items()
            for one in nodes
            if isinstance(one, ast.Return) and (APP_FOLDER + file, one.lineno) in self._ran
        ]
        literals = [one and self._code.evaluator.value(path, one, {}, UNKNOWN) for one in signs]
        plain = (item for item in _flattened(value) if type(item) in stock.PLAIN)
        return any(repr(item) in map(repr, literals) for item in plain)

    def is_fixed(self, path: str, node: ast.AST | None, with_defaults: bool = False) -> bool:
        """Whether the sources and options settle its value, or, of a collection, its keys.

        with_defaults: the defaults of settings count too.
        """
        if self._code.evaluator.value(path, node, {}, UNKNOWN) is not UNKNOWN:
            return True
        match node:
            case ast.Name(name) if len(bound := self._code.evaluator.bindings(path, name)) == 1:
                is_circular = name in map(ast.unparse, ast.walk(bound[0][1] or node))
                return not is_circular and self.is_fixed(*bound[0], with_defaults)
            case ast.BinOp(left, _, right):
                return all(self.is_fixed(path, one, with_defaults) for one in (left, right))
            case ast.Attribute(owner, "value") if with_defaults:
                return hasattr(type(self._values.latest.get(owner)), "declaration")
        return isinstance(node, ast.List | ast.Tuple | ast.Dict) and all(
            is_of_firmware(item) or isinstance(item, str | list | tuple | dict)
            for item in _flattened(self._values.latest.get(node))
        )


def _file(entry: TracebackType) -> Path:
    return Path(entry.tb_frame.f_code.co_filename)


def _lacks_function(frame: FrameType) -> bool:
    """Whether a call has got a value in place of a function. No other input would mend that."""
    given = {name: frame.f_locals.get(name) for name in FUNCTIONS}
    return not all(callable(one) or type(one) in FUNCTIONS[name] for name, one in given.items())


def _has_own_signature(callee: object) -> bool:
    """The app's and the firmware's functions have. Imitations and built-in ones may not."""
    function = inspect.unwrap(callee.__init__ if isinstance(callee, type) else callee)  # type: ignore
    code = getattr(function, "__code__", None)
    return bool(definition_of(function) or code and Path(code.co_filename).is_relative_to(FIRMWARE))


def _flattened(value: object) -> list[object]:
    """The value and its items. Beyond MAX_ITEMS they are unknown."""
    found = [value]
    for one in found:
        if len(found) > MAX_ITEMS:
            return [UNKNOWN]
        if isinstance(one, list | tuple | dict) and type(one) in stock.PLAIN:
            found += islice([*one, *one.values()] if isinstance(one, dict) else one, MAX_ITEMS)
    return found
