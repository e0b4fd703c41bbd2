"""Measures the costs in the memory plan, on virtual boards.

`make sizes` writes them to costs.toml, and to the table in design/architecture.md.
A cost is the difference between two runs of programs/apps/parts.py, so all parts share one link.
Time is virtual (world.py), so the load of this machine changes no figure.
"""

import json
import re
import tempfile
from collections import Counter
from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from itertools import count
from pathlib import Path
from statistics import median
from typing import NamedTuple
from unittest.mock import patch

from host_tools.client import Client, ClusterError
from host_tools.client.reports.overview import usage_of
from host_tools.config import cluster
from host_tools.config.model import BOTH, WIFI
from host_tools.config.target import Target
from host_tools.device import heaps
from host_tools.folders import FIRMWARE
from host_tools.ops import client_boards
from host_tools.ops.deploy.plan import CONFIG
from host_tools.ops.memory import board_plan
from host_tools.toolchain import building
from host_tools.toolchain.firmware import shared_links
from host_tools.toolchain.firmware.module_names import flat
from host_tools.toolchain.memory import activities, costs
from host_tools.toolchain.memory.costs import COUNTED_NODES
from host_tools.toolchain.mpy.bytecode import Module
from host_tools.toolchain.mpy.compiler import names_of
from tests.boards import callers, deployed, pressure, radio
from tests.boards.board import RELEASED_HEAP
from tests.boards.callers import Caller
from tests.boards.clients import section
from tests.boards.world import Board, World

TOLERANCE = 1024  # of each cost: in some layouts of a heap, a stale pointer keeps so much garbage
SAMPLES, LASTING = 12, 4  # seconds: of sampling, and for which memory has to stay in use
CLIENT_ID = 11
MANY = 4  # of a part, to find the cost of each further one
PAGE = FIRMWARE / "design" / "architecture.md"
EMPTY_APP = "from raft import Node\nnode = Node.from_config()\nnode.run()\n"


class Part(NamedTuple):
    """beside: the parts that it needs. files: a pattern for its sources."""

    title: str
    beside: str
    files: str
    is_repeatable: bool = True


PARTS = {
    "task": Part("a task", "", ""),
    "client": Part("any write or query", "", "data/client|raft/requests", False),
    "dict": Part("a shared dict", "client", "data/shared"),
    "on_change": Part("a watch of a dict", "client dict", "data/feed|changes|data/watch", False),
    "counter": Part("a counter", "client", "state/counters"),
    "setting": Part("a setting", "client", "settings/(?!reading)"),
    "reading": Part("a reading", "client", "settings/reading"),
    "lock": Part("a lock", "client", "raft/lock.py|locks/locking|state/counters"),
    "exclusive": Part("an exclusive job", "client", "locks/(?!release)|state/counters"),
    "schedule": Part(
        "a schedule",
        "client",
        "locks/(?!release)|state/counters|schedules/|job_control/(?!controller)",
    ),
    "output": Part("an output", "client exclusive", "app/(guard|outputs|limited)"),
    "proof": Part("an output's `proof`", "client exclusive" + " output" * MANY, "app/proof"),
    "interlock": Part(
        "an output's `interlock`", "client exclusive" + " output" * MANY, "app/interlock"
    ),
    "clock": Part("the time of day", "client", "daytime/", False),
    "job_control": Part("`job_control`", "client schedule", "job_control/controller", False),
    "machine": Part("a state machine", "client", "data/(custom|guarded)", False),
    "members": Part("`members`", "", "app/roster", False),
    "health": Part("`health`", "client", "health/(callers|summaries|survey_start)", False),
}
STORED = "setting", "reading", "exclusive", "schedule"


class Use(NamedTuple):
    """A board's heap. peak: the most that stayed in use for LASTING. most: at any sample."""

    peak: int
    most: int
    store: int
    size: int


