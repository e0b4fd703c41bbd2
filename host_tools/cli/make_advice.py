"""Spells advice for a user of the Makefile, who has no `raftctl` on the PATH.

Messages are written for raftctl. When the Makefile has started it, they are rewritten on their way
out: `raftctl erase --port COM3` becomes `make erase PORT=COM3`.
"""

import os
import re
import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout
from typing import Any, TextIO, cast

TARGET_VARIABLE = "RAFTCTL_MAKE_TARGET"  # the Makefile exports it
# The commands that have a target of their own, and the options that it takes as variables
TARGETS = {
    "boards": ("port",),
    "demo": (),
    "deploy": ("port",),
    "doctor": ("port",),
    "erase": ("port",),
    "firmware": (),
    "flash": ("port", "board", "firmware"),
    "init": ("port", "board"),
    "monitor": (),
    "repl": ("port",),
    "selftest": ("port",),
    "status": (),
    "up": ("port", "firmware"),
    "view": (),
}
# These commands give advice on their standard output. That of the others stays as it is, because
# it may have stored values or a board's own lines.
ADVISING = TARGETS.keys() - {"demo", "monitor", "repl"} | {
    "add", "credential", "import", "jobs", "key", "members", "promote", "recover", "remove",
    "replace", "simulate", "time", "transfer",
}  # fmt: skip
COLUMN = 28  # the width of a listed command that has an explanation beside it

ADVICE = re.compile(
    r"`(?P<quoted>[^`\n]+)`"
    r"|(?:(?<=^  )|(?<=Try ')|(?<=Replay: ))"
    r"(?P<listed>(?:raftctl|pytest)(?: [^\s']+)*)(?P<gap>  +)?"
    r"|(?<![^ (])--(?P<option>[a-z][a-z-]+)(?: (?P<value>[A-Z]+\b|\w+_\w+))?",
    re.MULTILINE,
)


def spelled(text: str, target: str) -> str:
    """Rewrite the commands in a message, and the options that it suggests for this target."""

    def replacement(match: re.Match[str]) -> str:
        if match["quoted"]:
            return f"`{_command(match['quoted'])}`"
        if match["listed"]:
            command = _command(match["listed"])
            return f"{command:{COLUMN}}  " if match["gap"] else command
        if match["option"] in TARGETS.get(target, ()):
            return f"{match['option'].upper()}={match['value'] or ''}"
        # Under `make raftctl`, the user has typed the whole command into ARGS already.
        return f"{match[0]} (in ARGS)" if target in TARGETS else match[0]

    return ADVICE.sub(replacement, text)


def _command(line: str) -> str:
    if line == "pytest":
        return "make test-app"
    if line.startswith("pip "):
        return f".venv/bin/{line}"
    program, _, arguments = line.partition(" ")
    if program != "raftctl" or not arguments:
        return line
    target = arguments.partition(" ")[0]
    words = ["make", target if target in TARGETS else "raftctl"]
    arguments = arguments.removeprefix(words[1])
    for option in TARGETS.get(target, ()):
        pattern = rf" --{option} (\S+)"
        if values := re.findall(pattern, arguments):
            words.append(f"{option.upper()}={shlex.quote(' '.join(values))}")
            arguments = re.sub(pattern, "", arguments)
    if arguments:
        # The text passes the user's shell, in double quotes, and then make.
        escaped = re.sub(r'["\\$]', r"\\\g<0>", arguments.strip().replace("$", "$$"))
        words.append(f'ARGS="{escaped}"')
    return " ".join(words)


class _Spelling:
    """A text stream that rewrites the advice in each message."""

    def __init__(self, stream: TextIO, target: str) -> None:
        self._stream = stream
        self._target = target

    def write(self, text: str) -> int:
        self._stream.write(spelled(text, self._target))
        return len(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


def as_printed(text: str) -> str:
    """Spell advice as the terminal would show it, for a message that goes elsewhere."""
    return spelled(text, sys.stderr._target) if isinstance(sys.stderr, _Spelling) else text


@contextmanager
def spelling(arguments: Sequence[str]) -> Iterator[None]:
    """Rewrite the messages of a command with these arguments, if the Makefile has started it."""
    target = os.environ.pop(TARGET_VARIABLE, "")  # child processes must not inherit it
    with ExitStack() as stack:
        if target:
            stack.enter_context(redirect_stderr(cast(TextIO, _Spelling(sys.stderr, target))))
            if ADVISING & {*arguments[:1]} and not {"--json", "--help", "-h"} & {*arguments}:
                stack.enter_context(redirect_stdout(cast(TextIO, _Spelling(sys.stdout, target))))
        yield
