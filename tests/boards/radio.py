"""Boards of a world (world.py) whose one radio has channels, access points and ESP-NOW."""

from host_tools.config.model import WIFI
from host_tools.raftlib import messages
from tests.boards import boot, deployed
from tests.boards.board import POWER_ON, RELEASED_HEAP
from tests.boards.station import AccessPoint, Station
from tests.boards.world import Board

ON_AIR = POWER_ON.with_name("on_air.py")
RADIO = 10  # as in micropython/on_air.py
LOOK, CONNECT, DISCONNECT, TUNE = range(4)
# As in micropython/espnow.py
PORT, HEAD_BYTES, EVERYBODY, FRAME_US, BYTE_US = 7400, 13, b"\xff" * 6, 700, 8
RING_BYTES, RING_HEAD_BYTES = 1456, 13  # as the firmware configures it; what each frame adds
RETRIES_US = 60_000  # for a frame that no radio acknowledges, as on emulated chips
STUBS_KB = 3  # of the interpreter's memory, for what stands in for the radio


class RadioBoard(Board):
    """A board in range of those access points. Its world's `program` has to be ON_AIR."""

    def __init__(self, world, id, flash, heap, in_range):
        self.station = Station(world.timeline, in_range, world.dice)
        self.mac = bytes.fromhex(f"240ac40000{id:02x}")
        self.frames = 0  # of ESP-NOW that it has sent, but for hellos
        self._busy_until_us = 0  # its radio sends until then
        super().__init__(world, id, flash, heap)

    def power_on(self, reason=boot.POWER_ON):
        self.station.reset()
        super().power_on(reason)

    def is_deaf(self):
        return super().is_deaf() or not self.station.is_online

    def _answer_other(self, what, number, most):
        assert what == RADIO
        station, is_done = self.station, True
        if number == CONNECT:
            is_done = station.connect()
        elif number == DISCONNECT:
            station.disconnect()
        elif number == TUNE:
            is_done = station.tune(most)
        flags = bool(station.point), station.is_joining, not is_done, station.is_jammed
        state = station.channel + sum(flag << bit for bit, flag in enumerate(flags, 4))
        self._reply(station.reason.to_bytes(4, "little"), state)

    def _close_all(self):
        super()._close_all()
        self.station.reset()

    def _send(self, number, data, host, port):
        if port == PORT:
            self.transmit(data)
            return
        is_isolated = self.station.is_online and self.station.point.isolates
        is_to_boards = host == "255.255.255.255" or host in (b.host for b in self.world.boards)
        if host == self.host or self.station.is_online and not (is_isolated and is_to_boards):
            super()._send(number, data, host, port)

    def transmit(self, frame):
        """Send a frame of ESP-NOW, which has the head of micropython/espnow.py."""
        world = self.world
        self.frames += frame[HEAD_BYTES + 1] != messages.HELLO
        begins_us = max(self._busy_until_us, 1000 * world.timeline.now)
        self._busy_until_us = begins_us + FRAME_US + BYTE_US * (len(frame) - HEAD_BYTES)
        heard = [
            board for board in world.boards
            if board is not self and board.is_on and frame[7:HEAD_BYTES] in (board.mac, EVERYBODY)
            and self.station.reaches(board.station, world.dice)
        ]  # fmt: skip
        for board in heard:
            if world.dice.below(1000) >= world.air.lost:
                world.timeline.at(self._busy_until_us // 1000 + 1, board.hear, frame)
        if not heard and frame[7:HEAD_BYTES] != EVERYBODY:
            self._busy_until_us += RETRIES_US

    def hear(self, frame):
        """A frame of ESP-NOW has reached its antenna."""
        box = self.world.air.bound.get((self.host, PORT))
        if box is None or self.world.timeline.now < self.deaf_until:
            return
        waiting = [data for data, _ in box.letters] + [frame]
        if sum(len(data) - HEAD_BYTES + RING_HEAD_BYTES for data in waiting) >= RING_BYTES:
            self.world.air.count("lost by a full ring")
            return
        box.is_ring = True
        box.letters.append((b"\0" + frame[1:], ("10.0.0.0", PORT)))
        self.look()


def boards_of(world, described, heap, router=None, more=deployed.NOTHING):
    """The deployed boards of a cluster; with a radio if its link needs one. heap: such as 197k.

    more: files that each board has besides.
    """
    flashes = {node: deployed.flash(described, node, more) for node in described.nodes}
    if described.link == WIFI:
        boards = [Board(world, node, flash, heap) for node, flash in flashes.items()]
        for board in boards:
            board.environment["BOARD_RELEASED"] = "1" * (heap == RELEASED_HEAP)
        return boards
    world.program = ON_AIR
    heap = f"{int(heap.removesuffix('k')) + STUBS_KB}k"
    in_range = [router or AccessPoint(6)]
    return [RadioBoard(world, node, flash, heap, in_range) for node, flash in flashes.items()]
