"""The parser of a time of day, for settings and schedules. spelling.py adds lists and am/pm."""


def time_of_day(text: str) -> "str | None":
    """As "07:30" or "07:30:15"; None if it isn't a time."""
    text = "0" * (text[1:2] == ":") + text
    shape = "".join(["0" if "0" <= c <= "9" else c for c in text[:9]])
    if shape in ("00:00", "00:00:00") and text < "24" and max(text[3:5], text[6:]) < "60":
        return text
    return None
