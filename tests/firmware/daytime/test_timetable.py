"""Timetables under each interpreter. tests/host_tools/config/test_timezones.py has all zones."""

from raft.app.daytime.spelling import parse
from raft.app.daytime.timetable import local_time, next_time
from tests.support.portable.asserts import raises

PORTABLE = True

BERLIN = [60, 120, 34620, 4380, 342780, 4380]
NEW_YEAR_2040 = 2208988800  # beyond 31 bits, and beyond a small integer since either epoch


def test_spellings_of_a_time_are_read_alike():
    for at in "6:00", "06:00", " 06:00:00 ", ["6:00"], ("06:00:00",):
        assert parse(at, None) == ([21600], 127)
    assert parse("23:59:59, 0:08", None)[0] == [480, 86399]


def test_times_may_have_am_or_pm():
    assert parse("6:00 AM, 6:30pm, 7 pm, 11:59:59 PM") == parse("6:00, 18:30, 19:00, 23:59:59")
    assert parse(["12:10 am", "12:10 pm"]) == parse("0:10, 12:10")


def test_days_may_be_spelled_out():
    assert parse("6:00", "Monday, tues, thursday-Saturday")[1] == 0b0111011
    assert parse("6:00", "weekdays")[1] == 0b0011111
    assert parse("6:00", "Weekends")[1] == parse("6:00", "weekend")[1] == 0b1100000


def test_days_are_lists_and_ranges():
    assert parse("6:00", "Mon, thu")[1] == parse("6:00", ["mon", "thu"])[1] == 0b0001001
    assert parse("6:00", "mon-fri")[1] == 0b0011111
    assert parse("6:00", "sat - mon,wed")[1] == 0b1100101


def test_bad_times_are_refused_with_a_short_message():
    texts = "|6|6:0|:00|24:00|6:60|6:00:60|6.00|-6:00|6:+1|6:00,|6:00:00:00|\u0666:00"
    texts += "|pm|0:30 am|13:00 pm|6:00 xm|6:00 am pm"
    for bad in texts.split("|"), [None, 6, True, [], [["6:00"]], ["6:00"] * 25, "x" * 999]:
        for at in bad:
            assert len(str(raises(ValueError, parse, at, None))) < 100


def test_bad_days_are_refused():
    for days in (
        "",
        "mo",
        "n t",
        "mon tue",
        "mon-",
        "mon-wed-fri",
        "daily",
        "month",
        "weekdays-sun",
        1,
        [],
    ):
        raises(ValueError, parse, "6:00", days)


def test_local_time_is_independent_of_the_epoch():
    assert local_time(None, 0) == (1970, 1, 1, 0, 0, 0, 3)
    assert local_time([-210], NEW_YEAR_2040 + 1) == (2039, 12, 31, 20, 30, 1, 5)
    assert local_time(BERLIN, NEW_YEAR_2040 + 59 * 86400) == (2040, 2, 29, 1, 0, 0, 2)


def test_a_year_has_one_run_a_day_in_the_hour_that_changes():
    plan, utc, unusual = parse("2:30", None), NEW_YEAR_2040 + 5400, []
    for _ in range(366):
        before, utc = utc, next_time(plan, BERLIN, utc)
        if utc - before != 86400 or local_time(BERLIN, utc)[3] != 2:
            unusual.append((local_time(BERLIN, utc)[1:4], (utc - before) // 3600))

    assert unusual == [((3, 25, 3), 24), ((3, 26, 2), 23), ((10, 29, 2), 25)]


def test_days_that_are_not_listed_are_passed_over():
    assert next_time(parse("6:00", "sat"), None, 0) == (2 * 24 + 6) * 3600  # from a Thursday
