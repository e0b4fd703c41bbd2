"""A user's program on a board: what it imports gets there, and if it fails, `deploy` says so."""

import json
import textwrap
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from host_tools.cli.options import NOT_POSSIBLE
from host_tools.toolchain import building
from tests.boards.board import Board
from tests.boards.images import firmware
from tests.boards.one_board import CHIP, KIND, OneBoard, deployed, done_before  # noqa: F401

pytestmark = pytest.mark.slow

BEGINNING = """
import machine
from raft import Node
node = Node.from_config()
"""
Write = Callable[..., None]


@pytest.fixture
def write(tmp_path: Path) -> Write:
    """Writes the program `mine`, and what lies beside it: file="its text"."""
    (tmp_path / "apps").mkdir()

    def write(program: str, beside: dict[str, str] | None = None) -> None:
        for name, text in {"mine.py": program, **(beside or {})}.items():
            file = tmp_path / "apps" / name
            file.parent.mkdir(exist_ok=True)
            file.write_text(textwrap.dedent(text))
        building.forget()
        file = tmp_path / "cluster.toml"
        if "[app]" not in file.read_text():
            file.write_text(file.read_text() + '\n[app]\nname = "mine"\n')

    return write


@pytest.fixture
def desk(deployed: OneBoard) -> Iterator[OneBoard]:  # noqa: F811
    """With a node that runs, and leads."""
    deployed.board.until(lambda: deployed.board.events("leader"))
    yield deployed


def failure(desk: OneBoard) -> tuple[str, str]:
    """What `deploy` says of a program that fails: in one line, and all."""
    result = desk.run("deploy", "--json")
    assert result.exit_code == NOT_POSSIBLE, (result.output, desk.board.text[-3000:])
    (row,) = json.loads(result.stdout)
    assert row["problem"].count("\n") == 0
    return row["problem"], row["failure"]


def test_one_that_fails_is_told_until_it_is_mended_while_the_node_goes_on(
    desk: OneBoard, write: Write
) -> None:
    write(BEGINNING + "def show():\n    raise ValueError('no display')\nshow()\nnode.run()")

    problem, traceback = failure(desk)

    assert "apps/mine.py fails: ValueError: no display" in problem
    assert 'File "apps/mine.py", line 6, in show' in traceback
    with desk.client() as client:
        client.put("lamp", b"on")
    again = desk.run("deploy")
    assert again.exit_code == NOT_POSSIBLE and "its app fails" in again.stdout
    assert 'File "apps/mine.py", line 6, in show' in again.stderr
    write(BEGINNING + "node.run()")
    assert desk.done("deploy")["written"]
    assert desk.done("deploy")["was_up"]


@pytest.mark.parametrize(
    ("program", "why"),
    [
        (
            "from raft.interpreter import sleep_ms\n@node.task\nasync def blink():\n"
            "    await sleep_ms(2000)\n    raise OSError(19)\nnode.run()",
            "OSError",
        ),
        ("held = []\nwhile True:\n    held.append(bytearray(1000))", "MemoryError"),
    ],
    ids=["after two seconds", "to save memory"],
)
def test_what_fails_in_its_first_seconds_is_told(
    desk: OneBoard, write: Write, program: str, why: str
) -> None:
    write(BEGINNING + program)

    problem, _ = failure(desk)

    assert why in problem
    with desk.client() as client:
        client.put("lamp", b"on")


def test_what_nobody_has_is_told_before_anything_is_written(desk: OneBoard, write: Write) -> None:
    write(BEGINNING + "import ssd1306\nssd1306.show()\nnode.run()")
    files = (
        "import os; print([os.stat(n) for n in ('main.py', 'raft-node.json')], os.listdir('apps'))"
    )
    before = desk.told("exec", files)
    assert "main.py" not in before  # the board is at its prompt now

    problem, _ = failure(desk)

    assert "apps/mine.py imports ssd1306, which is missing: put ssd1306.py beside it" in problem
    assert f"mpremote connect {desk.port} mip install ssd1306" in problem
    desk.board.until_printed("recovered", times=2)  # what it had runs on
    assert desk.told("exec", files) == before

    # and a board that has yet to get MicroPython is left blank
    file = desk.folder / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))
    desk.board.unplug()
    with Board(desk.folder / "ttyUSB1", CHIP) as blank:
        desk.port = str(blank.port)
        assert "put ssd1306.py beside it" in desk.refusal("up", "--firmware", str(file))
        assert set(blank.flash.path.read_bytes()) == {0xFF}


def test_what_lies_beside_it_or_on_the_board_gets_into_it(desk: OneBoard, write: Write) -> None:
    desk.told("exec", "import os; os.mkdir('lib'); f = open('lib/sensor.py', 'w'); "
              "f.write('def poweroff():\\n    return 7'); f.close()")  # fmt: skip
    write(
        BEGINNING
        + """
import helper, sensor
from pack.inner import DEPTH
from apps.other import other
try:
    import absent
except ImportError:
    absent = None

class Mine(helper.Base):
    def poweroff(self):
        return 1

@node.task
async def tell():
    mine = Mine(node)
    node.events("told", a=mine.twice(), b=sensor.poweroff(), c=DEPTH, d=other(), e=mine.room)
node.run()
""",
        {
            "helper.py": """
            from raft.interpreter import sleep_ms
            from raft.requests import Unknown
            class Base:
                def __init__(self, node):
                    self.room = node.dict("rooms").local("attic", 4)
                def twice(self):
                    return 2 * self.poweroff()
            """,
            "pack/__init__.py": "",
            "pack/inner.py": "from .deeper import DEPTH",
            "pack/deeper.py": "DEPTH = 3",
            "other.py": "def other():\n    return 5",
        },
    )

    done = desk.done("deploy")

    files = "helper", "pack/__init__", "pack/deeper", "pack/inner"
    assert {f"apps/{name}.mpy" for name in files} < set(done["written"])
    facts = desk.board.events("told")[0].facts
    assert facts == {"a": "2", "b": "7", "c": "3", "d": "5", "e": "4"}


def test_up_can_leave_the_app_out_until_the_keys_are_imported(desk: OneBoard, write: Write) -> None:
    write(BEGINNING + "print('the app has started')\nnode.run()")
    file = desk.folder / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))

    desk.done("up", "--no-app", "--firmware", str(file))
    with desk.client() as client:
        client.put("lamp", b"on")
    assert "the app has started" not in desk.board.text

    desk.done("up", "--firmware", str(file))
    desk.board.until(lambda: "the app has started" in desk.board.text)
    with desk.client() as client:
        assert client.get("lamp") == b"on"
