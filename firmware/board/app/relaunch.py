"""Tries an app again whose main program has raised an exception. Loaded after that.

The cause often passes: after a power cut, say, the router starts later than the boards. An app
makes its own node, so it takes a restart of the board. The node runs until then.
"""

from board.supervision.self_restart import rank, restart

FIRST_PAUSE_S = 60
MAX_PAUSE_S = 900
TURN_S = 30  # between the restarts of boards whose apps have failed together
WELL_MS = 3600 * 1000  # an app that has run for so long gets the first pause again


def schedule(tasks, wifi, events) -> None:
    """tasks: the board's tasks.Tasks. wifi: None on a computer."""
    if not (tasks.probation and tasks.probation.is_app_out):  # which restarts the board itself
        tasks.lives.facts["app"] = "failed"
        tasks.parts.append(Relaunch(tasks, wifi, events.uptime()))


class Relaunch:
    """A part of the board's beat."""

    NAME = "relaunch"
    EVERY = 8  # steps: a second

    def __init__(self, tasks, wifi, uptime_ms: int) -> None:
        lives = tasks.lives
        is_repeated = lives.facts.get("healed") == "app" and uptime_ms < WELL_MS
        self._futile = lives.self_restarts if is_repeated else 0
        self._tasks = tasks
        self._wifi = wifi
        self._waited_s = 0

    def step(self) -> None:
        node, wifi = self._tasks.node, self._wifi
        # Offline, the app would probably fail again, and the pauses would grow for nothing.
        if node and (not wifi or wifi.is_up or node.core.leader):
            self._waited_s += 1
            if self._waited_s >= self._pause_s(node):
                restart(self._tasks, node, "app", self._futile)

    def _pause_s(self, node) -> int:
        if self._futile:
            return min(FIRST_PAUSE_S << min(self._futile, 8), MAX_PAUSE_S)
        return FIRST_PAUSE_S + rank(node) * TURN_S
