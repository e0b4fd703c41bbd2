"""Looks names up beside all else: it may take seconds to learn that a name server is silent.

In a thread, for that is all that waits then: MicroPython's ESP32 port lets go of its lock while
lwIP asks (ports/esp32/modsocket.c). One at a time, as its stack takes 5 KB of what the radio has.
Loaded when a host is a name.
"""

from raft.wire.udp import host_of, resolve

try:
    from _thread import start_new_thread
except ImportError:  # all has to wait then; every MicroPython for the ESP32 has threads

    def start_new_thread(*how, **more):
        how[0](*how[1])


_started: list = []  # the Names whose thread may still run


def give_up() -> bool:
    """Start no further look-up of those that threads have been given. Returns whether one runs."""
    for names in _started:
        names.batch.clear()
    return any([names.is_busy for names in _started])


class Names:
    """Those that nodes were looked for by, and where they pointed last."""

    def __init__(self):
        self._known = {}  # name -> [name, its IP address, or None]
        self._wanted = []  # of these, what is to be looked up next
        self.batch = []  # what its thread was given
        self.is_busy = False

    def find(self, name):
        """Its IP address (str), None if it isn't known yet; `go_on` looks it up, again or not."""
        known = self._known.setdefault(name, [name, None])
        if known not in self._wanted:
            self._wanted.append(known)
        return known[1]

    def go_on(self, first):
        """Look up what is wanted, unless that is under way.

        first: a number. With another one at each node, no name that takes long is the first of all.
        """
        if self.is_busy or not self._wanted:
            return
        at = first % len(self._wanted)
        self.batch = self._wanted[at:] + self._wanted[:at]
        self._wanted = []
        _started[:] = [names for names in _started if names.is_busy] + [self]
        self.is_busy = True
        try:
            start_new_thread(self._look_up, (self.batch,))
        except Exception:  # there is no memory for another one now
            self.is_busy = False

    def _look_up(self, wanted):
        # Some MicroPythons run threads at the same time: it changes nothing but what is there.
        for known in wanted:
            try:
                known[1] = host_of(resolve(known[0], 0))
            except Exception:  # whatever it is, it's one name's: it may be known again later
                continue
        self.is_busy = False
