"""firmware/main.py as on a board: its network, its button, its watchdog and what crashes."""

import signal
from pathlib import Path
from typing import Any

import pytest

from tests.support.portable.fault_injection import SET
from tests.support.processes.board_process import TOO_SMALL_KB, WIFI, Board
from tests.support.processes.node_process import each_interpreter

pytestmark = pytest.mark.slow

NO_AP_FOUND, BEACON_TIMEOUT, HANDSHAKE_TIMEOUT = "201", "200", "204"
WATCHDOG_MS = 1500  # a fifth of a board's, and still more than a node ever stands still


@pytest.fixture
def board(tmp_path: Path, interpreter: str) -> Any:
    made = Board(tmp_path, interpreter)
    yield made
    made.stop()


@each_interpreter
def test_it_joins_its_network_again_and_again_and_goes_on_without_it(board: Board) -> None:
    # given a board that doesn't find its network
    off = board.folder / "wifi.off"
    off.write_text(NO_AP_FOUND)
    board.deploy(wifi=WIFI, report_ms=100)
    process = board.start()
    process.until(lambda: process.events("wifi_down"))
    off.write_text(HANDSHAKE_TIMEOUT)
    process.until(lambda: len(process.events("wifi_down")) == 2)
    process.until(lambda: process.events("leader"))  # its node doesn't wait for that

    # when that is there
    off.unlink()

    # then it joins
    process.until(lambda: process.events("wifi_up"))
    downs = [event.facts for event in process.events("wifi_down")]
    assert downs[0] == {"reason": "no_ap_found", "retry_ms": "1000", "rssi": "0"}
    assert downs[1] == {"reason": "handshake_timeout", "retry_ms": "2000", "rssi": "0"}
    (up,) = process.events("wifi_up")
    assert up.facts == {"ip": "127.0.0.1", "rssi": "-55"}

    # and when it goes away, the node goes on
    off.write_text(BEACON_TIMEOUT)
    process.until(lambda: process.events("wifi_down")[-1].facts["reason"] == "beacon_timeout")
    reports = len(process.events("stat"))
    process.until(lambda: len(process.events("stat")) >= reports + 5)
    assert process.events("stat")[-1].facts["rssi"] == "-55"
    off.unlink()
    process.until(lambda: len(process.events("wifi_up")) == 2)
    assert len(process.events("boot")) == 1
    assert process.end() == 0


@each_interpreter
def test_it_tries_low_and_full_transmit_power_in_turn(board: Board) -> None:
    limit = board.folder / "wifi.max_dbm"
    limit.write_text("5")
    board.deploy(wifi=WIFI)

    process = board.start()
    process.until(lambda: len(process.events("tx_power")) >= 2)
    limit.write_text("10")
    process.until(lambda: process.events("wifi_up"))

    tried = [event.facts["dbm"] for event in process.events("tx_power")]
    assert tried[:3] == ["8.5", "20", "8.5"] and tried[-1] == "8.5"
    assert {event.facts["reason"] for event in process.events("wifi_down")} == {"auth_expired"}


@each_interpreter
def test_it_keeps_the_transmit_power_that_is_configured(board: Board) -> None:
    limit = board.folder / "wifi.max_dbm"
    limit.write_text("5")
    board.deploy(wifi=WIFI, board={"txpower": 11})

    process = board.start()
    process.until(lambda: process.events("wifi_down"))
    limit.write_text("11")
    process.until(lambda: process.events("wifi_up"))

    assert not process.events("tx_power")


@each_interpreter
def test_with_a_weak_signal_it_moves_to_the_strongest_access_point(board, monkeypatch) -> None:
    monkeypatch.setenv(SET, "board.radio.wifi:WEAK_MS=500")
    (board.folder / "wifi.points").write_text("-80 -60 -45 -65")
    board.deploy(wifi=WIFI)

    process = board.start()
    process.until(lambda: len(process.events("wifi_up")) == 2)

    assert [event.facts["rssi"] for event in process.events("wifi_up")] == ["-80", "-45"]
    assert process.events("wifi_down")[0].facts["reason"] == "roaming"


@each_interpreter
def test_with_its_button_held_it_stays_in_safe_mode(board: Board) -> None:
    board.deploy(wifi=WIFI, board={"button": 0, "led": 2, "watchdog_ms": WATCHDOG_MS})
    (board.folder / "pin-0.low").touch()

    process = board.start()

    assert process.wait() == 1
    event = process.events("safe_mode")[0]
    assert event.facts == {"reason": "button"}
    assert "Ctrl-D" in process.lines[-2]
    assert len(process.lines) == 3


