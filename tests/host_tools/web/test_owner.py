"""The owner's page in `raftctl view`."""

import json
from http import HTTPStatus
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, build_opener

import pytest
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.host_tools.web.browser import opened
from tests.host_tools.web.owner import APP, MARKUP, PHONE, Owner
from tests.host_tools.web.viewed import PATIENCE_S, viewed
from tests.support.project import projects
from tests.support.waiting import until

pytestmark = pytest.mark.slow


def project(folder, nodes):
    projects.make(folder, "", nodes)
    (folder / "apps" / "mine.py").write_text(APP.format(name=MARKUP), "utf-8")
    return folder / "cluster.toml"


def rows(address, *request, origin=None):
    parts = urlsplit(address)
    url, origin = f"ws://{parts.netloc}{parts.path}owner", origin or f"http://{parts.netloc}"
    with connect(url, origin=origin, proxy=None) as socket:
        socket.send(json.dumps(request))
        return json.loads(socket.recv(PATIENCE_S))


def test_a_desk_opens_with_the_owners_page_and_raft_is_one_click_away(tmp_path):
    project(tmp_path, 3)

    with opened() as browser, viewed(tmp_path, "--desk") as address:
        owner = Owner(browser)
        owner.look_with(PHONE)
        browser.driver.get(address)
        owner.sees("#verdict", "Healthy.")
        types = [owner.control(name).get_attribute("type") for name in ("enabled", "quiet from")]
        assert types == ["checkbox", "time"]
        assert owner.enter("seconds", "2.5").startswith("Refused: it must be a whole")
        pumping = owner.pumping()
        owner.sees(".job", f"running on board {pumping}")
        owner.stop_the_run()
        owner.sees(".job .next", "Next run")
        owner.sees(".job li.stopped", "Today ")
        browser.press("Stop")
        owner.sees(".job .outcome", "It doesn't run now.")
        owner.have_a_run_skipped(MARKUP, f'"{MARKUP}"')
        owner.pause("for a day")
        owner.sees(".job .next", "Paused until tomorrow")
        browser.press("End the pause")
        browser.button("Run now")
        assert not browser.all("img") and owner.fits_the_width(PHONE)

        browser.one("#links a").click()
        browser.one(f".card[data-board='{pumping}'] .plug").click()
        browser.one(f".card.off[data-board='{pumping}']")
        browser.one("#owner").click()
        owner.sees("#verdict", f"board {pumping} doesn't answer")
        owner.sees(f".board[data-board='{pumping}']", "doesn't answer")
        assert browser.errors() == []


def test_a_cluster_that_runs_elsewhere_is_shown_and_only_its_settings_can_change(tmp_path):
    file = project(tmp_path, 1)
    (tmp_path / "desk").mkdir()

    with Client(file) as client, Processes(client.cluster, CPYTHON, lambda *_: None) as nodes:
        nodes.start(1, options=["--app", str(tmp_path / "apps" / "mine.py")])
        with viewed(tmp_path) as address:

            def outputs():
                return [row[4] for row in rows(address, "boards", "", "") if row[0] == "board"]

            until(lambda: outputs() == [[[26, "pump", None]]] and client.jobs()[0].runs)
            assert rows(address, "stop", "pump", "") == [["committed", "running"]]
            until(lambda: outputs() == [[[26, "pump", False]]])
            assert rows(address, "stop", "pump", "") == [["committed"]]

            for request in ("set", "other", "1"), ("delete", "seconds", ""), ("run", 1, None):
                assert rows(address, *request)[0][0] == "refused"
            with pytest.raises(InvalidStatus) as foreign:
                rows(address, "set", "seconds", "5", origin="http://example.org")
            assert foreign.value.response.status_code == HTTPStatus.FORBIDDEN
            assert client.keys("settings/") == []


def test_without_an_app_the_view_of_raft_is_first(tmp_path):
    browser = build_opener(ProxyHandler({}))
    with viewed(tmp_path, "--nodes", "1") as address, browser.open(address) as reply:
        text = reply.read().decode()

    assert 'id="ring"' in text and 'id="owner"' not in text
