"""One board's clock, with ticks and a store that the test controls."""

from raft.app.daytime import clock, sntp, sntp_query, timekeeper

START = 1_800_000_000
HOUR, DAY = 3600, 86400


def finish(coroutine):
    """Nothing on the bench really waits."""
    try:
        coroutine.send(None)
    except StopIteration as e:
        return e.value
    raise AssertionError("it waits")


class Bench:
    """Stands in for the node, its events and its client. writes: the states that it has written."""

    def __init__(self, monkeypatch, **config):
        self.ms = self.write_ms = 0
        self.clock_config, self.about, self.said, self.tasks, self.writes = config, {}, [], [], []
        self.events, self.time_of_day, self.value, self.is_refusing = self, None, None, False
        self.on_sleep = lambda: None
        for module in clock, sntp, sntp_query, timekeeper:
            monkeypatch.setattr(module, "ticks_ms", self.uptime, raising=False)
            monkeypatch.setattr(module, "ticks_diff", int.__sub__, raising=False)
            monkeypatch.setattr(module, "sleep_ms", self.sleep_ms, raising=False)
            monkeypatch.setattr(module, "draw", min, raising=False)
        monkeypatch.setattr(clock.requests, "cas", lambda key, old, new: (old, new))
        self.clock = clock.clock_of(self)

    def now(self):
        return START + self.ms // 1000

    def error(self):
        """The seconds by which the clock is ahead; None if it gives no time."""
        return self.clock.utc() and self.clock.utc() - self.now()

    def read(self, source, error=0):
        return self.clock.correct(1000 * (self.now() + error), source)

    def adopt(self, source, error=0):
        self.clock.adopt(1000 * (self.now() + error), self.now() + error, source)

    def poll(self, count=1):
        for _ in range(count):
            finish(self.clock._act(*finish(self.clock._read())))
            finish(self.clock._pause())

    # What the firmware calls

    def __call__(self, event, **fields):
        self.said.append((event, fields))

    def uptime(self):
        return self.ms

    def beside(self, name, *arguments):
        self.tasks.append(name)

    def client(self):
        return self

    async def sleep_ms(self, ms):
        self.ms += ms
        self.on_sleep()

    async def query(self, query):
        return b"\1" + self.value if self.value else b"\0"

    async def command(self, swap):
        self.ms += self.write_ms
        self.writes.append(clock.unpacked(swap[1])[0])
        if self.is_refusing or swap[0] != self.value:
            return b"\0"
        self.value = swap[1]
        return b"\1"
