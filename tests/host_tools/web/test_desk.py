"""`raftctl view --desk` in a real browser: a project's boards as local processes."""

import json

import pytest
from selenium.webdriver import Keys

from tests.host_tools.web.browser import opened
from tests.host_tools.web.greenhouse import CLOSED, move_the_relay
from tests.host_tools.web.viewed import heard, refusal, speaking, viewed
from tests.support.project import projects, worked_example

pytestmark = pytest.mark.slow

MARKUP = "<img src=x onerror=alert(1)>"


def test_the_greenhouses_relay_moves_to_another_board(tmp_path):
    worked_example.save_for_boards(tmp_path, every_s=600)
    before = sorted(tmp_path.rglob("*"))

    with opened() as browser, viewed(tmp_path, "--desk") as address:
        first, second = move_the_relay(browser, address, tmp_path)

        assert first != second and len(browser.all(CLOSED)) == 1
        assert "watering from second" in browser.text(f"{CLOSED} .lines")
        assert "soil" in browser.text(".card[data-board='21'] h2")
        assert 'soil/state "dry"' in browser.text("#values")
        assert browser.errors() == []
    assert [file for file in sorted(tmp_path.rglob("*.*")) if file.suffix != ".pyc"] == [
        file for file in before if file.suffix
    ]


def test_inputs_are_set_on_the_page_and_printed_text_stays_text(tmp_path):
    app = f"""
    light, led = machine.ADC(34), machine.Pin(2, machine.Pin.OUT)
    machine.Pin(4, machine.Pin.IN).irq(lambda pin: led.value(not pin.value()))

    @node.task
    async def watch():
        while light.read_uv() != 1_500_000:
            await asyncio.sleep(0.05)
        print({MARKUP!r})
    """
    projects.make(tmp_path, app, 1)

    with opened() as browser, viewed(tmp_path, "--desk") as address:
        browser.driver.get(address + "raft")
        browser.one("button[data-name='4']").click()
        browser.one(".output.high[data-name='2']")
        browser.one("input[data-name='34.volts']").send_keys(Keys.CONTROL, "a", Keys.NULL, "1.5\n")

        browser.wait(lambda: MARKUP in browser.text(".lines"))
        assert not browser.all("img") and browser.errors() == []
        with speaking(address) as page:
            for name, value, problem in (("5", "1", "no input 5"), ("4", "nan", "give a number")):
                asked = {"do": "input", "with": {"board": 1, "name": name, "value": value}}
                assert problem in refusal(page, asked)


def test_a_board_that_its_watchdog_has_reset_starts_again(tmp_path):
    app = """
    if machine.reset_cause() != machine.WDT_RESET:
        machine.WDT(timeout=100)
        time.sleep(60)
    print("bitten")
    """
    projects.make(tmp_path, app, 1)

    with viewed(tmp_path, "--desk") as address, speaking(address) as page:
        assert heard(page, lambda record: record[0] == "h" and "bitten" in json.dumps(record))
