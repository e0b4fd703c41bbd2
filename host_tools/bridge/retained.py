"""Keeps a cluster's retained messages at the broker as they should be."""

from collections.abc import Callable, Mapping

from host_tools.bridge import discovery
from host_tools.bridge.topics import Topics


class Retained:
    """Knows what the broker retains, and publishes only the differences.

    So it also removes what an earlier configuration has left, and repairs what others overwrite.
    """

    def __init__(self, topics: Topics, publish: Callable[[str, bytes], None]) -> None:
        self._topics = topics
        self._publish = publish
        self._known: dict[str, bytes] = {}

    def topics(self) -> list[str]:
        return list(self._known)

    def note(self, topic: str, payload: bytes) -> None:
        """The broker has this now. It retains no empty payload."""
        if payload:
            self._known[topic] = payload
        else:
            self._known.pop(topic, None)

    def set(self, topic: str, payload: bytes, again: bool = False) -> None:
        """again: also if the broker has it. An empty payload is always sent."""
        old = self._known.get(topic)
        if old == payload and not again:
            return
        if old and payload and self._topics.is_config(topic):
            if removals := discovery.with_removals(old, payload):
                self._publish(topic, removals)
        self._publish(topic, payload)
        self.note(topic, payload)

    def set_all(self, wanted: Mapping[str, bytes | None], again: bool = False) -> None:
        """Publish these in order, and delete all others. None leaves a topic as it is."""
        for topic, payload in wanted.items():
            if payload is not None:
                self.set(topic, payload, again)
        # Descriptions go first, or Home Assistant would show the empty states.
        for topic in sorted(self._known.keys() - wanted, key=self._topics.is_config, reverse=True):
            self.set(topic, b"")
