"""What a reading (reading.py) keeps in the store.

The key `readings/NAME` holds the JSON list [number, board, nonce, the value's age in seconds when
it was written]. It has no time to live, because the code for that would take 3 KB of the store.

A declaration is the row (name, unit, min, max, max_age_s). Each board's rows are in pages at
`_readings/BOARD/PAGE`, like those of settings (rules.py). sensors.py describes `_sensors/NAME`.
"""

PREFIX = b"readings/"
PAGES = b"_readings/"
SENSORS = b"_sensors/"
NAME, UNIT, MIN, MAX, MAX_AGE_S = 0, 1, 2, 3, 4
