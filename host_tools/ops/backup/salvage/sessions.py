"""Applies each command once, although the table of sessions may have missed entries."""

# mypy: allow-untyped-calls

import struct
from collections.abc import Iterable

from host_tools.ops.backup.salvage.snapshots import Fragment
from host_tools.ops.backup.salvage.state import State
from host_tools.raftlib import sessions

PAYLOAD_AT = sessions.STAMP_BYTES + sessions.HEADER_BYTES


class PartialSessions(sessions.Sessions):
    """commands: the data of all intact ones, each of at least PAYLOAD_AT bytes."""

    def __init__(self, state: State, commands: Iterable[bytes]) -> None:
        super().__init__(state)
        self._is_complete = True
        self._current: set[int] = set()  # otherwise: sessions whose latest number is known
        self._last_numbers = dict(sorted(struct.unpack_from("<II", data, 4) for data in commands))

    def lose_entries(self) -> None:
        self._is_complete = False
        self._current.clear()
        self.machine.lose_entries()

    def take_fragment(self, fragment: Fragment) -> None:
        if fragment.has_all_sessions:
            self._is_complete = True
            self._sessions.clear()
        for chunk in fragment.sessions:
            self._restore_own(chunk)
            self._current.add(int.from_bytes(chunk[4:8], "big"))
        if fragment.clock:
            self._restore_own(fragment.clock)
        self.machine.restore(fragment)

    def take_command(self, index: int, data: bytes) -> None:
        stamp, session, number = struct.unpack_from("<III", data)
        self.time = max(self.time, stamp)
        is_known = self._is_complete or session in self._current or not (session and number)
        if not is_known and not self.is_alive(session):
            # It may have expired. Then its client wouldn't have sent another command in it.
            if number == self._last_numbers[session]:
                self.machine.suspect(data[PAYLOAD_AT:])
                return
            self._restore_own(struct.pack(">IIIH", self.time, session, 0, 0))
        self.machine.may_be_copy = not is_known
        is_copy = self.known_result(data[sessions.STAMP_BYTES :]) is not None
        if self.apply(index, data)[0] == sessions.DONE and not is_copy:
            self._current.add(session or index)

    def _restore_own(self, chunk: bytes) -> None:
        self._restores_sessions = True
        self.restore_chunk(chunk)
