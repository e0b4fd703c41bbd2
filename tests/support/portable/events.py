"""A node's events for tests that want them as values, or not at all. Portable."""

from raft.node.events import Events


class Calls(Events):
    """Calls `on_event(what, **fields)` in place of writing a line."""

    def __init__(self, on_event=None):
        super().__init__(0)
        self._on_event = on_event

    def __call__(self, what, **fields):
        if self._on_event:
            self._on_event(what, **fields)
