"""What a board tells of itself when somebody asks on its serial line. Loaded then."""

import sys

import machine

from board.radio.health import measure_radio
from raft.heap_gate import collected_heap
from raft.interpreter import IS_CLIENT, MAY_SHARE
from raft.interpreter import NAME as INTERPRETER


def introduce(node, events, deployed, wifi, counts):
    """Tell a `board` event. For the arguments see console.Console."""
    # An ESP32-C6's or C5's unique_id is another one, and the same for a whole batch.
    facts = link(wifi) if wifi else {"mac": machine.unique_id().hex()}
    heap, room = memory(node)
    if "idf_free" in counts:
        measure_radio(counts)  # A deployment is judged by this, so it has to be recent.
    facts.update(counts)
    if node:
        core = node.core
        facts.update(role=core.role_name(), term=core.term, leader=core.leader)
        runner = getattr(node, "runner", None)
        if runner and runner.has_failures:
            from raft.node.report.task_fields import task_fields

            facts["failing"] = ",".join(task_fields(node).get("failing", ()))
        if MAY_SHARE and runner and node._is_loading:
            facts["loading"] = 1  # The code of the wait for the values is still in the heap.
        if "gone_back" in node.about:
            facts["gone_back"] = node.about["gone_back"]
        jobs = getattr(node, "known_jobs", None)  # a node without an app has none
        if jobs:
            facts["runs"] = _runs(jobs)
    if not node or wifi and not (wifi.has_joined or node.core.leader):
        facts["role"] = "joining"
    events(
        "board",
        # such as "Generic ESP32S3 module with ESP32-S3" (ports/esp32/mpconfigport.h)
        chip=sys.implementation._machine.split(" ")[-1].replace("-", "").lower(),
        interpreter=INTERPRETER,
        deployed=deployed,
        heap=heap,
        room=room,
        **facts,
    )


def _runs(jobs: dict) -> str:
    """Those that are going on, each as NAME/NUMBER/1 if it can be resumed, or with 0."""
    runs = [(job.key.decode(), job.run) for job in jobs.values() if job.run]
    return "/".join(["%s/%d/%d" % (name, run.number, run.life.ahead_s > 0) for name, run in runs])


def memory(node):
    """(free bytes of heap, bytes that more keys and values may still take of them)"""
    heap = collected_heap() or 0
    if IS_CLIENT:
        return heap, 0
    store = node.sessions.machine.default if node else None
    if hasattr(store, "flash_bytes"):
        return heap, max(0, store.free())
    return heap, max(0, store.max_bytes - store.used) if hasattr(store, "used") else 0


def link(wifi):
    """How its link is: the facts; `ip`, `mac`, `pm` (0: power save is off), and `reason`."""
    wlan = wifi.wlan
    facts = {
        "ip": wlan.ifconfig()[0], "mac": wlan.config("mac").hex(), "pm": wlan.config("pm"),
        "reason": wifi.reason,
    }  # fmt: skip
    facts.update(wifi.facts)
    return facts
