"""The events of manual/raftctl.md in words, for `view`, `logs` and `monitor`."""

import re
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

from host_tools.device.messages import app_failures, healing

# For each event, the first sentence whose fields it has is used. "It" is the board.
NEWS = {
    "follower": ("it follows node {leader} in term {term}", "it waits for a leader in term {term}"),
    "precandidate": (
        "it hears no leader for {timeout_ms} ms, and asks who would vote for it",
        "it hears no leader in term {term}, and asks who would vote for it",
    ),
    "candidate": (
        "it stands for election in term {term} as node {handover} hands over",
        "it stands for election in term {term}",
    ),
    "voted": "it votes for node {candidate} in term {term}",
    # This is true of a pre-vote and of a vote. Only story.py can tell them apart.
    "vote_refused": "it wouldn't elect node {candidate} in term {term}: {reason}",
    "no_winner": "term {term} ended without a leader, as far as it knows",
    "leader": "it leads in term {term}",
    "stat": (
        "{role} in term {term}, committed up to entry {commit}",
        "{role} of node {leader}",
        "{role} without a leader",
    ),
    "start": "its board has started the deployment {deployed}",
    "boot": "it has started in the cluster {cluster}, on {interpreter}",
    "recovered": "it has read its log, up to entry {last} in term {term}",
    "restored": "it has loaded a snapshot, up to entry {index}",
    "reclaimed": "it has freed {sectors} flash sectors that power cuts had wasted",
    "repaired": "it has corrected flipped bits in its flash ({count}); nothing is lost",
    "trusted": "it has caught up to entry {last}, and votes again",
    "members": ("the voters are {voters}; without a vote: {others}", "the voters are {voters}"),
    "found": "it has found node {peer} at {ip}",
    "moved": "it has found node {peer} at another address, {ip}",
    "wifi_up": "it has been in the Wi-Fi for a second, as {ip}",  # The node doesn't wait for that.
    "tx_power": "it tries to join with {dbm} dBm of transmit power",
    "channel": "it moves the cluster to the router's channel, {channel}",
    "address": "it has a new address, {ip}",
    "link_kept": "it has kept the app's Wi-Fi call {call}() away from the node's link",
    "replaced": "it has replaced the file {file}, and kept the old one as {kept}",
    "sleep": "it sleeps for {seconds} s",
    "app_waiting": "its app waits until it has the stored values from the cluster",
    "retry": "it tries the app's task {task} again",
    "forgiven": "the app's task {task} works again",
    "updating": "it has started without its app, to receive an update",
    "stopped": "somebody has stopped it, by Ctrl-C",
    "board": "it is an {chip} with {interpreter}, and runs the deployment {deployed}",
    "clock_set": "it has set its clock to {utc}, from {source}",
    "run_started": (
        "it resumes run {number} of {name} after {done_s} s",
        "it starts run {number} of {name}",
    ),
    "run_ended": "run {number} of {name} {result}",
}
# What earlier events add (hindsight.py)
REFUSED_VOTE = "it refuses node {candidate} a vote in term {term}: {reason}"
LOST_MAJORITY = "it steps down in term {term}: it hears from no majority"
# These begin with the event's name, under which the manual has the remedy.
TROUBLES = {
    "overfull": "the cluster's {used} bytes of data exceed its capacity of {room}",
    "flash_fault": "it skips {left_out} of {of} flash sectors, which have failed",
    "no_checkpoint": "it can't write to NVS, which the app may have filled: {error}",
    "stuck": "it gives up leading: {cause}",
    "damage": "its log is unreadable after entry {sound}",
    "log_created": "it has created an empty log in {path}",
    "wiped": "its log was wiped, and now has the identity {identity}",
    "swapped": "its flash was replaced, and now has the identity {identity}",
    "foreign": "it refuses node {peer}, whose log is of another founding",
    "old_copy": "its log is an older copy: it ends at entry {last}, and node {peer} has seen more",
    "learner": "it has no vote until it has caught up from entry {last}",
    "out": "it is no member of the cluster as of entry {index}",
    "alarm": "node {peer} claims that entry {claims} is committed, which is impossible",
    "machine_fault": "{call}() of the state machine {name} has failed: {error}",
    "crash": "the node's task {task} has failed: {error}",
    "reset": "it restarts because of {error}",
    "wifi_down": "it isn't in the Wi-Fi: {reason}",
    "alone": "it hears none of the other nodes, of which it expects {of}",
    "heal": "it tries to {action} because of {cause}",
    "no_loan": "its heap is {bytes} bytes smaller than planned",
    "failure": "the task {task} has failed: {error}",
    "lock_failed": "it can't take the lock {name}, and keeps trying: {error}",
    "clock_refused": "it ignores an implausible time from {source}: {utc}",
    "clock_doubted": "the time from {source} differs by {step_s} s from that from {against}",
    "clock_withheld": "this computer's clock isn't synchronized, so the boards don't get its time",
    "lock_kept": "it couldn't release the lock {name}, which will expire",
    "no_sample": "its sensor for {name} has given no sample: {error}",
    "lock_lost": "it has lost the lock {name}, and stopped its work under it: {error}",
    "gave_way": "it leaves {name} to the other boards for {retry_s} s: {reason}",
    "restarted": "its last run has ended badly: {after}",
    "blamed": ("{blame}; the {left_out} is suspended for {retry_s} s", "{blame}"),
    "handover": "it lets node {to} lead, because of trouble with {task}",
    "blocked": "the app's task {task} has blocked the node for {ms} ms: use node.in_thread",
    "safe_mode": ("no node runs on it for {retry_s} s: {reason}", "no node runs on it: {reason}"),
    "sntp_failed": "it got no time from the SNTP server: {error}",
    "run_cut": "it has cut run {number} of {name}: {reason}",
    "proof": "the load at pin {pin} {fault}",
    "run_missed": "it is too late for a run of {name}; runs missed: {count}",
    "schedule_stopped": "the schedule {name} can't run: {reason}",
}
VALUES = {
    "result": {"done": "is done", "cut": "was cut short", "failed": "has failed"}
    | {"skipped": "was skipped"},
    "fault": {
        "no_proof": "gives no proof that it runs",
        "stuck": "runs, though no board drives it",
        "none": "follows its output again",
    },
    "reason": {
        "old term": "that term has begun already",
        "already voted": "another node has that vote",
        "has leader": "a leader may still be alive",
        "older log": "the candidate's log is older",
        "no vote": "a learner has no vote",
    },
    "source": {"sntp": "the SNTP server", "app": "an app", "computer": "a computer"},
    "cause": {"log_full": "its log is full", "no_commit": "its entries reach no majority"},
}
# Values that stand for none
ABSENT = {("leader", "0"), ("done_s", "0"), ("others", ""), ("left_out", "nothing")}
# In these fields, a node has written underscores for spaces.
TEXTS = "error", "reason", "interpreter", "after"
UNDERSCORE = re.compile(r"(max_on_s|min_off_s|in_thread|(?<=[a-z])_(?:s|ms|kb)(?![a-z]))|_")


