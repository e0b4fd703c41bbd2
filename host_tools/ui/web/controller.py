"""The cluster that is shown: what becomes known of it, and what can be done to it."""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import Any

from host_tools.aio import AsyncClient, ClusterError, Gone
from host_tools.client.reports.overview import leader_of
from host_tools.client.reports.status import Members, Status, parsed
from host_tools.config.cluster import LOOPBACK, Cluster
from host_tools.device.messages import event_words
from host_tools.device.messages.log_parser import Event, Item, item_of, parse
from host_tools.device.messages.story import EVENTS, is_deposed
from host_tools.local.twin import Twin
from host_tools.ops.backup.internal_keys import readable
from host_tools.text import link as link_of
from host_tools.ui.web.aimed import AimedClient
from host_tools.ui.web.boards import Boards
from host_tools.ui.web.circuits import Circuits
from host_tools.ui.web.feed import Feed
from host_tools.ui.web.history import History, Record, text_of
from host_tools.ui.web.nodes import Nodes
from host_tools.ui.web.requests import Requests

PACES = (1, 2, 5, 10, 20, 50, 100)  # how many times as slow as they really are
CLIENT_S = 60.0  # of a command: the cluster's time may be slow
SILENT_S = 3.0  # without an answer: it is down
ASK_S = 0.25  # between two questions to nodes that don't tell what they do by themselves
ANSWER_S = 0.5  # the longest wait for all answers
TOLD = ("role", "term", "leader", "commit", "last")  # of a node's status
AT_ONCE = 3  # so many of them are told by a board that is plugged in, as soon as they change
ALARMS = "crash", "alarm", "damage", "wiped", "restored"  # other events with a line
UNTOLD = "stat", "recovered", "members", "found", "board", "link", "links"  # would crowd the page
NO_ROLE = {"role": "", "leader": 0}
READABLE_PACE = 5  # from which each commit gets a line
MOST_MS = 1000  # of delay
FOUNDING_S = 30  # the longest that a twin's clients wait for its nodes
PROBE = b"raftctl-view"  # a key that tells whether they are ready
WATCHDOG_CODE = -14  # of a process that SIGALRM has ended
PEERS = "its links can't be changed: this view hasn't started it"
SILENT = "it doesn't answer, and isn't on this machine"
ELSEWHERE = "somebody else has started it: end it there"
BOARD = "boards are left alone: pull its plug to see it fail"


class Impossible(Exception):
    """It can't be done; the message says why."""