@each_interpreter
def test_three_crashes_in_a_row_lead_to_safe_mode(board: Board) -> None:
    board.deploy(flash_kb=TOO_SMALL_KB, board={})

    process = board.start()

    assert process.wait() == 1
    assert len(process.events("reset")) == 3
    assert "".join(process.lines).count("Traceback") == 3
    assert [event.facts for event in process.events("restarted")] == [
        {"after": "crash", "crashes": str(crashes)} for crashes in (1, 2, 3)
    ]
    assert process.events("safe_mode")[0].facts == {"reason": "crashes", "retry_s": "60"}
    # and after a power cut it tries again
    again = board.start()
    again.until(lambda: again.events("reset"))
    assert not again.events("safe_mode")


@each_interpreter
def test_a_program_can_not_keep_a_node_that_has_failed_from_starting_anew(
    board: Board, monkeypatch: pytest.MonkeyPatch
) -> None:
    board.add_apps()
    board.deploy(flash_kb=TOO_SMALL_KB, app={"name": "swallows"})
    monkeypatch.setenv(SET, "board.supervision.safe_mode:RESTART_S=0")

    process = board.start()

    assert process.wait() == 1
    assert "".join(process.lines).count("swallowed") == 2
    # and the last time, the node is tried without it
    (failure,) = process.events("failure")
    assert failure.facts["task"] == "app" and "is_left_out" in failure.facts["error"]
    assert len(process.events("reset")) == 3
    assert process.events("safe_mode")[0].facts == {"reason": "crashes", "retry_s": "60"}


@each_interpreter
def test_a_configuration_that_nobody_foresaw_ends_in_safe_mode(
    board: Board, monkeypatch: pytest.MonkeyPatch
) -> None:
    board.deploy(nodes=[])
    monkeypatch.setenv(SET, "board.supervision.safe_mode:RESTART_S=0")

    process = board.start()

    assert process.wait() == 1
    assert len(process.events("reset")) == 3
    assert process.events("safe_mode")


@each_interpreter
def test_what_its_configuration_lacks_is_told_in_safe_mode(board: Board) -> None:
    (board.folder / "raft-node.json").write_text('{"id": 1}')

    process = board.start()

    assert process.wait() == 1
    assert process.events("safe_mode")[0].facts == {"reason": "configuration_has_no_'cluster'"}


@each_interpreter
def test_the_watchdog_resets_a_board_that_hangs(
    board: Board, monkeypatch: pytest.MonkeyPatch
) -> None:
    board.add_apps()
    board.deploy(board={"watchdog_ms": WATCHDOG_MS}, app={"name": "hangs"})
    process = board.start()

    assert process.wait() == -signal.SIGALRM
    assert process.events("recovered")

    # A board would know why it starts.
    monkeypatch.setenv("RAFT_DESK_RESET", "3")
    again = board.start()
    again.until(lambda: again.events("restarted"))
    assert again.events("restarted")[0].facts == {"after": "watchdog", "crashes": "1"}


@each_interpreter
def test_the_watchdog_leaves_a_board_alone_that_works(board: Board) -> None:
    board.deploy(report_ms=100, board={"watchdog_ms": WATCHDOG_MS, "led": 2, "led_kind": "rgb"})
    process = board.start()

    process.until(
        lambda: process.events("stat") and process.events("stat")[-1].ms > 2 * WATCHDOG_MS
    )

    assert not process.events("failure")
    assert process.end() == 0


@each_interpreter
def test_a_task_of_an_app_that_fails_is_told_and_started_again(board: Board) -> None:
    board.add_apps()
    board.deploy(app={"name": "fails", "what": "sorry"})
    process = board.start()

    process.until(lambda: len(process.events("failure")) == 2)

    first, second = process.events("failure")
    assert (first.facts["task"], first.facts["count"]) == ("run", "1")
    assert "sorry" in second.facts["error"]
    assert "".join(process.lines).count("Traceback") == 2
    process.until(lambda: process.events("leader"))
    assert process.end() == 0


@each_interpreter
@pytest.mark.parametrize(
    "name, why",
    [
        ("tetris", "tetris"),
        ("is_wrong", "sorry"),
        ("forgets", "apps/forgets.py_has_to_end_with_node.run()"),
    ],
)
def test_an_app_that_never_runs_its_node_is_told_and_the_node_does_without(
    board: Board, name: str, why: str
) -> None:
    board.add_apps()
    board.deploy(app={"name": name, "what": "sorry"})
    process = board.start()

    process.until(lambda: process.events("failure") and process.events("leader"))

    (failure,) = process.events("failure")
    assert failure.facts["task"] == "app" and why in failure.facts["error"]
    assert not process.events("reset")
    assert process.end() == 0
