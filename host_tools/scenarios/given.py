"""The logs that a scenario starts from, each as the terms of its entries."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Mapping, Sequence

MAX_ENTRIES = 1000  # of one log
MAX_TERM = 1_000_000


def check_logs(logs: "Mapping[int, Sequence[int]]") -> None:
    """Raises ValueError for logs that no run of Raft can leave."""
    if not isinstance(logs, dict):
        raise ValueError("logs is a dict of each node's terms, such as {1: [1, 1, 2]}")
    starts: dict[int, tuple[tuple[int, int], int]] = {}  # by term: (index, previous term), node
    for node, log in logs.items():
        if not isinstance(log, (list, tuple)) or len(log) > MAX_ENTRIES:
            raise ValueError("node %r's log is no list of at most %d terms" % (node, MAX_ENTRIES))
        previous = 0
        for index, term in enumerate(log, 1):
            if not isinstance(term, int) or not max(1, previous) <= term <= MAX_TERM:
                raise ValueError(
                    "entry %d of node %r has the term %r, but terms are 1 to %d and never fall"
                    % (index, node, term, MAX_TERM)
                )
            start, other = starts.setdefault(term, ((index, previous), node))
            if term > previous and start != (index, previous):
                raise ValueError(
                    "nodes %r and %r have entries of term %d, so by Log Matching their entries of"
                    " earlier terms can't differ" % (other, node, term)
                )
            previous = term


def committed_terms(logs: "list[list[int]]") -> "list[int]":
    """The longest start of a log that no future leader can lack (5.4.3).

    A majority has its last entry, and so does each log that ends in a later term.
    """
    longest: list[int] = []
    for log in logs:
        for index in range(len(log), len(longest), -1):
            term = log[index - 1]
            lacking = [other for other in logs if other[index - 1 : index] != [term]]
            is_beaten = any([other and other[-1] > term for other in lacking])
            if 2 * len(lacking) < len(logs) and not is_beaten:
                longest = log[:index]
                break
    return longest
