"""The last known addresses of nodes, in files beside cluster.toml."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from host_tools.client.finding import address_book

ONE, OTHER = "192.168.7.21", "192.168.7.122"


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "cluster.toml"


def kept(file: Path) -> list[Path]:
    return sorted(file.parent.glob("symbols/*"))


def test_each_node_of_each_cluster_has_its_own(file: Path) -> None:
    address_book.save(file, 1, OTHER)
    address_book.save(file, 1, ONE)
    address_book.save(file, 2, OTHER)

    assert [address_book.load(file, node) for node in (1, 2, 3)] == [ONE, OTHER, ""]
    assert address_book.load(file.with_name("second.toml"), 1) == ""


@pytest.mark.parametrize("text", ["", "0.0.0.0", "255.255.255.255", "224.0.0.1", "raft-1", "::1"])
def test_what_is_no_address_of_a_node_is_not_kept(file: Path, text: str) -> None:
    address_book.save(file, 1, ONE)
    address_book.save(file, 1, text)

    assert address_book.load(file, 1) == ONE


@pytest.mark.parametrize("data", [b"", b"192.168.", b"\xff\xfe1\0", bytes(4096), b"0.0.0.0\n"])
def test_a_damaged_file_is_ignored_and_replaced(file: Path, data: bytes) -> None:
    address_book.save(file, 1, ONE)
    kept(file)[0].write_bytes(data)

    assert address_book.load(file, 1) == ""
    address_book.save(file, 1, ONE)
    assert address_book.load(file, 1) == ONE


def test_nothing_is_left_where_it_can_not_be_written(file: Path) -> None:
    address_book.save(file, 1, ONE)
    (own,) = kept(file)
    own.unlink()
    own.mkdir()

    address_book.save(file, 1, ONE)

    assert address_book.load(file, 1) == "" and kept(file) == [own]


def test_writers_at_the_same_time_leave_whole_files(file: Path) -> None:
    address_book.save(file, 1, ONE)

    def write(turn: int) -> str:
        address_book.save(file, 1, (ONE, OTHER)[turn % 2])
        address_book.save(file, 2 + turn, ONE)
        return address_book.load(file, 1)

    with ThreadPoolExecutor(8) as pool:
        # Windows may refuse to open a file while it is replaced.
        assert set(pool.map(write, range(100))) <= {ONE, OTHER, ""}

    assert address_book.load(file, 1) in (ONE, OTHER) and len(kept(file)) == 101
