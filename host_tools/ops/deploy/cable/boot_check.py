"""Waits until a board's node is up, and its program has come through its first seconds."""

import time
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from typing import Any

import serial

from host_tools.config.cluster import is_address
from host_tools.device import ports, usb
from host_tools.device.flashing import Report
from host_tools.device.messages import app_failures
from host_tools.device.messages.joining import WRONG_PASSWORD, remedy_for
from host_tools.device.messages.log_parser import Item, LogParser
from host_tools.device.repl import ReplError
from host_tools.ops.deploy.judging.regressions import counts
from host_tools.ops.deploy.outcome import DeployError, Heap
from host_tools.raftlib import CLIENT, excuses
from host_tools.toolchain.symbols import Symbols

UP_S = 60.0  # from a board's start to its node's, on a bad network
READ_S = 0.1
ANSWER_S = 3.0  # for a node to report its heap
FULL_DBM = 20  # of transmit power (firmware/board/radio/retry.py)
LIVES = 3  # a program may bring its node down twice, then that runs without it (blame.py)
WATCH_MS = 5000  # of a node's life, in which its program may fail yet
NO_LEADER = "it hears no leader (if the other nodes have another key or network, pass --at-once)"


@dataclass(frozen=True)
class Started:
    """has_vote: no learner, as far as it has said. address: in its network. failure: what its
    program has failed with, a traceback if it has told one; empty if all is well. heap: after the
    program's first seconds, if the board has told it. notes: warnings, a line each."""

    has_vote: bool
    address: str
    failure: str = ""
    heap: Heap | None = None
    notes: tuple[str, ...] = ()


def until_up(
    port: str,
    line: serial.Serial,
    config: Mapping[str, Any],
    known: Symbols,
    is_led: bool,
    excused: Sequence[str] = (),
    report: Report = lambda step, share: None,
) -> Started:
    """Wait until the node has started, or has a leader, too; and until its program has run a while.

    config: `raft-node.json`. known: the symbols of what runs there. excused: see
    `regressions.excused`. Raises ReplError, DeployError.
    """
    start = _Start(port, config, is_led, excused)
    end = time.monotonic() + UP_S
    with closing(_Console(port, line)) as console:
        while time.monotonic() < end and start.join_failure != WRONG_PASSWORD:
            for item in map(known.read, console.read()):
                if start.take(item):
                    return replace(start.told(), heap=_heap(console))
                if item.what == "wifi_down":
                    report(f"joining the Wi-Fi ({start.join_failure})", None)
                if start.is_anew and start.lives <= LIVES:
                    end = time.monotonic() + UP_S
    return start.unfinished()


class _Console:
    """A board's serial line. It follows a board whose native USB port vanishes at a hard reset."""

    def __init__(self, port: str, line: serial.Serial) -> None:
        self._port = port
        self._line = self._callers_line = line
        self._parser = LogParser(port)

    def read(self) -> list[Item]:
        """Raises ReplError."""
        try:
            data = ports.read(self._line, READ_S)
        except OSError as e:
            if not (usb.is_native(self._port) and self._reopen()):
                raise ReplError(
                    f"{self._port} has gone away: plug the board in, and deploy again"
                ) from e
            return []
        now = time.time()
        return list(self._parser.feed(data, now) if data else self._parser.rest(now))

    def request_state(self) -> None:
        """The node replies with a `board` event (firmware/board/serial/console.py)."""
        self._line.write(b"\r")

    def close(self) -> None:
        if self._line is not self._callers_line:
            ports.close(self._line)

    def _reopen(self) -> bool:
        ports.close(self._line)
        end = time.monotonic() + usb.RETURN_S
        while time.monotonic() < end:
            time.sleep(READ_S)
            with suppress(ports.PortError, OSError):
                self._line = ports.open_port(usb.current(self._port))
                self.request_state()  # in place of the events that were missed
                return True
        return False


