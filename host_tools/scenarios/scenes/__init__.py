"""The view's scenes. Each caption announces a step, and the assertion after that step checks it."""

from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes import elections, members, reads, replication, safety, snapshots

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    Scene = Callable[[], Scenario]

SECTIONS: "dict[str, dict[str, Scene]]" = {
    "5.2 Leader election": {"A split vote": elections.split_vote},
    "5.3 Log replication": {
        "Too few nodes": replication.too_few,
        "A leader cut off": replication.cut_off_leader,
        "A write on each side": replication.each_side,
        "Figure 7": replication.figure_7,
    },
    "5.4 Safety": {
        "A missed entry": safety.missed_entry,
        "A missed commit": safety.missed_commit,
        "An unfinished write": safety.unfinished_write,
        "Figure 8": safety.figure_8,
    },
    "6 Membership changes": {
        "A new member": members.new_member,
        "Figure 10: two voters at once": members.two_majorities,
        "One voter at a time": members.one_voter_at_a_time,
    },
    "7 Log compaction": {"Far behind": snapshots.far_behind},
    "8 Client interaction": {
        "A stale read": reads.stale_read,
        "A confirmed read": reads.confirmed_read,
        "A read by lease": reads.lease_read,
    },
    "Beyond the paper": {
        "A disturber in plain Raft": elections.disturber,
        "The same with pre-vote": elections.pre_vote,
        "A handover": elections.handover,
        "A lost disk": safety.lost_disk,
    },
}
SCENES = {title: scene for section in SECTIONS.values() for title, scene in section.items()}
