"""What a pass of the linker saves: the heap of a leader without it, against that with all.

python -m tests.benchmarks.linker [PASS ...]
"""

import sys
from contextlib import ExitStack
from unittest.mock import patch

from host_tools.toolchain import building
from host_tools.toolchain.firmware import linked_firmware
from tests.boards import callers, fill
from tests.boards.board import PSRAM_HEAP

APP = "everything"


def nothing(*arguments):
    return None


def unchanged(name, source, positional):
    return source


# What stands in for the functions of each pass when it is left out
PASSES = {
    "unused": {"linker.passes.dead_code.drop": nothing},
    "naming": {"linker.passes.mangle._free": lambda *_: (f"name_{i}" for i in range(10_000))},
    "inlining": {"linker.passes.inline.inline": nothing},
    "small": {"linker.passes.inline_small.inline": nothing},
    "defaults": {"linker.passes.defaults.move_to_calls": nothing},
    "imports": {"linker.passes.direct_imports.shorten": nothing},
    "relocating": {"linker.passes.relocate.relocate": nothing},
    "texts": {"linker.passes.error_codes.take_out": lambda program: ([], [])},
    "members": {"linker.passes.shared_names.owners": lambda *_: {}},
    "layers": {"linker.passes.flatten.merge": nothing},
    "shortening": {"linker.passes.inline_expr.shorten": nothing},
    "unrolling": {"linker.passes.comprehensions.unroll": nothing},
    "receivers": {"linker.passes.devirtualize.tell_apart": nothing},
    "places": {"linker.passes.slots.share": nothing},
    "ordering": {"firmware.linked_firmware.ordered": unchanged},
}


def idle_bytes(stand_ins):
    with ExitStack() as stack:
        stack.callback(callers.give_back)
        stack.enter_context(
            patch("host_tools.toolchain.firmware.cache._linked", linked_firmware.build)
        )
        stack.enter_context(patch("tests.boards.fill.fill_up", nothing))
        stack.enter_context(patch("tests.boards.fill.NODES", 3))
        stack.enter_context(patch("tests.boards.watched.MOST_HEAP", 1 << 23))
        for name, function in stand_ins.items():
            stack.enter_context(patch(f"host_tools.toolchain.{name}", function))
        building.forget()
        return fill.fill(APP, PSRAM_HEAP).idle


def main():
    whole = idle_bytes({})
    print(f"{'all passes':>12} {whole:>7}")
    for name in sys.argv[1:] or PASSES:
        print(f"{name:>12} {idle_bytes(PASSES[name]) - whole:>+7}", flush=True)


if __name__ == "__main__":
    main()
