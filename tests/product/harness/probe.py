"""The module `probe` of apps/mixed.py: one for each boot."""

import asyncio
from contextlib import contextmanager

from tests.product.harness import calls
from tests.product.harness.replicas import key_of, records_of

BURST_MS = 3000


class Probe:
    """caller, watcher: None unless the app has one. copy: what `on_change` has reported."""

    WATCHED = calls.PREFIX

    def __init__(self, run, boot):
        self.caller = self.watcher = None
        self.copy = {}
        self._pumped = 0, 0  # fencing number, ticks
        self._stray_steps = 0
        self._run = run
        self._boot = boot
        self._board = boot.board
        run.probes[boot.board.id] = self

    def is_writing(self):
        return self._run.is_writing

    async def call(self, client):
        self.caller = self._run.new_caller(self._boot.loop)
        if self.is_writing():
            await self.caller.call(client)
            self._run.count("calls of sleepers", self.caller.done)

    async def keep_calling(self, client):
        self.caller = self._run.new_caller(self._boot.loop)
        await self.caller.keep_calling(client, self.is_writing)

    async def follow(self, watch):
        self.watcher = self._run.new_watcher(f"the watch of board {self._board.id}")
        await self.watcher.follow(watch)

    def copy_has(self, key, value):
        if value is None:
            self.copy.pop(key, None)
        else:
            self.copy[key] = value

    @contextmanager
    def own_write(self, cluster_error):
        run, before = self._run, self._run.disturbances

        def check(is_in_copy):
            # Only an administrator writes the keys of a board, and an overfull node has no copy.
            is_disturbed = before != run.disturbances or before % 2
            if not (is_in_copy or is_disturbed or self._is_without_state()):
                run.fail(f"the local copy of board {self._board.id} lacks the board's own write")
            run.count("own writes read")

        try:
            yield check
        except cluster_error:
            run.count("own writes failed")

    def _is_without_state(self):
        return not self._board.member.is_client and not self._boot.node.compaction.restored

    async def next_burst(self):
        loop = self._boot.loop
        while True:
            await asyncio.sleep((BURST_MS - loop.now() % BURST_MS) * loop.rate / 1000)
            if self._run.is_stormy:
                return

    def pumps(self, number):
        self._run.job.works(self._board, number)
        ticks = self._boot.importer.module("time").ticks_ms()
        if number == self._pumped[0] and ticks < self._pumped[1]:
            self._run.count("ticks wrapped under a lock")
        self._pumped = number, ticks
        # The holder must count its time from before the cluster does.
        loop, run = self._boot.loop, self._run
        most_ms = 900 * (run.plan.ttl_s - 1) - (loop.now() - run.replicas.renewed_at) * loop.rate
        for taking in getattr(self._boot.node, "takings", ()):
            if taking.holder is asyncio.current_task():
                self.expect(taking.left_ms() <= max(0, most_ms + 2), "counts on its lock too long")

    def waters(self, run):
        return self._run.runs.calling(self._board, run)

    def lost_lock(self):
        self._run.count("locks lost")

    def leads(self):
        """A step of the leader-only task."""
        node, loop = self._boot.node, self._boot.loop
        leading = node.core.leading
        if leading and node.applied >= leading.own_term_from:
            self._run.led_at[node.id], self._stray_steps = loop.now(), 0
            self._run.count("steps of leader-only tasks")
        else:  # it is cancelled at the next poll, and the task's own step may come first
            self._stray_steps += 1
            self.expect(self._stray_steps <= 2, "runs a leader-only task, and doesn't lead")

    def expect(self, is_right, text):
        if not is_right:
            self._run.fail(f"board {self._board.id} {text}")

    def may_list(self, prefix, listed):
        """A dict has the stored keys, and after a start also the effect of the rest of its log."""
        node = self._boot.node
        keys = [key_of(record).decode() for record in records_of(node)]
        stored = sorted(key.removeprefix(prefix) for key in keys if key.startswith(prefix))
        if not node._is_behind():
            return listed == stored
        if not node.compaction.restored:
            return listed == sorted({*listed})  # Its values are still in the snapshot.
        log, rest = node.core.log, b""
        for index in range(node.applied + 1, log.last + 1):
            data = log.slice(index, 1, 0)[0][2]
            rest += bytes(node.store.blobs.load(data) if type(data) is bytearray else data)
        return all((prefix + key).encode() in rest for key in {*listed} ^ {*stored})
