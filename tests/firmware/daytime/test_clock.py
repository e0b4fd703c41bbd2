"""Tables of what a clock makes of its readings, and of the key that passes the time on."""

import pytest

from raft.app.daytime import clock
from raft.app.daytime.clock import ASKED, CONFIRMED, OFFERED, packed
from raft.app.daytime.readings import seconds_of, settle
from tests.firmware.daytime.bench import START, Bench


@pytest.fixture
def bench(monkeypatch):
    return Bench(monkeypatch)


def play(bench, script):
    """`app:5` is a reading that is 5 s ahead, `=app:5` the same from another board, `60` a wait,
    and `outage:60` the news that the cluster last had a time that long ago."""
    for word in script.split():
        name, _, number = word.partition(":")
        if name.isdigit():
            bench.ms += 1000 * int(name)
        elif name == "outage":
            settle(bench.clock, bench.now() - int(number) if number else 0)
        else:
            (bench.adopt if name[0] == "=" else bench.read)(name.lstrip("="), int(number or 0))


def shown(bench):
    one = bench.clock
    flags = ["news"] * one.has_news + ["provisional"] * (not one.is_settled)
    doubt = ["{}/{}".format(*one.doubt)] if one.doubt else []
    return " ".join(filter(None, [str(bench.error()), one.source, *flags, *doubt]))


READINGS = {
    "app:-999999999 5 app:-1000000004": "None provisional",
    "app:2999999999": "None provisional",
    "app app": "0 app news provisional",
    "app sntp": "0 sntp news provisional",
    "app 5 app:900": "900 app news provisional",
    "sntp app:900": "None sntp news provisional app/sntp",
    "sntp 60 sntp:-60": "-60 sntp news provisional",
    "app outage": "0 app news",
    "app outage:-900": "None app news provisional app/before the outage",
    "app outage:-900 5 app:50": "None app news provisional app/before the outage",
    "app outage:-900 sntp": "0 sntp news provisional",
    "app 10 app outage:-900": "0 app news",
    "app 9 app 175 outage:-900": "0 app news",
    "app 10 app 5 app:50 outage:-900": "None app news provisional app/before the outage",
    "app outage 60 app:-60": "None stopped news app/a running clock",
    "app 60 app:-60 outage": "None stopped news provisional app/a running clock",
    "app outage 60 app:-60 sntp:900": "900 sntp news",
    "app 60 app outage 60 app:-60": "0 app news app/a running clock",
    "=app app:9 60 app:-51": "0 app app/a running clock",
    "=sntp app 60 app:-60": "0 sntp app/sntp",
    "=sntp app:50 app:50": "0 sntp",
    "=sntp app 60 sntp app:-60": "0 sntp app/sntp",
    "=sntp app:-999999999": "0 sntp",
    "sntp 5 sntp:900": "900 sntp news provisional",
    "app 200 app outage 3500 app:1": "0 app news",
    "=sntp 60 sntp": "0 sntp",
    "=sntp 3600 sntp": "0 sntp news",
    "=app sntp": "0 sntp news",
    "=app app 60 app": "0 app",
    "=app app:50 60 app:50": "50 app news",
    "=app app:900 60 app:900": "0 app app/app",
    "=app app:900 7201 app:900": "900 app news",
    "=app app 5 app:900 60 app:900": "900 app news",
    "=app app =app:900 60 app": "900 app app/app",
    "=sntp app:900 sntp:50": "50 sntp news app/sntp",
    "=sntp app:900 =sntp:900": "900 sntp",
    "=app sntp:900 =sntp": "0 sntp",
    "sntp:900 =app": "0 app sntp/app",
    "sntp:50 =app": "50 sntp news",
}


@pytest.mark.parametrize("script", READINGS)
def test_readings(bench, script):
    play(bench, script)
    assert shown(bench) == READINGS[script]


@pytest.mark.parametrize(
    "script, has_server, is_known",
    [("app outage:30000", 1, 0), ("app outage:30000", 0, 1), ("sntp outage:30000", 1, 1),
     ("app outage:20000", 1, 1), ("240 app outage:30000", 1, 1)],
)  # fmt: skip
def test_a_chip_waits_for_the_server_after_a_long_outage(monkeypatch, script, has_server, is_known):
    bench = Bench(monkeypatch, **{"server": ("127.0.0.1", 123)} if has_server else {})
    play(bench, script)
    assert bool(bench.clock.in_zone()) == is_known and ("sntp" in bench.tasks) == has_server


def test_only_changes_are_reported(bench):
    play(bench, "=sntp =sntp =sntp:5 app:905 5 app:905")
    bench.poll()
    steps = [(event, fields["step_s"]) for event, fields in bench.said]
    assert steps == [("clock_set", 0), ("clock_set", 5), ("clock_doubted", 900)]
    assert bench.about == {
        "clock": [START + 10, START + 5, "sntp"],
        "doubted": ["app", "sntp", 900],
    }
    assert clock.clock_of(bench) is bench.clock and bench.clock.in_zone()[:3] == (2027, 1, 15)


