"""What one board's status says, in any version's form.

A node's fields come from raft/node/report/, a client board's from firmware/raft/remote/, and a
busy node's short status from busy.py. overview.py combines the statuses of a cluster.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, NamedTuple

from host_tools.raftlib import CLIENT, OUT, summaries

Fields = Mapping[str, Any]  # a status as it was sent, and as the public clients return it


@dataclass(frozen=True)
class JobReport:
    """One board's part in a job (firmware/raft/node/report/job_fields.py)."""

    state: str  # "waiting", "running", "done", "failed" or "declined"
    retry_s: int  # for which the lock must be free before this board takes it again
    reason: str
    trouble: str  # a type of problem that this board sees, or ""
    is_schedule: bool
    due_s: int | None
    paused_s: int
    has_run: bool  # whether a run of its schedule is going on there

    @classmethod
    def parse(cls, entry: list[Any], trouble: str) -> "JobReport":
        state, retry_s, reason, *schedule = entry
        # A job without a schedule runs whenever it holds the lock.
        has_run = state == "running" and schedule[2:3] != [None]
        return cls(
            state,
            retry_s,
            reason,
            trouble,
            is_schedule=bool(schedule),
            due_s=schedule[0] if schedule else None,
            paused_s=schedule[1] if schedule else 0,
            has_run=has_run,
        )


@dataclass(frozen=True)
class Members:
    """The ids of a configuration's members, by role. `index` is its place in the log."""

    index: int = 0
    voters: list[int] = field(default_factory=list)
    standby: list[int] = field(default_factory=list)
    learners: list[int] = field(default_factory=list)
    dead: list[int] = field(default_factory=list)

    @property
    def non_voters(self) -> list[int]:
        return [*self.standby, *self.learners, *self.dead]

    @property
    def ids(self) -> set[int]:
        return {*self.voters, *self.non_voters}


@dataclass(frozen=True)
class Flash:
    """A node's flash log. Its entries, erases and bytes are counted since the node's start."""

    fields: Fields

    @property
    def sectors(self) -> int:
        return int(self.fields["sectors"])

    @property
    def used_sectors(self) -> int:
        return int(self.fields["used"])

    @property
    def failed_sectors(self) -> int:
        return int(self.fields["left_out"])

    @property
    def sectors_written(self) -> int:
        """How often any sector was taken into use, in the log's whole life."""
        return int(self.fields["written"])

    @property
    def snapshot_index(self) -> int:
        return int(self.fields["snapshot"])

    @property
    def snapshot_bytes(self) -> int:
        return int(self.fields["snapshot_bytes"])

    @property
    def entries(self) -> int:
        return int(self.fields["entries"])

    @property
    def erases(self) -> int:
        return int(self.fields["erases"])

    @property
    def bytes_programmed(self) -> int:
        return int(self.fields["bytes"])


class StoreSize(NamedTuple):
    """The bytes of a node's keys and values."""

    used: int
    limit: int
    outside: int  # the part of `used` that boards leave in their flash
    flash: int  # the cluster's capacity for that part


class Clock(NamedTuple):
    """A board's time of day."""

    utc: int
    set_at: int  # when the source gave the time
    source: str


class ClockConflict(NamedTuple):
    """Two sources of time that disagree."""

    source: str
    against: str
    ahead_s: int


class Election(NamedTuple):
    """before: the previous leader, or 0. cause: "timeout", "handover", or empty if unknown."""

    term: int
    leader: int
    before: int
    cause: str
    age_s: int


class StateVersion(NamedTuple):
    """The versions of the replicated state that a node knows of."""

    own: int
    lowest: int
    outdated_member: int  # the one that holds the cluster at `lowest`, or 0


