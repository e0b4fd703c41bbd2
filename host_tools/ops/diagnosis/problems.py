"""The remedy for each type of problem. Its sentence is the firmware's, since boards say it too."""

from typing import NamedTuple

from host_tools.client.transport.busy import HEAP_REMEDY
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.raftlib import board_problems, input_problems, job_problems, verdict

DAMAGE_MANUAL = 'see "When the flash is damaged" in `raftctl manual members`'
LOG_MANUAL = 'see "A wrong or empty log" in `raftctl manual members`'
MACHINE_MANUAL = "(`raftctl manual library state-machines`)"
TIME_REMEDY = "`raftctl time --set`, or name a working SNTP server in [clock] of cluster.toml"
RESTARTS_REMEDY = (
    "check those boards' power supplies, and `raftctl logs` after a fault; this report ends a few "
    "minutes after the last restart"
)
PHRASES = verdict.PHRASES | board_problems.PHRASES | job_problems.PHRASES | input_problems.PHRASES

# By subject and type. The table in manual/raftctl.md is generated from this one.
TABLE = {
    "cluster": {
        "no_majority": "start the missing voters; `raftctl status` says what to do if they're lost",
        "no_leader": "try again in a moment; if that lasts, check the links with `raftctl doctor`",
        "slow": "try again with a longer `--timeout`; if that lasts, check the leader's link",
        "last_index": "start a new log with `raftctl export`, `erase` of every board, `up` and "
        "`import` (`raftctl manual members backup-and-restore`)",
    },
    "store": {"full": "it refuses new keys and longer values, so delete some (`raftctl keys`)"},
    "board": {
        "unreachable": "check its power and its network, or `raftctl replace` it",
        "busy": f"if that lasts, {HEAP_REMEDY}",
        "incomplete": "try again, and check its link; if `raftctl status` shows a version before "
        "0.9.0 or none, see `raftctl manual upgrades`",
        "no_member": "`raftctl add BOARD`, or delete it from the cluster's file",
        "damaged": f"keep all other voters running; {DAMAGE_MANUAL}",
        "empty": f"if its log is in another folder, start it with that; {LOG_MANUAL}",
        "foreign": LOG_MANUAL,
        "overfull": "give a node more room (a smaller app, `state_kb`), and restart it",
        "lagging": "its link probably loses long datagrams, so move it nearer to the access point, "
        "or check the network's MTU",
        "app_failed": "`raftctl logs BOARD` shows the traceback; the board retries by itself",
        "app_waiting": "it starts once the board has reached a leader; if there is one, see "
        "`raftctl logs BOARD`",
        "disabled": "see why with `raftctl logs BOARD`",
        "updating": "it starts again within a minute after the update",
        "rolled_back": "upgrade it with `raftctl deploy`, which shows why if that fails again",
        "machine": f"correct what its event `machine_fault` names {MACHINE_MANUAL}",
    },
    "two nodes": {
        "inconsistent": "stop the one that differs from most nodes, save its keys with "
        "`raftctl salvage` since they may be the newest, and give it an empty log; "
        'see "Replicas that differ" in `raftctl manual troubleshooting`',
        "diverged": f"make the machine and its snapshot deterministic {MACHINE_MANUAL}",
    },
    "job": {
        "no_holder": "correct what each board reports of it in `raftctl status`",
        "overrun": "check what should switch that output off, such as a float switch, or raise "
        "`max_on_s`; then `raftctl jobs --unpause NAME`",
        "failed": "`raftctl logs BOARD` shows the cause",
        "cut": "`raftctl jobs NAME` shows why; the next run ends this report",
        "missed": "`raftctl jobs --run NAME` makes up for it",
        "time": TIME_REMEDY,
        "setting": "nothing runs until it is corrected; see `raftctl settings`",
        "blocked": "if the store is full, delete some keys",
        "overdue": "`raftctl jobs --stop NAME` ends it; if it may take so long, use `run.expect`, "
        "and schedule the runs further apart than they last",
        "late": "`raftctl jobs` names its holder; read that board's `raftctl logs`, or restart it",
        "unstable": "a task may block for seconds, a link may be poor, or an output may keep "
        "exceeding `max_on_s`, as with a stuck sensor: see `raftctl logs BOARD`",
        "no_proof": "check that board's relay, the load and the sensor; then try the board with "
        "`raftctl jobs --run NAME --on BOARD`, or restart it",
        "load_failed": "check that load, its supply and the sensor; its next proof ends this",
        "stuck": "a relay's contact may have welded: cut the load's power, and check every relay "
        "and the sensor",
    },
    "task": {
        "failing": "`raftctl logs BOARD` shows the traceback",
        "ended": "`raftctl logs BOARD` shows the traceback; catch that exception, or use "
        "`@node.task`, which starts a task again",
    },
    "setting": {"misfit": "`put` a value that `raftctl settings` shows as allowed"},
    "reading": {
        "no_value": "check its sensor and board, its range, and that the store has room",
        "no_sensor": "wait for the first sample after the board's start",
    },
    "sensor": {
        "silent": "check the sensor, its wires, and that its values are in the reading's range",
        "no_number": "`measure` must return one int or float, and `report` takes one: pick it from "
        "a tuple, and convert a text with `float()`",
        "differs": "check it, or raise `tolerance`; unless a third sensor agrees with the one in "
        "use, either may be wrong",
    },
    "time of day": {"no_time": TIME_REMEDY},
    "two sources of time": {"clock": "correct the one that is wrong, or run `raftctl time --set`"},
}
REMEDIES = {type_: remedy for rows in TABLE.values() for type_, remedy in rows.items()}


class Trouble(NamedTuple):
    """type: of the problem that it explains, if any. joint: what stands after `where` in a line."""

    where: str
    what: str
    remedy: str
    type: str = ""
    joint: str = ": "

    @property
    def line(self) -> str:
        rest = ": ".join(filter(None, (self.what, self.remedy)))
        return UNPRINTABLE.sub("\ufffd", self.where + self.joint + rest)


def problem(where: str, type_: str, what: str = "", board: object = None) -> Trouble:
    """With the table's remedy. what: more exact than its sentence. board: the one to examine."""
    remedy = REMEDIES[type_].replace("BOARD", str(board or "BOARD"))
    return Trouble(where, what or PHRASES[type_], remedy, type_, ": " if what else " ")
