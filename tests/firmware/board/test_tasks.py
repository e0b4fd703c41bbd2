"""What runs on a board beside its node."""

import asyncio

from raft.interpreter import sleep_ms
from tests.support.portable.board_folder import new_path, stand_in
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET

PORTABLE = True
SLOW_TESTS = ("test_a_node_ends_whose_program_has_left_no_memory_to_tell_of_it",)
LINKED = False  # it changes board.tasks' PAUSE_MS

machine = stand_in("machine")
stand_in("esp32")
stand_in("network")

from board.serial import usb  # noqa: E402
from board.supervision import failure, safe_mode, tasks, watchdog  # noqa: E402
from raft import program  # noqa: E402
from raft.app import runner  # noqa: E402

PATIENCE_MS = 10000
SHIPPED_MS = runner.PAUSE_MS, tasks.PAUSE_MS, tasks.STEP_MS

# A folder that doesn't exist, so that failing tasks leave no file in the checkout
failure.FAILURE_FILE = new_path() + "/failure.txt"


def teardown_module() -> None:
    runner.PAUSE_MS, tasks.PAUSE_MS, tasks.STEP_MS = SHIPPED_MS


class Told:
    """Gathers events."""

    def __init__(self) -> None:
        self.events: list = []  # type: ignore[type-arg]

    def uptime(self):
        return 0

    def __call__(self, what, **facts):  # type: ignore[no-untyped-def]
        self.events.append((what, facts))


async def until(condition):  # type: ignore[no-untyped-def]
    for _ in range(PATIENCE_MS):
        if condition():
            return
        await sleep_ms(1)
    raise AssertionError("it didn't come")


async def while_runs(task, check):  # type: ignore[no-untyped-def]
    """Run the coroutine `task` until the coroutine `check` has ended."""
    running = asyncio.create_task(task)
    try:
        await check
    finally:
        running.cancel()


def test_a_task_that_fails_is_told_counted_and_started_again() -> None:
    told, starts = Told(), []
    runner.PAUSE_MS = 1

    async def fail(whom):  # type: ignore[no-untyped-def]
        starts.append(whom)
        if len(starts) < 3:
            raise ValueError(len(starts))

    async def main():  # type: ignore[no-untyped-def]
        lives = safe_mode.begin_life()
        supervised = tasks.Tasks(told, lives)
        supervised.start("app", fail, "me")
        await until(lambda: len(starts) == 3)
        await sleep_ms(5)  # it has returned: that is not a failure
        return lives.facts["failures"]

    machine.RTC().memory(b"")
    assert asyncio.run(main()) == 2
    assert starts == ["me"] * 3
    assert told.events == [
        ("failure", {"task": "app", "error": repr(ValueError(i)), "count": i}) for i in (1, 2)
    ]


def test_what_fails_because_leadership_is_over_is_told_and_not_started_again() -> None:
    told, starts = Told(), []
    runner.PAUSE_MS = 1
    place = {"host": "127.0.0.1", "port": 0, "client_port": 0}
    config = {"id": 1, "cluster": "demo", "keys": [SECRET], "nodes": {"1": place}, "state_kb": 1}
    node = program.Node(config, events=Told())
    node.open(RamFlash(32))

    @node.leader_only
    async def lead():  # type: ignore[no-untyped-def]
        starts.append(node.core.term)
        try:
            await sleep_ms(PATIENCE_MS)
        except asyncio.CancelledError:
            raise OSError(5)  # noqa: B904

    machine.RTC().memory(b"")

    async def main():  # type: ignore[no-untyped-def]
        node.begin(tasks.Tasks(told, safe_mode.begin_life()))
        node.core.tick(1000)
        node._drive()
        await until(lambda: starts)
        node.core.give_way()
        node._drive()
        await until(lambda: told.events)
        await sleep_ms(20)
        await node.runner.stop()  # else its tasks would go on writing the RTC's memory

    asyncio.run(main())
    node.endpoint.close()
    node._clients.close()
    assert starts == [1]
    assert told.events == [("failure", {"task": "lead", "error": repr(OSError(5)), "count": 1})]


