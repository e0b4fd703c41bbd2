"""All that was told of a run, as far back as it is kept."""

import base64
import json
import time
import zlib
from collections import deque
from operator import itemgetter
from typing import Any

Record = list[Any]  # virtual/trace_records.py and `Stage` tell them

PART_S = 20.0  # of the run in one part
MAX_RECORDS = 300_000  # of all closed parts. A page holds a third more (model.js).
CLOSED_BYTES = 24 << 20  # of all closed parts, packed


class History:
    """Parts, each of which begins with all that it takes to go on from there.

    So the oldest can be dropped, and a page then says so.
    begun: ms since 1970, from which records count.
    """

    def __init__(self) -> None:
        self.begun = time.time_ns() // 1_000_000
        self._closed: deque[bytes] = deque()
        self._counts: deque[int] = deque()  # of the records in each
        self._open: list[str] = []
        self._opened = time.monotonic()

    def now(self) -> int:
        """ms since the run has begun."""
        return time.time_ns() // 1_000_000 - self.begun

    def add(self, text: str) -> None:
        """text: records in JSON, a list without its brackets."""
        self._open.append(text)

    def is_part_over(self) -> bool:
        return time.monotonic() - self._opened > PART_S

    def begin_part(self) -> None:
        """Whoever calls this tells the record `b`, and then everything once more."""
        records = json.loads(self._text())
        self._closed.append(_packed(records))
        self._counts.append(len(records))
        self._open, self._opened = [], time.monotonic()
        while sum(self._counts) > MAX_RECORDS or sum(map(len, self._closed)) > CLOSED_BYTES:
            self._closed.popleft()
            self._counts.popleft()

    def _text(self) -> str:
        return f"[{','.join(self._open)}]"

    def texts(self) -> list[str]:
        """Of each part, in order: a list of records, or what `_packed` makes of one."""
        return [*(zlib.decompress(part).decode() for part in self._closed), self._text()]

    def packed(self) -> list[str]:
        """The same for a page that is kept: zlib, in base64."""
        parts = [*self._closed, _packed(json.loads(self._text()))]
        return [base64.b64encode(part).decode() for part in parts]


def packed(records: list[Record]) -> str:
    """As a part of `History.packed`."""
    return base64.b64encode(_packed(records)).decode()


def _packed(records: list[Record]) -> bytes:
    """The records by their kinds, and before them the letters of these in the order that they had.

    So alike ones stand together, and take an eighth less.
    """
    kinds = "".join(record[0] for record in records)
    return zlib.compress(_json([kinds, *sorted(records, key=itemgetter(0))]).encode(), 9)


def _json(found: list[Any]) -> str:
    return json.dumps(found, separators=(",", ":"))


def text_of(records: list[Record]) -> str:
    """For `History.add`."""
    return _json(records)[1:-1]
