"""What is wrong with the apps' tasks, store, readings and time of day. A part of verdict.py."""

PHRASES = {
    "failing": "keeps failing",
    "ended": "has ended with an exception",
    "no_value": "has no current value",
    "no_sensor": "has no sensor that has delivered a sample yet",
    "no_time": "is unknown",
    "full": "is full or nearly full",
}
FULL_BYTES = 1024  # A store with less room refuses a value of the largest size.
START_MS = 60000  # in which a board that has started may lack an input that the others have


def input_problems(sound: list, is_time_named: bool, store: "list | tuple") -> list:
    """sound: (name, summary) of each board without a fault. store: see `judge`."""
    problems = _app_problems(sound, is_time_named)
    if store and store[1] - store[0] < min(FULL_BYTES, store[1] // 8):
        problems.append(("the store", "full"))
    return [(who, what, PHRASES[what]) for who, what in problems]


def _app_problems(sound: list, is_time_named: bool) -> list:
    problems, readers, clocks = [], [], []
    has_started: dict = {}  # by reading: whether any of its sensors has
    for board, one in sound:
        problems += [("task %s on %s" % (name, board), "failing") for name in one.failing]
        problems += [("%s on %s" % (name, board), "ended") for name in one.ended]
        if one.no_values is not None:
            readers.append((board, one.uptime_ms, ["reading " + name for name in one.no_values]))
        if one.has_time is not None and not is_time_named:
            clocks.append((board, one.uptime_ms, [] if one.has_time else ["the time of day"]))
        for name, state in one.sensors:
            has_started[name] = has_started.get(name) or state != "starting"
    problems += _missing(readers, "no_value")
    for name in sorted(has_started):
        if not has_started[name] and ("reading " + name, "no_value") not in problems:
            problems.append(("reading " + name, "no_sensor"))
    return problems + _missing(clocks, "no_time")


def _missing(users: list, type_: str) -> list:
    """users: (name, uptime, the inputs that it lacks) of each board that uses such inputs."""
    problems = []
    for name in sorted({name for user in users for name in user[2]}):
        lacking = [user for user in users if name in user[2]]
        if len(lacking) == len(users):
            problems.append((name, type_))
        else:
            problems += [(name + " on " + user[0], type_) for user in lacking if user[1] > START_MS]
    return problems
