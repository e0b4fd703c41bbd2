"""The requests by which raftctl updates a board and reads its output. Constants only.

Each follows the byte UPDATE in an ADMIN frame of the cluster's owner: u32 sequence number, u8 one
of these types, and its data. A reply begins with DONE, or with FAILED and the reason.
"""

TYPE_AT, DATA_AT = 5, 6  # offsets in a request
DONE, FAILED = b"+", b"-"
OUT_OF_TURN, BUSY = b"-out of turn", b"-busy"

# An update (board/ota/update.py) starts with either of these, which may have any sequence number.
BEGIN = 0  # Restart without the app. The reply is JSON (board/ota/facts.py).
BEGIN_SMALL = 13  # Leave the app running, and do nothing that takes long.

# Each further request has the next number. A repeated one gets the same reply, and an early or late
# one OUT_OF_TURN, so several may be in flight. An absolute path names a module in the archive.
CLEAR = 1  # Remove one file from the new version's folder. The reply is empty if there was none.
SUM = 2  # path: reply with the SHA-256 of that file of the running version, if there is one.
FILE = 3  # path: create that file of the new version.
DATA = 4  # bytes: append them.
COPY = 5  # path, or none for the same: append the next chunk of the running version's file.
CHECK = 6  # Close the file, and reply with the SHA-256 of what the flash holds.
SWITCH = 7  # mark: restart with the new version. Without a mark, abandon the update.
# Keep or copy the files that the new version's list names (board/ota/reuse.py). The reply is "."
# while work is left, and then "=" and a byte for each file, which is 1 if it has to be sent.
REUSE = 9

# These need no update, and may have any sequence number.
WHY = 8  # Reply with the end of the text that the latest version has failed with.
FACTS = 12  # Reply as to BEGIN, without `free` and `levels`.
ROLL_BACK = 14  # mark: end the trial of that version as a failure.
KEEP = 15  # mark: from now on, no power cut or outage ends that version's trial as a failure.
LINES, FAILURE = 10, 11  # See board/logs.py.
