"""Carries out what channels.py decides, for `link = "both"`. Loaded while that is needed.

Its messages are frames of the kind CHANNEL, with a body of two bytes: what, and a channel. They are
authenticated like all frames between nodes, and travel only by ESP-NOW.
"""

import struct

from board.radio.channels import (
    GO,
    HAND_OVER,
    JOINED,
    JOINING,
    LOOK,
    MOVE,
    MOVE_ALL,
    SEARCHING,
    SECOND,
    Channels,
)
from board.record import CHANNEL_KEY
from raft.interpreter import sleep_ms
from raft.refusals import Refused
from raft.wire.messages import CHANNEL, HEADER_BYTES, MARK
from raft.wire.seal import SEAL_BYTES

BODY_END = HEADER_BYTES + 2
FRAME_BYTES = BODY_END + SEAL_BYTES
COPIES = 3  # of a MOVE to all: a board that misses it has to search
BEHIND = 16  # entries that a voter may lack, and still count towards the majority
POLL_MS = 50
CALM = 3 * SECOND  # steps on the access point, with a leader, until this module is unloaded


class Roaming:
    """Tunes the radio, and exchanges CHANNEL frames. `link` calls `step` every 125 ms."""

    def __init__(self, node, link, wifi) -> None:
        self._node = node
        self._link = link
        self._wifi = wifi
        self._channels = Channels(link.home, node.draw)
        self.tuned = 0  # the channel that the radio was set to; 0 while it joins, or has joined
        self._saved = 0
        self._steps = self._waited = 0
        self._calm = 0  # steps in a row in which it had nothing to do

    async def await_turn(self) -> None:
        """An attempt to join has failed, or the link is lost: wait until the next one is due."""
        self._channels.lose()
        while self._channels.state != JOINING:
            await sleep_ms(POLL_MS)

    def step(self, joined: int) -> bool:
        """Returns True when it can be unloaded. joined: the access point's channel, or 0."""
        core, channels, greeter = self._node.core, self._channels, self._link.greeter
        is_led = core.leading or core.leader and core.silence_ms < core.election_low
        if joined and core.node not in core.members.ids:
            is_led = True  # it has no leader to look for
        # In a search all peers are asked at each step, and one that answers isn't asked any more.
        channels.step(joined, is_led, len(self._node.addresses) - len(greeter.asked))
        if channels.state <= JOINED:
            self.tuned = 0
        elif self.tuned != channels.channel:
            # Let the last frames leave, but not for long: a lost callback would keep one pending.
            self._waited += 1
            if not self._link.radio.pending() or self._waited > SECOND:
                self._waited = 0
                self._tune(channels.channel)
        if channels.state == SEARCHING:
            greeter.look()
        self._wifi.facts["channel"] = channels.channel
        self._steps = (self._steps + 1) % SECOND
        if is_led and not self._steps:
            self._request(channels.request())
            if self._saved != channels.home:
                self._saved = channels.home
                _save(self._link.nvs, channels.home)
        self._calm = self._calm + 1 if is_led and channels.state == JOINED else 0
        return self._calm > CALM

    def _tune(self, channel: int) -> None:
        try:
            self._wifi.wlan.disconnect()
            self._wifi.wlan.config(channel=channel)
        except (OSError, RuntimeError):
            return  # it is still leaving the access point, or the channel isn't allowed here
        self.tuned = channel
        self._link.greeter.look()

    def _request(self, what: int) -> None:
        core, channels = self._node.core, self._channels
        if core.leading:
            if what == LOOK and core.members.quorum == 1:  # the only voter needs nobody
                channels.obey(GO, channels.channel)
        elif what == LOOK or what and core.leader in self._link.indirect:
            self._send(core.leader, what, channels.found)

    def _send(self, peer: int, what: int, channel: int) -> None:
        codec, mac = self._node.codec, self._link.macs.get(peer)
        session = codec.sessions.get(peer)
        self._calm = 0
        if session and mac:
            struct.pack_into(
                "<BBBBHHBB", codec.buf, 0, MARK, CHANNEL, codec.node, peer, session.key_number,
                FRAME_BYTES, what, channel,
            )  # fmt: skip
            session.close(codec.buf, codec.view, BODY_END)
            self._link.radio.send(codec.view[:FRAME_BYTES], None, mac)

    def hear(self, frame) -> None:
        core, peer = self._node.core, frame[2]
        session = self._node.codec.sessions.get(peer)
        if len(frame) == FRAME_BYTES and session and session.open(frame, FRAME_BYTES):
            self._calm = 0
            what, channel = frame[HEADER_BYTES], frame[HEADER_BYTES + 1]
            if what < GO and core.leading:
                self._answer(core, peer, self._channels.answer(what, channel, _spares(core, peer)))
            elif what >= GO and peer == core.leader:
                self._channels.obey(what, channel)

    def _answer(self, core, peer: int, what: int) -> None:
        channel = self._channels.channel
        if what == MOVE_ALL:
            self._node.events("channel", channel=channel)
            for other in list(core.peers) * COPIES:
                self._send(other, MOVE, channel)
        elif what == HAND_OVER:
            try:
                core.transfer(peer)
            except Refused:
                pass  # it asks again
        elif what:
            self._send(peer, what, channel)


def _save(nvs, channel: int) -> None:
    """For the next start. NVS writes nothing if it has that value already."""
    try:
        nvs.set_i32(CHANNEL_KEY, channel)
        nvs.commit()
    except OSError:
        pass  # such as NVS that an app has filled: then it searches


def _spares(core, peer: int) -> bool:
    """Whether the leader has a majority without that peer."""
    votes = 1
    for other in core.peers.values():
        if other.votes and other.node != peer and other.is_fit():
            votes += other.match + BEHIND >= core.commit
    return votes >= core.members.quorum
