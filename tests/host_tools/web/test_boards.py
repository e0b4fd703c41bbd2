"""`raftctl view` of boards: what they print is read, and nothing is done to them."""

import asyncio
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from host_tools.ui.web.boards import Boards
from tests.boards.board import Board, several
from tests.boards.several_boards import CHIP, Desk
from tests.host_tools.web.browser import PATIENCE_S, Browser, opened
from tests.host_tools.web.viewed import viewed
from tests.support.processes.clusters import free_cluster

pytestmark = pytest.mark.slow


def agreed(browser: Browser, boards: Sequence[Board]) -> int:
    """Whom the ring shows as the leader, as soon as that is who has been elected last."""

    def found() -> int:
        terms = {
            int(event.facts["term"]): event.node
            for board in boards
            for event in board.events("leader")
        }
        return browser.leader() if browser.leader() == terms[max(terms)] else 0

    return browser.wait(found)


def test_boards_are_shown_as_they_are_and_left_alone(tmp_path: Path) -> None:
    with several(tmp_path, 3, CHIP) as boards, opened() as browser:
        desk = Desk(tmp_path, boards)
        desk.init()
        desk.told("deploy", *desk.ports)
        starts = [len(board.events("start")) for board in boards]

        with viewed(tmp_path, ports=[board.port for board in boards]) as address:
            browser.driver.get(address)
            agreed(browser, boards)

            # What can't be done is grey, says why, and does nothing if it is pressed
            browser.choose(".node.leader")
            for deed in ("Kill", "Pause", "Time out"):
                assert "boards are left alone" in browser.refusal(deed)

            # A write arrives
            browser.one("#value").clear()
            browser.one("#value").send_keys("by the page")
            browser.press("Write")
            browser.wait(lambda: "by the page" in browser.text("#values"))
            assert desk.told("get", "lamp") == "by the page\n"
            assert [len(board.events("start")) for board in boards] == starts

            # A member is removed, and added again, by who is sure of that
            removed = f"Node {browser.choose('.node.follower')}"
            browser.press("Remove")
            browser.driver.switch_to.alert.accept()
            browser.wait(lambda: f"{removed} is no member any more" in browser.text("#events"))
            browser.wait(lambda: re.search(r"counts nodes . and . as", browser.text("#events")))
            browser.one("#network summary").click()
            browser.press("Add a node")
            browser.driver.switch_to.alert.accept()
            browser.wait(lambda: "counts nodes 1, 2 and 3 as" in browser.text("#events"))

            # A plug is pulled: what the others print tells of the election
            first = agreed(browser, boards)
            boards[first - 1].unplug()
            browser.one(f".node.silent[data-node='{first}']")
            browser.wait(lambda: re.search(r"silent for [1-9]\d* s", browser.text(".node.silent")))
            second = agreed(browser, boards)
            assert second != first
            browser.wait(lambda: f"Node {second} stands for election" in browser.text("#events"))

            boards[first - 1].plug_in()
            browser.one(f".node.follower[data-node='{first}']")
            # Its first lines may come before its port is listened to again.
            browser.wait(lambda: f"Node {first}: it has " in browser.text("#events"))

            # Both followers fail, and the leader says why it gives up.
            last = agreed(browser, boards)
            for board in {*boards} - {boards[last - 1]}:
                board.unplug()
            browser.wait(lambda: f"Node {last} steps down in term" in browser.text("#events"))
            assert browser.errors() == []


def test_the_view_says_how_to_get_nodes_until_one_answers(tmp_path, monkeypatch):
    free_cluster(tmp_path / "cluster.toml", 1)
    monkeypatch.setenv("RAFTCTL_MAKE_TARGET", "view")
    with opened() as browser, viewed(tmp_path) as address:
        browser.driver.get(address)
        browser.wait(lambda: 'make view ARGS="--desk"' in browser.text("aside"))
        assert browser.text("#headline") == "No node answers"

        browser.choose(".node.down")
        browser.press("Start")
        browser.wait(lambda: browser.leader() and "--desk" not in browser.text("aside"))


def test_the_owners_page_says_how_to_set_up_boards_that_do_not_answer(tmp_path):
    with several(tmp_path, 1, CHIP) as boards:
        Desk(tmp_path, boards).init("--starter")

    with opened() as browser, viewed(tmp_path) as address:
        browser.driver.get(address)
        browser.wait(lambda: "`raftctl up`" in browser.text("#verdict"))


def test_a_board_of_another_cluster_is_no_part_of_the_picture(tmp_path: Path) -> None:
    cluster = free_cluster(tmp_path / "cluster.toml", 1)
    member = replace(cluster.nodes[1], mac="30:83:98:00:00:01")
    told: list[object] = []

    async def hear(mac: str, patience_s: float) -> None:
        ours, port = os.openpty()
        boards = Boards(
            replace(cluster, nodes={1: member}), [os.ttyname(port)],
            lambda node, state: told.append(state), lambda node, item: told.append(item.what),
            print,
        )  # fmt: skip
        with boards:
            os.write(ours, f"[raft] n1 0000100 board mac={mac}\n".encode())
            os.write(ours, b"[raft] n1 0000200 leader last=1 term=4\n[raft] n1 0000300 stopped\n")
            listening = asyncio.create_task(boards.listen())
            with suppress(TimeoutError):
                async with asyncio.timeout(patience_s):
                    while len(told) < 4:
                        await asyncio.sleep(0.01)
            listening.cancel()
        os.close(ours)
        os.close(port)

    asyncio.run(hear("308398000002", 1))
    assert told == []
    asyncio.run(hear("308398000001", PATIENCE_S))
    assert told == ["board", {"role": "leader", "term": 4, "leader": 1}, "leader", "stopped"]
