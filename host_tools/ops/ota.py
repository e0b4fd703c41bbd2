"""Deploys to running boards over the network (firmware/board/ota/update.py)."""

# mypy: allow-untyped-calls

import hashlib
import json
import struct
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from host_tools.client import operations
from host_tools.client.connection import Asking
from host_tools.client.pending import Each, Question, Steps, text
from host_tools.config.cluster import AUTO, Cluster
from host_tools.device.flashing import Report
from host_tools.device.log_parser import Item
from host_tools.ops import cable, quorum
from host_tools.ops.boot_check import DeployError, Heap, ProgramError
from host_tools.ops.cable import Deployed
from host_tools.ops.ota_window import OUT_OF_TURN, Window
from host_tools.raftlib import CLIENT, LEARNER, OUT, admin, draw, messages
from host_tools.toolchain import symbols
from host_tools.toolchain.linked_firmware import MAIN

# Orders, as the board has them
BEGIN, CLEAR, SUM, FILE, DATA, COPY, CHECK, SWITCH, WHY, REUSE = range(10)
DONE = b"+"

LIST, HASH_DIGITS = "raft-list.new", 32  # as in firmware/board/ota/reuse.py
# In a datagram. A heap that is nearly full, or fragmented, has free blocks only for small ones.
DATA_BYTES, SMALL_DATA_BYTES, MIN_DATA_BYTES = 1024, 512, 128
ROOMY_HEAP_BYTES = 20_000
BLOCK_BYTES = 4096  # of a board's file system, of which files have some less
ANSWER_S = 10.0  # for a board that erases flash, on a bad network
BEGIN_S = 60.0  # for one that has to make room first, and starts anew for that
LOOK_S = 3.0  # for its status
PAUSE_S = 0.5  # between two looks
REUSE_PAUSE_S = 0.1
REUSE_S = 300.0  # for a board to copy the largest version
SWITCH_S = 2 * ANSWER_S  # until a board has started anew, if it has heard that it should
BACK_S = 300.0  # until a board has tried a version, and gone back (firmware/board/ota/trial.py)


class UpdateError(Exception):
    """A board can't be updated over the network; one line that says what to do."""


class BrokenOff(UpdateError):
    """A board is silent, has restarted or is out of memory. The last order may have been done."""


class GoneBack(Exception):
    """The new version has failed there, with this; the one before runs again."""