def run(described, heap, fills=False, config=None, more=deployed.NOTHING, until=""):
    """The `Use` of each board. config: replaces keys of the last board's configuration.

    more: further files for each board. until: a line that the last board has to print first.
    """
    world, boards, found = World(1), {}, {}
    for number, member in described.everyone.items():
        own = deployed.config(described, number)
        own |= config or {} if number == max(described.everyone) else {}
        flash = deployed.flash(described, number, {**more, CONFIG: json.dumps(own).encode()})
        if described.link == WIFI or member.is_client:
            boards[number] = Board(world, number, flash, heap)
        else:
            world.program = radio.ON_AIR
            boards[number] = radio.RadioBoard(world, number, flash, heap, [radio.AccessPoint(6)])
        boards[number].environment["BOARD_RELEASED"] = "1" * ("released" in own["board"])

    def work():
        log = boards[max(boards)].log
        callers.sleep(15_000)
        while until not in log.read_text():
            assert world.timeline.now < 60_000, log.read_text()
            callers.sleep(1000)
        with Client(described.path, 30) as client:
            usage = usage_of(client.statuses())
            for number in described.clients:
                client_boards.status(described, number)
            if fills:
                _fill(client)
            callers.sleep(1000 * LASTING)
            samples = []
            for _ in range(SAMPLES):
                client.get("none")  # A virtual board measures its heap when it uses its radio.
                callers.sleep(1000)
                samples.append([board.memory.lives for board in boards.values()])
        store = usage and (usage.ram if fills else usage.in_ram(usage.flash))
        for board, own in zip(boards.values(), zip(*samples)):
            assert not board.ends and "MemoryError" not in board.log.read_text(), (
                board.log.read_text()
            )
            peak = max(min(own[at : at + LASTING]) for at in range(SAMPLES - LASTING + 1))
            found[board.id] = Use(peak, max(own), store, board.memory.heap)
        assert not until or "Traceback" not in log.read_text(), log.read_text()

    with ExitStack() as stack:
        for board in boards.values():
            board.power_on()
            stack.callback(board.power_off)
        callers.take_over(world)
        stack.callback(callers.give_back)
        caller = Caller(world, work)
        while not caller.is_done:
            world.timeline.run_until(world.timeline.now + 1000)
    return found


def _fill(client):
    """The values are short, so they stay in RAM."""
    for number in count():
        try:
            client.put(f"{number:060}", b"." * 60)
        except ClusterError as e:
            assert "the store is full" in str(e)
            return


class Probe(NamedTuple):
    """heap: beyond the files and the store. linked: what the firmware's files take."""

    heap: int
    store: int
    linked: int
    code: Counter
    first_node: int  # its heap, without the store


@cache
def probe(app, parts="", nodes=1, link=WIFI, is_client=False, has_page=False):
    """Run that app with those parts, each as often as it is named."""
    with tempfile.TemporaryDirectory(prefix="raft-sizes-") as name:
        folder = Path(name)
        (folder / "apps").mkdir()
        (folder / "apps" / "empty.py").write_text(EMPTY_APP)
        (folder / "apps" / "parts.py").symlink_to(deployed.PROGRAMS / "apps" / "parts.py")
        file = deployed.cluster(folder, nodes, {}, link).path
        text = f'\n[app]\nname = "{"empty" if is_client else app}"\n'
        text += '[clock]\ntimezone = "Europe/Berlin"\nserver = "192.0.2.1"\n'
        file.write_text(
            file.read_text() + text + section(CLIENT_ID, f'"{app}"', page=80) * is_client
        )
        described = cluster.load(file)
        last = max(described.everyone)
        built, firmware, own, code = _build(
            app, frozenset(deployed.config(described, last)["board"])
        )
        settings = deployed.config(described, last)["app"] | Counter(parts.split())
        config = {"app": settings, "room_kb": 8, "heap_loan": 0}
        config |= described.clock.config()  # Only the part "clock" is to start the clock.
        if is_client and not has_page:
            config["entry"], own = built.entry, own[:-1]
            del settings["_page"]
        until = "all parts are used" * (app == "parts")
        uses = run(described, pressure.ROOMY_HEAP, nodes > 1, config, until=until)
    use = uses[last]._replace(store=0) if is_client else max(uses.values())
    linked, modules, _ = costs.of_files(firmware, own)
    heap = use.peak - use.store - linked - sum(modules.values())
    return Probe(heap, use.store, linked, code, uses[1].peak - uses[1].store)


@cache
def _build(app, board):
    """The build with the shared link, even if that is too large, and the files that it loads."""

    def shared(compiled, used, board):
        return building._with_firmware(compiled, shared_links.with_small_members(used), board)

    with (
        tempfile.TemporaryDirectory() as folder,
        patch.object(building, "_for_small_heap", shared),
        patch.object(costs, "of_files", wraps=costs.of_files) as of_files,
    ):
        (Path(folder) / "apps").mkdir()
        (Path(folder) / "apps" / "empty.py").write_text(EMPTY_APP)
        project = Path(folder) if app == "empty" else deployed.PROGRAMS
        built = building._build.__wrapped__(
            app, Target.parse(board), project, json.dumps({"name": app}), ()
        )
    firmware, own = of_files.call_args.args
    # The costs that are being replaced must not influence the runs.
    return (
        replace(built, memory=building.Plan()),
        firmware,
        own,
        _code_by_source(firmware, built.symbols),
    )


