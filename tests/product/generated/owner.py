"""What the owner expects of an app, by its rules. It sees only pins, true time and results."""

from itertools import combinations, pairwise, product

from tests.product.generated.apps import ENDLESS, LEADS, PUMP, TTL_S

STEP_S = 0.4  # by which a task may wake late
HELD_S = 9  # for which a board that stalls or resets may keep a pin on
STALE_S = 30  # for which a write may be under way, or unknown to a board
CLOCK_S = 2.5  # by which the boards' time of day may be off, beside their drift
START_S = 8  # beside `late_s`
STOP_S = 2
GUARD_S = 5  # after which a board that has lost its lock has switched off


def complaints(app, diary):
    """Yields a sentence for each broken promise."""
    for pin, periods in diary.periods.items():
        for one, other in pairwise(periods):
            if other[0] < one[1] and one[2] != other[2]:
                yield f"two boards drive pin {pin}: {one} and {other}"
    for at_s, board, error_s in diary.clocks:
        if abs(error_s) > 2 * CLOCK_S + diary.skew * at_s:
            yield f"at {at_s} s, the time of board {board} is off by {error_s:.0f} s"
    for program in app.programs:
        runs = diary.runs[program.name]
        yield from _outside_runs(program.pins, runs, diary)
        yield from _due_times(program, diary) if program.times else _intervals(program, diary)
        for run in runs:
            for text in (*_doses(program, run, diary), *_overruns(program, run, diary)):
                yield f"run {run.number} of {program.name}, which is {run.result}: {text}"
    if app.programs and app.programs[0].pump:
        yield from _shared_pump(app, diary)


def _within(run, pin, diary):
    periods = [one for one in diary.periods[pin] if one[0] < run.next_s]
    return [one for one in periods if _covers(run, one[0], one[0] + 0.001, diary)]


def _end_s(run, diary):
    """By when its pins are off. A board that is out of reach can't hear a stop."""
    is_disturbed = diary.faults_in(run.end_s, run.end_s + STOP_S)
    return run.end_s + (run.result == "stopped") * (STOP_S + GUARD_S * bool(is_disturbed))


def _covers(run, start_s, end_s, diary):
    is_real = run.result != "skipped"
    return is_real and run.start_s - STEP_S <= start_s and end_s <= _end_s(run, diary)


def _held_s(period, diary):
    faults = diary.faults_in(period[1] - STEP_S, period[1])
    return HELD_S * any(one.holds_pins and one.board == period[2] for one in faults)


def _outside_runs(pins, runs, diary):
    for pin in pins:
        for period in diary.periods[pin]:
            latest_s = period[1] - STEP_S - _held_s(period, diary)
            if not any(_covers(run, period[0], latest_s, diary) for run in runs):
                yield f"pin {pin} is on outside a run: {period}"


def _values(step, run, diary):
    """For each pin, the seconds that its setting may have had."""
    return [
        diary.values(f"s{pin}", default, run.start_s - STALE_S, run.end_s)
        for pin, default in zip(step.pins, step.seconds, strict=False)
    ]


def _doses(program, run, diary):
    """No pin gets more than was asked, and in a run that is done each gets its time."""
    breaks = max(run.resumptions, len(diary.faults_in(run.start_s, run.end_s))) * program.resume
    breaks = max(breaks, run.resumptions)
    for step in program.steps:
        values = _values(step, run, diary)
        least, most = [min(one) for one in values], [max(one) for one in values]
        loss_s = TTL_S
        if step.type in LEADS:
            yield from _lead(step, least[0], run, diary)
            loss_s += min(TTL_S, most[0]) * (step.type == "lead")
            repeats = 1 + run.resumptions * (step.type == "repeated lead")
            least[0], most[0] = sum(least), repeats * most[0] + most[1]
        elif step.type in ENDLESS and run.number % 2:
            least, most = [float("inf")], [float("inf")]
        elif step.type == "stray task":
            least, most = [0], [float("inf")]  # it may only come to a later run
        for pin, least_s, most_s in zip(step.pins, least, most, strict=True):
            periods = _within(run, pin, diary)
            on_s = sum(end - start for start, end, _ in periods)
            slack_s = sum(STEP_S + _held_s(one, diary) for one in periods)
            slack_s += STEP_S * most_s / 10 * (step.type == "polled zone")
            if (on_s - slack_s) * (1 - diary.skew) > most_s:
                yield f"pin {pin} is on for too long, {on_s:.1f} s for {most_s}: {periods}"
            if run.result == "done" and least_s and not periods:
                yield f"pin {pin} never got its step"
            if (
                run.result == "done"
                and (on_s + STEP_S) * (1 + diary.skew) < least_s - breaks * loss_s
            ):
                yield f"pin {pin} got only {on_s:.1f} s of {least_s}: {periods}"


