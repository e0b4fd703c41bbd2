"""The arguments of `Node.schedule`."""

from types import SimpleNamespace

import pytest

from raft.app.daytime import clock
from tests.firmware.schedules.bench import declared


@pytest.mark.parametrize(
    "arguments, reason",
    [
        ({"at": "6:00"}, "either"),
        ({"days": "mon"}, "either"),
        ({"every_s": 0}, "give seconds"),
        ({"every_s": "5"}, "give seconds"),
        ({"every_s": None, "at": "noonish"}, "noonish"),
        ({"resume": True, "ttl_s": 4}, "at least 5"),
        ({"name": "a" * 59}, "at most 58"),
        ({"late_s": 1.5}, "whole"),
        ({"late_s": -1}, "whole"),
        ({"ttl_s": "5"}, "whole"),
        ({"name": "lawn"}, "two schedules"),
        ({"name": "pump"}, "its own"),
        ({"lock": "lawn"}, "its own"),
    ],
)
def test_bad_arguments_are_refused(node, arguments, reason):
    declared(node, "lawn", lock="pump", ttl_s=2)

    with pytest.raises(ValueError, match=reason):
        declared(node, **arguments)


def test_settings_are_read_only_later(node, monkeypatch):
    node.time_of_day = SimpleNamespace(zone=None, is_settled=False, stepped_ms=0)
    monkeypatch.setattr(clock, "clock_of", lambda node: node.time_of_day)

    assert declared(node, every_s=None, at=pytest.fail, days=pytest.fail).timing.IS_DAILY
