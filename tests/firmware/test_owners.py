"""A node's state belongs to its own classes and to its parts (design/architecture.md)."""

import ast

from host_tools.folders import FIRMWARE

# The modules that may assign to a node from outside, and what they assign. It may only shrink.
WRITERS = {
    "board/stages.py": {"endpoint", "events", "idle", "is_offline", "on_sleep", "on_update"},
    "raft/standalone/standalone.py": {"do", "events", "has_ended", "is_served", "log_device"},
    "raft/app/daytime/clock.py": {"time_of_day"},
    "raft/app/locks/job.py": {"known_jobs"},
}


def assignments_to(owner):
    """By file, the attributes that it assigns to objects whose names end with `owner`."""
    found = {}
    for file in [*FIRMWARE.glob("raft*/**/*.py"), *FIRMWARE.glob("board/**/*.py")]:
        for part in ast.walk(ast.parse(file.read_bytes())):
            match part:
                case ast.Attribute(target, name, ast.Store() | ast.Del()) | ast.Call(
                    ast.Name("setattr"), [target, name, _]
                ) if ast.unparse(target).endswith(owner):
                    found.setdefault(file.relative_to(FIRMWARE).as_posix(), set()).add(name)
    return found


def test_only_the_listed_modules_assign_to_a_node():
    assert assignments_to("node") == WRITERS


def test_only_their_own_packages_assign_to_the_owners():
    for owner, package in ("capacities", "raft/node/capacity/"), ("service", "raft/node/server/"):
        assert [file for file in assignments_to(owner) if not file.startswith(package)] == []


def test_a_driver_assigns_only_what_the_core_allows():
    allowed = {"admit", "uncommitted_bytes", "delay_ms", "overfull_sectors"}
    # A client board and asyncio have other objects of that name.
    exempt = "raft/consensus/", "raft/remote/", "raft/interpreter.py"

    for owner in "core", "core.recovery":
        for file, names in assignments_to(owner).items():
            assert file.startswith(exempt) or names <= allowed, file


def test_only_the_life_and_its_parts_change_a_life():
    parts = "life", "takeover", "replay", "losses", "detour"

    assert set(assignments_to("life")) == {f"raft/app/schedules/{part}.py" for part in parts}


def test_a_run_is_changed_only_by_events():
    assert assignments_to("run") == {
        "raft/app/schedules/resume.py": {"stored_place", "stored_tally"}
    }
