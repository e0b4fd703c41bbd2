"""The owner's page on a plain ESP32 that is a client board, beside a node without an app."""

import pytest

from host_tools.config.free_ports import free_port
from tests.boards.board import PROMPT, several
from tests.boards.page import PASSWORD, released, save_app_and_password
from tests.boards.several_boards import Desk
from tests.host_tools.web.browser import opened
from tests.host_tools.web.owner import APP, Owner
from tests.host_tools.web.viewed import viewed
from tests.support.processes.clusters import free_cluster

pytestmark = pytest.mark.slow


def test_a_client_board_serves_the_page_and_the_view_shows_the_same(tmp_path):
    with several(tmp_path, 1) as (node,), released(tmp_path, 1) as client, opened() as browser:
        client.until_printed(PROMPT)
        desk, owner, port = Desk(tmp_path, [node]), Owner(browser), free_port()
        desk.init()
        save_app_and_password(tmp_path, APP.format(name="note"))
        client_port = free_cluster(tmp_path / "other.toml", 1).nodes[1].port
        with desk.file.open("a") as file:
            file.write(
                f'\n[[client]]\nid = 11\nmac = "{client.mac}"\nboard = "esp32_generic"\n'
                f'client_port = {client_port}\napp = "pump"\npage = {port}\n'
            )
        desk.boards.append(client)
        url = f"http://{client.address}:{port}/"
        assert f"page: {url}" in desk.told("deploy", *desk.ports).splitlines()
        assert f"page: {url}" in desk.told("status").splitlines()

        browser.driver.get(url)
        owner.sign_in(PASSWORD)
        owner.sees("#verdict", "Healthy.")
        owner.sees(".board[data-board='1']", "leader")
        assert owner.pumping() == 11
        assert owner.enter("seconds", "200") == "Saved."

        with viewed(tmp_path) as address:
            browser.driver.get(address)
            owner.sees(".board[data-board='11']", "Pump, pin 26: may be on")
            assert owner.control("seconds").get_property("value") == "200"
            owner.stop_the_run()
            owner.sees(".board[data-board='11']", "Pump, pin 26: off")
            assert not client.events("failure") and browser.errors() == []
