"""What a node tells of itself and of the members has to fit into a datagram."""

import json

from raft import members
from raft.health.summaries import add_page, is_complete, next_request
from raft.members import MAX_MEMBERS
from raft.node.report import member_states, pages, status
from raft.node.report.status import LAST_CHECKSUM
from raft.wire.messages import MAX_NUMBER, MAX_REPLY
from tests.support.portable.largest import largest

PORTABLE = True
SLOW_TESTS = ("test_pages_lose_nothing_and_the_first_has_only_whole_fields",)


def widened(found: object) -> object:
    """The same with numbers as long as they may be."""
    if isinstance(found, dict):
        return {name: widened(value) for name, value in found.items()}
    return MAX_NUMBER if isinstance(found, int) and found > 255 or found == 0 else found


def through_a_reply(found, request=b""):
    room = memoryview(bytearray(MAX_REPLY))
    return json.loads(bytes(pages.packed([found], room, request)))


def with_jobs(count, reason):
    names = ["room %d" % number for number in range(count)]
    found = status.status(largest())
    found["jobs"] = {name: ["failed", 5, reason] for name in names}
    found["troubles"] = [[name, "no_proof"] for name in names]
    found["sensors"] = {name: "silent" for name in names}
    return json.loads(json.dumps(found))


def completed(first, later):
    while next_request(first):
        assert not is_complete(first)
        assert add_page(first, through_a_reply(later, next_request(first)))
    return first


def test_pages_lose_nothing_and_the_first_has_only_whole_fields():
    for count in range(70):
        whole = with_jobs(count, '"é' * (count % 31))
        first = through_a_reply(whole)

        assert "silent" in first
        assert first.get("jobs", whole["jobs"]) == whole["jobs"]
        assert completed(first, whole) == whole


def test_any_number_of_uncompared_machines_is_reported_with_the_checksums():
    whole = dict(with_jobs(9, "x" * 60), uncompared=["machine %d" % n for n in range(200)])
    first = through_a_reply(whole)

    assert next_request(first)[2:] == LAST_CHECKSUM
    assert completed(first, whole) == whole


def test_no_job_is_lost_when_lengths_change_between_pages():
    before, after = with_jobs(40, "x" * 60), with_jobs(40, "")
    found = through_a_reply(before)
    while "jobs" not in found:
        add_page(found, through_a_reply(before, next_request(found)))
    after["uptime_ms"] = before["uptime_ms"]

    assert len(found["jobs"]) < 40
    assert len(completed(found, after)["jobs"]) == 40


def test_a_page_from_after_a_restart_completes_nothing():
    whole = with_jobs(9, "x" * 60)
    first = through_a_reply(dict(whole, uptime_ms=MAX_NUMBER))

    assert not add_page(first, through_a_reply(whole, next_request(first)))
    assert not is_complete(first)


def test_any_cursor_gets_a_page():
    for request in b"\1", b"\xff" * 9, b"\xff\xff\x0d":
        assert "uptime_ms" in through_a_reply(with_jobs(9, ""), request)


def test_the_status_of_the_largest_cluster_fits_into_a_datagram() -> None:
    node = largest()
    node.facts.append({"restarts": 0, "failures": 0, "rssi": -100, "gc": 0, "gc_ms": 0})
    node.facts.append({"blamed": "x" * 20, "cause": "brown_out", "left_out": "task", "retry_s": 0})
    node.facts.append({"blocked": "x" * 20, "blocked_ms": 0})
    node.about = {"deployed": "0123abcd.0123abcd", "gone_back": "0123abcd.0123abcd"}

    told = status.status(node)

    assert len(told["silent"]) == MAX_MEMBERS // 2 - 1
    assert through_a_reply(widened(told))["term"] == MAX_NUMBER


def test_so_do_its_members() -> None:
    core = largest().core

    told = member_states.members(core)

    assert len(core.members.data) > members.MAX_BYTES // 2
    longest = members.MAX_BYTES - len(core.members.data)
    assert len(told) + longest <= MAX_REPLY


def test_the_status_is_json() -> None:
    told = status.status(largest())

    assert through_a_reply(told) == json.loads(json.dumps(told))
