"""Moves a board with a weak signal to a stronger access point. Loaded when it is due to look.

ESP-IDF joins the first access point that it finds, and stays there as long as it hears it.

After a minute or two below -70 dBm a board scans, and moves to the strongest access point if that
is 8 dB better. A leader hands over first, and each pause between scans is four times the last, up
to a day. It doesn't scan during a schedule's run, or while an output is on. The holder of an
exclusive job whose outputs are off does scan, because such a job may never end.
"""

import gc

from raft.interpreter import IS_CLIENT, free_heap
from raft.refusals import Refused

BETTER_DB = 8  # signals vary by some dB from one moment to the next
SCAN_BYTES = 8192  # of heap: an access point takes 110 in the result of a scan
TURN_MS = 5000  # between the scans of boards that started together: a majority has to stay
HAND_OVER_MS = 500
OUTPUT_ON_MS = 60_000  # until it looks again whether its outputs are off
FIRST_PAUSE_MS, MAX_PAUSE_MS = 240_000, 86_400_000


def look_around(wifi) -> int:
    """Scan, and leave the access point if another one is better. Returns when to look again, in ms
    of a weak signal. The pauses grow, because a scan stops the board for two seconds."""
    node = wifi.node
    if not node:
        return TURN_MS
    if not wifi.scan_pause_ms:
        wifi.scan_pause_ms = FIRST_PAUSE_MS // 4
        return node.id % 10 * TURN_MS
    if is_working(node):  # without its link it would lose the lock, and cut the run
        return OUTPUT_ON_MS
    if not IS_CLIENT and node.core.leading and node.core.members.quorum > 1:
        return _hand_over(node.core)
    wifi.scan_pause_ms = min(4 * wifi.scan_pause_ms, MAX_PAUSE_MS)
    points = access_points(wifi)
    if points and points[0][0] >= wifi.facts["rssi"] + BETTER_DB:
        wifi.bssid = points[0][1]
        wifi.try_call(wifi.wlan.disconnect)
    return wifi.scan_pause_ms


def access_points(wifi) -> list:
    """(signal, BSSID) of the network's access points, the strongest first. It blocks for a scan."""
    gc.collect()
    free = free_heap()
    if free is not None and free < SCAN_BYTES:
        return []
    name = wifi.ssid.encode()
    found = [(one[3], one[1]) for one in wifi.try_call(wifi.wlan.scan) or () if one[0] == name]
    return sorted(found, reverse=True)


def is_working(node) -> bool:
    jobs = getattr(node, "known_jobs", None) or {}  # a node without an app has none
    return any([job.run or any([o.is_active for o in job.outputs]) for job in jobs.values()])


def _hand_over(core) -> int:
    """A leader that scans would lose its office by a timeout. Returns when to look again: soon,
    before a successor whose signal is weak too hands leadership back."""
    try:
        core.transfer()
    except Refused:  # nobody can take over now
        return TURN_MS
    return HAND_OVER_MS
