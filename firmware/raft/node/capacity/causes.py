"""Why the capacities are reviewed. They aren't in review.py, because that is loaded on demand."""

TICK = 0  # The review is due. Only this one may send messages and propose entries.
APPLIED = 1  # An entry was applied that may be an announcement, or that has made the store grow.
CHANGED = 2  # The node's role, the members or the whole state have changed.
EMPTIED = 3  # The node had to empty its store before it could load the review.
