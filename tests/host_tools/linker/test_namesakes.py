"""The firmware's own names don't keep parts of the API that an app doesn't use."""

import pytest

from host_tools.config.target import Target
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.firmware import features, linked_firmware
from host_tools.toolchain.firmware.namesakes import NAMESAKES
from host_tools.toolchain.linker import lost_members
from host_tools.toolchain.linker.passes import flatten
from host_tools.toolchain.linker.program import Program

pytestmark = pytest.mark.slow
JOBS = "dict counter setting lock exclusive schedule job_control output health utc"
USED_BY_JOBS = {f"raft.app.data.client:Client.{name}" for name in ("command", "get", "query")}


class Stopped(Exception):
    """Ends a link after dead code is removed, and carries the remaining methods."""


def stop(program: Program, roots: object) -> None:
    raise Stopped(lost_members.methods(program))


@pytest.mark.parametrize("board", ["espnow led usb lease watchdog_ms", "client small_heap"])
@pytest.mark.parametrize(("names", "needed"), [("dict counter", set()), (JOBS, USED_BY_JOBS)])
def test_unused_methods_are_removed(
    monkeypatch: pytest.MonkeyPatch, board: str, names: str, needed: set[str]
) -> None:
    named = {"from_config", "run", *names.split()}
    used = features.of(Usage(read=named, passed={("schedule", "at")}), {}, everything=False)
    monkeypatch.setattr(flatten, "merge", stop)

    with pytest.raises(Stopped) as stopped:
        linked_firmware.link(used, Target.parse(board.split()))

    kept = {f"{owner}.{name}" for owner, own in stopped.value.args[0].items() for name in own}
    parts = {f"raft.program:Node.{name}" for name in features.PARTS.keys() - named - {"client"}}
    extra = kept & {*NAMESAKES, *parts} - needed - {f"raft.program:Node.{name}" for name in named}
    assert not extra, "declare the new namesake in namesakes.py"
