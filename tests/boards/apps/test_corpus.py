"""A program prints the same from its source, deployed to a board, and on a desk."""

import re

import pytest

from host_tools.local.launcher import CPYTHON, MICROPYTHON
from host_tools.toolchain import building
from tests.boards.apps import running
from tests.boards.apps.corpus import API, LANGUAGE
from tests.boards.apps.running import NODE
from tests.boards.board import HEAP, PSRAM_HEAP, RELEASED_HEAP

pytestmark = pytest.mark.slow

DONE = f"print({running.END!r})\n"


@pytest.mark.parametrize("name", LANGUAGE)
def test_a_program_prints_what_it_does_without_a_node(tmp_path, name):
    wanted = running.plain(running.write(tmp_path, LANGUAGE[name], after=DONE))
    apps = running.write(tmp_path, LANGUAGE[name], after=f"{DONE}{NODE}node.run()\n")

    assert wanted
    assert running.on_board(apps) == wanted
    assert running.on_desk(apps, MICROPYTHON) == wanted
    assert running.on_desk(apps, CPYTHON) == wanted


@pytest.mark.parametrize("name", API)
def test_the_linked_api_is_that_of_the_sources(tmp_path, name):
    program, lines = API[name]
    wanted = [line.strip() for line in lines.split("\n") if line.strip()]
    apps = running.write(tmp_path, program, before=NODE)
    # Without Bluetooth's memory, these don't fit, or not with the whole API.
    heap = RELEASED_HEAP if name.startswith(("schedules", "turns", "methods by")) else HEAP

    assert running.on_board(apps, heap) == wanted
    assert running.on_desk(apps, MICROPYTHON) == wanted
    assert running.on_desk(apps, CPYTHON) == wanted


@pytest.mark.parametrize("name", API)
def test_the_link_for_psram_has_the_whole_api(tmp_path, name):
    program, lines = API[name]
    wanted = [line.strip() for line in lines.split("\n") if line.strip()]
    apps = running.write(tmp_path, program, before=NODE)

    assert running.on_board(apps, PSRAM_HEAP, "esp32_psram") == wanted


FAILING = """
    import driver

    def measure():
        # a comment, and an empty line

        return driver.Probe().read_celsius()
    measure()
    --- lib/driver.py
    class Probe:
        def read_celsius(self):
            assert False, "the probe in the cellar gives no answer"
"""


@pytest.mark.quick
def test_a_traceback_has_the_apps_files_lines_and_names(tmp_path):
    # These lines are never reached. They give the app the link that most tests have.
    usual = building.main_file("shared_settings").read_text("utf-8")
    with running.board(running.write(tmp_path, FAILING, after=usual)) as board:
        said = running.until_printed(board, " leader ")

    assert re.findall(r'File "(apps/.+)", line (\d+), in (.+)', said) == [
        ("apps/mine.py", "7", "<module>"),
        ("apps/mine.py", "6", "measure"),
        ("apps/lib/driver.py", "3", "read_celsius"),
    ]
    assert "AssertionError: the probe in the cellar gives no answer" in said


def test_the_node_outlives_a_main_coroutine_that_fails(tmp_path):
    program = """
        import asyncio
        async def pump():
            await node.counter("litres").add()
            raise OSError("the pump is dry")
        async def main():
            await asyncio.gather(node.serve(), pump())
        asyncio.run(main())
    """
    with running.board(running.write(tmp_path, program, before=NODE)) as board:
        running.until_printed(board, "the pump is dry")
        board.world.timeline.run_until(board.world.timeline.now + 20_000)
        before, _, after = running.until_printed(board, "task=app").partition("task=app")

    assert after.count("role=leader") >= 9
    assert "reset" not in before + after and not board.ends


def test_a_desk_warns_of_a_module_that_the_nodes_own_hides(tmp_path):
    apps = running.write(tmp_path, f"{DONE}{NODE}node.run()\n--- board.py\n")

    (warning,) = running.on_desk(apps, CPYTHON)

    assert warning == f"warning: `import board` may not give {apps / 'board.py'}: rename it"
