"""Finds a time zone by its name, in the package `tzdata`: which pip can keep up to date."""

import re
import zoneinfo
from contextlib import suppress
from functools import cache
from pathlib import Path
from zoneinfo import ZoneInfo

import tzdata

PACKAGE = Path(tzdata.__file__).with_name("zoneinfo")
NO_PLACE = "Factory"  # the database's zone for a computer whose zone is unset
MIN_MISTYPED = 6  # letters of a city: a shorter name with a slip is often another place


@cache
def zone(name: str) -> ZoneInfo | None:
    """None if there is no such zone."""
    if name != NO_PLACE and re.fullmatch(r"[\w+-]+(/[\w+-]+)*", name, re.ASCII):
        # `ZoneInfo(name)` prefers the system's data, unless the whole process is told otherwise.
        with suppress(OSError, ValueError), (PACKAGE / name).open("rb") as file:
            return ZoneInfo.from_file(file, name)
    return None


def suggestion(name: str) -> str:
    """The zone that an unknown name must mean, or an empty string.

    Similar names are no help: Ireland resembles Iceland, and CEST resembles EST.
    """
    typed = _plain(name)
    if typed == "utc":
        return "UTC"
    if any(map(str.isdigit, typed)):  # "Etc/GMT+2" is four hours from UTC+2
        return ""
    area, _, city = typed.rpartition("/")
    matches = [
        known
        for known in (zoneinfo.available_timezones() if area else ())
        if _plain(known) == typed
    ]
    for known in [] if matches else _cities():
        known_area, _, known_city = _plain(known).rpartition("/")
        is_mistyped = area == known_area and _is_slip(city, known_city)
        if is_mistyped or not area and "/" not in known_area and city == known_city:
            matches.append(known)
    return matches[0] if len(matches) == 1 else ""


def _plain(name: str) -> str:
    return re.sub(r"[ _-]", "", name.lower())


def _cities() -> list[str]:
    """The zones that are named after a city, unlike Brazil/West or US/Central."""
    lines = (PACKAGE / "zone.tab").read_text(encoding="utf-8").splitlines()
    return [line.split("\t")[2] for line in lines if not line.startswith("#")]


def _is_slip(typed: str, city: str) -> bool:
    """Whether one letter is missing or doubled, or two are swapped."""
    return len(city) >= MIN_MISTYPED and any(
        typed in (
            city[:at] + city[at + 1 :],
            city[: at + 1] + city[at:],
            city[:at] + city[at : at + 2][::-1] + city[at + 2 :],
        )
        for at in range(1, len(city))
    )  # fmt: skip
