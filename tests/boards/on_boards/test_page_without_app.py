"""The page on plain ESP32s without an app: a client board beside the frost guard, and a node."""

import json
import re
from contextlib import ExitStack

import pytest
from selenium.webdriver import Keys

from host_tools.config.free_ports import free_port
from raft.app.locks.hold_format import APP_S, OWNER_S
from tests.boards.board import PROMPT, level
from tests.boards.page import PASSWORD, released, save_app_and_password, serving
from tests.boards.several_boards import Desk
from tests.host_tools.web.browser import opened
from tests.host_tools.web.owner import APP, PHONE, Owner
from tests.support.processes.clusters import free_cluster
from tests.support.project.manual_apps import recipe
from tests.support.waiting import until

pytestmark = pytest.mark.slow

RECORD_REQUESTS = """
const original = fetch;
window.bodies = [];
window.fetch = (url, options) => (bodies.push(options.body), original(url, options));
"""


def frost_guard() -> str:
    """Only board 1 has a sensor, which reads -2.5 °C."""
    app = recipe("a-frost-guard")
    sensor = "sensor = (lambda: -2.5) if node.id == 1 else None"
    app = re.sub(r"(?s)bus = .*?else None", sensor, app).replace(", ds18x20, machine, onewire", "")
    return app.replace("min_off_s=30", "min_off_s=1").replace("max_age_s=60", "max_age_s=30")


@pytest.fixture
def site(tmp_path):
    with ExitStack() as stack:
        *nodes, client = boards = [stack.enter_context(released(tmp_path, n)) for n in range(4)]
        for board in boards:
            board.until_printed(PROMPT)
        desk, port = Desk(tmp_path, nodes), free_port()
        desk.init()
        save_app_and_password(tmp_path, frost_guard())
        client_port = free_cluster(tmp_path / "other.toml", 1).nodes[1].port
        with desk.file.open("a") as file:
            file.write(
                f'\n[app]\nname = "pump"\n[[client]]\nid = 11\nmac = "{client.mac}"\n'
                f'board = "esp32_generic"\nclient_port = {client_port}\n'
                f"app = false\npage = {port}\n"
            )
        desk.boards.append(client)
        desk.told("deploy", *desk.ports)
        yield desk, f"http://{client.address}:{port}/"


def test_an_owner_sees_the_temperature_pauses_the_heater_and_loses_the_sensor(site, tmp_path):
    desk, url = site
    *nodes, client = desk.boards

    def heaters():
        return sum(level(board.flash.path, 26) for board in nodes)

    with opened() as browser:
        owner, driver = Owner(browser), browser.driver
        owner.look_with(PHONE)
        driver.get(url)
        driver.execute_script(RECORD_REQUESTS)
        owner.sign_in(PASSWORD)
        owner.sees(".reading", "-2.5 °C")
        owner.sees(".job", "Its output is on.")
        owner.sees("#verdict", "Healthy.")
        driver.save_screenshot(tmp_path / "1-heating.png")
        assert heaters() == 1 and owner.fits_the_width(PHONE)

        browser.one(".job select").send_keys(Keys.ARROW_DOWN)
        assert "from -5 to 20" in owner.enter("on_below", "30")
        assert owner.enter("on_below", "4,5") == "Saved."
        assert not any("\npause\n" in body for body in driver.execute_script("return bodies"))

        owner.pause("until I end it")
        owner.sees(".job .pill", "paused")
        until(lambda: heaters() == 0)
        driver.save_screenshot(tmp_path / "2-paused.png")
        holds = json.loads(desk.told("get", "_hold/heat"))
        assert holds[OWNER_S] and not holds[APP_S]

        nodes[0].unplug()
        owner.sees(".reading", "no current value")
        owner.sees("#verdict.bad", "board 1 doesn't answer")
        owner.sees("#verdict.bad", "reading “Air”")
        owner.sees(".board[data-board='1']", "doesn't answer")
        driver.save_screenshot(tmp_path / "3-unplugged.png")
        assert not browser.one("#stale").text and not client.events("failure")
        assert PASSWORD not in driver.execute_script(
            "return JSON.stringify([bodies, localStorage])"
        )


def test_a_node_without_an_app_shows_and_stops_the_run_of_another(tmp_path):
    app, last_node = APP.format(name="note"), "app = false\npage = {port}\n"
    with serving(tmp_path, app, last_node) as (desk, addresses), opened() as browser:
        owner = Owner(browser)
        browser.driver.get("http://{}:{}/".format(*addresses[2]))
        owner.sign_in(PASSWORD)
        owner.sees(".job .activity", "left")
        assert owner.choose("mode", "full") == "Saved."
        owner.stop_the_run()
        assert "From board 3" in browser.text("#source") and not desk.boards[2].events("failure")
