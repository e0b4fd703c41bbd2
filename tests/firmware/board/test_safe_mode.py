"""When a board goes to safe mode."""

import asyncio
import struct
import sys
import time

from tests.support.portable.board_folder import BoardFolder, stand_in, write

PORTABLE = True
LINKED = False  # it changes globals of board.safe_mode

FOLDER = BoardFolder()
machine = stand_in("machine")

from board.record import HAS_APP  # noqa: E402
from board.supervision import halt, safe_mode  # noqa: E402
from board.supervision.safe_mode import Lives, begin_life  # noqa: E402
from raft.interpreter import ticks_ms  # noqa: E402
from raft.refusals import StoreError  # noqa: E402

SECOND_MS = 1000
LONG_MS = safe_mode.WITHIN_MS
POWER_ON, BROWN_OUT = 0x1, 0xF  # as a chip's register has them


class Registers:
    """All have that value."""

    def __init__(self, value: int) -> None:
        self._value = value

    def __getitem__(self, address: int) -> int:
        return self._value


class Board:
    """Lives of a board whose power comes now."""

    def __init__(self) -> None:
        machine.RTC().memory(b"")
        self.lives = begin_life()

    def lives_on(self, ms: int) -> None:
        self.lives._life = 0
        self.lives._begun = ticks_ms() - ms
        self.lives.step()

    def crashes(self) -> None:
        self.lives.crashed(OSError())
        self.lives = begin_life()

    def is_reset(self, cause: int = machine.PWRON_RESET, register: int = POWER_ON) -> None:
        """Nothing on the board is told before. register: what the chip says; as a rule, a hand."""
        before = machine.reset_cause, machine.mem32
        machine.reset_cause, machine.mem32 = lambda: cause, Registers(register)
        try:
            self.lives = begin_life()
        finally:
            machine.reset_cause, machine.mem32 = before

    def is_bitten(self) -> None:
        self.is_reset(machine.WDT_RESET)


def is_loop(lives: Lives) -> bool:
    """Whether the board is to go to safe mode."""
    return lives.is_loop


def test_after_power_came_nothing_is_known() -> None:
    for garbage in (b"", bytes(16), b"raft", bytes(100)):
        machine.RTC().memory(garbage)

        lives = begin_life()

        assert (lives.cause, lives.crashes, is_loop(lives)) == (None, 0, False)


def test_a_watchdog_that_is_named_at_power_on_is_no_crash() -> None:
    board = Board()
    machine.RTC().memory(b"")

    board.is_bitten()

    assert (board.lives.cause, board.lives.facts["restarts"]) == (None, 0)


def test_three_crashes_within_a_minute_are_a_loop() -> None:
    board = Board()
    board.lives_on(LONG_MS)  # however long it has run before the first one
    loops = []

    for _ in range(4):
        board.crashes()
        loops.append((board.lives.cause, board.lives.crashes, is_loop(board.lives)))
        board.lives_on(20 * SECOND_MS)

    assert loops == [
        ("crash", 1, False), ("crash", 2, False), ("crash", 3, True), ("crash", 4, True),
    ]  # fmt: skip
    assert board.lives.crashes == 4


