"""How long a committed change takes to the broker, with three nodes on this machine.

    python -m tests.benchmarks.bridge

Each time runs from before a `put` until a subscriber has the value from Mosquitto, so it includes
the commit. Each node leads in turn, since the bridge's watch stays at one of them.
"""

import random
import statistics
import sys
import tempfile
import time
from pathlib import Path

from tests.support.bridged import Rig, rigged

WRITES = 200  # with each leader
TARGET_MS = 100


def delay_ms(rig: Rig, value: str) -> float:
    time.sleep(random.uniform(0, 0.1))  # at any time between two heartbeats
    log = rig.dashboard.log
    since, start = len(log), time.perf_counter()
    rig.client.put("level", value)
    rig.until(lambda: value in rig.dashboard.sent("raft/demo/sensor/level", since))
    return 1000 * next(at - start for at, _, payload in log[since:] if payload == value)


def main() -> int:
    slowest = 0.0
    with tempfile.TemporaryDirectory() as folder, rigged(Path(folder), 3) as rig:
        rig.start_nodes()
        rig.start_bridge()
        rig.until_shown("Level", "None")
        for node in rig.cluster.nodes:
            rig.client.transfer(node)
            rig.until_shown("Leader", str(node))
            times = sorted(delay_ms(rig, f"{node}{i:03}.5") for i in range(WRITES))
            slowest = max(slowest, times[-1])
            print(
                f"node {node} leads: median {statistics.median(times):.1f} ms, "
                f"99 % {times[WRITES * 99 // 100 - 1]:.1f} ms, at most {times[-1]:.1f} ms"
            )
    return int(slowest > TARGET_MS)


if __name__ == "__main__":
    sys.exit(main())
