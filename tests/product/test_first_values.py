"""What an app sees of its settings, dicts and counters just after its board has started."""

import pytest

from host_tools.testing import Project

pytestmark = pytest.mark.slow

HEAD = """\
import asyncio
from raft import Node

node = Node.from_config()
target = node.setting("target", 20, min=0, max=30)
notes, cars = node.dict("notes"), node.counter("cars")

def look(*_):
    print("sees", target.value, len(notes.local("text", "")), cars.value, len(notes))

async def watch():
    while True:
        look()
        await asyncio.sleep(0.05)
"""
RUN = "\nnode.run()\n"
READERS = {
    "task": "node.task(watch)" + RUN,
    "on_role": "node.on_role(look)" + RUN,
    "on_change": "notes.on_change(look)" + RUN,
    "measure": "node.reading('air', measure=look)" + RUN,
    "main": "async def main():\n    asyncio.create_task(node.serve())\n    await watch()\n"
    "asyncio.run(main())",
    "own task": "async def main():\n    await asyncio.gather(watch(), node.serve())\n"
    "asyncio.run(main())",
}
STORED = "sees 5 200 7 1"


def project_with(folder, program, board="esp32_generic", has_client=False):
    text = '[cluster]\nname = "beds"\nheartbeat_ms = 100\nelection_ms = [400, 800]\n'
    for id in (1, 2, 3, 11)[: 3 + has_client]:
        text += "[[client]]\n" if id == 11 else "[[node]]\nport = 7100\nclient_port = 7200\n"
        text += f'id = {id}\nmac = "02:00:00:00:00:{id:02}"\nboard = "{board}"\n'
    (folder / "cluster.toml").write_text(text + '[app]\nname = "beds"\n')
    (folder / "apps").mkdir()
    (folder / "apps" / "beds.py").write_text(HEAD + program)
    return Project(folder)


def store(project, has_snapshot=False):
    project.set("settings/target", 9)
    project.set("notes/gone", 1)
    project.set("cars", 3)
    project.set("settings/target", 5)
    project.set("notes/text", "x" * 200)
    while has_snapshot and not project.boards[1]._inner.node.store.snapshot.index:
        project.set("other", "y" * 900)
    project.delete("notes/gone")
    project._client.add("cars", 4)
    project.run(0.3)


def seen_after_restart(project, board, seconds=6):
    board.cut_power()
    project.run(1)
    board.lines.clear()
    board.restore_power()
    project.run(seconds)
    return {line for line in board.lines if line.startswith("sees")}


def leave_alone(project):
    project.boards[2].cut_power()
    project.boards[3].cut_power()


@pytest.mark.parametrize("is_alone", [False, True])
@pytest.mark.parametrize("reader", READERS)
def test_no_code_sees_a_default_or_an_old_value(tmp_path, reader, is_alone):
    with project_with(tmp_path, READERS[reader]) as project:
        store(project)
        if is_alone:
            leave_alone(project)

        assert seen_after_restart(project, project.boards[1]) == {STORED}


@pytest.mark.parametrize("board", ["esp32_generic", "esp32_psram"])
@pytest.mark.parametrize("has_checkpoint", [False, True])
def test_a_main_coroutine_reads_the_snapshot_before_the_node_does(tmp_path, board, has_checkpoint):
    with project_with(tmp_path, READERS["main"], board) as project:
        store(project, has_snapshot=True)
        project.run(31 * has_checkpoint)
        leave_alone(project)

        assert seen_after_restart(project, project.boards[1]) == {STORED}


def test_a_board_alone_has_more_changes_than_it_keeps_in_its_heap(tmp_path):
    program = "@node.task\nasync def show():\n"
    program += "    print('sees', [notes.local(str(n), '?')[0] for n in range(36)] == ['v'] * 36)"
    with project_with(tmp_path, program + RUN) as project:
        for number in range(36):
            project.set(f"notes/{number}", "v" * 20)
        project.run(0.3)
        leave_alone(project)

        assert seen_after_restart(project, project.boards[1]) == {"sees True"}


def test_a_task_starts_after_the_first_calls_of_on_change(tmp_path):
    program = "known = {}\n@node.task\nasync def show():\n    print('sees', sorted(known))\n"
    program += "notes.on_change(lambda key, value: known.update({key: value}))"
    with project_with(tmp_path, program + RUN) as project:
        store(project)
        assert seen_after_restart(project, project.boards[1]) == {"sees ['text']"}

        project.set("notes/late", 1)
        project.run(0.3)
        leave_alone(project)
        assert seen_after_restart(project, project.boards[1]) == {"sees ['late', 'text']"}


def test_a_board_without_values_of_its_own_waits_for_the_others(tmp_path):
    with project_with(tmp_path, READERS["task"], has_client=True) as project:
        store(project, has_snapshot=True)
        assert seen_after_restart(project, project.boards[11]) == {STORED}

        project.boards[1].cut_power()
        project.boards[1]._inner.erase()
        assert seen_after_restart(project, project.boards[1], 15) == {STORED}


@pytest.mark.parametrize("id", [1, 11])
def test_a_new_board_that_is_alone_still_starts_its_tasks(tmp_path, id):
    with project_with(tmp_path, READERS["task"], has_client=True) as project:
        project.boards[1].cut_power()
        leave_alone(project)

        assert seen_after_restart(project, project.boards[id], 14) == {"sees 20 0 0 0"}