def _shared_build(app, board, project, settings=None, recordings=()):
    return _build(app, frozenset(board))[0]


def _code_by_source(firmware, symbols):
    sizes = Counter()
    for module in map(Module, firmware):
        origins, names = symbols.functions.get(module.names[0], {}), names_of(module)
        for function in module.functions:
            own = origins.get(names[function.place], ())
            for origin in own:
                sizes[origin.file] += (function.bytes + costs.FUNCTION) // len(own)
    return sizes


def cluster_bytes():
    """How much more heap a leader of five takes than a lone node, apart from its full store."""
    with patch.object(building, "build", _shared_build):
        return probe("empty", nodes=COUNTED_NODES).heap - probe("empty").heap


def measure(counted_percent=None):
    """The contents of costs.toml. It takes four links.

    counted_percent: the overhead of code that the other figures leave out, if not the measured one.
    """
    with (
        patch.object(building, "build", _shared_build),
        patch.object(deployed, "SECRETS", replace(deployed.SECRETS, page="correct horse")),
    ):
        bare, whole = probe("empty"), probe("parts", "")
        # Classes, globals and constants take heap in proportion to the code.
        percent = max(0, round(100 * (whole.heap - bare.heap) / (whole.linked - bare.linked)))

        def beyond_code(found):
            counted = percent if counted_percent is None else counted_percent
            return found.heap - found.linked * counted // 100

        cluster_of_five = probe("empty", nodes=COUNTED_NODES)
        heap, store = {"node": [beyond_code(cluster_of_five), 0]}, {}
        heap["member"] = [(cluster_of_five.heap - bare.heap) // (COUNTED_NODES - 1)] * 2
        roaming = probe("empty", nodes=COUNTED_NODES, link=BOTH)
        heap["espnow"] = [beyond_code(roaming) - heap["node"][0], 0]
        for name, part in PARTS.items():
            counts = 0, 1, MANY if part.is_repeatable else 1
            runs = [probe("parts", (part.beside + f" {name}" * n).strip()) for n in counts]
            heap[name] = _first_and_further(*(found.heap for found in runs))
            if name in STORED:
                store[name] = _first_and_further(*(found.store for found in runs))
        client = probe("parts", "client dict", is_client=True)
        heap["client_board"] = [beyond_code(client) - heap["client"][0] - heap["dict"][0], 0]
        heap["watches"] = [client.first_node - bare.first_node, 0]
        heap["page"] = [
            probe("parts", "client dict", is_client=True, has_page=True).heap - client.heap,
            0,
        ]
    code = {"overhead_percent": percent, "node": bare.linked}
    code["espnow"] = roaming.linked - bare.linked
    for name, part in PARTS.items():
        files = [file for file in whole.code if part.files and re.search(part.files, file)]
        code[name] = sum(whole.code[file] for file in files)
    return {"code": code, "heap": heap, "work": allocations(), "store": store}


# The page would load its own code beside that of the verdict.
SURVEYING = """import asyncio

@node.task
async def survey():
    while node.id == 1:
        before = run_s.value
        await asyncio.sleep(0.1)
        if before != run_s.value < 10:
            await node.health()
"""


def allocations():
    """What each activity of the heap's gate allocates, in the starter with its page.

    No code leaves the measured heap. Otherwise a stale pointer would add a module now and then.
    """
    with (
        tempfile.TemporaryDirectory(prefix="raft-sizes-") as name,
        # The figures that are being replaced must not influence the link or the run.
        patch.object(activities, "of", return_value=activities.Work()),
        patch.object(costs, "of_parts", return_value=0),
        patch.object(building, "_is_ample", return_value=False),
    ):
        described = pressure.starter(Path(name), SURVEYING)
        config = {"heap_loan": pressure.planned(described).sure_loan, "room_kb": 3}
        with pressure.running(described, config=config, is_exact=True) as site:
            air = site.world.air  # A repeated request would outlast its measurement.
            air.lost = air.doubled = air.late = 0
            return _peaks(site)


def _peaks(site):
    """By how much each activity raises the heap of the first board, which leads and has the job."""
    board = site.boards[0]

    def peak(work, *arguments, at_import=""):
        """Beyond what stays in use afterwards, such as code that it has loaded."""
        seen, start = [], len(board.log.read_text())
        caller = Caller(site.world, lambda: (work(*arguments), callers.sleep(1500)))
        while not caller.is_done:
            site.run(pressure.STEP_MS)
            seen.append(board.memory.most)
        if at_import:
            pattern = f"imported {flat(at_import)} beside (\\d+)"
            seen = map(int, re.findall(pattern, board.log.read_text()[start:]))
        return max(seen) - min(site.run(pressure.STEP_MS) or board.memory.lives for _ in range(8))

    def usual(work, *arguments, **when):
        """Now and then the node's own work adds to a peak."""
        site.do(lambda _: site.snapshot(client, board))  # so that none is due meanwhile
        site.run(3000)
        return median(peak(work, *arguments, **when) for _ in range(3))

    def history():
        """The page's largest request. One for its state would also start a survey."""
        assert "run" in site.browse(board, "history", pressure.JOB)

    def restart_run():
        pressure.stop(client, pressure.JOB)
        client.run_job(pressure.JOB, on=board.id)

    client = site.lasting_client()
    site.do(lambda _: client.put("settings/every_s", "3600"))
    site.do(lambda _: client.transfer(board.id))
    peaks = {"takeover": usual(restart_run)}
    site.do(lambda _: pressure.stop(client, pressure.JOB))
    peaks["status"] = usual(site.status, client, board)
    seconds = count(1)  # See SURVEYING.
    # Its earlier steps are statuses. This is what it holds when it asks for its verdict's turn.
    peaks["survey"] = usual(
        lambda: client.put("settings/run_s", str(next(seconds))), at_import="raft.health.verdict"
    )
    peaks["page"] = usual(history)
    peaks["snapshot"] = usual(site.snapshot, client, board)
    assert "Traceback" not in board.log.read_text(), board.log.read_text()
    return peaks


def _first_and_further(none, one, many):
    further = max(0, many - one) // (MANY - 1)
    return [max(one - none, further), further]


def as_toml(measured):
    lines = [
        "# `make sizes` writes this file from runs on virtual boards. Don't edit it.",
        "# [heap] and [store] have the bytes of a part's first use, and of each further one.",
        "# [work] has what each activity allocates beside its code (activities.py).",
        "# The sizes in [code] are only estimates: a plan counts the files of its own link.",
    ]
    for name, table in measured.items():
        lines += ["", f"[{name}]", *(f"{key} = {value}" for key, value in table.items())]
    return "\n".join(lines) + "\n"


def as_table(measured):
    titles = {"node": "a bare node, as leader of five", "member": "a node beyond five"}
    titles |= {"espnow": '`link = "both"`', "watches": "serving client boards"}
    lines = ["| Feature | Code | The first | Each further | Capacity |", "|---|--:|--:|--:|--:|"]
    for name, title in (titles | {name: part.title for name, part in PARTS.items()}).items():
        code = measured["code"].get(name, 0) * (100 + measured["code"]["overhead_percent"]) // 100
        sizes = code, *measured["heap"][name], measured["store"].get(name, [0])[0]
        cells = [f"{size / 1000:.1f}" if size >= 50 else "" for size in sizes]
        lines.append(f"| {title} | {' | '.join(cells)} |")
    return "\n".join(lines) + "\n"


def compare(described, more=deployed.NOTHING):
    """(plan, use) of each ESP32 as `up` installs it, with a full store."""
    for member in described.everyone.values():
        is_released = board_plan.assumed_kind(described, member).is_released
        heaps.save(described, member, heaps.Measured(is_released=is_released))
    for number, use in run(described, RELEASED_HEAP, True, more=more).items():
        built = deployed.build(described, number)
        yield board_plan.of(described, described.everyone[number], built), use


def main():
    measured = measure()
    costs.FILE.write_text(as_toml(measured), encoding="utf-8")
    text = re.sub(r"\| Feature \| Code .*\n(\|.*\n)+", as_table(measured), PAGE.read_text("utf-8"))
    PAGE.write_text(text, encoding="utf-8")
    print(as_table(measured))


if __name__ == "__main__":
    main()