def test_three_crashes_in_more_than_a_minute_are_none() -> None:
    board = Board()

    for _ in range(10):
        board.crashes()
        assert not is_loop(board.lives)
        board.lives_on(LONG_MS // 2)


def test_a_long_life_between_them_parts_crashes() -> None:
    board = Board()
    board.crashes()
    board.crashes()
    board.lives_on(LONG_MS)
    board.crashes()
    assert not is_loop(board.lives)
    board.crashes()
    assert not is_loop(board.lives)

    board.crashes()

    assert is_loop(board.lives)
    assert board.lives.crashes == 5


def test_safe_mode_only_follows_a_life_without_the_app() -> None:
    board = Board()
    for _ in range(5):
        board.lives.record[HAS_APP] = 1
        board.crashes()
        assert not is_loop(board.lives)

    board.crashes()

    assert is_loop(board.lives)


def test_damage_to_the_log_is_not_blamed_on_the_app() -> None:
    board = Board()
    for _ in range(safe_mode.CRASHES):
        board.lives.record[HAS_APP] = 1
        board.lives.crashed(StoreError("damaged"))
        board.lives = begin_life()

    assert is_loop(board.lives)


def test_safe_mode_after_crashes_ends_by_itself_after_pauses_that_grow() -> None:
    board, pauses = Board(), []
    watchdog, machine.WDT = machine.WDT, lambda timeout: pauses.append(timeout // SECOND_MS)
    try:
        for _ in range(8):
            board.crashes()
            if is_loop(board.lives):
                halt.enter("crashes", lambda what, **facts: None, {}, board.lives.crashes)
                board.is_bitten()
                assert (board.lives.cause, is_loop(board.lives)) == (None, False)
        halt.enter("button", lambda what, **facts: None, {})
    finally:
        machine.WDT = watchdog

    assert pauses == [60, 120, 240, 480, 900, 900]


def test_a_watchdog_that_bites_counts_as_a_crash() -> None:
    board = Board()
    board.crashes()
    board.is_bitten()
    assert (board.lives.cause, is_loop(board.lives)) == ("watchdog", False)

    board.is_bitten()

    assert (board.lives.crashes, is_loop(board.lives)) == (3, True)


def test_panics_and_brown_outs_count_as_crashes() -> None:
    for cause, register, name in (
        (machine.HARD_RESET, POWER_ON, "panic"),
        (machine.PWRON_RESET, BROWN_OUT, "brown_out"),
    ):
        board = Board()
        seen = []

        for _ in range(3):
            board.is_reset(cause, register)
            seen.append((board.lives.cause, board.lives.crashes, is_loop(board.lives)))

        assert seen == [(name, 1, False), (name, 2, False), (name, 3, True)]
        assert (
            safe_mode.CAUSES[machine.RTC().memory()[safe_mode.END + 1]] == name
        )  # for who asks at the REPL


def test_power_that_comes_is_none_whatever_has_reset_the_chip_before() -> None:
    for cause, register in (
        (machine.HARD_RESET, POWER_ON), (machine.PWRON_RESET, BROWN_OUT), (0, POWER_ON),
    ):  # fmt: skip
        board = Board()
        machine.RTC().memory(b"")

        board.is_reset(cause, register)

        assert board.lives.cause is None


def test_who_is_at_the_repl_may_reset_the_board() -> None:
    board = Board()
    board.crashes()
    halt.end_well()

    board.is_reset(machine.HARD_RESET)

    assert (board.lives.cause, board.lives.crashes) == (None, 0)
    assert board.lives.facts["restarts"] == 1


def test_a_reset_by_hand_ends_the_count() -> None:
    board = Board()
    for _ in range(3):
        board.crashes()
    assert is_loop(board.lives)

    board.is_reset()

    assert (board.lives.cause, board.lives.crashes, is_loop(board.lives)) == (None, 0, False)
    board.crashes()
    board.crashes()
    assert not is_loop(board.lives)


def test_restarts_and_failures_are_counted_for_as_long_as_there_is_power() -> None:
    board = Board()
    board.crashes()
    board.is_bitten()
    board.lives.task_failed()
    assert board.lives.task_failed() == 2

    board.is_reset()  # by hand: that ends the count in a row, and not this one
    board.crashes()

    assert board.lives.facts == {"restarts": 3, "failures": 2}
    assert board.lives.crashes == 1
    assert Board().lives.facts == {"restarts": 0, "failures": 0}


def test_a_crash_is_kept_whatever_else_is_kept_before() -> None:
    board = Board()
    board.lives_on(SECOND_MS)
    board.lives.task_failed()

    board.crashes()

    assert (board.lives.cause, board.lives.facts["failures"]) == ("crash", 1)


def test_a_life_is_kept_as_long_as_it_may_matter() -> None:
    board = Board()
    kept = []

    for _ in range(3):
        board.lives._begun -= LONG_MS * 2 // 3
        board.lives.step()
        kept.append(struct.unpack_from("<I", machine.RTC().memory(), safe_mode._LIFE)[0])

    assert 0 < kept[0] < LONG_MS <= kept[1] == kept[2]


def test_the_button_has_to_be_held() -> None:
    with FOLDER:
        assert not asyncio.run(halt.is_held(0))

        write("pin-0.low", b"")

        assert asyncio.run(halt.is_held(0))
        assert not asyncio.run(halt.is_held(9))


def test_safe_mode_switches_the_radio_off_and_says_why() -> None:
    network = stand_in("network")
    network.WLAN().active(True)
    told = []

    halt.enter("button", lambda what, **facts: told.append((what, facts)), {"led": 99})

    assert not network.WLAN().active()
    assert told == [("safe_mode", {"reason": "button"})]


def test_after_ctrl_c_a_thread_that_waits_for_the_network_is_brought_to_its_end() -> None:
    if sys.platform == "webassembly":  # it has no threads
        return
    from raft.app import worker

    network = stand_in("network")
    network.WLAN().active(True)
    network.WLAN().disconnect()
    network.WLAN().connect("home")

    def connect():
        while network.WLAN().chip.radio.wants_link:
            time.sleep(0.01)

    async def main():
        task = asyncio.create_task(worker.call(connect, ()))
        while not worker.is_running():
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.sleep(0)

    asyncio.run(main())

    halt.end_thread()

    assert not worker.is_running()


def test_after_ctrl_c_the_prompt_waits_for_a_look_up() -> None:
    if sys.platform == "webassembly":  # it has no threads
        return
    from raft.wire.resolver import Names

    class Unanswered(Names):
        def _look_up(self, wanted):
            while wanted:
                time.sleep(0.01)
            self.is_busy = False

    names = Unanswered()
    names.find("time.invalid")
    names.go_on(0)

    halt.end_thread()

    assert not names.is_busy
