"""Refuses the returns of an exclusive job that would leave its load without a board.

A job that has switched an output on keeps its lock when it returns (firmware/raft/locks/job.py).
"""

import ast
import asyncio
import sys
from collections.abc import Iterator
from typing import Any

from host_tools.dry_run.app_code import AppCode, Place, callers
from host_tools.dry_run.findings import Findings
from host_tools.toolchain.analysis.expressions import last_name

IN_LOOP = (
    "this `return` ends the job for all boards once it has switched an output on: write "
    '`raise GiveWay("reason")` (from raft.lock) if another board should take over, or `break` if '
    "its work is done"
)
SHARED = (
    'this job keeps the lock "{name}" after its return, so the lock\'s other users never get it: '
    'give the job another name, and switch within `async with node.lock("{name}"):`'
)
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef
ENDINGS = {"CancelledError", "LockLost"}  # The lock is gone when a handler of these returns.


class Returns:
    def __init__(self, code: AppCode, findings: Findings) -> None:
        self._code, self._findings = code, findings
        self._seen: set[Place] = set()

    def note_switch(self, output: Any) -> None:
        """The app has just switched that output of the firmware on."""
        places = [*callers()]
        for job in output.owners if places else ():
            is_exclusive = job.ttl_s and not (job.schedule or job.rotates)
            if is_exclusive and job.task is asyncio.current_task() and places[-1] not in self._seen:
                self._seen.add(places[-1])
                self._check_loops(places[-1])
                if job.sharers or self._has_block(job.key.decode()):
                    self._refuse_return(job, places[-1])

    def _check_loops(self, place: Place) -> None:
        """place: in the job's own function. Only the owner knows what a return there means."""
        for statement in reversed(self._code.around(place)):
            if isinstance(statement, FUNCTIONS):
                break
            if isinstance(statement, ast.While) and isinstance(statement.test, ast.Constant):
                for found in _returns(statement):
                    self._findings.add(Place(place.path, found.lineno), IN_LOOP, True)

    def _has_block(self, name: str) -> bool:
        calls = (node for node in self._code.everything if isinstance(node, ast.Call))
        return any(
            last_name(call.func) == "lock" and call.args and ast.unparse(call.args[0]) == repr(name)
            for call in calls
        )

    def _refuse_return(self, job: Any, place: Place) -> None:
        end_work = job.end_work

        def watched() -> None:
            if not sys.exception():
                self._findings.add(place, SHARED.format(name=job.key.decode()), True)
            end_work()

        job.end_work = watched


def _returns(node: ast.AST) -> Iterator[ast.Return]:
    for child in ast.iter_child_nodes(node):
        caught = ast.walk(child.type) if isinstance(child, ast.ExceptHandler) and child.type else ()
        if isinstance(child, ast.Return):
            yield child
        elif not (isinstance(child, FUNCTIONS) or ENDINGS & {*map(last_name, caught)}):
            yield from _returns(child)
