"""What outdates a cached link, and what doesn't."""

import ast
import multiprocessing
import shutil
import sys
from types import SimpleNamespace

import pytest

from host_tools.config.target import Target
from host_tools.folders import FIRMWARE
from host_tools.toolchain.firmware import cache, linked_firmware
from host_tools.toolchain.firmware.linked_firmware import MAIN, Firmware
from host_tools.toolchain.symbols import Symbols

SOURCE = 'def size():\n    """In bytes."""\n    return 1, "# a"\n'
MADE = Firmware({"a.mpy": b"code"}, (), Symbols({}, []))


@pytest.fixture
def source(tmp_path, monkeypatch):
    """The only input of an empty cache, whose key is computed for each request."""
    monkeypatch.setattr(cache, "_folder", lambda: tmp_path / "cache")
    monkeypatch.setattr(cache, "INPUTS", [(tmp_path, ["*.py"])])
    monkeypatch.setattr(cache, "_first_inputs", cache._inputs)
    (tmp_path / "a.py").write_text(SOURCE)
    return tmp_path / "a.py"


@pytest.fixture
def links(source, monkeypatch):
    """The links after a first one."""
    made = []
    monkeypatch.setattr(linked_firmware, "build", lambda *given: made.append(given) or MADE)
    cache.firmware(None, Target())
    made.clear()
    return made


@pytest.mark.parametrize(
    ("old", "new", "count"),
    [
        ("def", "# A comment\n\ndef", 0),
        ("In bytes", "In\n    words", 0),
        ('1, "# a"', "(\n1,  # one\n'# a')", 0),
        ("1", "True", 1),
        ("# a", "# b", 1),
        ("    return", "return", 1),
        ("return", "return (", 1),
    ],
)
def test_only_an_edit_of_code_needs_a_new_link(source, links, old, new, count):
    source.write_text(SOURCE.replace(old, new))
    cache.firmware(None, Target())

    assert len(links) == count


def test_a_renamed_module_needs_a_new_link(source, links):
    source.rename(source.with_stem("b"))
    cache.firmware(None, Target())

    assert links


@pytest.mark.parametrize("damage", ["", "[1]", "null"])
def test_the_key_needs_no_parser_once_its_damaged_file_is_rewritten(links, monkeypatch, damage):
    next(cache._folder().glob("*.json")).write_text(damage)
    cache.firmware(None, Target())
    monkeypatch.setattr(cache, "ast", None)
    cache.firmware(None, Target())

    assert not links


def test_a_link_is_not_stored_under_the_key_of_older_sources(source, links, monkeypatch):
    before = cache._inputs()
    monkeypatch.setattr(cache, "_first_inputs", lambda: before)
    source.write_text("edited = True")
    cache.firmware(None, Target(has_led=True))
    source.write_text(SOURCE)
    cache.firmware(None, Target(has_led=True))

    assert len(links) == 2


@pytest.mark.skipif(sys.platform != "linux", reason="needs fork")
@pytest.mark.parametrize("fate", ["finishes", "is killed", "hangs"])
def test_a_process_links_only_if_the_one_that_it_waits_for_fails(links, monkeypatch, fate):
    context = multiprocessing.get_context("fork")
    has_started, may_finish = context.Event(), context.Event()

    def link_slowly():
        linked_firmware.build = lambda *_: has_started.set() or may_finish.wait(60) and MADE
        cache.firmware(None, Target(has_led=True))

    def sleep(seconds):
        if fate != "hangs":
            (may_finish.set if fate == "finishes" else other.kill)()
            other.join(60)

    other = context.Process(target=link_slowly)
    other.start()
    try:
        assert has_started.wait(60)
        monkeypatch.setattr(cache, "time", SimpleNamespace(sleep=sleep))
        monkeypatch.setattr(cache, "MAX_WAIT_S", 3 * cache.POLL_S)

        assert cache.firmware(None, Target(has_led=True)).files["a.mpy"] == b"code"
        assert len(links) == (fate != "finishes")
    finally:
        other.kill()
        other.join()


@pytest.mark.slow
def test_the_cache_gives_the_files_and_symbols_of_a_new_link_after_lines_have_moved(
    tmp_path, monkeypatch
):
    board = Target(has_small_heap=True)
    cache.firmware(None, board)
    moved = shutil.copytree(FIRMWARE, tmp_path / "firmware")
    for file in *moved.glob("raft/**/*.py"), *moved.glob("board/**/*.py"), moved / MAIN:
        file.write_text(f'# New\n"""New"""\n{ast.unparse(ast.parse(file.read_bytes()))}\n', "utf-8")
    monkeypatch.setattr(linked_firmware, "FIRMWARE", moved)
    monkeypatch.setattr(cache, "INPUTS", [(moved, cache.INPUTS[0][1]), *cache.INPUTS[1:]])
    monkeypatch.setattr(cache, "_first_inputs", cache._inputs)
    new = linked_firmware.completed(linked_firmware.build(None, board), board)
    monkeypatch.setattr(linked_firmware, "build", None)

    assert cache.firmware(None, board) == new and new.files[MAIN].startswith(b"# New")
