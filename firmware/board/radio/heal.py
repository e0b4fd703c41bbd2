"""Repairs a radio that has stopped working. health.py loads it once a minute while that lasts.

The board first joins again or reopens ESP-NOW, and restarts if that doesn't help. It can't tell a
deaf radio from peers or a router that are off. So a restart that hasn't helped is repeated only
after a day, and then weekly.

The steps depend on the `cause` that the event `heal` names:

- `deaf`, `no_address`: The board is connected, but hears no node, or has the address 0.0.0.0. It
  joins again after 1, 2, 4, 8, ... minutes and then about hourly, and restarts after 15 minutes.
- `no_join`: Every attempt to join fails. The board keeps trying, and restarts likewise.
- `espnow`: ESP-NOW has no buffers. The board reopens it at once, and after 1, 2, 4, ... minutes. It
  restarts after 2 minutes, then after 8, 30 and 120, and then daily. Without a leader it waits 15
  minutes at most.
- `radio_memory`: Under 10,000 bytes of ESP-IDF's heap are free. The board restarts as for `espnow`.

A node that still has a leader, by ESP-NOW or as the only voter, waits a day for a restart that only
the network calls for, and skips it while its access point isn't found.

Before it restarts, a board ends its jobs, gives its locks back and transfers leadership. Each node
waits two minutes longer than the one with the next lower id, so boards that fail together restart
in turn. Such a restart counts as no crash, and no app is blamed for it.
"""

from board.supervision.self_restart import rank, restart
from raft.interpreter import IS_CLIENT, MAY_USE_ESPNOW
from raft.limits import RADIO_BYTES

# Minutes until a restart, by the number of restarts in a row that haven't helped
OFFLINE_MINUTES = 15, 1440, 10080
FAULTY_MINUTES = 2, 8, 30, 120, 1440
# The last restart has helped if the board was then well for so many minutes.
ONLINE_MINUTES, SOUND_MINUTES = 1, 60
TURN_MINUTES = 2  # between the restarts of two boards; a leader takes one of them to hand over
REJOIN_MINUTES = 64  # at most, between two joins of a board without a leader


def heal(health, offline_minutes: int, faulty_minutes: int) -> None:
    """health: the board's health.Health. The minutes say how long each trouble has lasted."""
    if max(offline_minutes, faulty_minutes) == 1:
        health.well_minutes = health.node.events.uptime() // 60000 - 1  # before this trouble
    if faulty_minutes:
        _heal_driver(health, faulty_minutes)
    if offline_minutes:
        _heal_network(health, offline_minutes)


def _heal_driver(health, minutes: int) -> None:
    cause = "radio_memory" if health.tasks.lives.facts["idf_free"] < RADIO_BYTES else "espnow"
    futile = _futile_restarts(health, SOUND_MINUTES)
    due = FAULTY_MINUTES[min(futile, len(FAULTY_MINUTES) - 1)]
    if not health.node.core.leader:  # then a restart interrupts nothing
        due = min(due, OFFLINE_MINUTES[0])
    if minutes >= due + TURN_MINUTES * rank(health.node):
        restart(health.tasks, health.node, cause, futile)
    elif cause == "espnow" and _is_power_of_two(minutes):
        _reopen(health, cause)


def _heal_network(health, minutes: int) -> None:
    wifi = health.wifi
    cause = "no_join" if not wifi.is_up else "no_address" if wifi.ip == "0.0.0.0" else "deaf"
    if minutes == 1 or not wifi.is_up:
        health.deaf_minutes = 0  # on the network in a row; they space the joins
    if cause == "deaf" and _expects_silence(health.node):
        return
    futile = _futile_restarts(health, ONLINE_MINUTES)
    if _is_restart_due(health, minutes, futile):
        restart(health.tasks, health.node, cause, futile)
    elif wifi.is_up:
        _rejoin_if_due(health, cause)


def _is_restart_due(health, minutes: int, futile: int) -> bool:
    if _works_offline(health.node):
        if health.wifi.reason == "no_ap_found":
            return False
        futile += 1  # a restart would interrupt its job
    due = OFFLINE_MINUTES[min(futile, len(OFFLINE_MINUTES) - 1)]
    return minutes >= due + TURN_MINUTES * rank(health.node)


def _rejoin_if_due(health, cause: str) -> None:
    minutes = health.deaf_minutes = health.deaf_minutes + 1
    is_overdue = minutes % REJOIN_MINUTES == 0 and not _works_offline(health.node)
    if is_overdue or _is_power_of_two(minutes):
        if health.wifi.ssid:
            health.node.events("heal", cause=cause, action="rejoin")
            health.wifi.is_up = False
        else:
            _reopen(health, cause)


def _reopen(health, cause: str) -> None:
    if MAY_USE_ESPNOW:
        health.node.events("heal", cause=cause, action="reopen")
        health.link.radio.reopen()
        health.link.greeter.look()  # its hellos show whether that has helped


def _futile_restarts(health, minutes: int) -> int:
    """How many restarts in a row haven't helped: none, if it has been well for `minutes`."""
    lives = health.tasks.lives
    is_recent = health.well_minutes < minutes
    return lives.self_restarts if is_recent and lives.facts.get("healed") != "app" else 0


def _works_offline(node) -> bool:
    """Whether it has a leader without the network: by ESP-NOW, or as the only voter."""
    if IS_CLIENT:
        return False
    return bool(node.core.leader)


def _expects_silence(node) -> bool:
    """A node that isn't a member gets no messages, and the only voter needs none."""
    if IS_CLIENT:
        return False
    core = node.core
    is_only_voter = core.leading and core.members.quorum == 1
    return core.is_out or node.id not in core.members.ids or is_only_voter


def _is_power_of_two(number: int) -> bool:
    return not number & number - 1