def test_a_task_goes_on_though_there_is_no_memory_to_report_that_it_has_blocked():
    steps = []

    class Core:
        heartbeat_ms = -1  # each step is too long

    class Node:
        core = Core()

        def events(self, what, **facts):
            raise MemoryError

    async def work():
        for step in range(3):
            steps.append(step)
            await sleep_ms(1)

    async def main():
        supervised = tasks.Tasks(Told(), safe_mode.begin_life())
        supervised.node = Node()
        supervised.start_app("work", work, ())
        await until(lambda: len(steps) == 3)
        await supervised.stop()

    asyncio.run(main())
    assert steps == [0, 1, 2]


def test_the_loading_of_a_task_of_the_library_is_not_blamed_on_the_app():
    from board.supervision.blocked import report

    reported, facts = [], {}

    class Job:
        schedule = True

        def __init__(self, key, run, worked_ms):
            self.key, self.run, self.worked_ms = key, run, worked_ms

    class Events:
        def uptime(self):
            return 5000

        def __call__(self, what, task, ms, remedy):
            reported.append((task, ms))

    class Node:
        # The functions of these are running, have just ended, and haven't been called yet.
        known_jobs = {
            1: Job(b"pump", True, 0),
            2: Job(b"dose", None, 4990),
            3: Job(b"lawn", None, 0),
        }
        events = Events()

    for name, ms in ("sntp", 400), ("pump", 300), ("dose", 300), ("clock", 2000), ("lawn", 900):
        report(Node(), facts, b"+" + name.encode(), ms)

    assert reported == [("pump", 300), ("dose", 300), ("clock", 2000)]
    assert facts == {"blocked": "clock", "blocked_ms": 2000}


def lives_of_a_task(function, told, is_enough):  # type: ignore[no-untyped-def]
    """What is known of the board's lives once that is enough, and the task is stopped."""
    machine.RTC().memory(b"")
    runner.PAUSE_MS = 1

    async def main():  # type: ignore[no-untyped-def]
        lives = safe_mode.begin_life()
        supervised = tasks.Tasks(told, lives)
        supervised.start("app", function)
        await until(is_enough)
        await supervised.stop()
        return lives

    return asyncio.run(main())


def test_a_task_that_fails_is_started_again_though_nothing_can_be_told() -> None:
    starts = []

    async def fail():  # type: ignore[no-untyped-def]
        starts.append(1)
        raise MemoryError

    def told(what, **facts):  # type: ignore[no-untyped-def]
        raise MemoryError

    lives = lives_of_a_task(fail, told, lambda: len(starts) > 2)

    assert lives.facts["failures"] >= 2
    assert safe_mode.begin_life().facts == lives.facts  # kept over a restart


def test_a_task_that_ends_by_anothers_cancellation_or_exit_is_started_again() -> None:
    told, starts = Told(), []

    async def end():  # type: ignore[no-untyped-def]
        starts.append(1)
        if len(starts) == 1:
            raise SystemExit
        if len(starts) == 2:
            other = asyncio.create_task(sleep_for_long())
            await sleep_ms(1)
            other.cancel()
            await other
        await sleep_ms(PATIENCE_MS)

    async def sleep_for_long():  # type: ignore[no-untyped-def]
        await sleep_ms(PATIENCE_MS)

    lives = lives_of_a_task(end, told, lambda: len(starts) == 3)

    assert lives.facts["failures"] == 2
    errors = [facts["error"] for _, facts in told.events]
    assert "SystemExit" in errors[0] and "CancelledError" in errors[1]


def test_a_task_that_is_stopped_puts_away_what_it_has() -> None:
    done = []

    async def work():  # type: ignore[no-untyped-def]
        done.append("begun")
        try:
            await sleep_ms(PATIENCE_MS)
        finally:
            done.append("put away")

    lives = lives_of_a_task(work, Told(), lambda: done)

    assert done == ["begun", "put away"]
    assert lives.facts["failures"] == 0