class _Start:
    """What is known of a start. is_anew: the board has just begun, once more. lives: how often."""

    def __init__(
        self, port: str, config: Mapping[str, Any], is_led: bool, excused: Sequence[str] = ()
    ) -> None:
        self._excused = tuple(line.replace(" ", "_") for line in excused)  # as in an event
        self.join_failure = ""  # the reason of the latest
        self.is_anew = False
        self.lives = 0
        self._port = port
        self._config = config
        self._program = config.get("app", {}).get("name", "")
        self._is_led = is_led
        self._is_client = CLIENT in config.get("board", {})
        self._ip = ""
        self._has_vote = True
        self._has_leader = False
        self._has_begun = False
        self._up_ms: int | None = None  # when the node was up, by its own clock
        self._opened_ms: int | None = None  # when it had read its log
        self._joined_ms: int | None = None  # its network
        self._said = ""  # the last traceback
        self._crash = ""  # the one that has ended a life
        self._failure = ""
        self._trouble = ""
        self._blocked = ""
        self._tx_dbm = 0.0  # that it has changed to by itself
        self._notes: list[str] = []

    def take(self, item: Item) -> bool:
        """Whether that was all there is to wait for. Raises DeployError."""
        what, facts = item.what, item.facts
        self.is_anew = item.kind == "reset"
        self.lives += self.is_anew
        if self.is_anew and self._has_begun and "SLEEP" in facts["name"] and self._is_client:
            self._has_vote = False  # its app has called machine.deepsleep(), which is no failure
            return True
        if item.kind == "traceback":
            self._said = item.text
            self._trouble = item.text.rpartition("\n")[2]
        elif what == "start":
            self._has_begun = True
        elif what == "failure":
            if counts(str(facts.get("task")), error := str(facts.get("error")), self._excused):
                self._failure = self._failure or self._crash or self._said or error
        elif what == "blamed" and facts["left_out"] != "nothing":
            self._failure = self._failure or self._crash or app_failures.blame(facts)
        elif what == "blocked" and facts["ms"] >= app_failures.LONG_MS:
            self._blocked = app_failures.blocking(facts["task"], facts["ms"])
        elif what == "replaced":
            file, kept = facts["file"], facts["kept"]
            self._notes.append(
                f"the app's {file} has replaced the board's, which is kept as {kept}"
            )
        elif what == "heal" and facts["cause"] == "soft_reset":
            self.lives -= 1  # the app hasn't run yet
        elif what == "no_loan":
            if excuses.SHORT_LOAN in self._excused:
                self._notes.append(excuses.UNLENT % facts["bytes"])
            else:
                self._failure = self._failure or excuses.UNLENT % facts["bytes"]
        elif what == "board":
            self._opened_ms = item.ms
            if facts["role"] != "joining":
                self._ip, self._joined_ms = str(facts.get("ip", "")), item.ms
        elif what == "wifi_up":
            self._ip = str(facts["ip"])
            self._check_address()
            self._joined_ms = item.ms
        elif what == "tx_power":
            self._tx_dbm = float(facts["dbm"])
        elif what == "wifi_down":
            self.join_failure = str(facts["reason"])
            self._trouble = f"it can't join the Wi-Fi ({self.join_failure}): "
            self._trouble += remedy_for(self.join_failure)
        elif what == "safe_mode" or what == "reset" and not self._program:
            why = facts.get("reason") or facts.get("error")
            raise DeployError(f"{self._port} was deployed, and stays down: {self._trouble or why}")
        elif self.is_anew:
            self._crash, self._up_ms, self._has_leader = self._said, None, False
            self._opened_ms = self._joined_ms = None
        elif what == "learner":
            self._has_vote = False
        elif what == "boot" and facts.get("role") == CLIENT:
            self._opened_ms, self._has_vote = item.ms, False
        elif what == "recovered" and item.node == self._config["id"]:
            self._opened_ms = item.ms
            if "offline" in self._config.get("board", {}):
                self._joined_ms = item.ms
        if self._up_ms is None and self._opened_ms is not None and self._joined_ms is not None:
            self._up_ms = max(self._opened_ms, self._joined_ms)
            self._trouble = NO_LEADER
        self._has_leader = self._has_leader or what == "leader" or bool(facts.get("leader"))
        return self._is_up and (not self._program or self._is_seen(item.ms))

    @property
    def _is_up(self) -> bool:
        return self._up_ms is not None and (self._has_leader or not self._is_led)

    def _is_seen(self, now: int | None) -> bool:
        """Whether the program has failed, or run for long enough."""
        is_late = now is not None and self._up_ms is not None and now - self._up_ms >= WATCH_MS
        return bool(self._failure) or is_late

    def told(self) -> Started:
        notes = (*self._notes, *filter(None, [self._blocked]))
        if 0 < self._tx_dbm < FULL_DBM:
            notes += (
                f"it could only join with less transmit power; `tx_power_dbm = {self._tx_dbm:g}` "
                "in cluster.toml saves the failed attempts at each start",
            )
        return Started(self._has_vote, self._ip, self._failure, notes=notes)

    def unfinished(self) -> Started:
        """What there is to say when the time is over. Raises DeployError."""
        if self._is_up or self._failure:
            return self.told()
        if self._program and self._has_begun and not self._trouble:
            return Started(False, "", f"it hasn't reached node.run() within {UP_S:.0f} s")
        raise DeployError(
            f"{self._port} was deployed, and its node isn't up: "
            f"{self._trouble or 'it says nothing'}; see what it says with `raftctl monitor "
            f"{self._port}`"
        )

    def _check_address(self) -> None:
        node = self._config["id"]
        host = self._config.get("host") or self._config["nodes"][str(node)]["host"]
        if self._ip and self._ip != host and is_address(host):
            raise DeployError(
                f"{self._port} runs, but its address is {self._ip}, and node {node} has the host "
                f"{host} in cluster.toml: change that and deploy all again, or let your router "
                "give it that one"
            )


def _heap(console: _Console) -> Heap | None:
    """None if the node doesn't report it: the figure is no part of the deployment."""
    end = time.monotonic() + ANSWER_S
    with suppress(OSError, ReplError, KeyError, ValueError):
        console.request_state()
        while time.monotonic() < end:
            for item in console.read():
                if item.what == "board":
                    return Heap.of(item.facts)
    return None
