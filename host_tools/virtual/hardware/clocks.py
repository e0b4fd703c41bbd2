"""Timers, and the calendar that `machine.RTC`, `time` and `ntptime` share."""

import time

from host_tools.virtual.hardware.arguments import as_bytes, integer
from host_tools.virtual.hardware.chip import Alarm, Chip, Peripheral
from host_tools.virtual.wear import TIMER_STARTS

EPOCH_S = 946_684_800  # an ESP32 counts from 2000, the computer from 1970
ETIMEDOUT = 116
RTC_BYTES = 2048


class Timer(Peripheral):
    """Its callback runs between the steps of tasks, and during `time.sleep`."""

    ONE_SHOT, PERIODIC = 0, 1

    def __init__(self, id, **settings) -> None:
        if id not in self.chip.spec.timers and (self.chip.spec.is_board or id != -1):
            raise ValueError("invalid Timer number")
        self._key = id if id >= 0 else self
        if settings:
            self.init(**settings)

    def init(
        self, *, mode=PERIODIC, period=1000, freq=None, tick_hz=1000, callback=None, hard=None
    ) -> None:
        self.chip.check()
        if hard and self.chip.spec.is_board:
            raise ValueError("hard Timers are not implemented")
        ms = 1000 / freq if freq else self.chip.integer(period) * 1000 / tick_hz
        Alarm(self.chip, self._key, max(1, round(ms / self.chip.rate)), bool(mode), callback, self)
        if self._key in (0, 2):
            self.chip.timer_starts += 1
            if self.chip.timer_starts == TIMER_STARTS:
                self.chip.stop_clock()

    def deinit(self) -> None:
        self.chip.alarms.pop(self._key, None)

    def value(self) -> int:
        """The ms since it has begun, or has fired last."""
        alarm = self.chip.alarms.get(self._key)
        return alarm.period_ms - (alarm.due - self.chip.now()) if alarm else 0


class Calendar:
    """The functions of `time` that know the date. It is 2000-01-01 when the power comes."""

    def __init__(self, chip: Chip) -> None:
        self._chip = chip

    def seconds(self) -> float:
        return self._chip.real_time() + self._chip.circuit.clock_s

    def set(self, seconds: float) -> None:
        self._chip.check()
        self._chip.circuit.clock_s = seconds - self._chip.real_time()

    def time(self) -> int:
        return int(self.seconds())

    def time_ns(self) -> int:
        return int(self.seconds() * 1e6) * 1000

    def gmtime(self, secs=None) -> tuple:
        if isinstance(secs, float):
            integer(secs)
        return tuple(time.gmtime(EPOCH_S + (self.time() if secs is None else secs)))[:8]

    def functions(self) -> dict:
        return {
            "time": self.time, "time_ns": self.time_ns, "gmtime": self.gmtime,
            "localtime": self.gmtime, "mktime": self.mktime,
        }  # fmt: skip

    def mktime(self, fields) -> int:
        if len(fields) not in (8, 9):
            raise TypeError("mktime needs a tuple of length 8 or 9")
        return self.seconds_of(fields)

    def seconds_of(self, fields) -> int:
        year, month, day, hour, minute, second = [self._chip.integer(one) for one in fields[:6]]
        # With years that begin in March, the leap day is the last one.
        year, month = divmod(12 * year + month - 3, 12)
        days = 365 * year + year // 4 - year // 100 + year // 400 + (153 * month + 2) // 5 + day
        return (((days - 730_426) * 24 + hour) * 60 + minute) * 60 + second

    def from_network(self) -> int:
        """As `ntptime.time`."""
        if not self._chip.is_online():
            self._chip.sleep(1000)
            raise OSError(ETIMEDOUT)
        return int(self._chip.real_time())


class RTC(Peripheral):
    def __init__(self, id=0) -> None:
        self._calendar = Calendar(self.chip)

    def datetime(self, datetimetuple=None):
        calendar = self._calendar
        if datetimetuple is None:
            fields = calendar.gmtime()
            return fields[:3] + (fields[6],) + fields[3:6] + (int(calendar.seconds() % 1 * 1e6),)
        if len(datetimetuple) != 8:
            raise ValueError("requested length 8 but object has length %d" % len(datetimetuple))
        return calendar.set(
            calendar.seconds_of(tuple(datetimetuple[:3]) + tuple(datetimetuple[4:7]))
        )

    def init(self, datetime) -> None:
        """Unlike `datetime`, it takes no weekday."""
        self._calendar.set(self._calendar.seconds_of(datetime))

    def memory(self, data=None):
        if data is not None:
            data = as_bytes(data)
            if len(data) > RTC_BYTES:
                raise ValueError("buffer too long")
        return self.chip.rtc_memory(data)
