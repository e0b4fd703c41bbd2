"""How much a job's effects amount to."""

from host_tools.dry_run.experiment.trace import Amount, Event, Kind, Subject, Trace

PIN, KEY = Subject(Kind.PIN, "pin 26"), Subject(Kind.KEY, "a change of the key 'a'")


def amounts(subject, events, times, **before):
    trace = Trace({subject: [Event(*event) for event in events]}, end_s=100)
    trace.before = dict.fromkeys([subject] * len(before), before.get("level"))
    return [*map(Amount(subject, trace.pulses(subject)).at, times)]


def test_a_pin_is_on_while_it_is_away_from_where_the_job_found_it():
    events = (10, 0), (15, 1), (90, 0)

    assert amounts(PIN, events, (5, 12, 50, 100), level=1) == [0, 2, 5, 15]


def test_a_pin_that_the_job_has_made_is_off_at_the_level_that_it_keeps_longest():
    assert amounts(PIN, [(0, 1), (10, 0), (15, 1)], [100]) == [5]


def test_a_board_without_power_keeps_nothing_on():
    assert amounts(PIN, [(10, 1), (15, None), (30, 1), (35, 0)], [100], level=0) == [10]


def test_writing_the_same_value_again_is_no_second_action():
    assert amounts(KEY, [(1, b"1"), (2, b"1"), (3, b"2")], (0, 2, 3)) == [0, 1, 2]
