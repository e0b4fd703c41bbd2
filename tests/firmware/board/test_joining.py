"""board/radio/retry.py against the virtual access point's faults, in virtual time."""

import random
import sys
from contextlib import chdir
from importlib import import_module
from types import SimpleNamespace, coroutine

import pytest

from host_tools.local.runtime import access_point
from host_tools.virtual.hardware import network_module
from host_tools.virtual.hardware.radio import Radio

PASSWORD = "correct horse"
NO_ADDRESS = 1001
LOW_DBM, FULL_DBM = 8.5, 20
REASONS = 2, 4, 15, 39, 202, 204, 205, NO_ADDRESS


class Board:
    """A chip with nothing but its radio. events: (ms, name, fields)."""

    JOIN_MS, NETWORK, spec = 2500, (), SimpleNamespace(name="esp32c3")

    def __init__(self, folder, module):
        self.ms, self.events, self._folder, self._module = 0, [], folder, module
        self.radio = Radio(self, bytes(6))

    def now(self):
        return self.ms

    def sleep(self, ms):
        self.ms += ms

    @coroutine
    def sleep_ms(self, ms):
        yield self.sleep(ms)

    def link_failure(self):
        return access_point.failure(self.radio)

    def signals(self):
        return access_point.signals() or [-55]

    def address(self):
        return "10.0.0.2"

    def on_radio(self, what):
        pass

    def give(self, **files):
        for name, text in files.items():
            (self._folder / f"wifi.{name}").write_text(text)

    def start(self, tx_dbm=0):
        vars(self._module).update(
            network=SimpleNamespace(**network_module.attributes(self)),
            sleep_ms=self.sleep_ms,
            ticks_ms=self.now,
        )
        self.wifi = self._module.Wifi("home", PASSWORD, "raft-1", self._record, tx_dbm)
        self._task = self.wifi.run()

    def _record(self, name, **fields):
        self.events.append((self.ms, name, fields))

    def joins_within(self, seconds):
        end = self.ms + 1000 * seconds
        with chdir(self._folder):
            self._task.send(None)
            while self.ms < end and not self.wifi.is_up:
                self._task.send(None)
        return self.wifi.is_up

    def reasons(self):
        return [fields["reason"] for _, name, fields in self.events if name == "wifi_down"]

    @property
    def dbm(self):
        return self.radio.settings["txpower"]


@pytest.fixture
def board(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "network", SimpleNamespace())
    monkeypatch.delitem(sys.modules, "board.radio.wifi", raising=False)
    yield Board(tmp_path, import_module("board.radio.wifi"))
    del sys.modules["board.radio.wifi"], sys.modules["board.radio"].wifi


@pytest.mark.parametrize("reason", REASONS)
def test_a_distorting_antenna_joins_however_its_attempts_fail(board, reason):
    board.give(max_dbm=f"11 {reason}")
    board.start()

    assert board.joins_within(60) and board.dbm == LOW_DBM
    assert not {"wrong_password", "dropped"} & {*board.reasons()} or reason == 39


@pytest.mark.parametrize("seed", range(40))
def test_it_joins_through_a_mix_of_faults(board, seed):
    rng = random.Random(seed)
    board.give(
        max_dbm=f"{rng.choice((11, 20))} {rng.choice(REASONS)}",
        points=rng.choice(("-55", "-91 -45", "-95 -92 -60")),
        refusals=" ".join(str(rng.choice((*REASONS, 201))) for _ in range(rng.randrange(3))),
    )
    board.radio.settings["protocol"] = rng.choice((7, access_point.LONG_RANGE))
    board.start()

    assert board.joins_within(100), board.events
    assert all(reason.replace("_", "").isalpha() for reason in board.reasons())
    assert "wrong_password" not in board.reasons()


def test_two_failures_change_nothing(board):
    board.give(refusals="2 2")
    board.start()

    assert board.joins_within(60) and board.dbm == FULL_DBM


@pytest.mark.parametrize("seconds", range(20, 60, 5))
def test_a_board_that_starts_before_its_router_joins_at_full_power(board, seconds, tmp_path):
    board.give(off="201")
    board.start()
    assert not board.joins_within(seconds)

    (tmp_path / "wifi.off").unlink()

    assert board.joins_within(15) and board.dbm == FULL_DBM


@pytest.mark.parametrize(
    ("points", "tx_dbm", "is_named"),
    [("-55", 0, True), ("-55", 8.5, True), ("-55", 20, False), ("-80", 0, False)],
)
def test_a_password_is_called_wrong_only_with_a_sound_link(board, points, tx_dbm, is_named):
    board.give(password="correct house", points=points)
    board.start(tx_dbm)

    assert not board.joins_within(40)

    assert board.reasons()[-1] == ("wrong_password" if is_named else "handshake_timeout")


def test_a_second_refusal_is_noticed_as_soon_as_the_first(board):
    board.give(refusals="202 202")
    board.start()

    assert board.joins_within(15)


def test_the_power_that_has_worked_is_tried_first_after_a_lost_link(board):
    board.give(max_dbm="11")
    board.start()
    assert board.joins_within(60)

    board.radio.fail(2)

    assert board.joins_within(1) is False and board.joins_within(6)
    assert board.dbm == LOW_DBM


def test_the_virtual_station_raises_at_a_setting_during_an_attempt(board):
    board.start()

    with pytest.raises(OSError, match="Wifi Internal State Error"):
        board.wifi.wlan.config(txpower=11)

    assert board.wifi.wlan.config("txpower") == 11
    assert board.joins_within(10)
    board.wifi.wlan.config(txpower=12)


def test_the_usual_power_returns_after_an_attempt_that_was_given_up(board):
    board.JOIN_MS = 4000  # longer than the board waits after a refusal
    board.give(off="202")
    board.start()

    assert not board.joins_within(600)

    tried = [fields["dbm"] for _, name, fields in board.events if name == "tx_power"]
    assert tried[:4] == [LOW_DBM, FULL_DBM] * 2


def break_call(monkeypatch, call, error, is_broken=lambda: True):
    """Make a method of the station raise, or `config` and `status` for one parameter."""
    method, _, parameter = call.partition(" ")
    real = getattr(network_module.Station, method)

    def broken(self, *args, **settings):
        if is_broken() and (not parameter or parameter in (*args, *settings)):
            raise error
        return real(self, *args, **settings)

    monkeypatch.setattr(network_module.Station, method, broken)


@pytest.mark.parametrize("error", [OSError, RuntimeError])
@pytest.mark.parametrize("tx_dbm", [0, 11])
@pytest.mark.parametrize(
    "call",
    ["scan", "disconnect", "status rssi"]
    + [f"config {name}" for name in ("pm", "reconnects", "protocol", "txpower")],
)
def test_no_precaution_that_fails_keeps_a_board_from_joining(
    board, monkeypatch, call, tx_dbm, error
):
    break_call(monkeypatch, call, error)
    board.give(refusals="2 2 2 2 2")
    board.start(tx_dbm)

    assert board.joins_within(120)
    assert board.radio.saves_power() == (call == "config pm")


def test_a_setting_that_has_failed_is_made_again(board, monkeypatch):
    break_call(monkeypatch, "config protocol", OSError, lambda: board.ms == 0)
    board.radio.settings["protocol"] = access_point.LONG_RANGE
    board.start()

    assert board.joins_within(15)
