"""A scenario's recording as text for a test's report, and as a page."""

from collections.abc import Iterator

from host_tools.ui.web import page
from host_tools.ui.web.feed import Feed, narrated
from host_tools.ui.web.history import Record, packed

STEPS, ENTRIES = 20, 13  # the last of each that a report shows; Figure 7 fits
MAX_CELL = 28


def as_page(
    title: str, records: list[Record], scenes: page.Scenes | None = None, failure: str = ""
) -> str:
    """failure: what has gone wrong, if it is a failed test's."""
    run = [packed(narrated(records)[0])]
    return page.made(title, run, scenes=scenes, heading=title, failure=failure)


def as_text(records: list[Record]) -> str:
    told, feed = narrated(records)
    steps = [one[2] if one[0] == "a" else one[3] for one in told if one[0] in "ap"]
    lives = {record[2]: record[3] for record in records if record[0] == "n"}
    columns = [[*_column(feed, node, life)] for node, life in sorted(lives.items())]
    columns.insert(0, ["", "", *(f"entry {index}" for index in _indexes(feed))])
    widths = [max(map(len, column)) for column in columns]
    rows = ["  ".join(map(str.ljust, row, widths)).rstrip() for row in zip(*columns, strict=True)]
    key = "t: the entry's term. *: the node knows that it is committed."
    return "\n".join(["..."] * (len(steps) > STEPS) + [*steps[-STEPS:], "", *rows, key])


def _indexes(feed: Feed) -> range:
    last = max(state["last"] for state in feed.states.values())
    return range(max(1, last - ENTRIES + 1), last + 1)


def _column(feed: Feed, node: int, life: str) -> Iterator[str]:
    state = feed.states[node]
    yield f"node {node}"
    yield f"{state['role'] if life == 'up' else life}, term {state['term']}"
    for index in _indexes(feed):
        if term := feed.logs[node].get(index):
            words = "".join(filter(str.isprintable, feed.texts.get((index, term), "")))
            cell = f"t{term}{'*' if index <= state['commit'] else ' '} {words}"
            yield cell if len(cell) <= MAX_CELL else f"{cell[: MAX_CELL - 3]}..."
        else:
            yield "snapshot" if index <= state["snapshot"] else "-"
