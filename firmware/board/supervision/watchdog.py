"""The watchdog: it resets a board whose node stands still."""

import machine

# Until the node takes part, for what stands still meanwhile: a program that is loaded, names that
# are looked up, 5 s each, and a full flash that is read.
START_MS = 60000


class Watchdog:
    """Bites when there is no node within START_MS, or its clock hasn't run for `timeout_ms`.

    node: None until it is open; meanwhile it is enough that the board's tasks run.
    """

    NAME = "watchdog"
    EVERY = 4  # steps: half a second

    def __init__(self, timeout_ms):
        self.node = None
        self._seen_ticks = 0
        self._timeout_ms = timeout_ms
        self._dog = machine.WDT(timeout=START_MS)

    def step(self):
        """Feed it if all is well."""
        if self.node is None:
            self._dog.feed()
        elif self._timeout_ms:
            self._dog = machine.WDT(timeout=self._timeout_ms)
            self._timeout_ms = 0
        elif self.node.tick_count != self._seen_ticks:
            self._seen_ticks = self.node.tick_count
            self._dog.feed()
