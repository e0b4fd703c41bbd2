"""Which names come first in a module's table: those take a byte less wherever they stand.

A function takes whole blocks of heap. So a byte less is worth one where it was alone in the last
block, and else nothing.
"""

from collections import Counter
from collections.abc import Iterable

from host_tools.toolchain.mpy.bytecode import BLOCK, SHORT, Module

OWN = 2  # places that a module needs for itself: its own name, and `__name__`


def with_first(source: str, names: Iterable[str]) -> str:
    """The same module, in whose table these names and texts come first."""
    # mpy-cross notes attributes and texts as it reads them, and other names later.
    found = {name: name.isidentifier() for name in names}
    chain = ".".join(["__name__", *(name for name in found if found[name])])
    given = [name for name in found if not found[name]]
    return f"if not __name__:\n    {chain}(*{given})\n{source}"


def first(module: Module) -> list[int]:
    """The places, in its table now, of the names that should come first."""
    uses: dict[int, Counter[int]] = {}  # of a name, by the numbers of functions
    sizes = [0] * len(module.functions)  # with one byte for each name that doesn't come first
    for number, function in enumerate(module.functions):
        if function.stays:
            sizes[number] = function.bytes
            for place, times in function.uses.items():
                uses.setdefault(place, Counter())[number] = times
                sizes[number] -= times * (place >= SHORT)
    ranked = sorted(uses, key=lambda place: -uses[place].total())
    inside, outside = ranked[: SHORT - OWN], ranked[SHORT - OWN :]

    def cost(place: int, sign: int) -> int:
        """Bytes of heap that it costs if each use of the name takes `sign` bytes more."""
        total = 0
        for number, times in uses[place].items():
            total += _heap(sizes[number] + sign * times) - _heap(sizes[number])
        return total

    def resize(place: int, sign: int) -> None:
        for number, times in uses[place].items():
            sizes[number] += sign * times

    for place in outside:
        resize(place, 1)
    is_better = bool(outside)
    while is_better:
        is_better = False
        for i in reversed(range(len(inside))):
            loss = cost(inside[i], 1)
            resize(inside[i], 1)
            costs = [cost(place, -1) for place in outside]
            if loss + min(costs) < 0:
                j = costs.index(min(costs))
                inside[i], outside[j] = outside[j], inside[i]
                is_better = True
            resize(inside[i], -1)
    return inside


def _heap(size: int) -> int:
    return -(-size // BLOCK) * BLOCK
