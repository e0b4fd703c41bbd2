"""The page in a browser, against a board whose replies the test chooses."""

import hashlib
import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from selenium.webdriver import Keys

from host_tools import page
from host_tools.ops.page import proof_key
from tests.host_tools.web.browser import opened
from tests.host_tools.web.owner import Owner

pytestmark = pytest.mark.slow

PASSWORD = "rain or shine ☂"
NONCE = "0123456789abcdef"
NUMBER = {"name": "every", "type": "number", "min": 1, "max": None, "unit": "s"}
ALONE = ["board", 1, "precandidate", 0, [], {}, {}, None]
RUNS = ["running", 0, "", 9, 0, 3]
STATE = [
    ["cluster", "garden", 0, []],
    ["board", 1, "leader", 1, [], {"pump": RUNS}, {}, {"pump": [True, 95]}],
    ["setting", NUMBER, 86400],
    ["setting", {"name": "mode", "type": "choice", "options": ["eco", "full"]}, "eco"],
    ["job", "pump", {"runs": 1, "result": "running", "board": 1, "paused_s": 0}],
]


class Board(BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(page.http_reply())

    def do_POST(self):
        board, body = self.server, self.rfile.read(int(self.headers["Content-Length"])).decode()
        board.bodies.append(body)
        rows = board.state if "\nstate\n" in body else [["committed"]]
        if "\nboard\n" in body:
            rows = board.state[1:2]
        if self.path == "/challenge":
            rows = [["challenge", board.challenge, "salt"]]
        text = "\n".join(map(json.dumps, rows)) if board.status == 200 else "Not today."
        head = f"HTTP/1.0 {board.status} \r\nAccess-Control-Allow-Origin: *"
        self.wfile.write(f"{head}\r\n\r\n{text}".encode())


@pytest.fixture(scope="module")
def browser():
    with opened() as made:
        yield made


@contextmanager
def served():
    with ThreadingHTTPServer(("127.0.0.1", 0), Board) as server:
        vars(server).update(bodies=[], state=STATE, status=200, challenge=f"1-{NONCE}")
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def board(browser):
    with served() as server:
        browser.driver.get(f"http://127.0.0.1:{server.server_port}/")
        Owner(browser).sign_in(PASSWORD)
        Owner(browser).sees(".job", " s left")
        yield server
    assert not any("rain" in body for body in server.bodies)


def test_the_hashes_match_published_vectors_and_hashlib(browser):
    source = page.IMPORT.sub("", (page.PARTS / "proof.js").read_text("utf-8"))
    long_key = "Test Using Larger Than Block-Size Key - Hash Key First"
    expected = {
        # FIPS 180-2, appendix B
        "hex(sha256(utf8('abc')))":
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
        "hex(sha256(Array(1e6).fill(97)))":
            "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0",
        # RFC 4231, cases 2 and 6
        "hex(hmac(utf8('Jefe'), utf8('what do ya want for nothing?')))":
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843",
        f"hex(hmac(Array(131).fill(0xaa), utf8('{long_key}')))":
            "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54",
        # RFC 7914, section 11
        "proofKey('Password', 'NaCl', 80000)":
            "4ddcd8f60b98be21830cee5ef22701f9641a4418d04c0414aeff08876b34ab56",
        f"proofKey('{PASSWORD}', 'salt')": proof_key(PASSWORD, "salt"),
    }  # fmt: skip
    for n in range(130):
        expected[f"hex(sha256(Array({n}).fill(255)))"] = hashlib.sha256(b"\xff" * n).hexdigest()

    results = browser.driver.execute_script(f"{source}; return [{', '.join(expected)}]")

    assert dict(zip(expected, results, strict=True)) == expected


@pytest.mark.parametrize("challenge", [f"2-{NONCE}", f"1-{NONCE}\nset\nnote"])
def test_a_challenge_of_another_board_or_form_is_not_signed(browser, board, challenge):
    board.challenge = challenge

    Owner(browser).sees("#stale", "No reply")

    assert not any(body.startswith(challenge) for body in board.bodies)


@pytest.mark.parametrize(
    "change, banner",
    [
        ({"status": 403}, "Refused: Not today."),
        ({"status": 404}, "another version"),
        ({"state": [*STATE[:2], ["refused", "no time"]]}, "Refused: no time."),
        ({"state": [["cluster", "garden", 60, []], STATE[1]]}, "slow to reply"),
        ({"state": [["cluster", "garden", 60, []], ALONE]}, "Too few boards are in touch"),
    ],
)
def test_a_banner_gives_the_reason_and_leaves_stop_and_pause(browser, board, change, banner):
    vars(board).update(change)

    Owner(browser).sees("#stale", banner)

    assert browser.button("Stop") and browser.button("Pause")


def test_a_new_password_never_meets_the_refusal_of_the_old_one(browser, board):
    board.status = 401
    Owner(browser).sees("#refusal", "Not today.")
    board.status = 200
    submit = """
    document.getElementById("password").value = arguments[0];
    document.getElementById("sign-in").requestSubmit();
    return document.body.innerText;
    """

    assert "Not today" not in browser.driver.execute_script(submit, PASSWORD)
    Owner(browser).sees(".board", "leader")


def test_a_run_whose_stop_is_recorded_is_listed_once(browser, board):
    board.state = [*STATE[:-1], ["job", "pump", STATE[-1][2] | {"result": "stopped"}]]
    counts = set()

    browser.wait(lambda: counts.add(len(browser.all("li"))) or "stopping" in browser.text(".pill"))

    assert counts == {1}


def test_healthy_goes_with_the_replies(browser, board):
    cluster = ["cluster", "garden", 0, [[21, "", 0, "client"]]]
    board.state = [cluster, *STATE[1:], ["verdict", {"healthy": True, "text": "Healthy."}, 0]]
    Owner(browser).sees("#verdict", "Healthy. Client boards not checked: 21.")

    board.status = 500

    Owner(browser).sees("#verdict", "No board answers.")


def test_a_job_is_not_called_abandoned_before_all_boards_have_replied(browser, board):
    board.state = [*STATE, ["exclusive", "heat", {"paused_s": 0}], ["other", 2, "still asking…", 0]]

    Owner(browser).sees("#jobs", "Still asking the boards")


def test_a_run_on_a_board_without_a_page_is_only_last_known(browser, board):
    waits = ["board", 1, "leader", 1, [], {"pump": ["waiting", 0, "", None, 0, None]}, {}, None]
    job = ["job", "pump", STATE[-1][2] | {"board": 2}]
    board.state = [["cluster", "garden", 0, [[2, "", 0]]], waits, job]

    Owner(browser).sees(".job", "Last known: a run has started on board 2.")
    assert not browser.all(".pill.on")

    verdict = {"healthy": False, "text": "Not healthy.", "problems": [["node 2", "unreachable"]]}
    board.state = [*board.state, ["verdict", verdict, 0]]
    Owner(browser).sees(".job .pill", "interrupted")


def test_a_run_is_not_called_interrupted_when_only_the_phone_is_cut_off(browser, board):
    board.status = 500

    Owner(browser).sees(".job .pill", "unknown")

    assert "Last known" in browser.text(".job .activity") and not browser.all(".pill.on")


def test_a_requested_run_that_has_not_started_is_named_until_one_does(browser, board):
    idle = [*STATE[1][:5], {"pump": [*RUNS[:5], None]}, {}, None]
    board.state = [STATE[0], idle, ["job", "pump", STATE[-1][2] | {"result": "done"}]]
    Owner(browser).sees(".job .pill", "idle")
    browser.button("Run now").click()
    Owner(browser).sees(".job .outcome", "A run is requested.")

    browser.driver.execute_script("const now = Date.now; Date.now = () => now() + 40000")
    Owner(browser).sees(".job .outcome", "The requested run hasn't started.")

    board.state = [*STATE[:2], ["job", "pump", STATE[-1][2] | {"runs": 2}]]
    Owner(browser).sees(".job .pill", "running on board 1")
    assert browser.all(".job .outcome")[0].text == ""


def test_a_stop_after_overruns_names_its_pin_and_can_be_ended(browser, board):
    board.state = [*STATE, ["exclusive", "heat", {"paused_s": None, "overrun_pin": 26}]]

    Owner(browser).sees(
        "#jobs", "Pin 26 was on for longer than its safety limit, twice within seven days."
    )
    Owner(browser).sees("#jobs", "End the stop")


def test_boards_that_swap_their_addresses_are_found_again(browser, board):
    with served() as other:
        boards = [[1, "127.0.0.1", board.server_port], [2, "127.0.0.1", other.server_port]]
        cluster = ["cluster", "garden", 0, boards]
        board.state = [cluster, *STATE[1:]]
        other.state, other.challenge = [cluster, ["board", 2, *ALONE[2:]]], f"2-{NONCE}"
        Owner(browser).sees("#boards", "looks for a leader")

        board.state, other.state = other.state, board.state
        board.challenge, other.challenge = other.challenge, board.challenge

        # Either board may be the first that the page finds, and then serves it.
        moved = {1: other.server_port, 2: board.server_port}
        sources = [f"From board {id}, at 127.0.0.1:{port}." for id, port in moved.items()]
        browser.wait(lambda: browser.text("#source") in sources)
        Owner(browser).sees(".board[data-board='1']", "leader")
        Owner(browser).sees(".board[data-board='2']", "looks for a leader")


def test_controls_suit_a_phone_and_a_keyboard(browser, board):
    owner = Owner(browser)
    owner.sees(".setting .length", "1 day")
    assert owner.control("every").get_attribute("inputmode") == "decimal"

    for one in browser.all("select"):
        one.send_keys(Keys.ARROW_DOWN)
    assert owner.enter("every", "60") == "Saved."

    assert not any("\nmode\n" in body or "\npause\n" in body for body in board.bodies)
