"""What a seed decides before its run. Each feature is off in many seeds, so that the others get
the chance to meet (swarm testing, Groce et al. 2012)."""

from pathlib import Path

from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import CLIENT_BOARD_PORT, CLIENT_PORT, PORT, Clock
from host_tools.raftlib import sectors_needed
from host_tools.virtual.habits import HABITS
from tests.product.harness.runs import Timing

SPARE = 7  # the id of a node that may be added
WATCHER, SLEEPER = 11, 21  # the ids of client boards start here
SESSIONS_BYTES = 4300  # of a snapshot
FAULTS = (
    "cut_power", "cut_leader", "tear_write", "blackout", "stall", "lose_link", "isolate", "split",
    "cut_one_way", "snapshot", "lose_long_datagrams",
)  # fmt: skip
# What happens during the faults, in this order (events.py, hardships.py) -> share of the seeds
EVENTS = {
    "crowd": 0.12, "churn": 0.3, "outages": 0.2, "damage": 0.2, "fill": 0.4, "add": 0.2,
    "transfer": 0.2, "update": 0.15, "upgrade": 0.15, "remove": 0.15, "reimport": 0.1,
    "restore": 0.2, "shrink": 0.15, "recover": 0.1,
}  # fmt: skip
# The owner's slips with logs, which come before those (slips.py)
SLIPS = {"interrupted_founding": 0.4, "old_log": 0.6, "empty_log": 0.6, "old_copy": 0.3}
# What a minority keeps suffering from when all other faults have ended (liveness.py)
SICKNESSES = (
    "is_dead", "is_deaf", "is_mute", "misses_one_peer", "receives_no_long_datagrams",
    "sends_no_long_datagrams", "has_a_full_log",
)  # fmt: skip
MOST_SKEW = 0.03  # pump.py goes to the limit of locks, 5 %
RELAY_TTL_S = 10
SCHEDULES = (8, 5, False), (8, 2, False), (40, 32, True)  # see runs.Timing


class Plan:
    def __init__(self, random, has_schedule=False, has_slips=False):
        def some(choices, share=0.5):
            return [choice for choice in choices if random.random() < share]

        self.founders = list(range(1, 1 + random.choice((1, 3, 3, 3, 3, 4, 5, 5))))
        self.events = [event for event, share in EVENTS.items() if random.random() < share]
        if len(self.founders) == 1:
            self.events = [e for e in self.events if e not in ("remove", "shrink", "recover")]
        if "shrink" in self.events:  # an overfull node can't be the one that survives
            kept = {"fill", *self.events} - {"recover"}
            self.events = [event for event in EVENTS if event in kept]
        self.faults = some(FAULTS, random.choice((0.2, 0.5, 0.8)))
        self.fault_s = random.choice((1, 2, 4))
        self.storm_s = random.choice((8, 12, 20))
        self.habits = set(some([habit for habit in HABITS if habit != "nvs"], 0.6))
        self.lost, self.doubled, self.late = (random.choice((0, 10, 10, 80)) for _ in range(3))

        nodes = [*self.founders, *[SPARE] * ("add" in self.events)]
        usual_kb = 24 if "shrink" in self.events else random.choice((2, 2, 6, 8, 24))
        self.room_kb = {id: usual_kb + random.choice((0, 0, 2)) for id in nodes}
        self.small_heaps = some(nodes, random.choice((0, 0.5, 1)))
        self.priorities = {id: random.randint(1, 3) for id in some(nodes, random.choice((0, 0.5)))}
        self.lease, self.secrecy = random.random() < 0.2, random.random() < 0.8
        self.session_s = random.choice((8, 3600, 3600))

        self.calls = ["put", "get", "delete", *some(("cas", "add", "lock", "expiring", "long"))]
        self.pause_s = random.choice((0.2, 0.5, 1))
        self.callers, self.watchers = random.randint(1, 3), random.choice((0, 1, 1, 2))
        self.ttl_s = random.choice((3, 4))
        parts = some(("calls", "watch", "dict", "burst", "job", "leads", "serves", "looks"))
        self.parts = {id: some(parts, 0.8) for id in nodes}
        if random.random() < 0.4:
            self.parts[WATCHER] = some(("calls", "watch", "dict", "job"), 0.7)
        if random.random() < 0.15:
            self.parts[SLEEPER] = ["sleeps"]
        skew = random.choice((0, MOST_SKEW))
        self.clock_rates = {id: 1 + random.uniform(-skew, skew) for id in self.parts}
        self.has_relay = random.random() < 0.25
        self.ttl_s = RELAY_TTL_S if self.has_relay else self.ttl_s
        self.faults += some(("interrupt",), 0.25)
        # For long values on small heaps, beside `room_kb`. The node that shrinks has none.
        self.long_kb = 8 * (random.random() < 0.5 and "shrink" not in self.events)
        if random.random() < 0.3:  # all nodes have the same state machines
            for id in nodes:
                self.parts[id].append("machine")

        self.is_old = random.random() < 0.8
        self.meets_last_index = random.random() < 0.1
        self.wraps_after_ms = {id: random.randint(0, 20_000) for id in self.parts}
        self.sickness = random.choice(SICKNESSES) if random.random() < 0.7 else None
        self.has_calm = random.random() < 0.5
        self.timing = None
        if has_schedule or random.random() > 0.85:
            self.timing = Timing(random.random() < 0.5, *random.choice(SCHEDULES))
            self.storm_s += 20
            self.meets_last_index = False  # that jump goes back to an earlier state
        self.slips = []
        if random.random() < 0.15 or has_slips:
            self.slips = [slip for slip, share in SLIPS.items() if random.random() < share]
            if len(self.founders) == 1 or not self.slips:
                self.slips = ["interrupted_founding"]

    def __str__(self):
        return "\n".join(f"{name}: {_in_order(value)}" for name, value in vars(self).items())

    @property
    def scheduling(self):
        if not self.timing:
            return []
        return ["resume" if self.timing.resume else "daily" if self.timing.is_daily else "interval"]

    @property
    def longest_ttl_s(self):
        return RELAY_TTL_S if self.timing else self.ttl_s

    @property
    def flash_kb(self):
        """As little as the nodes accept, so that their logs wrap round soon."""
        most_kb = max(self.room_kb.values()) + self.long_kb + 4
        most_kb += "update" in self.events and "machine" in self.parts[1]  # else the 4 hold it
        return 4 * sectors_needed(SESSIONS_BYTES + 1024 * most_kb)

    def cluster(self):
        def app(id):
            settings = {"parts": self.parts[id], "ttl_s": self.ttl_s, "has_relay": self.has_relay}
            settings |= self.timing.settings() if self.timing and id != SLEEPER else {}
            return {"name": "mixed", **settings}

        nodes = {
            id: Member(
                id, "", PORT, CLIENT_PORT, priority=self.priorities.get(id, 0), join=id == SPARE,
                app=app(id),
            )
            for id in self.room_kb
        }  # fmt: skip
        clients = {
            id: Member(
                id, "", 0, CLIENT_BOARD_PORT, role="write", sleeps=id == SLEEPER, app=app(id)
            )
            for id in self.parts
            if id not in nodes
        }
        return Cluster(
            Path("cluster.toml"), "simulated", nodes, heartbeat_ms=100, election_ms=(400, 800),
            lease=self.lease, secrecy=self.secrecy, session_s=self.session_s, clients=clients,
            clock=Clock(server=("192.0.2.1", 123) if self.timing else None),
        )  # fmt: skip


def _in_order(value):
    return sorted(value) if isinstance(value, set) else value
