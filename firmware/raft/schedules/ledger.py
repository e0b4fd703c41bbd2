"""The record of a schedule, at the key `_jobs/NAME`: a JSON list, changed only by compare-and-set.

It is padded to a fixed size, because a full store refuses a value that grows.

A run that can be resumed (resume.py) also has its place at `_step/NAME`, as the list
[1, run number, step number, trail, the progress at the step's end in ms, the step's length in ms].
"""

import json

PREFIX = b"_jobs/"
SIZE = 96
PLACE_PREFIX = b"_step/"
PLACE_SIZE = 64

FORMAT = 0  # always 1
EPOCH = 1  # of the cluster in which it was written; 0 if that had none yet
NUMBER = 2  # of runs that were started or skipped
RESULT = 3  # of the last run: "new", or one of history.RESULTS
BOARD = 4  # that started or resumed it
DUE = 5  # when the last run that started was due, in UTC; 0 without a time of day
DONE_S = 6  # for a run that can be resumed: no board has gone further than this
NEXT = 7  # when the next run is due, in UTC; 0 without a time of day
WAIT_S = 8  # until the next run of an interval, at most
MISSED = 9  # runs that never started
CUT = 10  # runs that were cut or have failed
ASKED = 11  # 1 for a run now, 1 + ID for one on that board; below 0, the seconds left of a pause
PROBLEM = 12  # "", "time" (unknown), "setting" (bad), "overdue" (a long run) or "waiting"
EVERY_S = 13  # the interval from which WAIT_S counts down

ALL_DONE_S = 10**8  # as DONE_S: the run must not be resumed. Any version would skip all of it
FOR_EVER_S = 10**8  # of a pause without an end
BLANK = (1, 0, 0, "new", 0, 0, 0, 0, 0, 0, 0, 0, "", 0)


def pack(record: list, size: int = SIZE) -> bytes:
    text = json.dumps(record).replace(" ", "")
    return (text + " " * (size - len(text))).encode()


def unpack(value: "bytes | None", blank: tuple = BLANK):
    """The record (a list) in that value of the store; None if it is absent or malformed."""
    try:
        record = json.loads(value or b"")
        if list(map(type, record)) == list(map(type, blank)) and record[FORMAT] == 1:
            return record
    except (TypeError, ValueError, RuntimeError):
        pass
    return None
