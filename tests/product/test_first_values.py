"""What an app sees of its settings, dicts and counters just after its board has started."""

from pathlib import Path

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
    "after an await": "async def main():\n    asyncio.create_task(node.serve())\n"
    "    await asyncio.sleep(0)\n    await watch()\nasyncio.run(main())",
    "earlier task": "async def main():\n    asyncio.create_task(watch())\n    await node.serve()\n"
    "asyncio.run(main())",
    "timer": "import machine\nmachine.Timer(0).init(period=500, callback=look)" + RUN,
    "own task": "async def main():\n    await asyncio.gather(watch(), node.serve())\n"
    "asyncio.run(main())",
}
STORED = "sees 5 200 7 1"


def project_with(folder, program, board="esp32_generic", has_client=False, head=HEAD, check=True):
    text = '[cluster]\nname = "beds"\nheartbeat_ms = 100\nelection_ms = [400, 800]\n'
    for id in (1, 2, 3, 11)[: 3 + has_client]:
        text += "[[client]]\n" if id == 11 else "[[node]]\nport = 7100\nclient_port = 7200\n"
        text += f'id = {id}\nmac = "02:00:00:00:00:{id:02}"\nboard = "{board}"\n'
    (folder / "cluster.toml").write_text(text + '[app]\nname = "beds"\n')
    (folder / "apps").mkdir()
    (folder / "apps" / "beds.py").write_text(head + program)
    return Project(folder, check=check)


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


def restart_alone_and_blank(project: Project, id: int) -> set[str]:
    """Board 1 loses its log, and board 11 is a client. Returns what that board's app sees."""
    project.boards[1].cut_power()
    leave_alone(project)
    if id == 1:
        project.boards[1]._inner.erase()
    return seen_after_restart(project, project.boards[id], 80)


def said(project: Project, id: int, text: str) -> list[str]:
    return [line for line in project.boards[id].lines if text in line]


@pytest.mark.parametrize(
    ("reader", "id"),
    [(reader, 1) for reader in READERS]
    + [(reader, 11) for reader in READERS if reader not in ("on_role", "main")],
)
def test_a_board_without_values_waits_however_long_and_says_so(
    tmp_path: Path, reader: str, id: int
) -> None:
    with project_with(tmp_path, READERS[reader], has_client=id == 11) as project:
        store(project)

        assert not restart_alone_and_blank(project, id)
        assert len(said(project, id, " app_waiting")) == 1
        assert project.boards[id]._inner.node.status()["app"] == "waiting"

        for other in (2, 3):
            project.boards[other].restore_power()
        project.run(30)
        assert {*said(project, id, "sees")} == {STORED} and not said(project, id, " failure ")
        assert project.boards[id]._inner.node.status()["app"] == "running"


@pytest.mark.parametrize("reader", READERS)
def test_every_app_starts_with_its_defaults_in_a_new_cluster(tmp_path: Path, reader: str) -> None:
    with project_with(tmp_path, READERS[reader]) as project:
        project.run(15)
        project.set("notes/text", "")
        project.run(15)

        for id in project.boards:
            assert said(project, id, "sees 20 0 0") and not said(project, id, " failure ")
        assert "app_" not in str(project.health()["problems"])


@pytest.mark.parametrize("id", [1, 11])
@pytest.mark.parametrize("reader", ["task", "main"])
def test_an_app_may_do_without_the_stored_values(tmp_path: Path, reader: str, id: int) -> None:
    program = READERS[reader].replace("node.run()", "node.run(wait_for_values=False)")
    program = program.replace("node.serve()", "node.serve(wait_for_values=False)")
    with project_with(tmp_path, program, has_client=True) as project:
        store(project)

        assert restart_alone_and_blank(project, id) == {"sees 20 0 0 0"}
        assert not said(project, id, " app_waiting")


@pytest.mark.parametrize("id", [1, 11])
def test_a_dict_that_a_task_opens_is_not_empty_at_first(tmp_path: Path, id: int) -> None:
    program = "@node.task\nasync def show():\n    print('sees', len(node.dict('notes')))" + RUN
    head = HEAD.partition("target =")[0]
    with project_with(tmp_path, program, has_client=True, head=head) as project:
        store(project)

        assert not restart_alone_and_blank(project, id)
        assert len(said(project, id, " app_waiting")) == 1
        for other in (2, 3):
            project.boards[other].restore_power()
        project.run(30)
        assert said(project, id, "sees") == ["sees 1"]


LATE_OPENERS = {
    "run": "@node.schedule('a', every_s=5)\nasync def show(run):\n    look()" + RUN,
    "main": "async def main():\n    asyncio.create_task(node.serve())\n"
    "    while True:\n        await asyncio.sleep(5)\n        look()\nasyncio.run(main())",
}


@pytest.mark.parametrize("opener", LATE_OPENERS)
def test_a_client_has_a_dict_before_its_app_opens_it(tmp_path: Path, opener: str) -> None:
    look = "def look():\n    print('sees', node.dict('notes').local('text', 'nothing'))\n"
    head = HEAD.partition("target =")[0] + "if node.id != 11:\n    node.run()\n"
    with project_with(tmp_path, look + LATE_OPENERS[opener], has_client=True, head=head) as project:
        project.set("notes/text", "stored")
        project.boards[11].cut_power()
        project.boards[11].lines.clear()
        project.boards[11].restore_power()
        project.run(30)

        assert set(said(project, 11, "sees")) == {"sees stored"}
        assert not said(project, 11, "NotCommitted")


def test_a_client_does_not_cache_a_dict_that_only_the_nodes_open(tmp_path: Path) -> None:
    program = "if node.id != 11:\n    history = node.dict('history')\nnode.task(watch)" + RUN
    with project_with(tmp_path, program, "esp32_psram", has_client=True) as project:
        for number in range(10):  # more than its cache takes
            project.set(f"history/{number}", "x" * 1000)
        project.set("settings/target", 5)
        project.run(5)

        assert said(project, 11, "sees")[-1] == "sees 5 0 0 0"


@pytest.mark.parametrize("id", [1, 11])
def test_an_app_without_shared_data_does_not_wait(tmp_path: Path, id: int) -> None:
    program = "@node.task\nasync def show():\n    print('sees nothing')" + RUN
    head = HEAD.partition("target =")[0]
    with project_with(tmp_path, program, has_client=True, head=head) as project:
        assert restart_alone_and_blank(project, id) == {"sees nothing"}


def test_a_client_whose_values_do_not_fit_runs_the_tasks_that_await_them(tmp_path: Path) -> None:
    program = "@node.task\nasync def show():\n    print('sees', await notes.get('0'))" + RUN
    with project_with(
        tmp_path, program, has_client=True, check=False, board="esp32_psram"
    ) as project:
        for number in range(12):
            project.set(f"notes/{number}", "x" * 900 if number else "stored")
        project.boards[11].cut_power()
        project.boards[11].lines.clear()
        project.boards[11].restore_power()
        project.run(30)

        assert said(project, 11, "task=cache") and said(project, 11, "sees") == ["sees stored"]


def test_the_verdict_names_a_client_whose_values_do_not_fit(tmp_path: Path) -> None:
    with project_with(tmp_path, READERS["task"], has_client=True, check=False) as project:
        project.boards[11].cut_power()
        for number in range(10):
            project.set(f"notes/{number}", "x" * 900)

        assert not seen_after_restart(project, project.boards[11], 20)
        assert ("client 11", "app_waiting") in map(tuple, project.health()["problems"])
