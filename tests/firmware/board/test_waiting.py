"""The LED of a board that has no stored values for its app."""

from types import SimpleNamespace

from tests.support.portable.board_folder import stand_in

stand_in("machine")

from board.app import waiting  # noqa: E402
from board.led import Led  # noqa: E402
from raft.wire.messages import MAX_NUMBER  # noqa: E402


def test_the_led_shows_the_wait_for_as_long_as_it_lasts() -> None:
    led = Led({"led": 2})
    led.node = node = SimpleNamespace(
        _needs_values=True, _started_with=MAX_NUMBER, stale_ms=lambda: MAX_NUMBER,
        core=SimpleNamespace(doubt=7, is_out=False), compaction=SimpleNamespace(restored=True),
    )  # fmt: skip
    tasks = SimpleNamespace(parts=[led])
    waiting.hold_app(tasks, node)

    tasks.parts[1].step()
    assert led.state() == waiting.PATTERN

    node._started_with = 7
    tasks.parts[1].step()
    assert led.trouble is None and tasks.parts == [led]
