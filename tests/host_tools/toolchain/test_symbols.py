"""A board's errors as its sources have them: names of functions, kept symbols, what is read."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from host_tools import micropython
from host_tools.device.messages.log_parser import Item, LogParser
from host_tools.device.probe import ENTER
from host_tools.toolchain import building, linker, symbols
from host_tools.toolchain.firmware.linked_firmware import MAIN, told_apart
from host_tools.toolchain.linker.origins import Origin
from host_tools.toolchain.mpy.bytecode import Module
from host_tools.toolchain.symbols import Reader, Symbols
from tests.boards.apps.running import BOARD
from tests.support.processes.pty_board import PtyBoard, text_of, watched

SYMBOLS = Symbols(
    {"raft.node": {"GIL": [Origin("raft/consensus/raft.py", "Raft._campaign")]}},
    ["short", "sector %d holds no record"],
)
TRACEBACK = [
    "Traceback (most recent call last):",
    '  File "asyncio/core.py", line 1, in GIL',
    '  File "raft.node", line 1, in GIL',
    '  File "raft.node", line 1, in <module>',
    "StoreError: ~1|5~",
]
READ = [
    "Traceback (most recent call last):",
    '  File "asyncio/core.py", line 1, in GIL',
    '  File "raft/consensus/raft.py", in Raft._campaign',
    '  File "raft.node", line 1, in <module>',
    "StoreError: sector 5 holds no record",
]
FRAME = '  File "a", line 1, in go'
START = "[raft] n1 0000005 start deployed=4c1f0a2b."
RESET = "[raft] n1 0001949 reset error=StoreError('~1|5~',)"

# Functions that share names in the end, each of which hands on to the next
PROGRAM = {
    "one.py": """
from two import Second

class First:
    def __init__(self, depth):
        self._depth = depth

    def go(self):
        return self._first_step(self._depth) + self._first_step(depth=self._depth)

    def _first_step(self, depth):
        return {each: self._first_end(each) for each in (depth,)}

    def _first_end(self, depth):
        while depth:
            return Second(depth).go() + Second(depth).go()

def start():
    return First(1).go() + First(1).go()
""",
    "two.py": """
class Second:
    def __init__(self, depth):
        self._depth = depth

    def go(self):
        return self._second_step(self._depth) + self._second_step(self._depth)

    def _second_step(self, depth):
        def fail(depth):
            while depth:
                raise ValueError(depth)
        fail(depth)
        fail(depth)