class Updater(Asking):
    """Gives one node after the other orders. timeout: for each answer (s)."""

    def __init__(self, described: Cluster, timeout: float = ANSWER_S) -> None:
        # Among what is sent are the cluster's keys and the password of its network.
        super().__init__(replace(described, secrecy=True), timeout)
        self._number = draw(0, messages.MAX_NUMBER // 2)

    def statuses(self, nodes: Iterable[int]) -> dict[int, dict[str, Any]]:
        return self._run(operations.statuses(self._asks, nodes))

    def has_found(self, node: int) -> bool:
        """Whether it has replied to a broadcast."""
        return self._asks.cluster.nodes[node].host == AUTO and self._asks.knows_where([node])

    def pause(self, seconds: float) -> None:
        self._run(_pause(self._asks.now() + seconds))

    def now(self) -> float:
        return self._asks.now()

    def order(self, node: int, what: int, data: bytes = b"") -> bytes:
        """What the board answers. Raises UpdateError."""
        deadline = self.now() + BEGIN_S if what == BEGIN else 0.0
        return self._checked(node, self._run(_ask(node, self._numbered(what, data), deadline)))

    def orders(self, node: int, orders: Iterable[tuple[int, bytes]]) -> bytes:
        """Give (what, data) in turn, several at a time; the last one's answer. See `order`."""
        window = Window(node, [self._numbered(*order) for order in orders], self.timeout)
        return self._checked(node, self._run(_await(window)))

    def ask(self, node: int, what: int, data: bytes) -> tuple[int, bytes] | None:
        """Give an order that needs no turn; (status, answer), or None if the board is silent."""
        return self._run(_ask(node, self._numbered(what, data), 0.0))

    def _numbered(self, what: int, data: bytes) -> bytes:
        self._number += 1
        return struct.pack("<BIB", admin.UPDATE, self._number, what) + data

    def _checked(self, node: int, reply: tuple[int, bytes] | None) -> bytes:
        if reply is None:
            raise BrokenOff(
                f"node {node} doesn't answer any more, and goes on with what it has: deploy again "
                "when it does"
            )
        status, answer = reply
        if status == messages.OK and answer[:1] == DONE:
            return bytes(answer[1:])
        if answer == OUT_OF_TURN:
            raise BrokenOff(
                f"node {node} has restarted meanwhile, or somebody else deploys to it; it goes on "
                "with what it has: deploy again"
            )
        why = text(answer[1:] if status == messages.OK else answer) or "its firmware is too old"
        raise (BrokenOff if why.startswith("MemoryError") else UpdateError)(
            f"node {node} can't be updated over the network: {why}; it goes on with what it has"
        )


def _ask(node: int, order: bytes, deadline: float) -> Steps[tuple[int, bytes] | None]:
    reply = yield Each({node}, messages.ADMIN, order, deadline)
    return reply and (reply[1], reply[3])


def _await(window: Window) -> Steps[tuple[int, bytes] | None]:
    reply: tuple[int, bytes] | None = yield window
    return reply


def _pause(until: float) -> Steps[None]:
    yield Question(deadline=until)


class Transfer:
    """Brings `files` (by their paths) to a node, which goes on meanwhile.

    sent: the paths of those that had to travel. bytes: of these.
    """

    def __init__(self, asks: Updater, node: int, files: Mapping[str, bytes]) -> None:
        self.sent: list[str] = []
        self.bytes = 0
        self._asks = asks
        self._node = node
        self._files = files
        self._facts: dict[str, Any] = {}
        self._data_bytes = DATA_BYTES

    def facts(self) -> dict[str, Any]:
        """Begin anew; what the board says of itself. Raises UpdateError."""
        self._facts = dict(json.loads(self._order(BEGIN)))
        return self._facts

    def clear(self) -> None:
        """Make room: what an earlier version has left goes."""
        while self._order(CLEAR):
            pass

    def bring(self, progress: Callable[[float], None]) -> None:
        """Let the new version have all files. progress: is told the share. Raises UpdateError.

        A board whose facts have no `reuses` has to be cleared first.
        """
        if (self._facts.get("heap") or 0) < ROOMY_HEAP_BYTES:
            self._data_bytes = SMALL_DATA_BYTES
        while True:
            try:
                return self._bring(progress)
            except BrokenOff:
                # A board drops a datagram for which its heap has no free block. If it answers,
                # go on with shorter ones. It keeps the files that have arrived.
                self._data_bytes //= 2
                if self._data_bytes < MIN_DATA_BYTES:
                    raise
                self._asks.orders(self._node, [(BEGIN, b"")])  # `order` would wait BEGIN_S

    def _bring(self, progress: Callable[[float], None]) -> None:
        paths = self._missing() if "reuses" in self._facts else sorted(self._files)
        done, total = 0, sum(len(self._files[path]) for path in paths)
        for path in paths:
            progress(done / max(1, total))
            data = self._files[path]
            if "reuses" in self._facts or not self._copy(path, data):
                self._send(path, data)
                if path not in self.sent:
                    self.sent.append(path)
                self.bytes += len(data)
            done += len(data)

    def _missing(self) -> list[str]:
        """Let the board reuse what it has; the paths of the other files."""
        paths = sorted(self._files)
        lines = [f"{_hash(self._files[path]).hex()[:HASH_DIGITS]}\t{path}\n" for path in paths]
        self._send(LIST, "".join(lines).encode())
        end = self._asks.now() + REUSE_S
        while not (answer := self._order(REUSE)).startswith(b"="):
            if self._asks.now() > end:
                raise UpdateError(f"node {self._node} doesn't finish copying files: deploy again")
            self._asks.pause(REUSE_PAUSE_S)
        return [path for path, is_missing in zip(paths, answer[1:], strict=True) if is_missing]

    def _copy(self, path: str, data: bytes) -> bool:
        """Whether a board that doesn't know REUSE has that file, and has copied it."""
        if self._order(SUM, path.encode()) != _hash(data):
            return False
        self._write(path, data, [(COPY, b"")] * len(range(0, len(data), SMALL_DATA_BYTES)))
        return True

    def _send(self, path: str, data: bytes) -> None:
        size = self._data_bytes
        self._write(path, data, [(DATA, data[at : at + size]) for at in range(0, len(data), size)])

    def _write(self, path: str, data: bytes, pieces: list[tuple[int, bytes]]) -> None:
        orders = [(FILE, path.encode()), *pieces, (CHECK, b"")]
        if self._asks.orders(self._node, orders) != _hash(data):
            raise UpdateError(
                f"node {self._node} has not kept {path} as it was sent: its flash may be worn out; "
                "it goes on with what it has"
            )

    def switch(self, mark: str) -> float:
        """Let it start anew, with the new version; when it was told to (s). See `await_trial`."""
        told_at = self._asks.now()
        with suppress(BrokenOff):  # it doesn't wait until its answer has arrived
            self._order(SWITCH, mark.encode())
        return told_at

    def _order(self, what: int, data: bytes = b"") -> bytes:
        return self._asks.order(self._node, what, data)


def _hash(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def room_for(files: Mapping[str, bytes]) -> int:
    """What these files take of a board's file system, in bytes, with a folder for each."""
    folders = {path.rpartition("/")[0] for path in files}
    sizes = [len(data) for data in files.values()]
    # The board copies an app's data files to where that reads them.
    sizes += [len(files[path]) for path in files if "/" in path and not path.endswith(".mpy")]
    blocks = sum(size // (BLOCK_BYTES - 8) + 1 for size in sizes)
    return (blocks + 2 * len(folders) + 3) * BLOCK_BYTES


def await_trial(places: Iterable[Cluster], node: int, mark: str, switched: float) -> dict[str, Any]:
    """Wait until the node has found the version of that mark good; its status then.

    places: where it may be. switched: when it was told to start that one (s).
    Raises GoneBack, UpdateError.
    """
    with ExitStack() as stack:
        asking = [stack.enter_context(Updater(place, LOOK_S)) for place in places]
        while (passed := asking[0].now() - switched) < BACK_S:
            for asks in asking:
                status = asks.statuses([node]).get(node)
                if status is None or status["uptime_ms"] > 1000 * passed and passed < SWITCH_S:
                    continue  # it has yet to start anew
                if status.get("deployed") == mark and "trial" not in status:
                    return status
                if status.get("gone_back") == mark:
                    raise GoneBack(_why(asks, node))
                if status.get("deployed") != mark:
                    raise UpdateError(
                        f"node {node} has not started the new version, and goes on with what it "
                        "has: deploy again"
                    )
            asking[0].pause(PAUSE_S)
    raise UpdateError(
        f"node {node} has the new version, and isn't heard since: see what it says on its serial "
        "line, with `raftctl monitor`"
    )


def _why(asks: Updater, node: int) -> str:
    asks.timeout = ANSWER_S
    asks.order(node, BEGIN)
    return text(asks.order(node, WHY)).strip()


@dataclass(frozen=True)
class Reached:
    """A node that answers. status: as it has told. described: its cluster, with its place.

    places: the same, with those where it may be when it has started anew.
    """

    status: Mapping[str, Any]
    described: Cluster
    places: tuple[Cluster, ...]

    @property
    def deployed(self) -> str:
        """The mark of what was deployed; empty where that can't be updated over the network."""
        return str(self.status.get("deployed", ""))

    @property
    def has_vote(self) -> bool:
        return self.status["role"] not in (LEARNER, OUT, CLIENT)

    @property
    def micropython(self) -> str:
        return str(self.status["interpreter"]).rpartition(" ")[2]


def reach(described: Cluster, nodes: Iterable[int]) -> dict[int, Reached]:
    """Those of the nodes that answer: where cluster.toml says, or where the cluster knows them."""
    missing = set(nodes)
    found: dict[int, Reached] = {}
    # If others answer, a node may only be busy: it is asked once more.
    for turn, place in enumerate((described, _moved(described), described)):
        if missing and place and (turn < 2 or found):
            try:
                with Updater(place, quorum.ASK_S) as asks:
                    told = asks.statuses(missing)
            except OSError:  # no host can be found
                continue
            places = (place,) if place == described else (described, place)
            found |= {node: Reached(status, place, places) for node, status in told.items()}
            missing -= set(told)
    return found


def _moved(described: Cluster) -> Cluster | None:
    """The same with the places that the members themselves know, if these are others."""
    told = quorum.members(described.path)
    places = {
        node: replace(described.nodes[node], host=known.host, client_port=known.client_port)
        for node, known in (told.nodes if told else {}).items()
        if node in described.nodes
    }
    nodes = described.nodes | places
    return None if nodes == described.nodes else replace(described, nodes=nodes)


def deploy(
    reached: Reached, config: Mapping[str, Any], report: Report, folder: Path, force: bool = False
) -> Deployed:
    """Let the node run with that `raft-node.json` and its files; whole, or as it was.

    folder: where cluster.toml is, for the board's symbols. force: deploy an app that seems too
    large. Raises DeployError.
    """
    node = config["id"]
    if not reached.deployed:
        raise DeployError(
            f"node {node} has a firmware that can't be replaced over the network yet: plug its "
            "board in this time, and deploy again"
        )
    if "offline" in config["board"]:
        raise DeployError(
            f'node {node} would leave the network with link = "espnow": plug its board in, and '
            "deploy again"
        )
    if not force and (why := cable.too_large(config)):
        raise ProgramError(why)
    firmware_mark = reached.deployed.partition(".")[2]
    mark, files = cable.contents(config, reached.micropython, firmware_mark)
    del files[MAIN]  # it finds the version that runs, and stays
    try:
        with Updater(reached.described) as asks:
            transfer = Transfer(asks, node, files)
            sent = _bring(transfer, node, files, report)
            switched = transfer.switch(mark)
        report("trying the new version", None)
        status = await_trial(reached.places, node, mark, switched)
    except GoneBack as e:
        why, known = str(e), cable.built(config).symbols
        told = known.read(Item(0, "", node, "traceback", why, raw=why.encode())).text
        return Deployed(sent, (), True, "", told)
    except UpdateError as e:
        raise DeployError(str(e)) from e
    symbols.save(folder, node, mark, cable.built(config).symbols)
    heap = Heap(*status["start_heap"]) if "start_heap" in status else None
    return Deployed(sent, (), True, "", heap=heap)


def _bring(
    transfer: Transfer, node: int, files: Mapping[str, bytes], report: Report
) -> tuple[str, ...]:
    """Give the node these files; the paths of those that travelled."""
    report("making room", None)
    facts = transfer.facts()
    if "reuses" not in facts or facts["free"] < room_for(files):
        transfer.clear()
        facts = transfer.facts()
    cable.check_format(f"node {node}", facts["interpreter"], facts["mpy"], files)
    if facts["rom"]:
        raise DeployError(
            f"node {node} runs its code from ROMFS, which only a cable can change: plug it in"
        )
    if facts["free"] < room_for(files):
        raise DeployError(
            f"node {node} has {facts['free'] >> 10} KB left for files, and a new version beside "
            f"the one that runs takes {room_for(files) >> 10}: remove files of yours there, or "
            "plug it in"
        )
    report("comparing files", None)
    transfer.bring(lambda share: report("sending files", share))
    return tuple(transfer.sent)
