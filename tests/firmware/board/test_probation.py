"""Which part of an app is blamed for a reset, and what the board then shows."""

from tests.support.portable.board_folder import stand_in

PORTABLE = True
LINKED = False  # it looks into the RTC's memory

machine = stand_in("machine")

from board import led  # noqa: E402
from board.app import probation  # noqa: E402
from board.record import HAS_APP, STRIKES  # noqa: E402
from board.supervision import halt, safe_mode, tasks  # noqa: E402

SETTINGS = {"id": 2, "nodes": {"1": {}, "2": {}, "10": {}}}


class Core:
    leading = None


class Node:
    core = Core()


class Board:
    """Its power comes now."""

    def __init__(self):
        machine.RTC().memory(b"")
        self.start(machine.PWRON_RESET)

    def start(self, cause):
        reset_cause, machine.reset_cause = machine.reset_cause, lambda: cause
        try:
            self.lives = safe_mode.begin_life()
        finally:
            machine.reset_cause = reset_cause
        self.tasks = tasks.Tasks(None, self.lives)
        self.tasks.node = Node()
        self.led = led.Led({"led": 2})
        self.tasks.parts.append(self.led)
        is_suspect = self.lives.record[STRIKES]
        self.runs_app = not is_suspect or probation.begin(self.tasks, self.tell, SETTINGS)
        self.lives.record[HAS_APP] = self.runs_app
        self.lives.note_running(b"")

    def tell(self, what, **facts):
        self.told = what

    def hangs_in(self, mark):
        self.lives.note_running(mark.encode())
        self.start(machine.WDT_RESET)
        facts = self.lives.facts
        return facts.get("blamed"), facts.get("left_out"), facts.get("retry_s")

    def runs(self, seconds):
        for _ in range(seconds):
            self.tasks.probation.step()


def test_the_task_is_left_out_at_its_second_strike_and_the_app_if_that_does_not_help():
    board = Board()

    assert board.hangs_in("+pump") == ("pump", None, None)
    assert board.hangs_in("+pump") == ("pump", "task", 90) and board.runs_app
    assert board.hangs_in("+pump") == ("pump", "task", 120)
    assert board.hangs_in("+fan") == ("fan", "app", 240) and not board.runs_app


def test_the_app_is_left_out_if_no_task_is_known_or_it_is_one_of_its_own():
    for mark, name in ("", "app"), ("-main", "main"):
        board = Board()
        board.hangs_in(mark)

        assert board.hangs_in(mark) == (name, "app", 90)


def test_a_long_name_is_cut_between_characters_and_its_task_is_still_found():
    board, mark = Board(), "+a" + "ü" * 30
    board.hangs_in(mark)

    assert board.hangs_in(mark)[0] == "a" + "ü" * 9
    assert board.tasks.probation.guard(mark, len, False) is not len
    assert board.tasks.probation.guard("+a", len, False) is len


def test_strikes_outlive_the_restart_for_a_retry_and_no_reset_by_hand():
    board = Board()
    board.hangs_in("")
    board.hangs_in("")

    halt.end_well(safe_mode.RETRY)
    board.start(machine.HARD_RESET)

    assert board.runs_app and board.told == "retry"
    assert board.hangs_in("") == ("app", "app", 120)
    board.start(machine.PWRON_RESET)
    assert board.runs_app and "blamed" not in board.lives.facts


def test_strikes_are_forgotten_when_the_suspect_has_run_for_long_or_never_can():
    for mark, seconds in ("", probation.WELL_S), ("+lead", probation.EXPIRY_S):
        board = Board()
        board.hangs_in(mark)
        board.runs(seconds - 1)
        assert "blamed" in board.lives.facts

        board.runs(1)

        assert board.told == "forgiven" and "blamed" not in board.lives.facts
        assert board.hangs_in(mark)[1] is None


def test_the_led_shows_what_is_left_out_and_why_until_it_is_tried_again():
    patterns = []
    for mark in "+pump", "":
        for error in None, MemoryError(), OSError():
            board = Board()
            board.hangs_in(mark)
            board.lives.note_running(mark.encode())
            if error:
                board.lives.starved = mark.encode()
                board.lives.crashed(error)
            board.start(machine.WDT_RESET)
            board.runs(1)
            patterns.append("{:016b}".format(board.led.trouble[0]))  # noqa: UP032

    assert patterns == [
        "1110000010000000", "1110000010100000", "1111110010101000",
        "1111110010000000", "1111110010100000", "1111110010101000",
    ]  # fmt: skip
    board = Board()
    board.hangs_in("+pump")
    seconds = board.hangs_in("+pump")[2]
    board.runs(seconds)
    assert board.led.trouble is None


def test_the_app_is_blamed_only_for_memory_that_is_held() -> None:
    def strikes_after(free, times):
        board = Board()
        free_heap, safe_mode.free_heap = safe_mode.free_heap, lambda: free
        try:
            for _ in range(times):
                board.lives._life = 5000  # its node has run
                board.lives.crashed(MemoryError())
                board.start(machine.HARD_RESET)
        finally:
            safe_mode.free_heap = free_heap
        assert not board.lives.is_loop
        return board.lives.record[STRIKES], board.lives.facts.get("cause")

    assert strikes_after(1000, 1) == (1, "memory")
    assert strikes_after(9000, 2) == (0, None)
    assert strikes_after(9000, 3) == (1, "crash")  # or the board would end in safe mode