class Stage:
    """An async context manager. is_own: the cluster was made for this view, and ends with it.

    ports: of boards that are plugged in. twin: of which `cluster` is, if its members run apps.
    on_text(text): records in JSON, as `History` has them. facts: of each node, its latest state
    (virtual/trace_records.py). advice: how to get nodes. The pages show it while none answers, and
    on_advice(text) is called whenever that begins.
    """

    def __init__(
        self,
        cluster: Cluster,
        is_own: bool,
        interpreter: str,
        slow: int,
        on_text: Callable[[str], None],
        ports: Sequence[str] = (),
        twin: Twin | None = None,
        advice: str = "",
        on_advice: Callable[[str], None] = lambda text: None,
    ) -> None:
        self.shown_advice = ""
        self._advice = advice
        self._on_advice = on_advice
        self.cluster = cluster
        self.is_own = is_own
        self.history = History()
        self.facts: dict[int, dict[str, Any]] = {}
        self.nodes = Nodes(
            cluster, interpreter, self.history.begun, self._take_records, self._take_line
        )
        self._circuits = twin and Circuits(twin, self._is_on, self.tell)
        self.nodes.options = {id: twin.options(id) for id in cluster.everyone} if twin else {}
        self._boards = Boards(cluster, ports, self._take_state, self._take_item, self.say)
        self._feed = Feed(len(cluster.founders), lambda *line: self.tell(["p", *line]))
        self._aimed = AimedClient(cluster.path, CLIENT_S)
        self.client = AsyncClient(cluster.path, CLIENT_S)
        self._asking = AsyncClient(cluster.path, ANSWER_S)
        self._requests = Requests(self.history.now, self.tell, self._why_no_leader)
        self._on_text = on_text
        self._cuts: set[tuple[int, int]] = set()
        slow = slow if is_own and not twin else 1
        self._world = {"slow": slow, "delay": 10 if is_own else 0, "loss": 0}
        self._lives: dict[int, list[str]] = {}
        # When each node that runs elsewhere last reported, in the history's time
        self._reported: dict[int, float] = {}
        self._values: dict[str, Record] = {}
        self._heard: dict[int, float] = {}  # who was asked, when it has answered last
        self._tasks: list[asyncio.Task[None]] = []

    async def __aenter__(self) -> "Stage":
        await self.nodes.__aenter__()
        await self.client.__aenter__()
        await self._asking.__aenter__()
        await self._aimed.__aenter__()
        for node in self.cluster.nodes:
            self.nodes.order(node, **self._world, all=not self.is_own)
        self._tell_world()
        if self.is_own:
            for node in self.cluster.founders:
                self.nodes.start(node)
        self._boards.__enter__()
        for task in (self._look(), self._watch(), self._boards.listen()):
            self._tasks.append(asyncio.create_task(task))
        if self.is_own:
            self._tasks.append(asyncio.create_task(self._aimed.keep_spares(self._is_calm)))
        if self._circuits:
            self._tasks.append(asyncio.create_task(self._circuits.run()))
            self._tasks.append(asyncio.create_task(self._start_clients()))
        return self

    async def _start_clients(self) -> None:
        """A new cluster refuses keys that expire until all nodes have announced themselves. A
        client that sleeps would lose its first reading to that, and not try again for long."""
        end = time.monotonic() + FOUNDING_S
        while self.cluster.clients and time.monotonic() < end:
            try:
                await self.client.put(PROBE, b"", ttl_s=1)
                break
            except ClusterError:
                await asyncio.sleep(ASK_S)
        for client in self.cluster.clients:
            if not self._is_on(client):
                self.nodes.start(client)

    async def __aexit__(self, *exc_info: object) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._boards.__exit__()
        await self._aimed.__aexit__()
        await self._asking.__aexit__()
        await self.client.__aexit__()
        await self.nodes.__aexit__()

    # What is known

    def leader(self) -> int:
        """0: there is none."""
        return leader_of({node: self.facts[node] for node in self._answering()})

    def _answering(self) -> list[int]:
        return [
            node for node, facts in self.facts.items() if self.life(node) in ("up", "elsewhere")
            and "term" in facts
        ]  # fmt: skip

    def _is_calm(self) -> bool:
        return bool(self.leader()) and not self._cuts

    def _why_no_leader(self) -> str:
        """Empty if there is one. A client can't tell voters from nodes that wait to be added."""
        running = self._answering()
        if self.leader() or not running:
            return ""
        newest = max((self.facts[node] for node in running), key=lambda one: one.get("commit", 0))
        voters = newest.get("voters") or self.cluster.founders
        count = f"{len({*voters} & {*running})} of {len(voters)} voters run"
        return f"{count}, and a leader needs {len(voters) // 2 + 1} that reach each other"

    def life(self, node: int) -> str:
        return self._lives[node][0] if node in self._lives else "down"

    def levels(self, board: int) -> dict[str, Any] | None:
        """Of its pins; None unless it is a twin's."""
        return self._circuits.levels(board) if self._circuits else None

    def _is_on(self, board: int) -> bool:
        return board in self.nodes.processes.nodes

    def tell(self, *records: Record) -> None:
        """Each without its time."""
        now = self.history.now()
        self._take_text(text_of([[r[0], now, *r[1:]] for r in records]))

    def _take_text(self, text: str) -> None:
        self.history.add(text)
        self._on_text(text)

    def _take_records(self, records: list[Record], text: str) -> None:
        for record in records:
            if record[0] == "s":
                self.facts.setdefault(record[2], {}).update(record[3])
        self._take_text(text)
        for record in records:
            self._feed.take(record)

    def _take_line(self, node: int, line: str) -> None:
        event = parse(line)
        if event:
            self._feed.hear([item_of(event, time.time())])
        if self._circuits:
            self._circuits.take_line(node, line)
        elif event is None or event.what in ALARMS:
            self._print(node, event_words.sentence(event.what, event.facts) if event else line)

    def _take_item(self, node: int, item: Item) -> None:
        self._feed.hear([item])
        if not item.what:
            self._print(node, item.text.rsplit("\n", 1)[-1])  # of a traceback, what it was
        elif item.what not in (*EVENTS, *UNTOLD):
            self._print(node, event_words.sentence(item.what, item.facts))

    def _print(self, node: int, words: str) -> None:
        self.tell(["p", node, f"Node {node}: {words}", "print"])

    async def _look(self) -> None:
        """What nodes don't tell by themselves: their lives, and the state of those elsewhere."""
        while True:
            others = sorted(set(self.cluster.nodes) - self.nodes.processes.nodes)
            found = {}
            if others and not self.is_own:
                found = parsed(await self._asking.statuses(others))
            now = time.monotonic()
            for node, status in found.items():
                self._heard[node] = now
                self._take_status(node, status)
            heard = {node for node in others if now - self._heard.get(node, -SILENT_S) < SILENT_S}
            for node, code in self.nodes.processes.ended().items():
                self.nodes.kill(node)
                if self._circuits and code == WATCHDOG_CODE:
                    self._circuits.poll(node)
                    self.nodes.start(node, is_bitten=True)
                else:
                    self._print(node, "its process has ended by itself")
            self._tell_lives(heard | self._boards.heard)
            self._advise()
            self._feed.hear()
            if self.history.is_part_over():
                self._begin_part()
            await asyncio.sleep(ASK_S)

    def _advise(self) -> None:
        is_deserted = all(self.life(node) in ("down", "silent") for node in self.cluster.nodes)
        is_due = is_deserted and self.history.now() >= SILENT_S * 1000
        advice = self._advice if is_due else ""
        if advice != self.shown_advice:
            self.shown_advice = advice
            self._tell_world()
            if advice:
                self._on_advice(advice)

    def _take_status(self, node: int, status: Status) -> None:
        told = TOLD[AT_ONCE:] if node in self._boards.heard else TOLD
        state = {name: status.fields[name] for name in told}
        members = status.members or Members()
        state["snapshot"] = status.flash.snapshot_index
        if link := link_of(status.fields):
            state["link"] = link
        state["voters"] = members.voters
        state["others"] = members.non_voters
        known = self.facts.get(node, {})
        if state.get("role") == "leader" != known.get("role"):  # Its events can't be heard.
            elected = Event(node, 0, "leader", {"term": str(status.term)})
            self._feed.hear([item_of(elected, time.time())], hold_s=0)
        self._take_state(node, state)

    def _take_state(self, node: int, state: dict[str, Any]) -> None:
        self._reported[node] = self.history.now()
        known = self.facts.setdefault(node, {})
        changed = {name: value for name, value in state.items() if known.get(name) != value}
        if changed:
            known.update(changed)
            self.tell(["s", node, changed])
            self._feed.take(["s", 0, node, changed])
        if known.get("role") == "leader" and changed.keys() & {"role", "term"}:
            self._depose(known["term"])

    def _depose(self, term: int) -> None:
        for node in self._reported:
            facts = self.facts[node]
            if is_deposed(facts.get("role", ""), facts, term):
                facts |= NO_ROLE
                self.tell(["s", node, NO_ROLE])

    def _tell_lives(self, found: Iterable[int] = ()) -> None:
        for node, member in self.cluster.nodes.items():
            life, why = "down", ""
            if node in self.nodes.paused:
                life = "paused"
            elif node in self.nodes.running:
                life = "up"
                self._reported.pop(node, None)
            elif node in found:
                life, why = "elsewhere", BOARD if member.mac else ELSEWHERE
            elif member.mac or member.host != LOOPBACK:
                life, why = "silent", SILENT
            if self._lives.get(node) != [life, why]:
                self._lives[node] = [life, why]
                if life in ("down", "silent") and node in self.facts:
                    self.facts[node] |= NO_ROLE
                self.tell(self._life_record(node))

    def _life_record(self, node: int) -> Record:
        """Its last field is the time since which the node has been silent, or None."""
        life, why = self._lives[node]
        is_silent = life == "silent" or life == "down" and node in self._reported
        return ["n", node, life, why, self._reported.get(node, 0) if is_silent else None]

    def _tell_world(self) -> None:
        self._feed.names_commits = self._world["slow"] >= READABLE_PACE
        told = {"cuts": sorted(self._cuts), "own": self.is_own, "advice": self.shown_advice}
        self.tell(["w", {**self._world, **told, **({"apps": True} if self._circuits else {})}])

    def _begin_part(self) -> None:
        self.history.begin_part()
        self.tell(["b"], self._requests.record())
        self._tell_world()
        known: list[Record] = [["s", node, facts] for node, facts in self.facts.items()]
        known += map(self._life_record, self._lives)
        known += self._circuits.records() if self._circuits else []
        self.tell(*known, *self._values.values())
        for node in self.nodes.running:
            self.nodes.tell(node, whole=1)

    # Keys and values

    async def _watch(self) -> None:
        after = 0
        while True:
            with suppress(ClusterError, OSError):
                try:
                    async for change in self.client.watch("", after):
                        after = change.index
                        self._take_value(change.key, change.value, change.index)
                except Gone as e:
                    after = e.index
                    for key in await self.client.keys(""):
                        self._take_value(key, await self.client.get(key), 0)
            await asyncio.sleep(ASK_S)

    def _take_value(self, key: str, value: bytes | None, index: int) -> None:
        name = key.encode(errors="replace")
        text = None if value is None else readable(name, value).decode(errors="replace")
        record = ["k", name.decode(), text, index]
        known = self._values.get(key)
        if known and not index and known[2] == text:
            return  # all were asked for, and this one is as it was
        self._values[key] = record
        if value is None:
            del self._values[key]
        self.tell(record)

    # What can be done. Each raises Impossible or ClusterError.

    def kill(self, node: int) -> None:
        self._started(node)
        self.say(f"Node {node} was killed.")
        self.nodes.kill(node)
        self._tell_lives()

    def start(self, node: int) -> None:
        self._known(node)
        if node in self.nodes.processes.nodes or self.life(node) not in ("down",):
            raise Impossible(f"node {node}: {self._lives[node][1] or 'it runs'}")
        self.nodes.start(node)
        self.say(f"Node {node} was started, with the flash it had.")
        self._tell_lives()

    def pause(self, node: int) -> None:
        self._started(node)
        if self._circuits:
            raise Impossible("a board's watchdog wouldn't let it stand still: cut its links")
        self.nodes.pause(node)
        self.say(f"Node {node} was paused: it stands still.")
        self._tell_lives()

    def resume(self, node: int) -> None:
        self._started(node)
        self.nodes.resume(node)
        self.say(f"Node {node} goes on.")
        self._tell_lives()

    def timeout(self, node: int) -> None:
        self._started(node)
        self.nodes.tell(node, do="timeout")
        self.say(f"Node {node}'s election timeout was made to run out.")

    def plug(self, board: int, on: bool) -> None:
        """Of a twin's node or client."""
        if not self._circuits or board not in self.cluster.everyone:
            raise Impossible(f"board {board} has no plug here")
        if on != self._is_on(board):
            (self.nodes.start if on else self.nodes.kill)(board)
            title = self.cluster.everyone[board].title
            self.say(f"You plugged {title} in." if on else f"You pulled the plug of {title}.")
            self._circuits.poll(board)
            self._tell_lives()

    def input(self, board: int, name: str, value: str) -> None:
        if not self._circuits:
            raise Impossible("only `raftctl view --desk` has inputs")
        self._circuits.set_input(board, name, value)
        self._circuits.poll(board)

    def cut(self, one: int, other: int) -> None:
        """Cut the link between them, or mend it."""
        pair = (min(one, other), max(one, other))
        if pair in self._cuts:
            self.set_cuts(self._cuts - {pair})
            self.say(f"The link between nodes {pair[0]} and {pair[1]} was mended.")
        else:
            self.set_cuts(self._cuts | {pair})
            self.say(f"The link between nodes {pair[0]} and {pair[1]} was cut.")

    def sever(self, pairs: list[list[int]]) -> None:
        """Cut the links of all these pairs; without any: mend all."""
        if not pairs:
            self.set_cuts(set())
            self.say("All links were mended.")
            return
        if any(len(pair) != 2 or not {*pair} <= {*self.cluster.nodes} for pair in pairs):
            raise Impossible("a link is between two nodes")
        cuts = {(min(a, b), max(a, b)) for a, b in pairs}
        self.set_cuts(self._cuts | cuts)
        self.say(f"{len(cuts)} links were cut.")

    def set_cuts(self, cuts: set[tuple[int, int]]) -> None:
        for node in {node for pair in self._cuts ^ cuts for node in pair}:
            self._started(node, is_down_fine=True)
        self._cuts = cuts
        for node in self.cluster.nodes:
            self.nodes.order(node, cut=[a + b - node for a, b in cuts if node in (a, b)])
        self._tell_world()

    def world(self, slow: int = 0, delay: int = -1, loss: int = -1) -> None:
        """Change what is given: see local/runtime/tracing.py."""
        if slow and slow not in PACES or delay > MOST_MS or loss > 100:
            raise Impossible(f"slow is one of {PACES}, a delay at most {MOST_MS} ms")
        if self._circuits and slow > 1:
            raise Impossible("apps run at real speed")
        given = {"slow": slow or None, "delay": delay, "loss": loss}
        changed = {name: value for name, value in given.items() if value is not None and value >= 0}
        self._world.update(changed)
        for node in self.cluster.nodes:
            self.nodes.order(node, **changed)
        self._tell_world()

    async def put(self, key: str, value: str) -> None:
        self.say(f"A client asks to write {key} = {value}.")
        await self._requests.wait(f"Writing {key} = {value}", self.client.put(key, value.encode()))

    async def aim(self, node: int, key: str, value: str) -> None:
        self._started(node)
        self.say(f"A client asks node {node} alone, and only once, to write {key} = {value}.")
        await self._requests.wait(f"Writing {key} = {value}", self._aimed.put_on(node, key, value))

    async def transfer(self, node: int) -> None:
        self._known(node)
        self.say(f"You asked the leader to hand over to node {node}.")
        await self._requests.wait(f"Handing over to node {node}", self.client.transfer(node))

    async def add(self, node: int) -> None:
        self._known(node)
        if self.is_own and node not in self.nodes.processes.nodes:
            self.nodes.start(node)
        self.say(f"You add node {node} to the cluster.")
        adding = self.client.add_member(self.cluster.nodes[node])
        await self._requests.wait(f"Adding node {node}", adding)

    async def remove(self, node: int) -> None:
        self._known(node)
        self.say(f"You remove node {node} from the cluster.")
        await self._requests.wait(f"Removing node {node}", self.client.remove_member(node))

    def say(self, text: str) -> None:
        """In the line of events."""
        self.tell(["a", text, False])

    def _known(self, node: int) -> None:
        if node not in self.cluster.nodes:
            raise Impossible(f"there is no node {node}")

    def _started(self, node: int, is_down_fine: bool = False) -> None:
        self._known(node)
        if node in self.nodes.processes.nodes:
            return
        if self.life(node) != "down":
            raise Impossible(f"node {node}: {PEERS if is_down_fine else self._lives[node][1]}")
        if not is_down_fine:
            raise Impossible(f"node {node} is down: start it first")
