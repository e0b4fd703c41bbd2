"""The owner's page as virtual boards serve it: the linked server, in a plain ESP32's heap."""

import random
import socket
from contextlib import ExitStack, suppress

import pytest

from tests.boards.board import level
from tests.boards.page import PASSWORD, serving
from tests.host_tools.web.browser import opened
from tests.host_tools.web.owner import APP, DESKTOP, MARKUP, PHONE, Owner
from tests.support.clients.raw_http import connected, exchange, reply_on, request, rows
from tests.support.waiting import until

pytestmark = pytest.mark.slow

PIN = 26


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("page"), APP.format(name=MARKUP)) as made:
        yield made


def troubles(desk):
    names = "failure", "crash", "restarted"
    return [event for board in desk.boards for name in names for event in board.events(name)]


def test_deploy_and_status_print_the_addresses(site):
    desk, addresses = site
    line = "page: " + " ".join(f"http://{host}:{port}/" for host, port in addresses)

    assert line in desk.said[1].splitlines()
    until(lambda: line in desk.told("status").splitlines())
    assert all(PASSWORD.encode() not in board.flash.path.read_bytes() for board in desk.boards)


def test_bad_requests_are_refused_and_leave_the_board_as_it_was(site):
    desk, (*_, address) = site
    before, good = troubles(desk), f"{PASSWORD}\nset\nseconds\n7"
    refused = {
        request(address, ""): 401,
        request(address, good.replace("rain", "snow")): 401,
        request(address, good, Origin="http://example.org"): 403,
        request(address, good, Host="example.org"): 403,
        request(address, good + "7" * 1200): 413,
        request(address, good, Cookie="x" * 5000): 431,
        request(address, "", "GET /raft-node.json"): 404,
    }
    assert [exchange(address, data)[0] for data in refused] == [*refused.values()]
    assert rows(address, PASSWORD, "set", "../_jobs/pump", "1")[0][0] == "refused"

    with ExitStack() as stack:
        abandoned = [stack.enter_context(connected(address)) for _ in range(3)]
        abandoned[0].sendall(request(address, good)[:-1])
        assert exchange(address, request(address, good))[0] == 503
        assert [reply_on(sock)[0] for sock in abandoned] == [408] * 3

    until(lambda: exchange(address, request(address, "", "GET /"))[0] == 200)
    rng, origin = random.Random(1), f"http://10.0.0.1:{address[1]}"
    for _ in range(40):
        data = bytearray(request(address, f"{PASSWORD}\nstate\n\n5", Origin=origin))
        for _ in range(rng.randint(1, 4)):
            at = rng.randrange(len(data))
            data[at : at + rng.randint(0, 9)] = rng.choice((b"\n", b":", b".", b"\xff", b"\0", b""))
        with connected(address, "127.0.0.4") as sock, suppress(ConnectionError):
            sock.sendall(data)
            sock.shutdown(socket.SHUT_WR)
            assert reply_on(sock)[0] in (200, 400, 401, 403, 404, 408, 413, 429, 503)

    assert ["seconds", 120] in [
        [row[1]["name"], row[2]] for row in rows(address, PASSWORD, "state") if row[0] == "setting"
    ]
    assert troubles(desk) == before


def test_an_owner_runs_the_pump_and_goes_on_when_the_serving_board_dies(site):
    desk, addresses = site
    heaps = [board.memory.heap for board in desk.boards]
    with opened() as browser:
        owner = Owner(browser)
        owner.look_with(PHONE)
        browser.driver.get("http://{}:{}/".format(*addresses[0]))
        owner.sign_in("not the password")
        owner.sees("#refusal", "The password is wrong.")
        assert not browser.all(".setting")
        owner.sign_in(PASSWORD)
        owner.sees("#boards", "leader")

        assert owner.enter("seconds", "200") == "Saved."
        assert "must be a whole number from 1 to 300 s" in owner.enter("seconds", "900")
        assert owner.enter("seconds", "1,5").startswith("Refused")
        assert desk.told("get", "settings/seconds") == "200\n"
        if browser.all(".job .pill.on"):  # a new schedule runs at once
            owner.stop_the_run()
        browser.press("Run now")
        assert level(desk.boards[owner.pumping() - 1].flash.path, PIN) == 1
        owner.stop_the_run()
        assert [level(board.flash.path, PIN) for board in desk.boards] == [0, 0, 0]
        owner.have_a_run_skipped(MARKUP, MARKUP)
        owner.sees("#verdict", "Healthy. The cluster survives 1 more failure.")
        assert not browser.all("img") and owner.fits_the_width(PHONE)
        assert all("Failed to load resource" in error for error in browser.errors())
        assert [board.memory.heap for board in desk.boards] == heaps and not troubles(desk)

        owner.look_with(DESKTOP)
        browser.driver.execute_script("window.isSameLoad = true")
        desk.boards[0].unplug()
        owner.sees("#notice", "Board 1 has stopped answering. This page goes on with board")
        owner.sees("#verdict", "board 1 doesn't answer")
        assert owner.choose("mode", "full") == "Saved."
        assert desk.told("get", "settings/mode") == '"full"\n'
        assert browser.driver.execute_script("return window.isSameLoad")

        desk.boards[1].unplug()
        owner.sees("#stale", "Too few boards are in touch")
        assert owner.enter("seconds", "9").startswith("Refused")
        desk.boards[2].unplug()
        owner.sees("#stale", "No reply. The page keeps trying. Settings and past runs are as last")
        assert owner.enter("seconds", "8").startswith("No reply")
