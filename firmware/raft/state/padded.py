"""JSON lists of a fixed size, which a full store can still change. The first item is the format."""

import json

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence


def padded(fields: "Sequence[int | str]", size: int) -> bytes:
    text = json.dumps(fields).replace(" ", "")
    return (text + " " * (size - len(text))).encode()


def fields_in(value: "bytes | None", blank: tuple) -> "list | None":
    """The list in that value; None unless it has the format and the types of `blank`."""
    try:
        fields = json.loads(value or b"")
        if list(map(type, fields)) == list(map(type, blank)) and fields[0] == blank[0]:
            return fields
    except (TypeError, ValueError, RuntimeError):
        pass
    return None
