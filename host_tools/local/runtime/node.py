"""A node on a desk: it has RAM to spare; told to end by a signal, it lets another lead first."""

import asyncio

from host_tools.local.runtime import access_point, printing, process
from host_tools.virtual import loopback, system
from host_tools.virtual.config import path
from host_tools.virtual.flash import Flash
from raft.interpreter import SMALL_HEAP, sleep_ms
from raft.node.node import Node
from raft.refusals import StoreError
from raft.standalone.preload import preload
from raft.storage.last_write import CHECK_MS, LastWrite, write_again
from raft.storage.note_file import NoteFile
from raft.storage.sector import SECTOR_BYTES
from raft.wire.udp import resolve

# Of the newest entries: those of 64 writes in flight, and as many before, for who is a round behind
LOG_RAM_BYTES = 24 * 1024
# Each read of entries goes through all of their sector. A node that is elected soon after its start
# answers nobody until it has applied its log: so it takes whole sectors, for a few ms at a time.
APPLY_BURST, APPLY_BYTES = 256, SECTOR_BYTES


class DeskNode(Node):
    """Once it takes part, SIGTERM and SIGINT are a KeyboardInterrupt no sooner than it has left.

    It stays on loopback, whatever its host is, unless its configuration has `listen`.
    """

    _is_told = False

    def __init__(self, config: dict, *args, **kwargs) -> None:
        config.setdefault("listen", access_point.given_address())
        config.setdefault("broadcast", loopback.ADDRESSES)
        # "", "always" or "synchronized"; see time_source.py
        self.share_clock = config.get("desk", {}).get("share_clock", "")
        self._last_write = LastWrite()
        super().__init__(config, *args, **kwargs)

    def open(self, partition: object, memory: object = None, keeper: object = None) -> None:
        """A computer keeps the log's note in a file, which each write brings up to date."""
        preload("raft")
        preload("board")
        printing.count_in(self.events)
        if isinstance(partition, Flash):
            # The store would take an OSError for a worn sector, and go on to the next.
            partition.disk_error = StoreError
            partition.last_write = self._last_write
            process.before_reset.append(self._end_if_log_is_gone)
            write_again(partition)
        notes = self._notes = NoteFile(path("")[:-1] or ".", print)
        super().open(partition, memory, notes)
        self.store.on_write = notes.update

    def _move(self, host: str) -> None:
        """Follow the imitated Wi-Fi to a new address, as a board's sockets do."""
        before = self.endpoint.host
        if host != before:
            self.clients[self.id] = resolve(host, self._clients._address)
            for endpoint in (self.endpoint, self._clients):
                endpoint.host, endpoint.max_empty = host, 1
                access_point.force_reopen(before, endpoint._address)

    async def serve(self):
        process.chip().on_address = self._move  # type: ignore[assignment, method-assign]
        if not SMALL_HEAP:
            self.core.log.ram_bytes = LOG_RAM_BYTES  # type: ignore[attr-defined]
            self.apply_burst, self.apply_bytes = APPLY_BURST, APPLY_BYTES
        helpers = [asyncio.create_task(task()) for task in (self._leave_when_told, self._watch)]
        if self.share_clock:
            from host_tools.local.runtime.time_source import share

            helpers.append(asyncio.create_task(share(self, self.share_clock != "always")))
        try:
            await super().serve()
        except Exception:
            if not self._is_told:  # else it ends all the same
                raise
        finally:
            for helper in helpers:
                helper.cancel()
        if self._is_told:
            raise KeyboardInterrupt

    async def _watch(self) -> None:
        """Stop if the log is gone, even if there is nothing to write."""
        while not self._is_stopped:
            self._notes.close_file()
            try:
                self._last_write.check()
            except StoreError as e:
                self._begin_step()  # which never ends, so nothing more is acknowledged
                self.failed("log", e)
            await sleep_ms(CHECK_MS)

    def _end_if_log_is_gone(self) -> None:
        """After a reset, the node would take whatever is there now for its log."""
        try:
            self._last_write.check()
        except StoreError as e:
            section = "raftctl manual raftctl when-a-node-ends"
            printing.end("This node has ended: %s. See `%s`." % (e, section))

    async def _leave_when_told(self):
        await system.wait_for_signal()
        self._is_told = True
        try:
            await self.leave()
        finally:
            self.stop()
