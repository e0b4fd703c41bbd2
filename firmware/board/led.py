"""One LED that tells the state of a board at a glance."""

import machine

from raft.consensus.constants import FOLLOWER, LEADER

STEPS = 16  # in one turn of two seconds

# What is on in each step, from the highest bit on; and the colour, 0xRRGGBB, where there is one.
NO_NETWORK = 0b1111111100000000, 0x180000
SAFE_MODE = 0b1010100000000000, 0x100010
LEARNER = 0b1010000000000000, 0x0C0C0C
OUT = 0b1010101000000000, 0x180600
FOLLOWING = 0b1000000000000000, 0x001000
STANDING = 0b1010101010101010, 0x140A00  # a candidate before its pre-vote as well
LEADING = 0b1111111111111111, 0x000018


class Led:
    """Shows what `wifi` (None: there is none to join) and `node` (None: not yet) are up to.

    board: that key of raft-node.json, with the pin `led` and its kind: `plain`, `inverted` (it
    lights when its pin is low) or `rgb` (WS2812).
    """

    NAME = "led"
    EVERY = 1  # step
    trouble = None  # the pattern to show while the app, or a task, is left out (probation.py)

    def __init__(self, board, wifi=None):
        pin = machine.Pin(board["led"], machine.Pin.OUT)
        kind = board.get("led_kind", "plain")
        self.node = None
        self._wifi = wifi
        self._inverted = kind == "inverted"
        self._pin = pin
        self._pixel = None
        if kind == "rgb":
            from neopixel import NeoPixel

            self._pixel = NeoPixel(pin, 1)
        self._step = 0
        self._shown = None

    def step(self):
        self.show(self.state())

    def show(self, state):
        """Go on by STEP_MS in the pattern of a state."""
        bits, colour = state
        self._step = (self._step + 1) % STEPS
        is_on = bits >> (STEPS - 1 - self._step) & 1
        shown = colour if is_on else 0
        if shown == self._shown:
            return
        self._shown = shown
        if self._pixel:
            rgb = tuple(shown.to_bytes(3, "big"))
            self._pixel[0] = rgb  # type: ignore[index, unused-ignore] # the stubs of 1.22
            self._pixel.write()
        else:
            self._pin.value(not is_on if self._inverted else is_on)

    def state(self):
        if self.node is None or (self._wifi and not self._wifi.is_up):
            return NO_NETWORK
        core = self.node.core
        if core.is_out:
            return OUT
        if self.trouble:
            return self.trouble
        if core.role == LEADER:
            return LEADING
        if core.role_name() == "learner":
            return LEARNER
        return FOLLOWING if core.role == FOLLOWER else STANDING


def without_node(board: dict) -> Led:
    """For safe mode. That takes the place of a start, which would free the constructor."""
    return Led(board)