""",
}
CHAIN = [
    ["one.py, start"],
    ["one.py, First.go"],
    ["one.py, First._first_step"],
    ["one.py, First._first_step.<dictcomp>"],
    ["one.py, First._first_end"],
    ["two.py, Second.go"],
    ["two.py, Second._second_step"],
    ["two.py, Second._second_step.fail"],
]


def items(*lines: str) -> list[Item]:
    board = LogParser("/dev/ttyUSB0")
    return [*board.feed(text_of(*lines), 0.0), *board.rest(0.0, quiet_s=0)]


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """Beside whose cluster.toml the symbols of node 1 are kept."""
    symbols.save(tmp_path, 1, "4c1f0a2b.", SYMBOLS)
    yield tmp_path


# What a function is called


@pytest.mark.parametrize("found", micropython.interpreters(), ids=str)
def test_each_function_in_a_traceback_is_known(
    tmp_path: Path, found: micropython.Interpreter
) -> None:
    for name, text in PROGRAM.items():
        (tmp_path / name).write_text(text)
    linked = linker.link([tmp_path], {"all": ["one"]}, ["one:start"], ["one:start"])
    data, functions = told_apart(
        "all", linked.sources["all"], linked.origins["all"], linked.positional
    )
    (tmp_path / "all.mpy").write_bytes(data)

    run = subprocess.run(
        [*found.argv, "-c", "from all import start; start()"],
        env={"MICROPYPATH": str(tmp_path)}, capture_output=True, text=True,
    )  # fmt: skip

    names = re.findall(r'File "all", line 1, in (\S+)', run.stderr)
    assert [[", ".join(origin) for origin in functions[name]] for name in names] == CHAIN


@pytest.mark.parametrize("found", micropython.interpreters(), ids=str)
def test_only_functions_that_get_no_keywords_lose_the_names_of_arguments(tmp_path, found) -> None:
    (tmp_path / "one.py").write_text(
        "def plain(size, more=1):\n    print((lambda: size + more)())\n"
        "def named(size, more=1):\n    print(size)\n    print(more)\n"
        "def handed(size):\n    print(size)\n"
        "def start(size):\n    plain(size), plain(1, 2), named(more=4, size=5), named(6)\n"
        "    [handed][0](size=7)\n"
    )
    linked = linker.link([tmp_path], {"all": ["one"]}, ["one:start"], ["one:start"])
    data, _ = told_apart("all", linked.sources["all"], linked.origins["all"], linked.positional)
    (tmp_path / "all.mpy").write_bytes(data)

    run = subprocess.run(
        [*found.argv, "-c", "from all import start; start(size=1)"],
        env={"MICROPYPATH": str(tmp_path)}, capture_output=True, text=True,
    )  # fmt: skip

    assert run.stdout.split() == list("2354617"), run.stderr
    assert {origin.name for origin in linked.positional} == {"plain"}
    assert not Module(data).functions[1].arguments


def test_a_module_with_too_few_names_for_its_functions_gets_more() -> None:
    source = "".join(f"class C{i}:\n    def go(self): pass\n" for i in range(9))
    origins = [Origin("a.py", f"C{i}{end}") for end in ("", ".go") for i in range(9)]

    _, functions = told_apart("a", source, origins)

    assert all(functions[f"C{i}"] == [origins[i]] for i in range(9))
    assert sorted(functions.values()) == [[origin] for origin in sorted(origins)]


def test_functions_of_one_name_are_all_told() -> None:
    known = Symbols({"a": {"go": [Origin("a.py", "C0.go"), Origin("a.py", "C1.go")]}}, [])

    (item,) = map(known.read, items(*TRACEBACK[:1], FRAME, "KeyError: 5"))

    assert '\n  File "a.py", in C0.go or "a.py", in C1.go' in item.text


@pytest.mark.slow_variants
@pytest.mark.parametrize("found", micropython.interpreters(), ids=str)
def test_functions_whose_names_become_longer_still_run(tmp_path, found) -> None:
    # Each has the same name, and two cells: their number is stored beside the size of the names.
    method = "    def go(a, b):\n        return (lambda: a + b + %d)()\n"
    source = "".join(f"class C:\n{method % i}print(C.go(1, 2))\n" for i in range(200))
    origins = [Origin("a.py", str(i)) for i in range(400)]
    data, functions = told_apart("a", source, origins)
    (tmp_path / "a.mpy").write_bytes(data)

    run = subprocess.run(
        [*found.argv, "-c", "import a"],
        env={"MICROPYPATH": str(tmp_path)}, capture_output=True, text=True,
    )  # fmt: skip

    assert run.stdout.split() == [str(3 + i) for i in range(200)]
    assert len(functions) == 600


@pytest.mark.slow
def test_all_functions_of_the_firmware_have_names_of_their_own() -> None:
    built = building.build("shared_settings", BOARD - {"xtensawin"})  # without machine code

    for path, data in built.files.items():
        if path != MAIN and not path.startswith("apps/"):
            known = built.symbols.functions[path.removesuffix(".mpy").replace("/", ".")]
            count = len(Module(data).functions) - 1  # but for the module itself
            assert len(known) == count, path


# What is read


def test_a_traceback_reads_as_if_the_sources_ran_there() -> None:
    (item,) = map(SYMBOLS.read, items(*TRACEBACK))

    assert item.text.split("\n") == READ
    assert item.raw.decode().split("\n") == READ


def test_an_event_tells_the_whole_error() -> None:
    (item,) = map(SYMBOLS.read, items(RESET))

    assert item.facts == {"error": "StoreError('sector_5_holds_no_record',)"}
    assert item.text == f"reset error={item.facts['error']}"
    assert item.raw.decode() == f"[raft] n1 0001949 {item.text}"


@pytest.mark.parametrize(
    "line",
    [
        "~1|5~",
        "StoreError: ~1|5~",
        '  File "raft.node", line 1, in GIL',
        "[raft] n1 0001949 told text=~1|5~",
        "[raft] n1 0001949 failure error=5",
    ],
)
def test_what_a_program_prints_stays_as_it_is(line: str) -> None:
    assert list(map(SYMBOLS.read, items(line))) == items(line)


def test_a_traceback_that_was_cut_off_keeps_its_last_line() -> None:
    (item,) = map(SYMBOLS.read, items(*TRACEBACK[:3], "~1|5~"))

    assert item.text.split("\n") == [*READ[:3], "~1|5~"]


# What is kept


def test_symbols_are_those_of_one_deployment(folder: Path) -> None:
    assert symbols.load(folder, 1, "4c1f0a2b.") == SYMBOLS
    assert symbols.load(folder, 1, "00000000.") is None
    assert symbols.load(folder, 2, "4c1f0a2b.") is None

    symbols.save(folder, 1, "00000000.", SYMBOLS)

    assert symbols.load(folder, 1, "4c1f0a2b.") is None
    assert [file.name for file in (folder / symbols.FOLDER).iterdir()] == ["node-1.json"]


def test_a_folder_that_can_not_be_written_is_done_without(tmp_path: Path) -> None:
    (tmp_path / symbols.FOLDER).touch()

    symbols.save(tmp_path, 1, "4c1f0a2b.", SYMBOLS)

    assert symbols.load(tmp_path, 1, "4c1f0a2b.") is None


@pytest.mark.parametrize("content", ["", "[]", '{"deployed": "4c1f0a2b."}', "\xff"])
def test_a_file_that_somebody_has_damaged_is_done_without(folder: Path, content: str) -> None:
    (folder / symbols.FOLDER / "node-1.json").write_text(content, encoding="latin-1")

    assert symbols.load(folder, 1, "4c1f0a2b.") is None


# When it is known what a board runs


def test_lines_are_read_from_when_a_board_has_told_what_it_runs(folder: Path) -> None:
    reader = Reader(folder)
    lines = [RESET, START, RESET, START.replace("4c1f", "0000"), RESET]

    told = [reader.read(item).text for item in items(*lines)]

    assert ["sector_5" in text for text in told] == [False, False, True, False, False]
    assert not reader.has_question()


def test_a_node_is_asked_once_and_only_if_that_is_of_use(folder: Path) -> None:
    reader, other = Reader(folder), Reader(folder / "elsewhere")
    assert not reader.has_question()

    for item in items(RESET):
        reader.read(item)
        other.read(item)

    assert [reader.has_question(), reader.has_question()] == [True, False]
    assert not other.has_question()


def test_the_monitor_asks_a_node_that_runs_what_was_deployed(folder: Path) -> None:
    board = PtyBoard(folder / "ttyUSB0")
    with watched(board) as stream:
        board.say(RESET)
        assert board.heard(len(ENTER)) == ENTER
        board.say(START.replace("start", "board"), *TRACEBACK, RESET)
        stream.until(lambda item: item.what == "reset", count=2)
    board.unplug()

    assert [item.text.split("\n") for item in stream.of(board, "traceback")] == [READ]
    before, after = (i for i in stream.of(board, "event") if i.what == "reset")
    assert "~1|5~" in before.text and "sector_5_holds_no_record" in after.text
