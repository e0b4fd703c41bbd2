"""Keeps an app that has reset its board from doing so again at once. Loaded after such a reset.

From its second strike on (blame.py), the suspect is left out for a pause that doubles each time.
The node runs meanwhile. The strikes are forgotten when the suspect has run for WELL_S.
"""

from board.record import BLAMED, MARK_BYTES, RUNNING, STRIKES, WHOLE, WHY
from board.supervision import safe_mode
from board.supervision.blame import LEAVE_OUT_AT
from board.supervision.safe_mode import RETRY
from raft.interpreter import IS_CLIENT, free_heap, sleep_ms

FIRST_PAUSE_S = 60
MAX_PAUSE_S = 300
RECOVERY_S = 30  # enough for a board that hangs to be reset, and to vote again
WELL_S = 300
EXPIRY_S = 3600  # a follower never runs a leader-only task: its strikes expire instead
LOOK_MS = 250

CAUSES = ("", "crash", "watchdog", "panic", "brown_out", "memory", "clock")  # as in safe_mode.py
FACTS = ("blamed", "cause", "left_out", "retry_s")

# On the LED: a long flash for a task, a longer one for the app, and then blinks for the cause
FLASHES = {"task": 0b1110000000000000, "app": 0b1111110000000000}
BLINKS = {"watchdog": 0b10000000, "memory": 0b10100000}
OTHER_BLINKS = 0b10101000
COLOUR = 0x180006


def begin(tasks, events, settings) -> bool:
    """Put the app on probation; whether it is to run in this life. tasks: a tasks.Tasks."""
    lives = tasks.lives
    rank = len([node for node in settings["nodes"] if int(node) < settings["id"]])
    pause = pause_s(lives.record[STRIKES], rank) if lives.cause else 0
    tasks.probation = Probation(tasks, events, pause)
    tasks.parts.append(tasks.probation)
    if pause and lives.record[WHOLE]:
        return False
    if CAUSES[lives.record[WHY]] == "memory" and free_heap() is not None:
        from board.app.scale import Scale

        tasks.scale = Scale(lives)
    return True


def pause_s(strikes: int, rank: int) -> int:
    """How long the suspect is left out. rank: of this node among all, from 0."""
    if strikes < LEAVE_OUT_AT:
        return 0
    if strikes == LEAVE_OUT_AT:
        # All boards run the same app, and tend to fail together: from now on they take turns.
        return FIRST_PAUSE_S + rank * RECOVERY_S
    return min(FIRST_PAUSE_S << min(strikes - LEAVE_OUT_AT, 8), MAX_PAUSE_S)


class Probation:
    """A part of the board's beat. is_trying: whether the suspect runs.

    is_app_out: whether the whole app is left out in this life.
    """

    NAME = "probation"
    EVERY = 8  # steps: a second

    def __init__(self, tasks, events, pause: int) -> None:
        lives = tasks.lives
        record = lives.record
        self._tasks = tasks
        self._events = events
        self._mark = b"" if record[WHOLE] else bytes(record[BLAMED:RUNNING])
        self._name = _decoded(bytes(record[BLAMED + 1 : RUNNING])) or "app"
        self._cause = CAUSES[record[WHY]]
        self._left_s = pause
        self._seconds = self._led_s = self._well_s = 0
        self.is_app_out = bool(pause and not self._mark)
        self._is_leader_only = self._has_handed_over = False
        self.is_trying = not pause and not self._mark
        lives.facts.update({"blamed": self._name, "cause": self._cause})
        self._show()
        if lives.cause:
            events(
                "blamed", task=self._name, cause=self._cause, count=record[STRIKES],
                left_out=lives.facts.get("left_out", "nothing"), retry_s=pause,
            )  # fmt: skip
        else:
            events("retry", task=self._name)

    def guard(self, mark: str, function, is_leader_only: bool):
        """The coroutine function that the task with this mark runs in place of `function`."""
        if (mark.encode() + bytes(MARK_BYTES))[:MARK_BYTES] != self._mark:
            return function
        self._is_leader_only = is_leader_only

        async def guarded(*args):
            # The leader before may just have hung in the same task: let it come back first.
            while not self.is_trying and (
                self._left_s or is_leader_only and self._led_s < RECOVERY_S
            ):
                await sleep_ms(LOOK_MS)
            if not self.is_trying:
                self.is_trying = True
                self._events("retry", task=self._name)
            if self._tasks.scale:  # it stays the suspect unless another task is seen to leak
                self._tasks.lives.starved = mark.encode()
            return await function(*args)

        return guarded

    def step(self) -> None:
        node = self._tasks.node
        if node is None:
            return
        self._seconds += 1
        self._led_s = self._led_s + 1 if node.core.leading else 0
        if self._is_leader_only and not self._led_s:
            self.is_trying = False
        self._well_s = self._well_s + 1 if self.is_trying else 0
        if self._left_s:
            self._left_s -= 1
            self._show()
            is_needed = self.is_app_out or self._is_leader_only
            if is_needed and self._led_s >= RECOVERY_S and not self._has_handed_over:
                self._has_handed_over = True  # once: the others may be no better off
                self._hand_over(node)
        elif self.is_app_out:
            if not (self._led_s and self._hand_over(node)):
                self._restart()
        elif self._well_s >= WELL_S or self._seconds >= EXPIRY_S:
            self._forgive()

    def _show(self) -> None:
        facts = self._tasks.lives.facts
        pattern = None
        if self._left_s or self.is_app_out:
            left_out = "app" if self.is_app_out else "task"
            facts.update({"left_out": left_out, "retry_s": self._left_s})
            pattern = FLASHES[left_out] | BLINKS.get(self._cause, OTHER_BLINKS), COLOUR
        else:
            facts.pop("left_out", None)
            facts.pop("retry_s", None)
        for part in self._tasks.parts:
            if part.NAME == "led":
                part.trouble = pattern

    def _hand_over(self, node) -> bool:
        if IS_CLIENT:
            return False
        from raft.node.server.handover import hand_over

        return hand_over(node, self._name)

    def _restart(self) -> None:
        """An app makes its own node, so it can't be started beside one that runs."""
        from board.supervision.halt import end_well

        end_well(RETRY)
        safe_mode.restart()

    def _forgive(self) -> None:
        tasks = self._tasks
        self.is_trying = True  # for a task that still waits
        tasks.lives.record[STRIKES] = 0
        tasks.lives.note_running(b"")  # which writes the record
        for name in FACTS:
            tasks.lives.facts.pop(name, None)
        tasks.parts.remove(self)
        tasks.probation = tasks.scale = None
        self._events("forgiven", task=self._name)


def _decoded(name: bytes) -> str:
    """Without the padding, and without a character that the record had no room for."""
    name = name.rstrip(b"\0")
    try:
        return name.decode()
    except UnicodeError:
        return _decoded(name[:-1])
