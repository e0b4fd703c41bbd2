"""A restart that a board decides on itself, and that counts as no crash. Loaded for that.

The next start finds the cause in RTC memory, where the mark of the running task would be
(safe_mode.Lives).
"""

import machine

from board.record import SELF_RESTART
from board.supervision.safe_mode import RETRY
from raft.interpreter import IS_CLIENT

MAX_COUNT = 255


def restart(tasks, node, cause: str, futile: int) -> None:
    """End the jobs, give their locks back, and reset the board.

    futile: how many such restarts in a row haven't helped. The caller has to call again later,
    because a deployment is completed first, and a leader first transfers its leadership.
    """
    if _is_deploying(tasks) or _hands_over(node, cause):
        return
    from board.supervision import reboot

    mark = bytes((SELF_RESTART, min(futile + 1, MAX_COUNT))) + cause.encode()

    def reset() -> None:
        tasks.lives.note_running(mark)
        machine.reset()

    node.events("heal", cause=cause, action="restart")
    reboot.restart(tasks, reset, RETRY)


def rank(node) -> int:
    """Its position among the members, from 0. Boards that have failed together restart in turn."""
    if IS_CLIENT:
        return 0
    return sorted(node.others() + [node.id]).index(node.id)


def _is_deploying(tasks) -> bool:
    return any([part.NAME in ("trial", "update") for part in tasks.parts])


def _hands_over(node, cause: str) -> bool:
    if IS_CLIENT:
        return False
    from raft.node.server.handover import hand_over

    return hand_over(node, cause)
