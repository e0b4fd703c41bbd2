"""Decides what of the app to blame for a life that has ended badly. Loaded for that start only.

The suspect is the task that was running. It is the whole app if no task is known, if the app can't
run without that task, or if leaving out another one hasn't helped.

A task that is blamed twice is suspended for 1 minute, then for 2, 4 and at most 5. Any abnormal
reset counts, even a brown-out. The first pauses differ by 30 s between boards, so that they retry
in turn. Meanwhile the node votes and accepts deployments over the network. Five minutes in which
the task runs without a reset clear the record, which is in RTC memory.

The whole app is suspended, and retried by a restart, if the task is unknown or was created directly
with `asyncio`, or if suspending it didn't help. The first out-of-memory failure is blamed on the
whole app; the board then measures what each task retains. An app with its own state machine can't
be suspended as a whole, so its board enters safe mode.

A blamed `leader_only` task starts only after its board has led for 30 s, so that the previous
leader is back. A leader that suspends it transfers leadership, provided that the successor's
`priority` is no lower and a majority would survive its loss. An app that hangs on all boards at
once can stop the cluster twice, each time until they have restarted.
"""

from board.record import BLAMED, RUNNING, STRIKES, SUPERVISED, WHOLE, WHY

LEAVE_OUT_AT = 2  # strikes


def add_strike(record, end: int) -> None:
    """record: see safe_mode.py. end: how the life has ended, as an index of its CAUSES."""
    mark = record[RUNNING:]
    is_another = record[WHOLE] or mark != record[BLAMED:RUNNING]
    has_not_helped = is_another and record[STRIKES] >= LEAVE_OUT_AT
    record[WHOLE] = int(has_not_helped or mark[0] != ord(SUPERVISED))
    record[BLAMED:RUNNING] = mark
    record[STRIKES] = min(record[STRIKES] + 1, 255)
    record[WHY] = end
