"""Follows the manual from the installation to an app on boards, by the pages' own commands.

The pages are read with `raftctl manual`, so they are those of the wheel.
"""

import re
import shlex
import subprocess
import textwrap
import threading
from contextlib import contextmanager

from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.installation.ways import run

PATIENCE_S = 90
# The fixture has installed the wheel. A test downloads no MicroPython; `up` is given an image.
NOT_RUN = "python3 -m venv", "source", "pip install", "raftctl firmware"


def page(raftctl, name):
    return run(raftctl, "manual", name)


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
                if re.search(pattern, line):
                    return
                said.append(line)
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
    (demo,) = commands(page(raftctl, "install"))
    said = run(raftctl, *demo.split()[1:], "--seconds", "10", cwd=folder)
    assert said.endswith("\nlost: 0\n"), said


def desk(raftctl, folder):
    said = ""
    for line in commands(page(raftctl, "desk")):
        program, *words = shlex.split(line)
        if program == "pytest":
            said += run(raftctl.with_name("python"), "-m", program, *words, cwd=folder)
        elif words[0] == "view":
            with running([raftctl, *words, "--no-browser", "--port", "0"], folder) as until:
                until("http://")
        else:
            short = ["--seeds", "2", "--minutes", "2"] * (words[0] == "simulate")
            said += run(raftctl, *words, *short, cwd=folder)
    assert "1 passed" in said and "Nothing found." in said, said


def setup(raftctl, folder):
    text = page(raftctl, "setup")
    with several(folder, 3, CHIP, blank=True) as boards:
        user = Desk(folder, boards, folder, [str(raftctl)])
        shown = r"\bleader\b"
        for line in commands(text):
            program, command, *words = shlex.split(line)
            if program != "raftctl":
                continue  # mpremote, for boards that were in use
            if command == "init":
                user.init(*words)
            elif command == "up":
                user.told(command, *words, *user.ports, "--firmware", user.firmware)
            elif command == "monitor":
                ports = [board.port for board in boards]
                with running([raftctl, command, *words, *ports], folder) as until:
                    until(shown)
            elif command == "deploy":
                (folder / "apps").mkdir()
                app = block(page(raftctl, "readme"), "import asyncio")
                # It would pause for ten minutes after the run that `deploy` has watched.
                app = app.replace("sleep(600)", "sleep(1)").replace('"seconds", 20', '"seconds", 1')
                app = app.replace("output(26", "output(4")  # as its comment says for a C3
                (folder / "apps" / "pump.py").write_text(app, "utf-8")
                user.file.write_text(user.file.read_text("utf-8") + "\n" + block(text, "[app]"))
                user.told(command, *words, *user.ports)
                shown = r"board \d waters for 1"
            else:
                user.told(command, *words, "--timeout", "60")
        assert "on\n" in user.said and "waters" in shown
