"""What is typed on the serial line while a node runs: a board answers, and the node goes on.

Enter: a `board` event, of what the board is and how it is. `l`: a `link` event for each other
node, and a `links` event at the end (board/serial/links.py). `raftctl` asks so. Ctrl-C never comes
here.

- `board`: `chip`, `mac`, `interpreter`, `deployed`; free `heap`, and the `room` left for keys and
  values; `role` (`joining` until it has a network or a leader), `term`, `leader`; `gone_back`, a
  version that was rolled back; `ip`, `pm` (power saving, 0 is off), `rssi`, and the last Wi-Fi
  failure's `reason`; `failing`, the tasks that keep failing; `runs`, the scheduled ones here.
- `link` per peer, then `links`, within 2 s: of 20 probes, 50 ms apart: `lost`, and the `min`,
  `median` and `max` round trip in ms.
"""

import gc
import sys

from raft.interpreter import IS_CLIENT

ENTER = b"\r\n"
LINKS = b"l"


class Console:
    """Answers what is typed.

    deployed: what was deployed, as raftctl has marked it (str). wifi: None if there is none to
    join. counts: a dict that it tells too. tasks: a tasks.Tasks. node: None until there is one.
    writer: a usb.Writer, if what is printed goes through one.
    """

    NAME = "console"
    EVERY = 2  # steps: a quarter of a second

    def __init__(self, events, deployed, wifi, counts, tasks):
        import select  # A global name would take heap for good, and only the start needs it.

        self.node = None
        self.writer = None
        self._tasks = tasks
        # Bytes: sys.stdin itself would take noise for half a character, and wait for the rest.
        self._line = sys.stdin.buffer
        self._poller = select.poll()
        self._poller.register(sys.stdin, select.POLLIN)
        self._counts = counts
        self._events = events
        self._deployed = deployed
        self._wifi = wifi

    def step(self):
        """Answer what has come."""
        while self._line and self._poller.poll(0):
            byte = self._line.read(1)
            if self.writer:
                self.writer.is_unread = False
            if not byte:
                self._line = None  # nobody is at its other end any more
            elif byte in ENTER:
                self._introduce()
            elif byte == LINKS:
                self._tasks.start("links", self._measure_links)

    def _introduce(self):
        gc.collect()
        from board.serial.introduction import introduce  # less than a KB of heap, for a moment

        introduce(self.node, self._events, self._deployed, self._wifi, self._counts)

    async def _measure_links(self):
        if IS_CLIENT:
            return self._events("links")  # it has no peers
        from board.serial.links import measure  # some KB of heap, for a moment

        await measure(self.node, self._events)
