"""Seeds for the verdict: a heating with many jobs and a reading, whose parts break.

It is always cold, so the work is done exactly while every room's valve is open.
"""

from tests.product.generated import apps, verdicts

SHAPES = (1, 0), (1, 2), (3, 0), (3, 0), (3, 0), (3, 1)  # nodes and client boards
DEFECTS = "dead app", "failing jobs", "dead sensor", "stuck sensor", "glitches"


def plan(random):
    """As `seeds.plan`."""
    nodes, clients = random.choice(SHAPES)
    ids = [*range(1, nodes + 1), *range(11, 11 + clients)]
    sensors, relays = (random.sample(ids, len(ids))[: random.choice((1, 2, 2, 4, 4))] for _ in "sr")
    app = apps.App((), rooms=random.choice((1, 2, 6, 8)), sensors=sensors, relays=relays)
    return _any_defect, app, nodes, clients


def _any_defect(garden, random):
    sensors, ids = garden.app.sensors, [board.id for board in garden.boards]
    type = random.choice([one for one in DEFECTS if one != "stuck sensor" or sensors[1:]])
    # No board can know of a job that it hasn't tried, nor of sensors that are all equally wrong.
    choices = {
        "dead app": [ids, [random.choice(ids)]],
        "failing jobs": [ids],
        "stuck sensor": [sensors[:1]],
    }
    return play(garden, random, type, random.choice(choices.get(type, [sensors, sensors[:1]])))


def play(garden, random, type, ids):
    """Those boards get that defect. Then the promised spare is tried, or the owner repairs them."""
    boards = [board for board in garden.boards if board.id in ids]
    garden.start()
    if not garden.run(60, garden.is_heating):
        return "the heating doesn't start"
    garden.run(random.uniform(1, 8))
    defects = [garden.break_part(board, type) for board in boards]
    for board in boards if type == "dead app" else ():
        garden.inflict("cut_power", board, 500)
    garden.run(verdicts.UNDONE_S + 10)
    if promise := garden.use_up_spares(random):
        garden.run(apps.MAX_AGE_S)  # A dead board's last sample lasts that long.
        is_kept = garden.run(verdicts.UNDONE_S, garden.is_heating)
        return "" if is_kept else f"the heating has stopped in spite of: {promise}"
    for board, defect in zip(boards, defects, strict=True):
        defect.end_s = garden.now_s
        if type in ("dead app", "failing jobs"):  # A board reports these until it tries again.
            garden.inflict("reset", board, 0)
    garden.run(verdicts.UNDONE_S + 20)
    return ""
