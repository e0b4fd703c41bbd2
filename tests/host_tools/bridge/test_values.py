"""Values between the store and Home Assistant."""

import pytest

from host_tools.bridge.values import to_state, to_stored
from host_tools.config.bridge_settings import Entity

SWITCH = Entity("k", "switch", "")
WHOLE = Entity("k", "number", "", min=-10, max=1000, step=5)
TENTHS = Entity("k", "number", "", min=0, max=1, step=0.1)
CELSIUS = Entity("k", "number", "", min=5, max=30.3, step=0.5)
SELECT = Entity("k", "select", "", options=("eco", "1"))
TEXT = Entity("k", "text", "")
SENSOR = Entity("k", "sensor", "")
MEASURED = Entity("k", "sensor", "", unit="%")


@pytest.mark.parametrize(
    ("entity", "stored", "state"),
    [
        (SWITCH, b"true", b"ON"),
        (SWITCH, b"0", b"OFF"),
        (Entity("k", "binary_sensor", ""), b"true", b"ON"),
        (SWITCH, b"null", b"None"),
        (WHOLE, b" 7\n", b"7"),
        (SELECT, b'"eco"', b"eco"),
        (SELECT, b"eco", b"eco"),
        (TEXT, None, b"unknown"),
        (TEXT, b'"\\u00e9\\ud800"', "é?".encode()),
        (TEXT, b"012", b"012"),
        (SENSOR, b'{"a": [1]}', b'{"a": [1]}'),
        (MEASURED, b"1e3", b"1000.0"),
    ],
)
def test_a_value_is_shown_as_an_app_reads_it(entity, stored, state):
    assert to_state(entity, stored) == state


@pytest.mark.parametrize(
    ("entity", "stored"),
    [
        (SWITCH, b"off"),  # an app would take it for true
        (SWITCH, b"[]"),
        (WHOLE, b"1001"),
        (WHOLE, b"true"),
        (WHOLE, b'"5"'),
        (SELECT, b"boost"),
        (TEXT, b"\xff"),
        (SENSOR, b"x" * 256),
        (Entity("k", "sensor", "", state_class="total"), b"many"),
        (MEASURED, b"1e999"),
        (MEASURED, b"9" * 1000),
        (MEASURED, b"-Infinity"),
        (MEASURED, b"NaN"),
    ],
)
def test_a_value_that_does_not_fit_is_not_shown(entity, stored):
    with pytest.raises(ValueError, match="it must"):
        to_state(entity, stored)


@pytest.mark.parametrize(
    ("entity", "command", "stored"),
    [
        (SWITCH, b"OFF", b"false"),
        (WHOLE, b"100.0", b"100"),
        (WHOLE, b"-10", b"-10"),
        (WHOLE, b"7", b"5"),
        (CELSIUS, b"22.22222222222222", b"22"),
        (CELSIUS, b"4.999999999999998", b"5"),
        (CELSIUS, b"30.45", b"30"),
        (TENTHS, b"0.30000000000000004", b"0.3"),
        (SELECT, b"1", b'"1"'),
        (TEXT, '"🌡\n'.encode(), '"\\"🌡\\n"'.encode()),
    ],
)
def test_a_command_is_stored_as_an_app_writes_it(entity, command, stored):
    assert to_stored(entity, command) == stored


@pytest.mark.parametrize(
    ("entity", "command"),
    [
        (SWITCH, b""),
        (WHOLE, b"-15"),
        (WHOLE, b"inf"),
        (WHOLE, b""),
        (SELECT, b"ECO"),
        (TEXT, b"x" * 256),
        (TEXT, b"\1" * 255),
    ],
)
def test_a_command_that_does_not_fit_is_refused(entity, command):
    with pytest.raises(ValueError, match="it must"):
        to_stored(entity, command)
