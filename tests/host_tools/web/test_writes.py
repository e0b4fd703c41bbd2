"""What becomes of the writes of `raftctl view`, in a real browser of a laptop's size."""

import asyncio

import pytest
from selenium.webdriver.support.ui import Select

from host_tools.cli.commands.view import own_cluster
from host_tools.client.transport.pending import ClusterError
from host_tools.local.launcher import CPYTHON
from host_tools.ui.web import controller
from tests.host_tools.web.browser import PATIENCE_S, opened
from tests.host_tools.web.viewed import refusal, speaking, viewed

pytestmark = pytest.mark.slow

# What each node's row of committed writes adds up to, and the table of the store
DRAWN = """
    const all = (root, selector) => [...root.querySelectorAll(selector)];
    const logs = all(document, "#logs [data-node]").map((row) =>
      all(row, ".committed[title*=': put '] b").map((cell) => cell.textContent.split("=")));
    const store = all(document, "#values tr").map((row) => all(row, "td").map((d) => d.innerText));
    return [...logs, store].map(Object.fromEntries);
"""


def write(browser, button, key, value):
    for name, text in ("#key", key), ("#value", value):
        browser.one(name).clear()
        browser.one(name).send_keys(text)
    browser.press(button)


def do(address, deed, **fields):
    with speaking(address) as page:
        assert not refusal(page, {"do": deed, "with": fields})


def test_the_store_is_what_the_drawn_logs_add_up_to_after_writes_on_both_sides(tmp_path):
    with opened() as browser, viewed(tmp_path, "--nodes", "3", "--slow", "5") as address:
        browser.use_laptop()
        browser.driver.get(address)
        browser.wait(lambda: len(browser.all("#logs .committed[title*='client begins']")) >= 9)
        write(browser, "Write", "hall light", "on")
        browser.wait(lambda: "hall light" in browser.text("#values"))
        Select(browser.one("#slow")).select_by_value("100")  # A cut-off leader soon gives way.
        old = browser.choose(".node.leader")
        others = {1, 2, 3} - {old}
        do(address, "sever", pairs=[[old, node] for node in others])

        write(browser, "Write here", "lamp", "red")
        write(browser, "Write", "fan", "1")  # Its client repeats it on the other side.
        browser.wait(lambda: len(browser.all(f"[data-node='{old}'] .open[title*=': put ']")) == 2)
        browser.wait(lambda: "Writing fan = 1: no reply for" in browser.text("#pending"))
        Select(browser.one("#slow")).select_by_value("5")
        browser.wait(lambda: "fan" in browser.text("#values") and not browser.all("#pending li"))
        browser.wait(lambda: f"Node {old} steps down in term" in browser.text("#events"))
        browser.choose(f".node.leader:not([data-node='{old}'])")
        write(browser, "Write here", "lamp", "blue")
        browser.wait(lambda: "blue" in browser.text("#values"))
        # A leader drops a forwarded copy only while the original is in its RAM.
        for deed in "kill", "start":
            for node in others:
                do(address, deed, node=node)
        do(address, "put", key="fan", value="2")
        browser.wait(lambda: "fan 2" in browser.text("#values"))
        assert browser.is_on_screen("#mend, #events li:nth-child(-n+2), #values tr, #logs .row")
        browser.press("Mend all links")

        browser.wait(lambda: len(browser.all("#logs .skipped[title*='fan=1']")) >= 3)
        store = {"hall light": "on", "lamp": "red", "fan": "2"}
        browser.wait(lambda: browser.driver.execute_script(DRAWN) == [store] * 4)
        assert "(put fan=1), without effect" in browser.text("#events")
        assert browser.errors() == []


def test_a_node_that_is_added_without_a_leader_is_a_new_one(tmp_path):
    with opened() as browser, viewed(tmp_path, "--nodes", "1", "--slow", "1") as address:
        browser.driver.get(address)
        browser.choose(".node.leader")
        browser.press("Kill")
        browser.one(".node.down")

        browser.one("#network summary").click()
        browser.press("Add a node")

        browser.wait(lambda: "You add node" in browser.text("#events"))
        assert "You add node 2" in browser.text("#events")
        assert browser.all(".node.down[data-node='1']")


def test_a_write_without_a_majority_fails_with_the_count_of_the_voters(tmp_path, monkeypatch):
    monkeypatch.setattr(controller, "CLIENT_S", 2.0)
    cluster, told = own_cluster(tmp_path / "cluster.toml", 3), []

    async def fail():
        async with (
            asyncio.timeout(PATIENCE_S),
            controller.Stage(cluster, True, CPYTHON, 1, told.append) as stage,
        ):
            while not stage.leader():
                await asyncio.sleep(0.05)
            for node in {1, 2, 3} - {stage.leader()}:
                stage.kill(node)
            while stage.leader():
                await asyncio.sleep(0.05)
            await stage.put("lamp", "on")

    with pytest.raises(ClusterError, match="lamp = on has had no reply: 1 of 3 voters run"):
        asyncio.run(fail())

    assert "1 of 3 voters run" in "".join(told), "the feed keeps it"