@pytest.mark.parametrize("script", ["", "app", "=stopped"])
def test_the_status_has_no_time_that_is_unsure(bench, script):
    bench.value = packed(CONFIRMED, START, START, "sntp")
    bench.poll()
    play(bench, script)
    bench.poll()
    assert bench.about == {"clock": None}


def test_the_first_time_of_a_cluster_holds_at_once(bench):
    bench.poll()
    assert not bench.read("app", -START) and not bench.clock.is_settled
    assert bench.read("app") and bench.clock.is_settled


def test_dates_and_stored_values_are_checked():
    assert seconds_of(START + 0.5) == seconds_of((2027, 1, 15, 8, 0, 0)) == START
    assert seconds_of((2027, 2, 30, 8, 0, 0)) == 0
    with pytest.raises(ValueError, match="give"):
        seconds_of((2027, 1, 15, 4, 8, 0, 0, 0))
    for value in None, b"[1, 2, 3, 4]", packed(1, 2, 3, "") + b" ":
        assert clock.unpacked(value)[0] is None


def hear(bench, state, utc=START, set_at=START, source="sntp"):
    bench.value = packed(state, utc, set_at, source)
    bench.poll()


@pytest.mark.parametrize(
    "first, gap_ms, second, utc, is_taken",
    [(OFFERED, 0, CONFIRMED, START, True), (OFFERED, 2000, CONFIRMED, START, False),
     (OFFERED, None, CONFIRMED, START, False), (OFFERED, 0, CONFIRMED, START + 1, False),
     (OFFERED, 0, ASKED, START, False), (ASKED, 0, CONFIRMED, START, False)],
)  # fmt: skip
def test_only_an_offer_that_was_seen_to_appear_is_taken(
    bench, first, gap_ms, second, utc, is_taken
):
    bench.poll(gap_ms is not None)
    bench.ms += gap_ms or 0
    bench.clock.pass_unticked(0)
    hear(bench, first)
    bench.poll(2)
    bench.clock.pass_unticked(7000)
    hear(bench, second, utc)
    assert bench.error() == (7 if is_taken else None)


@pytest.mark.parametrize(
    "script, source, expected",
    [("sntp:90 outage", "computer", "90 sntp news"), ("sntp:90 outage", "raftctl", "0 raftctl"),
     ("sntp:90 outage", "sntp", "90 sntp news"), ("app:90 outage", "sntp", "0 sntp"),
     ("app:90 outage", "computer", "90 app news"), ("sntp:1 outage", "computer", "0 computer"),
     ("app:90", "computer", "0 computer"), ("app:-1", "app", "0 app"), ("=app:-1", "app", "-1 app"),
     ("=app:-1", "sntp", "0 sntp"), ("=app:-1 drift", "app", "0 app")],
)  # fmt: skip
def test_an_offer_meets_the_own_time(bench, script, source, expected):
    bench.is_refusing = True
    hear(bench, ASKED)
    play(bench, script.removesuffix("drift"))
    bench.clock.pass_unticked(9000 * ("drift" in script))
    hear(bench, OFFERED, source=source)
    hear(bench, CONFIRMED, source=source)
    assert shown(bench) == expected


OFFER = [OFFERED, CONFIRMED]


@pytest.mark.parametrize(
    "script, state, set_at, polls, writes",
    [("", None, 0, 40, [ASKED]), ("", CONFIRMED, START, 1, [ASKED]), ("", OFFERED, START, 6, []),
     ("", OFFERED, START, 7, [ASKED]), ("=app", CONFIRMED, START, 20, []),
     ("=app", CONFIRMED, 5, 1, [ASKED]), ("=app", ASKED, START, 1, OFFER),
     ("=app", ASKED, 5, 6, []),
     ("=app", ASKED, 5, 7, OFFER), ("app", None, 0, 20, OFFER), ("app", ASKED, START, 8, []),
     ("app", ASKED, START, 9, OFFER), ("app", CONFIRMED, START, 1, [ASKED])],
)  # fmt: skip
def test_what_a_board_writes(bench, script, state, set_at, polls, writes):
    play(bench, script)
    bench.value = None if state is None else packed(state, START, set_at, "app")
    bench.poll(polls)
    assert bench.writes == writes


@pytest.mark.parametrize("is_refusing, count", [(False, 1), (True, 12)])
def test_a_request_is_repeated_soon_only_if_it_was_not_written(bench, is_refusing, count):
    bench.read("app")
    bench.is_refusing = is_refusing
    for _ in range(12):
        hear(bench, CONFIRMED)
    assert bench.writes == [ASKED] * count and not bench.clock.is_settled


@pytest.mark.parametrize("trouble", ["slow", "refused", "corrected", "replaced"])
def test_an_offer_that_goes_wrong_stays_news(bench, trouble):
    play(bench, "=sntp sntp:5 app:900")
    bench.write_ms, bench.is_refusing = 1000 * (trouble == "slow"), trouble == "refused"
    if trouble == "corrected":
        bench.on_sleep = lambda: bench.read("sntp", 50)
    elif trouble == "replaced":
        bench.on_sleep = lambda: setattr(bench, "value", b"other")
    bench.poll()
    assert bench.writes == OFFER[: 1 + (trouble == "replaced")]
    assert bench.clock.has_news and bench.clock.doubt
