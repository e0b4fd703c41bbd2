"""Follows the manual from the installation to a replaced board and to the owner's page.

The commands and blocks are read with `raftctl manual`, so they are those of the wheel.
"""

import ast
import gzip
import re
import shlex
import subprocess
import textwrap
import threading
import tomllib
from contextlib import ExitStack, contextmanager

from host_tools.config.boards import load as load_kind
from host_tools.config.free_ports import free_port
from host_tools.device.messages.event_words import TROUBLES
from host_tools.virtual.loopback import ADDRESSES
from tests.boards import images
from tests.boards.board import PROMPT, PSRAM_HEAP
from tests.boards.several_boards import Desk
from tests.boards.wired import AUTO_RESET, WiredBoard, virtual_usb
from tests.host_tools.installation.ways import run
from tests.support import waiting
from tests.support.clients import raw_http
from tests.support.processes.clusters import free_cluster

PATIENCE_S = 180
WROVER = "Generic ESP32 module with SPIRAM with ESP32"
VERDICT = re.compile(r"\$ raftctl status\n +(.+)")
# The fixture has installed the wheel. A test downloads no MicroPython; `up` is given an image.
NOT_RUN = "python3 -m venv", "source", "pip install", "raftctl firmware"


def page(raftctl, *name):
    return run(raftctl, "manual", *name)


def commands(text):
    """Those behind a prompt, without their comments."""
    lines = [line.split("   ")[0] for line in re.findall(r"^    \$ (.+)$", text, re.M)]
    return [line for line in lines if not line.startswith(NOT_RUN)]


def block(text, beginning):
    """The indented block that begins so."""
    found = re.search(rf"\n\n(    {re.escape(beginning)}.*\n(?:    .*\n|\n)*)", text)
    return textwrap.dedent(found[1])


@contextmanager
def running(command, folder):
    """A command that runs until it is stopped. Gives a function that waits for a line of it."""
    with subprocess.Popen(
        command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True,
    ) as process:  # fmt: skip

        def until(pattern):
            said = []
            for line in process.stdout:
                if match := re.search(pattern, line):
                    return match
                said.append(without_warning(line))
            raise AssertionError(f"{command} ended without {pattern!r}: {said[-30:]}")

        deadline = threading.Timer(PATIENCE_S, process.terminate)
        deadline.start()
        try:
            yield until
        finally:
            deadline.cancel()
            process.terminate()
            process.communicate()


def install(raftctl, folder):
    (demo,) = commands(page(raftctl, "first-app", "installing"))
    said = run(raftctl, *demo.split()[1:], "--seconds", "10", cwd=folder)
    assert said.endswith("\nlost: 0\n"), said


def without_warning(said):
    print(said.rstrip())  # the transcript, which pytest shows after a failure
    assert not re.search(r"(?i)warning|error|traceback|not healthy", said), said
    return said


def run_test(raftctl, folder):
    said = run(raftctl.with_name("python"), "-m", "pytest", cwd=folder)
    assert "2 passed" in without_warning(said), said


def first_app(raftctl, folder):
    text = page(raftctl, "first-app")
    _demo, init, view, test, simulate = (shlex.split(line) for line in commands(text))
    without_warning(run(raftctl, *init[1:], cwd=folder, with_stderr=True))
    app, tests = folder / "apps" / "pump.py", folder / "test_pump.py"
    source = app.read_text("utf-8")
    shown = block(page(raftctl, "readme"), "from raft")
    assert ast.unparse(ast.parse(source)).endswith(ast.unparse(ast.parse(shown)))

    with running([raftctl, *view[1:], "--no-browser", "--port", "0"], folder) as until:
        until("http://")

    lines = block(text, "percent =")
    app.write_text(re.sub(r"(?s)@node.schedule.*(?=node.run\(\))", lines, source), "utf-8")
    tests.write_text(tests.read_text("utf-8") + block(text, "def test_"), "utf-8")
    assert test == ["pytest"]
    run_test(raftctl, folder)
    short = "--seeds", "2", "--minutes", "2"
    said = run(raftctl, *simulate[1:], *short, cwd=folder, with_stderr=True)
    assert "Nothing found." in without_warning(said), said


def on_boards(raftctl, folder):
    """Continues in the folder of `first_app`. Commands find the boards on a virtual USB."""
    with virtual_usb(folder / "usb") as bus, ExitStack() as stack:

        def plug_in():
            board = stack.enter_context(WiredBoard(bus, "esp32", AUTO_RESET))
            board.until_printed("invalid header")
            return board

        user = Desk(folder, [plug_in() for _ in range(3)], folder, [str(raftctl)])
        user.firmware.write_bytes(images.firmware("esp32", 0x1000, text=images.BLUETOOTH_TABLES))
        setup(raftctl, user)
        check_events(user.boards)
        replacing(raftctl, user, plug_in)


def check_events(boards, allowed=()):
    """Since the last check, no board has reported an event that `monitor` shows as a warning."""
    # These boards run in real time, so a stall of the computer looks like one of their app.
    allowed = {"blocked", *allowed}
    for board in boards:
        events = [event for name in TROUBLES.keys() - allowed for event in board.events(name)]
        # That restart is a step of a deployment by cable, which holds the port meanwhile.
        assert all(event.facts.get("cause") == "soft_reset" for event in events), events
        board.output.clear()


