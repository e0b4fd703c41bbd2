"""Declarations, typed values and stored ones mean the same under every interpreter."""

from raft.app.data.shared import decoded
from raft.app.settings.entry import entered, stored
from raft.app.settings.form import row_of
from raft.app.settings.rules import fitting

PORTABLE = True

WHOLE = row_of("n", 30, 1, 600, "s")
FRACTION = row_of("n", 21, -5, 30.5)
LARGE = row_of("n", 0)
SWITCH = row_of("n", True)
CHOICE = row_of("n", "eco", None, None, None, ["eco", "Comfort", "05"])
STEPS = row_of("n", 1, None, None, None, (1, 5))
TIME = row_of("n", "6:00")
TIMES = row_of("n", "06:00, 18:00")
DAYS = row_of("n", "mon-fri")
TEXT = row_of("n", "", None, 5)


def refusal(function, *args):
    try:
        function(*args)
    except ValueError as e:
        return str(e)
    raise AssertionError(args)


def test_what_people_type_is_read_by_the_type():
    for row, typed, value in (
        (WHOLE, b"05", b"5"), (WHOLE, b" +600.0\n", b"600"), (WHOLE, b'"010"', b"10"),
        (WHOLE, 5.0, b"5"), (FRACTION, b"-.5", b"-0.5"), (FRACTION, b"7", b"7.0"),
        (LARGE, b"999999999", b"999999999"), (SWITCH, b"False", b"false"),
        (SWITCH, b"off", b"false"), (SWITCH, "ON", b"true"), (SWITCH, b"0", b"false"),
        (CHOICE, b"comfort", b'"Comfort"'), (CHOICE, b"05", b'"05"'), (STEPS, b"05", b"5"),
        (TIME, b"7:30", b'"07:30"'), (TIME, b'"23:59:59"', b'"23:59:59"'), (TEXT, b"12", b'"12"'),
        (TIME, b"7:30 PM", b'"19:30"'), (TIMES, b"8:09, 6 pm", b'"8:09, 6 pm"'),
        (DAYS, b"Sat", b'"Sat"'), (row_of("n", "sun"), b"rain", b'"rain"'),
        (TEXT, b"", b'""'), (TEXT, 'a"\\\u00fc', '"a\\"\\\\\u00fc"'.encode()),
    ):  # fmt: skip
        assert stored(entered(row, typed)) == value, (typed, stored(entered(row, typed)))
        assert stored(fitting(row, decoded(value))) == stored(entered(row, value)) == value


def test_what_is_ambiguous_or_out_of_range_is_refused():
    for row, values in (
        (WHOLE, (b"0", b"601", b"2.5", b"1.000", b"30s", b"", b"true", True, None)),
        (WHOLE, (b"\xff", b"--5", b"5-1", b"5.0.0", b"9" * 900, b'"', b'"\\"', [5])),
        (FRACTION, (b"21,5", b"nan", b"inf", b"1e999", b".", b"-", b"1e", b"30.6", b"0x10")),
        (SWITCH, (b"", b"2", b"of", b"null", None)),
        (CHOICE, (b"ec", b"5", b"")),
        (STEPS, (b"2", True)),
        (TIME, (b"7", b"7.30", b"7:3", b"24:00", b"7:60", b"13:30 pm", b"07:30:60", b"07:30:001")),
        (TIMES, (b"06:00, 18.30", b"", b"06:00,", b"mon", 6)),
        (DAYS, (b"mo-fr", b"", b"06:00")),
        (TEXT, (b"123456", b"a\nb", 12)),
    ):  # fmt: skip
        for value in values:
            assert "settings/n must be" in refusal(entered, row, value)
    assert "a whole number from 1 to 600 s, not '0'" in refusal(entered, WHOLE, b"0")


def test_a_stored_value_is_never_guessed_at():
    for row, value in (
        (WHOLE, b"05"),
        (WHOLE, b'"5"'),
        (SWITCH, b"off"),
        (SWITCH, b"1"),
        (TEXT, b"1"),
    ):
        assert fitting(row, decoded(value)) is None


def test_a_bad_declaration_is_refused():
    for arguments in (
        ("", 1), ("a/b", 1), ("n" * 33, 1), (1, 1), ("n", None), ("n", 0, 1, 5), ("n", 1, 1, 1),
        ("n", 1, "0"), ("n", 1, 0, 10**10), ("n", True, 0, 1), ("n", "abc", None, 2),
        ("n", "", None, 256), ("n", 1, 0, 5, "u" * 17), ("n", "a", None, None, None, "abc"),
        ("n", "a", None, None, None, ("a", "A")), ("n", "c", None, None, None, ("a", "b")),
        ("n", 1, None, None, None, list(range(100))),
    ):  # fmt: skip
        assert "setting" in refusal(row_of, *arguments)
