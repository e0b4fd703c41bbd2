"""Which images have each format of the table in design/storage.md."""

import pytest

from tests.stored.images import RELEASES
from tests.support.runner import sample

FIRST, SECOND, THIRD = RELEASES[:3]


def span(first, last=RELEASES[-1]):
    return RELEASES[RELEASES.index(first) : RELEASES.index(last) + 1]


FORMATS = {
    "flash log 4": RELEASES,
    "state 1": (FIRST, SECOND),
    "state 2": (THIRD,),
    "state 3": ("0.2.0",),
    "state 4": span("0.3.0"),
    "founding 1": span("0.5.0"),
    "founding 2": ("0.6.0",),
    "journal 1": ("0.3.0",),
    "file layout 1": (FIRST, SECOND),
    "file layout 2": span(THIRD, "0.4.0"),
    "file layout 3": ("0.5.0",),
    "file layout 4": span("0.6.0", "0.8.0"),
    "file layout 5": span("0.9.0"),
    "outputs 1": span("0.2.0"),
    "lock names 1": span("0.3.0"),
    "schedule record 1": span("0.3.0"),
    "schedule record 1, extended": span("0.4.0"),
    "run place 1": span("0.4.0"),
    "history 1": span("0.4.0"),
    "holds 1": span("0.5.0"),
    "holds 2": span("0.9.0"),
    "holds 3": span("0.10.0"),
    "last run 1": ("0.5.0",),
    "last run 2": span("0.6.0"),
    "time on 1": span("0.6.0"),
    "takeover 1": ("0.8.0",),
    "takeover 2": span("0.9.0"),
    "repair 1": span("0.9.0"),
    "declarations 1": ("0.4.0",),
    "declarations 2": span("0.5.0"),
    "readings 1": ("0.5.0",),
    "readings 2": span("0.6.0"),
    "sensors 1": span("0.7.0"),
    "kept time 1": span("0.4.0"),
    "log folder 1": ("0.4.0",),
    "log folder 2": span("0.5.0"),
    "log pointer 1": ("0.9.0",),
    "newest sector 1": ("0.6.0",),
    "newest sector 2": ("0.7.0",),
    "note 1": span("0.8.0"),
    "checkpoint 1": span(THIRD, "0.7.0"),
    "checkpoint 2": span("0.8.0"),
    "log size 1": span("0.5.0"),
    "export file 1": (THIRD,),
    "export file 2": span("0.2.0"),
}


def opens(*formats, is_costly=False):
    """Marks the test of these formats, and runs it with each `release` whose image has one.

    Of a costly test, `--sample` runs only the first release of each format.
    """
    count = 1 if is_costly and sample.is_on else None
    releases = {release for name in formats for release in FORMATS[name][:count]}
    return pytest.mark.parametrize("release", sorted(releases, key=RELEASES.index))


def has(release, *formats):
    return any(release in FORMATS[name] for name in formats)