def follow(user, command, *words):
    """Run a command that must succeed without a warning, with the options that a test needs."""
    if command == "init":
        user.init(*words)
    elif command == "up":
        user.told(command, *words, "--firmware", user.firmware)
    elif command == "add":  # virtual boards share one address
        (free,) = free_cluster(user.project / "free.toml", 1).nodes.values()
        ports = f"--port={free.port}", f"--client-port={free.client_port}"
        user.told(command, *words, *ports, "--timeout", "60")
    else:
        user.told(command, *words, *["--timeout", "60"] * (command != "deploy"))
    return without_warning(user.said[-1])


def await_verdict(user, verdict):
    """The output of `raftctl status`, once it begins with that line."""

    def has_verdict():
        done = user.run("status")
        user.said.append(done.stdout + done.stderr)
        return done.stdout.startswith(verdict)

    waiting.until(has_verdict, lambda: user.said[-1])
    return user.said[-1]


def setup(raftctl, user):
    text = page(raftctl, "setup")
    expected = r"\bleader\b"
    for line in commands(text):
        words = shlex.split(line)[1:]
        if line == "pytest":
            app = user.project / "apps" / "pump.py"
            app.write_text(app.read_text("utf-8").replace("is in charge", "is watering"), "utf-8")
            expected = r"board \d is watering"
            run_test(raftctl, user.project)
        elif words == ["monitor"]:
            with running([raftctl, *words], user.project) as until:
                until(expected)
        elif words == ["status"]:
            without_warning(await_verdict(user, *VERDICT.findall(text)))
            check_events(user.boards, {"alone"})  # `up` tries the app on one board first
        else:
            follow(user, *words)
    assert "5\n" in user.said and "watering" in expected


def replacing(raftctl, user, plug_in):
    text = page(raftctl, "members", "replacing-a-dead-board")
    sick, healthy = VERDICT.findall(text)
    _, *steps, _ = (shlex.split(line)[1:] for line in commands(text))
    user.boards.pop().unplug()
    await_verdict(user, sick)
    for words in steps:
        if words[0] == "add":
            user.boards.append(plug_in())
        follow(user, *words)
    without_warning(await_verdict(user, healthy))
    check_events(user.boards)

    # The cluster does survive another failure, which takes the new board's vote.
    user.boards.pop(0).unplug()
    follow(user, "cas", "settings/run_s", "30", "6")
    assert follow(user, "get", "settings/run_s") == "6\n"


def owners_page(raftctl, folder):
    """The starter serves its page from boards with PSRAM, as the manual advises.

    The boards have MicroPython already, so one link and one deployment are enough.
    """
    with virtual_usb(folder / "usb") as bus, ExitStack() as stack:
        boards = [stack.enter_context(wrover(bus, address)) for address in ADDRESSES[:3]]
        for board in boards:
            board.until_printed(PROMPT)
        user = Desk(folder, boards, folder, [str(raftctl)])
        assert follow(user, "init", "--starter").count("esp32_psram") >= len(boards)

        port = free_port()  # port 80 would need root
        password = deploy_page(page(raftctl, "page", "let-the-boards-serve-it"), user, port)
        urls = " ".join(f"http://{board.address}:{port}/" for board in boards)
        assert f"page: {urls}" in user.said[-1]
        assert f"page: {urls}" in without_warning(await_verdict(user, "Healthy."))
        check_events(boards, {"alone"})  # `deploy` tries the app on one board first

        use_page([(board.address, port) for board in boards], password)
        assert follow(user, "get", "settings/run_s") == "5\n"
        check_events(boards)


def wrover(bus, address):
    board = WiredBoard(bus, "esp32", AUTO_RESET)
    images.install(board.flash, "esp32", load_kind("esp32_psram").partitions)
    board.heap, board.machine, board.address = PSRAM_HEAP, WROVER, address
    return board


def deploy_page(text, user, port):
    """Follow the manual's steps, with another port. Returns the page's password."""
    lines = block(text, "[cluster]").replace("true", str(port))
    user.file.write_text(user.file.read_text("utf-8").replace("[cluster]\n", lines), "utf-8")
    section = block(text, "[page]")
    with (user.project / "secrets.toml").open("a", encoding="utf-8") as secrets:
        secrets.write(section)
    for line in commands(text):
        follow(user, *shlex.split(line)[1:])
    return tomllib.loads(section)["page"]["password"]


def use_page(addresses, password):
    """Each board serves the page, and shows a setting that was changed at the first one."""

    def run_s(address):
        rows = raw_http.rows(address, password, "state")
        return next(row[2] for row in rows if row[0] == "setting" and row[1]["name"] == "run_s")

    def shows_job(address):
        return ["job", "pump"] in [row[:2] for row in raw_http.rows(address, password, "state")]

    waiting.until(lambda: all(map(shows_job, addresses)))
    for address in addresses:
        status, body = raw_http.exchange(address, raw_http.request(address, "", "GET /"))
        assert status == 200 and gzip.decompress(body).lower().startswith(b"<!doctype html>")
        assert run_s(address) == 30
    assert raw_http.rows(addresses[0], password, "set", "run_s", "5") == [["committed"]]
    waiting.until(lambda: all(run_s(address) == 5 for address in addresses))