def _lead(step, lead_s, run, diary):
    first, second = (_within(run, pin, diary) for pin in step.pins)
    for start, _, board in second:
        leads = [start - one[0] for one in first if one[2] == board and one[0] <= start <= one[1]]
        if (max(leads, default=0) + STEP_S) * (1 + diary.skew) < lead_s:
            yield f"pin {step.pins[1]} goes on at {start} s without its lead time of {lead_s} s"


def _overruns(program, run, diary):
    """`max_on_s` ends a run for good."""
    periods = [one for pin in program.pins for one in _within(run, pin, diary)]
    # An app that asks for just `max_on_s` may switch off before the guard does, and go on.
    at_limit = [
        period
        for step in program.steps
        if step.type in LEADS and program.max_on_s in map(sum, product(*_values(step, run, diary)))
        for period in _within(run, step.pins[0], diary)
    ]
    for period in periods if program.max_on_s else ():
        length_s, held_s = period[1] - period[0], _held_s(period, diary)
        if (length_s - STEP_S - held_s) * (1 - diary.skew) > program.max_on_s:
            yield f"a pin is on for longer than max_on_s: {period}"
        is_overrun = length_s * (1 - diary.skew) >= program.max_on_s and not held_s
        if is_overrun and period not in at_limit and any(other[0] > period[1] for other in periods):
            yield f"it goes on after an overrun: {period}"


def _intervals(program, diary):
    requested_s = diary.relays[0].end_s if diary.relays else diary.end_s
    regular = [run for run in diary.runs[program.name] if run.start_s < requested_s]
    for one, other in pairwise(regular):
        if (other.start_s - one.start_s + STEP_S) * (1 + diary.skew) < program.period_s:
            yield f"{program.name} starts twice within {other.start_s - one.start_s:.1f} s"


def _due_times(program, diary):
    """Each due time has one result, and a run that starts does so within `late_s`."""
    name, runs = program.name, diary.runs[program.name]
    times = diary.values(name, program.times, 0, diary.end_s)[-1]
    error_s, used = CLOCK_S + diary.skew * diary.end_s, -1
    for run in runs:
        periods = [one for pin in program.pins for one in _within(run, pin, diary)]
        # The earliest that fits leaves the most for later runs.
        fitting = [
            due
            for due in times
            if due > used and -error_s <= run.start_s - due
            if not periods or run.start_s - due <= program.late_s + START_S + error_s
        ]
        if not fitting:
            yield f"run {run.number} of {name} starts twice, early or late, at {run.start_s} s"
            return
        used = fitting[0]
    results = len(runs) + diary.missed[name]
    settled_s = runs[-1].start_s if runs and runs[-1].result == "running" else diary.end_s - 2
    settled_s = min(settled_s, diary.calm_s) if program.pump else settled_s  # it may wait its turn
    settled_s = min(settled_s, diary.end_s - 2 - program.min_off_s)  # or wait for an output's rest
    # Slow boards may learn the time only after the first due time. A new schedule has no past.
    unplanned = _count(times[:1], diary.planned_s.get(name, 0))
    if (
        not _count(times, settled_s - error_s) - unplanned
        <= results
        <= _count(times, diary.end_s + error_s)
    ):
        yield f"{name} has {results} results for {_count(times, diary.end_s)} due times"


def _count(times, until_s):
    return sum(due <= until_s for due in times)


def _shared_pump(app, diary):
    runs = [run for program in app.programs for run in diary.runs[program.name]]
    for start, end, board in diary.periods[PUMP]:
        covered_s = start
        for run in sorted(runs, key=lambda run: run.start_s):
            if run.start_s - STEP_S <= covered_s:
                covered_s = max(covered_s, _end_s(run, diary))
        if covered_s + STEP_S + _held_s((start, end, board), diary) < end:
            yield f"the pump is on outside a run: {start, end, board}"
    valves = [
        (program, run, period)
        for program in app.programs
        for run in diary.runs[program.name]
        for pin in program.pins
        for period in _within(run, pin, diary)
    ]
    for program, run, (start, end, board) in valves:
        is_fed = any(
            one[2] == board and one[0] <= start + STEP_S and end <= one[1] + STEP_S
            for one in diary.periods[PUMP]
        )
        if run.result == "done" and not is_fed and not diary.faults_in(run.start_s, run.end_s):
            yield f"run {run.number} of {program.name} is done, but lacked the pump at {start} s"
    for (one, _, a), (other, _, b) in combinations(valves, 2):
        overlap_s = min(a[1], b[1]) - max(a[0], b[0])
        allowed_s = STEP_S + (GUARD_S + HELD_S) * bool(diary.faults_in(a[0], a[1] + GUARD_S))
        if one is not other and one.pump in ("lock=", "with") and overlap_s > allowed_s:
            yield f"two programs use the pump at once: {a} and {b}"
