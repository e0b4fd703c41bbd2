"""Runs firmware/main.py, as it is, in a folder that takes the place of a board's file system.

    <interpreter> /.../host_tools/local/runtime/run.py STATE LOCK_FD <interpreter>

STATE: the folder, with the configuration and `raft.flash`. LOCK_FD: the open file that keeps other
processes out of it. What follows is how to start the interpreter again: `machine.reset()` does.
In that, `desk` may name a folder of programs in the place of the shipped apps (`apps`), and
habits of a real board (`habits.py`). With `main`, the app's file, the node gets a board's
peripherals (`desk.py`); with `computer` too, the app keeps this machine's clock (`computer.py`).
With `share_clock`, the node gives that clock to boards that ask for it (`time_source.py`).
"""

import gc
import os
import sys

GARBAGE_BYTES = 100000  # between two collections, until the firmware sets its own threshold
LAST_ERROR = "RAFT_DESK_ERROR"  # in the environment, which outlives a reset even if the disk fails


def main():
    if sys.implementation.name == "micropython":
        # Otherwise the modules end up scattered over the whole heap, and leave no large piece.
        gc.threshold(GARBAGE_BYTES)  # type: ignore[attr-defined]
    here = __file__.replace(os.sep, "/")
    here = here[: here.rindex("/")]
    package = here[: here.rindex("/local/")]
    project = package[: package.rindex("/")]
    firmware = project + "/firmware"
    if "shipped" in os.listdir(package):  # it is installed (folders.py)
        firmware = package + "/shipped/firmware"
    others = [path for path in sys.path if path.replace(os.sep, "/") not in ("", here)]
    sys.path[:] = [here + "/stubs", firmware] + others + [project]
    try:
        os.chdir(sys.argv[1])
    except OSError as e:
        print("The node's folder %s can't be used: %r" % (sys.argv[1], e))
        sys.exit(1)
    if sys.platform == "win32":
        from host_tools.local.runtime import windows

        windows.apply()

    from host_tools.local.runtime import printing, process, tracing
    from host_tools.virtual import config, habits, system

    config.home = os.getcwd() + "/"
    config.umask = system.umask(0o77)  # until the app starts, so for the copies of its files too
    process.before_reset.append(lambda: system.umask(config.umask))
    system.write_to_reader()
    printing.install()
    process.before_reset.append(printing.drain)
    habits.apply()
    tracing.apply()
    settings = config.read()
    desk = settings.get("desk", {})
    if "credential" in settings:
        from raft import interpreter

        interpreter.IS_CLIENT = True
    if "main" in desk:
        from host_tools.local.runtime.desk import install

        install(settings)
    system.stop_on_signals()
    import raft.node.node
    from host_tools.local.runtime.node import DeskNode

    raft.node.node.Node = tracing.kind(DeskNode)  # type: ignore[misc] # for main.py and programs
    find_apps(desk.get("apps"))
    remember_errors()
    safe_modes = record_safe_modes()
    path = firmware + "/main.py"
    with open(path) as f:
        code = compile(f.read(), path, "exec")
    exec(code, {"__name__": "__main__", "__file__": path})
    if safe_modes:  # A board would wait there, or announce a retry.
        cause = os.getenv(LAST_ERROR) if safe_modes[0] == "crashes" else safe_modes[0]
        printing.end(
            "A computer doesn't retry: start the node again once this is mended: %s"
            % (cause or "see the last traceback")
        )
    printing.drain()


def remember_errors() -> None:
    """The firmware prints the error of a crash just before it resets."""
    from board.record import FAILURE_FILE
    from raft import interpreter
    from raft.storage.folder import create_private

    print_exception = interpreter.print_exception

    def remember(error: BaseException) -> None:
        print_exception(error)
        os.putenv(LAST_ERROR, repr(error)[:1000])
        try:
            create_private(FAILURE_FILE)  # The firmware writes the traceback there next.
            open(FAILURE_FILE, "ab").close()
        except OSError as e:
            print("%s can't be written: %r" % (FAILURE_FILE, e))

    interpreter.print_exception = remember


def record_safe_modes() -> list:
    """The list gets the reason if the firmware enters safe mode."""
    from raft.node.events import Events

    reasons, emit = [], Events.__call__

    def record(events: Events, what: str, **facts: object) -> None:
        if what == "safe_mode":
            reasons.append(facts["reason"])
        emit(events, what, **facts)

    Events.__call__ = record  # type: ignore[assignment, method-assign]
    return reasons


def find_apps(folder):
    if folder:
        import apps

        # A list, or a text in MicroPython
        apps.__path__ = folder if isinstance(apps.__path__, str) else [folder]


try:
    main()
except KeyboardInterrupt:
    sys.exit(0)  # it came before main.py was ready for it
