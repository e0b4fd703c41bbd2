"""The layout of records in the RTC's memory (safe_mode.py) and in NVS. Constants only."""

import sys

# With the root, because the app may have changed the working directory (failure.py)
FAILURE_FILE = "/raft-failure.txt" if sys.platform == "esp32" else "raft-failure.txt"
TASK_CHARACTERS, ERROR_CHARACTERS = 20, 80  # of a failure there, and in the status

# Offsets in the RTC's memory: whether this life runs the app; three bytes and the mark of a task
# for probation.py; and the mark of the app's task that is running (watched.py).
HAS_APP, STRIKES, WHY, WHOLE, BLAMED, RUNNING = 24, 25, 26, 27, 28, 49
MARK_BYTES = 21
RECORD_BYTES = 70  # what follows is the app's (firmware/board/app/app_rtc.py)

# The first character of a mark says whether the board can run the app without that task.
SUPERVISED, OWN = "+", "-"
SELF_RESTART = 1  # in its place: a count and a cause follow (self_restart.py)

# In NVS: the identity of the flash log, a commit index, and the term of that entry; then the log's
# note (checkpoint.py)
NAMESPACE, COMMIT_KEY, COMMIT_RECORD = "raft", "commit", "<III"
CHANNEL_KEY = "channel"  # on which the board last had a leader (radio/channels.py)
OUTPUTS_KEY = "outputs"  # the safe levels of guarded outputs (levels.py)