@dataclass(frozen=True)
class Status:
    """The status of a node or a client board, or the short status of a busy node.

    A property without a default raises KeyError if that type of status lacks its field.
    """

    fields: Fields

    @classmethod
    def parse(cls, fields: "Fields | Status") -> "Status":
        """A status that is parsed already is returned as it is."""
        return fields if isinstance(fields, Status) else cls(fields)

    def __bool__(self) -> bool:
        """Only NO_STATUS is false."""
        return bool(self.fields)

    # The form of the status

    @property
    def is_short(self) -> bool:
        """Whether a busy node has sent it in place of a whole one."""
        return "uptime_ms" not in self.fields

    @property
    def has_role(self) -> bool:
        """The short status at a rate limit has only `leader`."""
        return "role" in self.fields

    @property
    def lacks_pages(self) -> bool:
        return "more" in self.fields

    @property
    def is_complete(self) -> bool:
        """If not, a missing job or field means nothing."""
        return summaries.is_complete(self.fields)

    @cached_property
    def summary(self) -> summaries.Summary:
        """Its app, sensors and faults, as the verdict reads them."""
        return summaries.summary(self.fields)

    # Raft

    @property
    def node(self) -> int:
        return int(self.fields["node"])

    @property
    def role(self) -> str:
        return str(self.fields["role"])

    @property
    def is_client(self) -> bool:
        return self.fields.get("role") == CLIENT

    @property
    def is_removed(self) -> bool:
        return self.fields.get("role") == OUT

    @property
    def term(self) -> int:
        return int(self.fields["term"])

    @property
    def has_term(self) -> bool:
        """A client board has none."""
        return "term" in self.fields

    @property
    def leader(self) -> int:
        """The node that it follows, or 0."""
        return int(self.fields["leader"])

    @property
    def has_leader(self) -> bool:
        return bool(self.fields.get("leader"))

    @property
    def commit(self) -> int:
        return int(self.fields.get("commit", 0))

    @property
    def applied(self) -> int:
        return int(self.fields.get("applied", 0))

    @property
    def last_index(self) -> int:
        return int(self.fields["last"])

    @property
    def last_term(self) -> int:
        return int(self.fields["last_term"])

    @property
    def has_entries(self) -> bool:
        """Whether its log has any. A client board has no log."""
        return bool(self.fields.get("last"))

    @property
    def recovery_index(self) -> int:
        """The entry that it needs before it trusts its flash and votes again; 0 if it does."""
        return int(self.fields.get("doubt", 0))

    @property
    def entries_behind(self) -> int:
        """The committed entries that it lacks, if it isn't catching up."""
        return int(self.fields.get("behind", 0))

    @property
    def is_empty(self) -> bool:
        """Whether its log is new, so that it has no vote yet."""
        return bool(self.fields.get("empty"))

    @property
    def reports_founding(self) -> bool:
        """Whether it reports on an empty log, or on nodes of another founding."""
        return "foreign" in self.fields or "empty" in self.fields

    @property
    def no_vote_reason(self) -> str:
        """See firmware/raft/node/founding/voting.py."""
        return str(self.fields.get("no_vote", ""))

    @property
    def members(self) -> Members | None:
        """Only a node's whole status has them."""
        if "members" not in self.fields:
            return None
        roles = self.fields["members"]
        return Members(
            roles["index"], roles["voters"], roles["standby"], roles["learners"], roles["dead"]
        )

    @property
    def short_voters(self) -> list[int] | None:
        """The voters, which a short status with a role has in place of `members`."""
        return self.fields.get("voters")

    @property
    def silent_ms(self) -> dict[int, int]:
        """For how long a leader hasn't heard each voter that counts as dead."""
        return {int(node): ms for node, ms in sorted(self.fields["silent"].items())}

    # The store and the flash

    @property
    def store(self) -> StoreSize | None:
        """None if the node is overfull, or has no key-value store."""
        if "state" not in self.fields:
            return None
        used, limit = self.fields["state"]
        outside, flash = self.fields.get("long_values", (0, 0))
        return StoreSize(used, limit, outside, flash)

    def short_ram_bytes(self, flash: int) -> int:
        """By a short status: what a node with that capacity in flash would hold in RAM."""
        return int(self.fields["used"] - min(self.fields["outside"], flash))

    @property
    def has_short_usage(self) -> bool:
        return "used" in self.fields

    def capacity_or(self, default: int) -> int:
        """Its capacity for keys and values, in bytes. An old board may not report it."""
        return int(self.fields.get("room", default))

    @property
    def capacity(self) -> int:
        return int(self.fields["room"])

    @property
    def has_capacity(self) -> bool:
        return "room" in self.fields

    @property
    def smallest_member(self) -> int:
        """The member whose capacity limits the cluster."""
        return int(self.fields.get("smallest", self.node))

    @property
    def is_overfull(self) -> bool:
        return bool(self.fields.get("overfull"))

    @property
    def is_log_full(self) -> bool:
        return bool(self.fields.get("log_full"))

    @property
    def state_version(self) -> StateVersion | None:
        return (
            StateVersion(*self.fields["state_version"]) if "state_version" in self.fields else None
        )

    @property
    def flash(self) -> Flash:
        return Flash(self.fields["flash"])

    @property
    def repaired_bits(self) -> int:
        """The flipped bits of its flash log that it has repaired at its start."""
        return int(self.fields.get("repaired", 0))

    # The board

    @property
    def uptime_ms(self) -> int:
        return int(self.fields["uptime_ms"])

    @property
    def interpreter(self) -> str:
        """Its name and version, such as "micropython 1.26.1"."""
        return str(self.fields["interpreter"])

    @property
    def interpreter_version(self) -> str:
        return self.interpreter.rpartition(" ")[2]

    @property
    def heap_free(self) -> int | None:
        """None under CPython."""
        return self.fields.get("heap_free")

    @property
    def start_heap(self) -> tuple[int, int] | None:
        """The free heap after its start, and how much of that more keys may take."""
        heap = self.fields.get("start_heap")
        return (heap[0], heap[1]) if heap else None

    @property
    def radio_free(self) -> int | None:
        """The free bytes of ESP-IDF's heap, which the radio needs."""
        return self.fields.get("idf_free")

    @property
    def radio_min_free(self) -> int | None:
        return self.fields.get("idf_min")

    @property
    def radio_taken(self) -> int:
        """The bytes by which its heap has grown beyond the plan."""
        return int(self.fields.get("idf_taken", 0))

    @property
    def has_released_bluetooth(self) -> bool:
        return "released" in self.fields

    @property
    def rssi(self) -> int | None:
        return self.fields.get("rssi") or None  # It is 0 until a board has joined a network.

    @property
    def key_numbers(self) -> list[int]:
        """The numbers of the cluster's keys that it holds."""
        return list(self.fields["keys"])

    @property
    def datagram_counts(self) -> Mapping[str, int]:
        return dict(self.fields.get("udp", {}))

    @property
    def is_in_script(self) -> bool:
        """Whether a script runs the node, so that raftctl can't manage it."""
        return "library" in self.fields

    @property
    def keeps_time(self) -> bool:
        return "clock" in self.fields

    @property
    def clock(self) -> Clock | None:
        """None unless it knows the time of day."""
        clock = self.fields.get("clock")
        return Clock(*clock[:3]) if clock else None

    @property
    def clock_conflict(self) -> ClockConflict | None:
        doubted = self.fields.get("doubted")
        return ClockConflict(*doubted[:3]) if doubted else None

    # Its version

    @property
    def version(self) -> str | None:
        """The firmware's version. The earliest don't report it."""
        return self.fields.get("version")

    @property
    def is_deployed(self) -> bool:
        return "deployed" in self.fields

    @property
    def mark(self) -> str:
        """The mark of its deployment; empty if raftctl hasn't deployed to it."""
        return str(self.fields.get("deployed", ""))

    @property
    def source_id(self) -> str | None:
        """It identifies the code of its app."""
        return self.fields.get("source")

    @property
    def is_on_trial(self) -> bool:
        return "trial" in self.fields

    @property
    def has_rolled_back(self) -> bool:
        return "gone_back" in self.fields

    @property
    def rolled_back_mark(self) -> str:
        """The mark of the update that has failed there."""
        return str(self.fields.get("gone_back", ""))

    @property
    def announced(self) -> tuple[object, ...]:
        """What a node doesn't announce on trial, though the owner's next command may need it."""
        return tuple(self.fields.get(name) for name in ("keys", "room", "version"))

    # Its app

    @property
    def restarts(self) -> int:
        return int(self.fields.get("restarts", 0))

    @property
    def failures(self) -> int:
        return int(self.fields.get("failures", 0))

    @property
    def last_failure(self) -> tuple[str, str] | None:
        """The task, and its error."""
        if "last_failure" not in self.fields:
            return None
        task, error = self.fields["last_failure"]
        return task, error

    @property
    def is_stopped_for_update(self) -> bool:
        """Whether it has left its app out to make room for an update."""
        return self.fields.get("cause") == "update"

    @property
    def election(self) -> Election | None:
        """The last change of leader that the node has seen since its start."""
        return Election(*self.fields["election"]) if "election" in self.fields else None

    @property
    def has_own_machine(self) -> bool:
        """Whether its app has added a state machine."""
        return "machines" in self.fields

    @property
    def has_settings(self) -> bool:
        return "settings" in self.fields

    @property
    def has_readings(self) -> bool:
        return "readings" in self.fields

    @property
    def may_hide_declarations(self) -> bool:
        """Whether its app may have settings or readings that the status doesn't show."""
        return "left_out" in self.fields or self.lacks_pages

    @property
    def has_stored_declarations(self) -> bool:
        """This is true of an app without settings too."""
        return bool(self.fields.get("settings", [True])[0])

    def has_value(self, reading: int) -> bool:
        """Whether it has a current value of the reading with that number in its declarations."""
        return not self.fields.get("no_values", -1) >> reading & 1

    def with_sensors(self, states: Mapping[str, str]) -> "Status":
        """Return the same status with only these sensors, by the names of their readings."""
        return Status({**self.fields, "sensors": states})

    @property
    def lists_jobs(self) -> bool:
        return "jobs" in self.fields

    @property
    def job_entries(self) -> Mapping[str, list[Any]]:
        """The jobs as they were sent, which is how the owner's page takes them."""
        return dict(self.fields.get("jobs", {}))

    @cached_property
    def jobs(self) -> Mapping[str, JobReport]:
        troubles = dict(self.fields.get("troubles", ()))
        return {
            name: JobReport.parse(entry, troubles.get(name, ""))
            for name, entry in self.job_entries.items()
        }

    @property
    def jobs_with_function(self) -> set[str]:
        """The other jobs are locks that only guard an output there."""
        return set(self.jobs).difference(self.fields.get("locks", ()))

    @property
    def outputs(self) -> Sequence[Sequence[Any]]:
        """The pin, the lock and the safe level of each guarded output."""
        return tuple(self.fields.get("outputs", ()))

    @property
    def stopping_pins(self) -> Sequence[int]:
        """The outputs whose second overrun stops their job."""
        return tuple(self.fields.get("stops", ()))

    @property
    def activity(self) -> Mapping[str, Sequence[int]] | None:
        """For each active job: whether an output is on, and the seconds left of its run's step."""
        return self.fields.get("active")

    @property
    def has_output_on(self) -> bool:
        return any(is_on for is_on, *_ in (self.activity or {}).values())

    @property
    def is_in_run(self) -> bool:
        return any(left_s for _, left_s, *_ in (self.activity or {}).values())


Statuses = Mapping[int, Status]
AnyStatuses = Mapping[int, Fields | Status]  # for functions that parse what a public client returns
NO_STATUS = Status({})  # It stands for a board that hasn't replied, and has only the defaults.


def parsed(statuses: AnyStatuses) -> dict[int, Status]:
    return {board: Status.parse(fields) for board, fields in statuses.items()}
