"""Runs raftctl inside the test, against fake nodes."""

import json
from pathlib import Path
from typing import Any

from click.testing import CliRunner, Result

from host_tools.cli.group import main
from host_tools.raftlib import messages
from tests.support.clients.fake import Behaviour, Reply, Request

LONG = ("--timeout", "20")


def run(file: Path | None, *arguments: str, stdin: bytes = b"") -> Result:
    options = ["--cluster", str(file)] if file else []
    return CliRunner().invoke(main, [*arguments[:1], *options, *arguments[1:]], input=stdin)


def answers_status(
    role: str, term: int, leader: int, doubt: int = 0, silent: dict[int, int] | None = None,
    members: dict[str, object] | None = None, facts: dict[str, Any] | None = None,
) -> Behaviour:  # fmt: skip
    usual = {"index": 1, "voters": [1, 2, 3], "standby": [], "learners": [], "dead": []}

    def answer(request: Request) -> list[Reply | bytes]:
        status = {
            "node": request.node, "role": role, "term": term, "leader": leader, "commit": 5,
            "applied": 5, "last": 6, "uptime_ms": 65_000, "interpreter": "CPython 3.11.7",
            "doubt": doubt, "members": members or usual, "silent": silent or {}, "out": False,
            "keys": [1], "app": "none",
            "flash": {
                "sectors": 40, "used": 10, "left_out": 2, "snapshot": 4, "snapshot_bytes": 3072,
                "written": 400, "entries": 500, "erases": 20, "bytes": 65536,
            },
            **(facts or {}),
        }  # fmt: skip
        if request.kind == messages.MEMBERS:
            return []
        return [Reply(messages.OK, leader, json.dumps(status).encode())]

    return answer
