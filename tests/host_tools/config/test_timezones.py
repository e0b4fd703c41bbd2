"""The table [clock], and the boards' calendar against zoneinfo."""

import json
import time
import zoneinfo
from datetime import datetime, timedelta
from itertools import pairwise

import pytest

from host_tools.config import app_settings, cluster, keys, timezones, zone_data
from host_tools.config.cluster import ClusterFileError
from raft import config
from raft.app.daytime import spelling, timetable
from tests.support.processes.clusters import KEYS, give_key

ZONES = [
    "Europe/Berlin", "America/New_York", "Australia/Sydney", "Asia/Kolkata", "Australia/Lord_Howe",
    "Europe/Dublin", "America/Santiago", "America/Nuuk", "Africa/Cairo", "Asia/Jerusalem",
    "Pacific/Chatham", "Antarctica/Troll", "Pacific/Kiritimati", "UTC",
]  # fmt: skip
CLIENT = '[[client]]\nid = 9\nmac = "02:00:00:00:00:09"\nboard = "esp32_generic"\n'


def load(folder, text):
    path = folder / "cluster.toml"
    return cluster.parse(path, cluster.on_desk(path, 1).to_toml() + text)


@pytest.mark.slow_variants
@pytest.mark.parametrize("name", ZONES)
@pytest.mark.parametrize(
    "at, days, weekdays",
    [
        ("02:15", None, range(7)),
        ("00:00,01:45,02:00,02:59:59,03:00,23:30", "thu-sun", (3, 4, 5, 6)),
        ("23:30", "sat", (5,)),
    ],
)
def test_runs_agree_with_zoneinfo_for_twelve_years(name, at, days, weekdays):
    zone, rule, plan = zone_data.zone(name), timezones.rule(name), spelling.parse(at, days)
    dates = [datetime.now().date() + timedelta(days=n) for n in range(2, 12 * 366)]
    expected = {
        int(datetime.fromisoformat(f"{date} {clock}").replace(tzinfo=zone).timestamp())
        for date in dates
        if date.weekday() in weekdays
        for clock in at.split(",")
    }

    for before, utc in pairwise(sorted(expected)):
        assert timetable.next_time(plan, rule, before) == utc
        assert timetable.next_time(plan, rule, utc - 1) == utc
        assert timetable.local_time(rule, utc) == datetime.fromtimestamp(utc, zone).timetuple()[:7]


@pytest.mark.slow
def test_only_a_few_irregular_zones_are_refused():
    refused = {}
    for name in zoneinfo.available_timezones():
        try:
            timezones.rule(name)
        except ValueError as e:
            refused[name] = str(e)

    assert 'name a fixed offset, such as "Etc/GMT-' in refused["Asia/Gaza"]
    assert len(refused) < 20


def test_a_zone_is_refused_until_its_present_rule_begins(monkeypatch):
    monkeypatch.setattr(time, "time", lambda: datetime(2006, 6, 1).timestamp())

    with pytest.raises(ValueError, match=r'"Etc/GMT\+4" for UTC-4'):
        timezones.rule.__wrapped__("America/New_York")


def test_the_rule_is_the_same_on_any_day(monkeypatch):
    today, now = timezones.rule("Australia/Sydney"), time.time()
    for days in range(0, 4000, 190):
        monkeypatch.setattr(time, "time", lambda days=days: now + days * 86400)
        assert timezones.rule.__wrapped__("Australia/Sydney") == today


def test_nodes_and_client_boards_get_the_clock(tmp_path):
    give_key(tmp_path)
    loaded = load(tmp_path, f'{CLIENT}[clock]\ntimezone = "Asia/Kolkata"\nserver = "127.0.0.1"')
    own = json.loads(json.dumps(loaded.desk_config(1, KEYS)))

    assert config.checked(own)
    assert own["clock"] == {"zone": [330], "server": ["127.0.0.1", 123]}
    assert keys.client_board_config(loaded, loaded.clients[9])["clock"] == own["clock"]
    assert cluster.parse(loaded.path, loaded.to_toml()).clock == loaded.clock


def test_what_is_unset_is_absent(tmp_path):
    assert "clock" not in load(tmp_path, "[clock]").config(1, KEYS)
    assert load(tmp_path, '[clock]\nserver = "localhost:1123"').config(1, KEYS)["clock"] == {
        "server": ["localhost", 1123]
    }


@pytest.mark.parametrize(
    "text, advice",
    [
        ('timezone = "UTC"', r"belongs in the section \[clock\]"),
        ('[clock]\ntimezone = "berlin"', 'did you mean "Europe/Berlin"'),
        ("[clock]\ntimezone = 1", "give a string"),
        *(
            (f'[clock]\ntimezone = "{name}"', "IANA name")
            for name in ("GMT+2", "Europe", "../x", "localtime", "zone.tab", "Factory")
        ),
        *(
            (f'[clock]\nserver = "{server}"', "IPv4 address or name")
            for server in ("ntp://a", "a:0", "a:65536", "::1", "10.1", "auto", "0.0.0.0", "a b")
        ),
    ],
)
def test_mistakes_are_refused_with_section_and_advice(tmp_path, text, advice):
    with pytest.raises(ClusterFileError, match=rf"cluster.toml: \[.*{advice}"):
        load(tmp_path, text).clock.require_rule()


def test_an_app_gets_a_toml_time_as_text_and_may_have_its_own_timezone(tmp_path):
    app = load(tmp_path, '[app]\nname = "lock"\nstart = 06:00:00\ntimezone = 2').app

    assert app_settings.config(app)["app"] == {"name": "lock", "start": "06:00:00", "timezone": 2}


@pytest.mark.parametrize("name", ["Asia/Gaza", "Mars/Olympus"])
def test_a_zone_without_a_rule_loads_and_is_refused_for_boards(tmp_path, name):
    clock = load(tmp_path, f'[clock]\ntimezone = "{name}"').clock

    with pytest.raises(ClusterFileError, match=name):
        clock.require_rule()
    if zone := zone_data.zone(name):
        offset = timetable.offset_at(clock.zone, int(time.time()) // 60)
        assert timedelta(minutes=offset) == datetime.now(zone).utcoffset()


@pytest.mark.parametrize(
    "typed, meant",
    [
        ("new york", "America/New_York"), ("us/eastern", "US/Eastern"), ("utc", "UTC"),
        ("Europe/Berln", "Europe/Berlin"), ("Europe/Lodnon", "Europe/London"),
        *((typed, "") for typed in (
            "CEST", "est", "IST", "Ireland", "Portland", "Asia/Mumbai", "America/Rome", "Central",
            "America/London", "Cordoba", "West", "Austria", "etc/gmt+2", "",
        )),
    ],
)  # fmt: skip
def test_only_the_zone_that_was_meant_is_suggested(typed, meant):
    assert zone_data.suggestion(typed) == meant
