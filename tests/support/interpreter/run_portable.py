"""Runs tests of one portable module inside MicroPython, for `portable.py`.

    cd <project>
    micropython tests/support/interpreter/run_portable.py .:firmware tests.test_log test_a test_b

Each test writes a mark when it begins and when it ends, so that whoever reads along knows which
one an interpreter died in or was stopped in. What a test prints lies between the two.
"""

import gc
import json
import sys

MARK = "\x1e"  # ASCII record separator: tells our lines from what tests print
RECORDING = "\nrecording: "  # stands before that of a failed scenario


def run(module_name: str, test_names: list[str]):  # type: ignore[no-untyped-def]
    """A generator, which stops after each test."""
    module = __import__(module_name, None, None, ("*",))
    for name in test_names:
        print(MARK + "begin " + name)
        try:
            _without_states(getattr(module, name))
        except Exception as error:
            sys.print_exception(error)  # type: ignore[attr-defined]
            print(RECORDING + json.dumps(_recording_of(getattr(module, name))))
            print(MARK + "FAIL " + name)
        else:
            print(MARK + "ok " + name)
        yield


def _kit():
    """The module that records scenarios, or None. Linked code has other names."""
    kit = sys.modules.get("host_tools.scenarios.recording")
    return kit if hasattr(kit, "take_latest") else None


def _without_states(test) -> None:
    """To record each node's state after each step takes a third of a scenario's time."""
    kit = _kit()
    if not kit:
        return test()
    on_step, kit.Recording.on_step = kit.Recording.on_step, lambda *step: None
    try:
        test()
    finally:
        kit.Recording.on_step = on_step


def _recording_of(test) -> list:
    """A scenario plays the same each time, so a failed test is repeated for its recording."""
    kit = _kit()
    if not kit:
        return []
    kit.take_latest()
    try:
        test()
    except Exception:
        return kit.take_latest()
    return []


if __name__ == "__main__":
    from beyond import take_away  # type: ignore[import-not-found]  # it lies beside this file

    take_away()
    # What lives long then lies together; else it lies everywhere in the heap, and a simulated
    # cluster that has run for a while finds no room for anything of size. Each collection sweeps
    # the whole heap, so a lower threshold costs time.
    gc.threshold(4 << 20)  # type: ignore[attr-defined]
    sys.path[:1] = sys.argv[1].split(":")
    steps = run(sys.argv[2], sys.argv[3:])
    if sys.platform != "webassembly":  # where webassembly/run.mjs takes them
        for _ in steps:
            pass