class Dog:
    """In the place of machine.WDT."""

    fed = 0
    timeouts: list = []  # type: ignore[type-arg]

    def __init__(self, timeout) -> None:  # type: ignore[no-untyped-def]
        Dog.timeouts.append(timeout)

    def feed(self) -> None:
        Dog.fed += 1


class Node:
    tick_count = 0

    def __init__(self) -> None:
        self.about = {}
        self.errors: list = []  # type: ignore[type-arg]

    def failed(self, name, error):  # type: ignore[no-untyped-def]
        self.errors.append(error)


def test_the_watchdog_is_fed_only_while_the_nodes_clock_runs() -> None:
    node = Node()
    before, machine.WDT = machine.WDT, Dog
    try:
        dog = watchdog.Watchdog(3000)
        for _ in range(3):  # while there is no node, it is enough that tasks run
            dog.step()
        assert Dog.fed == 3
        assert Dog.timeouts == [watchdog.START_MS]
        dog.node = node
        dog.step()
        assert Dog.timeouts[1] == 3000
        dog.step()
        assert Dog.fed == 3
        for fed in (4, 5, 6):
            node.tick_count += 1
            dog.step()
            dog.step()
            assert Dog.fed == fed
    finally:
        machine.WDT = before


def test_lines_that_nobody_reads_hold_up_a_node_once_a_minute() -> None:
    clock, lines = [0], []
    is_read = [False]

    def write(line):  # type: ignore[no-untyped-def]
        lines.append(line)
        clock[0] += 1 if is_read[0] else 500

    before, usb.ticks_ms = usb.ticks_ms, lambda: clock[0]
    try:
        writer = usb.Writer(write)
        for second in range(120):
            writer(second)
            clock[0] += 1000
        assert len(lines) == 2
        # who types something is there, and reads
        is_read[0] = True
        writer.is_unread = False
        for second in range(10):
            writer(second)
        assert len(lines) == 12
    finally:
        usb.ticks_ms = before


def test_what_fails_of_a_boards_duties_keeps_none_of_the_others_waiting() -> None:
    told, steps = Told(), []
    runner.PAUSE_MS = tasks.PAUSE_MS = tasks.STEP_MS = 1

    class Part:
        EVERY = 2

        def __init__(self, name, fails):  # type: ignore[no-untyped-def]
            self.NAME = name
            self._fails = fails

        def step(self) -> None:
            steps.append(self.NAME)
            if self._fails:
                raise ValueError(self.NAME)

    async def main():  # type: ignore[no-untyped-def]
        beside = tasks.Tasks(told, safe_mode.begin_life())
        beside.parts.extend([Part("led", True), Part("console", False)])
        await while_runs(beside.beat(), until(lambda: len(steps) == 6))

    machine.RTC().memory(b"")
    asyncio.run(main())

    assert steps == ["led", "console"] * 3
    assert [facts["task"] for _, facts in told.events] == ["led"] * 3


def test_a_node_ends_whose_program_has_left_no_memory_to_tell_of_it() -> None:
    def tell(what, **facts):  # type: ignore[no-untyped-def]
        if no_memory[0]:
            raise MemoryError

    machine.RTC().memory(b"")
    beside, no_memory = tasks.Tasks(tell, safe_mode.begin_life()), [True]
    beside.node = node = Node()
    for _ in range(tasks.UNTOLD - 1):
        beside.failed("app", ValueError(1))
    no_memory[0] = False
    beside.failed("app", ValueError(1))
    no_memory[0] = True
    for _ in range(tasks.UNTOLD - 1):
        beside.failed("app", ValueError(1))
    assert node.errors == []

    beside.failed("app", ValueError(2))

    assert [str(error) for error in node.errors] == ["2"]
