"""When a board says that it is alone, and when it blames Python's heap for a deaf radio."""

from types import SimpleNamespace

import pytest

from raft.limits import RADIO_BYTES
from tests.support.portable.board_folder import stand_in

stand_in("esp32")

from board.radio import health  # noqa: E402

ALONE = "alone", {"heard": 0, "of": 4, "rssi": -60}
REGIONS = [(40000, 9000, 8000, 700), (6000, 500, 500, 400)]


@pytest.fixture
def part(monkeypatch):
    monkeypatch.setattr(health, "esp32", SimpleNamespace(idf_heap_info=lambda _: REGIONS))
    node = SimpleNamespace(
        endpoint=SimpleNamespace(received=0, sent=0), dropped=0, others=lambda: [2, 3, 4, 5],
        greeter=SimpleNamespace(refused=0),
        said=[], events=lambda what, **facts: node.said.append((what, facts)),
        errors=[], failed=lambda name, error: node.errors.append(error),
    )  # fmt: skip
    wifi = SimpleNamespace(is_up=True, ip="10.0.0.1", facts={"rssi": -60})
    return health.Health(SimpleNamespace(lives=SimpleNamespace(facts={})), node, wifi, None)


def test_the_status_has_the_sums_of_all_regions(part):
    assert part.tasks.lives.facts == {"idf_free": 9500, "idf_min": 1100}


def test_a_board_that_hears_nobody_says_so_once(part):
    node = part.node
    for _ in range(2):  # the sixth check in a row would start to heal
        node.endpoint.received += 1
        node.dropped += 1  # what isn't of the cluster doesn't count
        part.check()
    part.wifi.is_up = False
    part.check()
    assert node.said == [ALONE]

    node.endpoint.received += 1
    part.wifi.is_up = True
    part.check()
    part.check()
    assert node.said == [ALONE, ALONE] and not node.errors


@pytest.mark.parametrize("hears, sends", [(0, 1), (1, 0), (1, 1)])
@pytest.mark.parametrize("grown_by", [0, 20000])
@pytest.mark.parametrize("free", [RADIO_BYTES - 1, RADIO_BYTES])
def test_a_node_restarts_within_five_seconds_if_a_lack_of_memory_silences_its_radio(
    part, monkeypatch, free, grown_by, hears, sends
):
    monkeypatch.setattr(health.esp32, "idf_heap_info", lambda _: [(40000, free, 8000, 700)])
    monkeypatch.setattr(health, "WAKES_LATE", True)
    monkeypatch.setattr(health, "SMALL_HEAP", True)
    monkeypatch.setattr(health, "free_heap", lambda: 15000)
    monkeypatch.setattr(health, "gc", SimpleNamespace(mem_free=lambda: 15000 + 8000 + grown_by))
    errors = []
    for _ in range(5):
        part.node.endpoint.received += hears
        part.node.endpoint.sent += sends
        part.step()
        errors.append(len(part.node.errors))

    assert errors[1] == 0
    assert bool(errors[-1]) == (free < RADIO_BYTES and not (hears and sends))
    assert part.tasks.lives.facts.get("idf_taken", 0) == grown_by
    assert all(type(e) is MemoryError and f"{free} bytes" in str(e) for e in part.node.errors)


def test_the_status_forgets_a_growth_of_the_heap_when_the_memory_is_back(part, monkeypatch):
    monkeypatch.setattr(health, "WAKES_LATE", True)
    monkeypatch.setattr(health, "SMALL_HEAP", True)
    monkeypatch.setattr(health, "free_heap", lambda: 15000)
    reported = []
    for free in 15000 + 8000 + 20000, 15000 + 8000:
        monkeypatch.setattr(health, "gc", SimpleNamespace(mem_free=lambda free=free: free))
        part.node.endpoint.received += 1
        part.step()
        reported.append(part.tasks.lives.facts.get("idf_taken"))

    assert reported == [20000, None]