def sentence(event: str, fields: Mapping[str, Any]) -> str:
    """An app's own event, or one with unexpected fields, keeps its name and all of its fields."""
    if words := healing.explain(event, fields) or _from_table(event, fields):
        return f"[{event}] {words}" if event in TROUBLES else words
    return " ".join([event, *(f"{name}={_text(name, fields[name])}" for name in fields)])


def worded(template: str, fields: Mapping[str, Any]) -> str:
    """Empty if a field is missing."""
    with suppress(KeyError):
        return template.format_map(_values(fields))
    return ""


def _from_table(event: str, fields: Mapping[str, Any]) -> str:
    choices = NEWS.get(event) or TROUBLES.get(event, ())
    for template in [choices] if isinstance(choices, str) else choices:
        if ("{" in template or not fields) and (words := worded(template, fields)):
            return words
    return ""


def _values(fields: Mapping[str, Any]) -> dict[str, str]:
    texts = {(name, _text(name, value)) for name, value in fields.items()} - ABSENT
    values = {name: VALUES.get(name, {}).get(text, text) for name, text in texts}
    with suppress(KeyError):
        values["blame"] = app_failures.blame(fields)
    with suppress(KeyError, ValueError, OverflowError):
        values["seconds"] = f"{int(fields['ms']) / 1000:.10g}"
    with suppress(KeyError, ValueError, OverflowError, OSError):
        values["utc"] = f"{datetime.fromtimestamp(int(fields['utc']), UTC):%Y-%m-%d %H:%M:%S} UTC"
    return values


def _text(name: str, value: object) -> str:
    text = "".join(c if c.isprintable() else "\ufffd" for c in str(value))
    return UNDERSCORE.sub(lambda match: match[1] or " ", text) if name in TEXTS else text
