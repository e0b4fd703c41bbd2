"""When a board says that it is alone, and when it blames Python's heap for a deaf radio."""

from types import SimpleNamespace

import pytest

from tests.support.portable.board_folder import stand_in

stand_in("esp32")

from board.radio import health  # noqa: E402

ALONE = "alone", {"heard": 0, "of": 4, "rssi": -60}
REGIONS = [(40000, 9000, 8000, 700), (6000, 500, 500, 400)]


@pytest.fixture
def part(monkeypatch):
    monkeypatch.setattr(health, "esp32", SimpleNamespace(idf_heap_info=lambda _: REGIONS))
    node = SimpleNamespace(
        endpoint=SimpleNamespace(received=0), dropped=0, others=lambda: [2, 3, 4, 5],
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
        part.step()
    part.wifi.is_up = False
    part.step()
    assert node.said == [ALONE]

    node.endpoint.received += 1
    part.wifi.is_up = True
    part.step()
    part.step()
    assert node.said == [ALONE, ALONE] and not node.errors


@pytest.mark.parametrize("grown_by", [0, 20000])
def test_a_deaf_node_ends_only_if_pythons_heap_has_the_radios_memory(part, monkeypatch, grown_by):
    monkeypatch.setattr(health, "WAKES_LATE", True)
    monkeypatch.setattr(health, "SMALL_HEAP", True)
    monkeypatch.setattr(health, "free_heap", lambda: 15000)
    monkeypatch.setattr(health, "gc", SimpleNamespace(mem_free=lambda: 15000 + 8000 + grown_by))
    part.node.endpoint.received += 1
    part.step()
    assert not part.node.errors, "whatever it has, it still hears its peers"

    part.step()

    assert [type(error) for error in part.node.errors] == [MemoryError] * bool(grown_by)
    assert part.tasks.lives.facts.get("idf_taken", 0) == grown_by
    assert all("9500 bytes" in str(error) for error in part.node.errors)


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
