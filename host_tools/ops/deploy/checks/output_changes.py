"""Decides which changes of guarded outputs are safe to roll out (manual/updates.md)."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from host_tools.text import listed
from host_tools.toolchain.analysis.description import Output

TWO_STEPS = (
    "first deploy an app that doesn't use the pin to all boards, and then this one; or switch the "
    "load's power off, and pass --change-outputs"
)


@dataclass(frozen=True)
class Board:
    """old: the outputs that it has; None if unknown. new: those of its app in cluster.toml.

    is_target: it is deployed to. unguarded: the pins that the new app uses through `machine`.
    abandoned: if `old` is unknown, the locks that it holds and that the new app doesn't name.
    new_stops: the pins whose overruns will stop their job, and haven't so far; None if computed.
    """

    id: int
    old: frozenset[Output] | None
    new: frozenset[Output]
    is_target: bool = True
    unguarded: frozenset[int] = frozenset()
    abandoned: frozenset[str] = frozenset()
    new_stops: frozenset[int | None] = frozenset()

    @property
    def removed(self) -> list[Output]:
        return sorted((self.old or frozenset()) - self.new, key=str)

    @property
    def added(self) -> list[Output]:
        return sorted(self.new - (self.old or frozenset()), key=str)

    def may_hold(self, lock: str | None) -> bool:
        return self.old is None or any(output.lock == lock for output in self.old)


def dangers(boards: Sequence[Board]) -> Iterator[str]:
    """Why the rollout is unsafe, each with its remedy."""
    for board in boards:
        for old, new in _lock_changes(board):
            takers = {b.id for b in boards if b.is_target and new in (o.lock for o in b.added)}
            if holders := [b.id for b in boards if b.may_hold(old) and takers - {b.id}]:
                yield (
                    f'an output\'s lock changes from "{old}" to "{new}", so a board with the old '
                    f"app ({listed(holders)}) and one with the new could both switch the load on: "
                    f"keep the name, or {TWO_STEPS}"
                )
        for output in board.removed if board.is_target else ():
            if danger := level_change(output, board.new):
                yield danger
            is_shared = any(b.may_hold(output.lock) for b in boards if b is not board)
            if is_shared and output.pin in board.unguarded and _is_dropped(output, board):
                yield (
                    f"the app uses pin {output.pin} without a guard, while boards with the old app "
                    f'switch it under the lock "{output.lock}": {TWO_STEPS}'
                )


def level_change(old: Output, outputs: frozenset[Output]) -> str:
    """The danger if that pin gets the other safe level; otherwise empty."""
    levels = {new.safe for new in outputs if new.pin == old.pin}
    if old.pin is None or old.safe is None or levels != {1 - old.safe}:
        return ""
    return (
        f"the safe level of pin {old.pin} changes from {old.safe} to {1 - old.safe}, so one of the "
        "two apps switches the load on wherever it runs without the lock: switch the load's power "
        "off, check the wiring and the pull resistor, and pass --change-outputs"
    )


def announcements(boards: Sequence[Board]) -> Iterator[str]:
    """What the owner has to know before any board is changed."""
    outputs = {
        new for one in boards if one.is_target for new in one.new if new.pin in one.new_stops
    }
    for pin, lock in sorted({(new.pin, new.lock) for new in outputs}, key=str):
        subject = "an output" if pin is None else f"pin {pin}"
        yield (
            f"from now on, if {subject}{f' (lock {lock})' if lock else ''} exceeds max_on_s twice "
            "within seven days, its job stays off until you unpause it. If off is the danger, as "
            "with frost protection, add stop_on_overrun=False to its node.output()"
        )


def warnings(board: Board) -> Iterator[str]:
    unchecked = "so a changed lock or safe level may go unnoticed"
    if board.old is None and board.new:
        yield f"the outputs of its previous app are unknown, {unchecked}"
    elif board.old and board.new and any(None in output for output in board.old | board.new):
        yield f"the app computes arguments of node.output(), {unchecked}: use constants or settings"
    for output in board.removed:
        if _is_dropped(output, board):
            yield (
                f"pin {output.pin} is no longer guarded, and may float from the next reset on: "
                "keep its pull resistor, or disconnect its load"
            )


def _is_dropped(old: Output, board: Board) -> bool:
    return old.pin is not None and not any(new.pin in (old.pin, None) for new in board.new)


def _lock_changes(board: Board) -> Iterator[tuple[str, str]]:
    """(old lock, new lock) of what may be one load."""
    removed = board.removed + [Output(None, lock, None) for lock in sorted(board.abandoned)]
    for old in removed:
        same_pin = [new for new in board.added if old.pin is not None and new.pin == old.pin]
        has_moved = any(new.lock in (old.lock, None) for new in board.added)
        unmatched = [new for new in board.added if new.lock not in (o.lock for o in removed)]
        for new in same_pin or ([] if has_moved else unmatched):
            if old.lock and new.lock and old.lock != new.lock:
                yield old.lock, new.lock
