"""The first life of a version that came by the network: whether it is any good.

It is good when the node has known a leader, and nothing new has failed, for WELL_S, and the
heap then has room for a status and a further update. Otherwise the board restarts with the previous
version (board/versions.py). The code for the trial's end is loaded only then, since a heap may be
nearly full.
"""

import asyncio
import sys

from board.ota.excuses import SHORT_HEAP, SHORT_LOAN, UNLENT
from board.supervision import safe_mode
from raft.interpreter import IS_CLIENT, ticks_diff, ticks_ms

WELL_S = 20
MOST_S = 120  # for all of that: the network and the other nodes may take their time
LOW_HEAP_S = 5  # A heap may be low for so long, as during a snapshot.
# In the version's folder: a line for each failure that the board had before, which is a prefix of
# the task's name, a tab and the error (host_tools/ops/deploy/judging/regressions.py)
EXCUSED = "raft-excused.txt"


class Trial:
    """lives: a safe_mode.Lives. folder: of the version.

    tasks: the board's, of whose parts this is one. tasks, wifi, node: None until there is one.
    has_app: whether the version has an app. is_kept: see board/versions.py.
    """

    NAME = "trial"
    EVERY = 2  # steps: a quarter of a second

    def __init__(self, lives, folder):
        self.has_app = self.is_kept = self._has_failed = False
        self.tasks = self.wifi = None
        self.node = None
        self._lives = lives
        self._folder = folder
        self._began = self._well_since = ticks_ms()
        self._was_well = False
        try:
            with open(folder + EXCUSED, encoding="utf-8") as file:
                self._excused = file.read().split("\n")
        except OSError:
            self._excused = []

    def excuses(self, task: str, error: BaseException) -> bool:
        """Whether that failure says nothing about this version."""
        is_outage = getattr(error, "is_outage", False)
        if self.is_kept:  # The version has passed elsewhere, so its surroundings are to blame.
            is_waiting = isinstance(error, (OSError, asyncio.TimeoutError))
            is_outage = is_outage or is_waiting or not self._was_well
        if is_outage:
            self._was_well = False  # The trial starts again, as it does without a leader.
        try:
            from board.ota.excuses import counts_against
        except MemoryError:  # which always counts against a version
            return False
        return not counts_against(task, repr(error), is_outage, self._excused)

    def step(self):
        """Look whether all is well."""
        if self._has_failed:
            return
        now = ticks_ms()
        core = self.node.core if self.node else None
        if IS_CLIENT:
            is_well = core and core.leader
        else:  # one that is no member hears of no leader
            is_well = core and (core.leader or core.is_out or not core.members.ids)
        if self.wifi and not self.wifi.is_up:  # raftctl could not reach it to correct that
            is_well = False
        if not (is_well and self._was_well):
            self._well_since = now
        self._was_well = bool(is_well)
        if ticks_diff(now, self._well_since) >= 1000 * WELL_S:
            self._measure(ticks_diff(now, self._well_since) >= 1000 * (WELL_S + LOW_HEAP_S))
        elif ticks_diff(now, self._began) >= 1000 * MOST_S:
            if self.is_kept:  # A board on trial wouldn't restart to heal its radio.
                return self._measure(False)
            why = "its node hears of no leader"
            if self.wifi and not self.wifi.is_up:
                why = "it doesn't join its network: %s" % (self.wifi.reason or "no answer")
            self.fail(why)

    def note(self, error):
        """Keep what it has failed with (an exception, or a text)."""
        try:
            from board import versions

            with open(versions.ROOT + self._folder + versions.FAILURE, "w") as f:
                if isinstance(error, str):
                    f.write(error)
                else:
                    sys.print_exception(error, f)  # type: ignore[attr-defined, unused-ignore]
        except (OSError, MemoryError):
            pass  # the next start finds a reason of its own

    def fail(self, error):
        """Keep that, and go back."""
        if not self._has_failed:  # jobs may fail, too, while they are stopped
            self._has_failed = True
            self.note(error)
        if self.tasks:
            from board.supervision import reboot

            reboot.restart(self.tasks, safe_mode.restart)
        else:
            from board.supervision import halt

            halt.end_well()  # what comes now is no failure of the version before
            safe_mode.restart()

    def _measure(self, is_final: bool) -> None:
        from board.ota.acceptance import try_accept

        unlent = self.wifi and self.wifi.facts.get("unlent")
        if unlent and SHORT_LOAN not in self._excused:
            return self.fail(UNLENT % unlent)
        is_lenient = IS_CLIENT or SHORT_HEAP in self._excused
        why = try_accept(self.tasks, self.node, self._folder, is_lenient)  # type: ignore[arg-type]
        if why and is_final:
            self.fail(why)
