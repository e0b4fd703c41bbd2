"""Scenes: what happens seldom, and is worth seeing."""

import asyncio
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from host_tools.ui.web.controller import Stage

LOOK_S = 0.02
PATIENCE_S = 90.0  # for one step of a scene
PACE = 20  # slow enough to follow, and to step in between two messages
DELAY_MS = 10
TRIES = 5
FAR_MS = 80  # for a message that is to come second
SOON_MS = 170  # until an election: by then nobody refuses because it has just heard a leader
LATER_MS = 700
BIG = "x" * 1000  # fills the flash soon


class Disturbed(Exception):
    """The cluster has taken another course than the scene needs; the message says how."""


class Scene:
    """What scenes have in common; `stage` does it."""

    def __init__(self, stage: "Stage") -> None:
        self.stage = stage

    async def play(self, script: Callable[["Scene"], Awaitable[None]]) -> None:
        """Start the script again whenever it is disturbed. Raises TimeoutError after TRIES."""
        for _ in range(TRIES):
            try:
                return await script(self)
            except Disturbed as reason:
                self.say(f"{reason} The scene starts again.")
        raise TimeoutError

    async def until(self, condition: Callable[[], object]) -> None:
        """Raises TimeoutError."""
        async with asyncio.timeout(PATIENCE_S):
            while not condition():
                await asyncio.sleep(LOOK_S)

    def say(self, text: str) -> None:
        """What to look at now."""
        self.stage.say(text, True)

    async def wait(self, ms: float) -> None:
        """So long by the nodes' clocks."""
        await asyncio.sleep(ms * PACE / 1000)

    async def begin(self) -> int:
        """All nodes run and follow one leader; which."""
        stage = self.stage
        stage.world(slow=1, delay=0, loss=0)
        stage.set_cuts(set())
        for node in self.voters():
            stage.nodes.order(node, late={})
            if node in stage.nodes.paused:
                stage.resume(node)
            elif stage.life(node) == "down":
                stage.start(node)
        await self.until(self._is_whole)
        await stage.client.put("lamp", b"on")  # and there is a client
        await self.until(self._is_whole)
        stage.world(slow=PACE, delay=DELAY_MS)
        await self.wait(60)
        await self.until(self._is_whole)
        return stage.leader()

    def voters(self) -> list[int]:
        facts = self.stage.facts.values()
        newest = max(facts, key=lambda f: (f.get("commit", 0), f.get("term", 0)), default={})
        return newest.get("voters") or self.stage.cluster.founders

    def _is_whole(self) -> bool:
        known = [self.stage.facts.get(node, {}) for node in self.voters()]
        leader = self.stage.leader()
        return leader != 0 and all(
            state.get("leader") == leader and state["commit"] == self.last(leader)
            for state in known
        )

    def last(self, node: int) -> int:
        return int(self.stage.facts[node]["last"])

    async def cut_off(self, side: set[int]) -> None:
        """These from the others; until all know."""
        facts = self.stage.facts
        rest = set(self.voters()) - side
        self.stage.set_cuts({(min(a, b), max(a, b)) for a, b in itertools.product(side, rest)})
        await self.until(lambda: all(set(facts[node].get("cut", ())) == rest for node in side))
        await self.until(lambda: all(set(facts[node].get("cut", ())) == side for node in rest))


async def split_vote(scene: Scene) -> None:
    stage = scene.stage
    leader = await scene.begin()
    one, other, near_one, near_other, *_ = [n for n in scene.voters() if n != leader]
    stage.set_cuts({(one, other)})
    stage.nodes.order(one, late={near_other: FAR_MS})
    stage.nodes.order(other, late={near_one: FAR_MS})
    stage.kill(leader)
    await scene.wait(2 * DELAY_MS)  # until its last heartbeats have come
    for node in (near_one, near_other):
        stage.nodes.tell(node, timer=LATER_MS)
    for node in (one, other):
        stage.nodes.tell(node, timer=SOON_MS)
    facts = stage.facts

    def is_split() -> bool:
        votes = facts[near_one]["vote"], facts[near_other]["vote"]
        return votes == (one, other) and facts[near_one]["term"] == facts[near_other]["term"]

    await scene.until(lambda: is_split() or stage.leader())
    if not is_split():  # On a busy machine, one of the two may be too early.
        raise Disturbed("One node has won before the votes could split.")
    scene.say("Two votes each, and three are needed: no leader in this term. Who asks next?")
    stage.set_cuts(set())
    for node in scene.voters():
        stage.nodes.order(node, late={})
    await scene.until(stage.leader)


async def cut_off_leader(scene: Scene) -> None:
    stage = scene.stage
    leader = await scene.begin()
    before = scene.last(leader)
    await scene.cut_off({leader})
    writing = asyncio.create_task(stage.put("lamp", "off"))
    try:
        await scene.until(lambda: scene.last(leader) > before)
        scene.say(f"Node {leader} has an entry that nobody else gets: dashed, not committed.")
        await scene.until(lambda: stage.leader() not in (0, leader))
        successor = stage.leader()
        scene.say(f"Node {successor} leads, and gets the same write: the client asks again.")
        await writing
        await scene.wait(100)
        scene.say(
            f"The links are whole. Node {leader} has an uncommitted entry that the new leader "
            "lacks: look how it hands that over, and takes the others' log. The client's session "
            "keeps the write from being applied twice."
        )
        stage.set_cuts(set())
        await scene.until(lambda: stage.facts[leader].get("leader") == stage.leader() != 0)
    finally:
        writing.cancel()


async def too_few(scene: Scene) -> None:
    stage = scene.stage
    leader = await scene.begin()
    voters = scene.voters()
    others = [node for node in voters if node != leader]
    absent = others[len(voters) // 2 - 1 :]  # one more, and there were a majority
    before = scene.last(leader)
    for node in absent:
        stage.kill(node)
    writing = asyncio.create_task(stage.put("lamp", "green"))
    try:
        await scene.until(lambda: scene.last(others[0]) > before)
        scene.say("There is a new entry, and too few nodes have it: it isn't committed.")
        await scene.wait(100)
        stage.start(absent[0])
        scene.say(f"Node {absent[0]} is back: look what it gets, and what that changes.")
        await writing
        await scene.wait(100)
        for node in absent[1:]:
            stage.start(node)
        await scene.until(lambda: all(scene.last(node) > before for node in absent))
    finally:
        writing.cancel()


async def far_behind(scene: Scene) -> None:
    stage = scene.stage
    leader = await scene.begin()
    absent = next(node for node in scene.voters() if node != leader)
    stage.kill(absent)
    stage.world(slow=1, delay=0)
    scene.say(f"While node {absent} is down, the others write so much that old entries must go.")
    sectors = stage.cluster.flash_kb // 4
    for _ in range(sectors):  # four of them fill a sector
        await asyncio.gather(*(stage.client.put("big", BIG.encode()) for _ in range(5)))
    await stage.client.put("big", b"small again")
    stage.world(slow=PACE, delay=DELAY_MS)
    scene.say(f"Node {absent} is back. What it lacks has gone: look for the snapshot.")
    missing = scene.last(absent)
    stage.start(absent)
    await scene.until(lambda: stage.facts[absent]["commit"] > missing)


async def earlier_term(scene: Scene) -> None:
    stage = scene.stage
    first = await scene.begin()
    second, *others = [node for node in scene.voters() if node != first]
    before = scene.last(first)
    await scene.cut_off({first, second})
    writing = asyncio.create_task(stage.put("lamp", "green"))
    try:
        await scene.until(lambda: scene.last(second) > before)
        scene.say(f"Only nodes {first} and {second} have the new entry. Now node {first} dies.")
        stage.kill(first)
        await scene.until(lambda: stage.leader() in others)
        third = stage.leader()
        stage.kill(third)  # before anybody gets its first entry
        scene.say(
            f"Node {third} was elected, wrote an entry of its own at the same place, and died, "
            f"too. Node {first} comes back."
        )
        stage.set_cuts(set())
        stage.start(first)
        await scene.until(lambda: stage.leader() not in (0, third))
        scene.say(
            "The old entry spreads, and still isn't committed by being on a majority: node "
            f"{third} could win and replace it. It is, together with the leader's own first entry."
        )
        await writing
        await scene.wait(100)
        scene.say(f"Node {third} is back, and its entry goes: nobody had been told of it.")
        stage.start(third)
        await scene.until(lambda: stage.facts[third].get("leader") == stage.leader() != 0)
    finally:
        writing.cancel()


class TakeOver:
    """A scene in which the leader dies during a write, and a chosen heir follows it."""

    def __init__(self, scene: Scene, leader: int) -> None:
        self._scene, self._stage, self.leader = scene, scene.stage, leader
        self.heir, *self.others = [node for node in scene.voters() if node != leader]
        self.index = scene.last(leader) + 1  # of the write

    def knows_commit(self, *nodes: int) -> bool:
        return all(self._stage.facts[node]["commit"] >= self.index for node in nodes)

    async def cut_leader_from(self, *nodes: int) -> None:
        """The other followers also lose each other, so only the heir can win an election."""
        cuts = [*itertools.combinations(self.others, 2), *[(self.leader, node) for node in nodes]]
        self._stage.set_cuts({(min(pair), max(pair)) for pair in cuts})
        facts = self._stage.facts[self.leader]
        await self._scene.until(lambda: set(facts.get("cut", ())) == set(nodes))

    @asynccontextmanager
    async def writing(self) -> AsyncIterator[None]:
        """The block starts when the heir has the entry."""
        self._expect_no_entry_after(self.index - 1, self.leader)  # It may have preceded the cut.
        write = asyncio.create_task(self._stage.put("lamp", "blue"))
        try:
            await self._scene.until(lambda: self._scene.last(self.heir) >= self.index)
            yield
            await write
        finally:
            write.cancel()

    async def finish(self, difference: str, outcome: str) -> None:
        """Say how the logs differ, kill the leader, and say what the heir does about it."""
        self._expect_no_entry_after(self.index, self.leader, self.heir, *self.others)
        self._scene.say(f"{difference} Now the leader dies.")
        self._stage.kill(self.leader)
        await self._scene.until(self._has_heir_won)
        self._scene.say(f"Node {self.heir} leads. {outcome}")
        self._stage.set_cuts(set())
        await self._scene.until(lambda: self.knows_commit(self.heir, *self.others))

    def _has_heir_won(self) -> bool:
        if self._stage.leader() == self.heir:
            return True
        # The leader may have died before it told of an entry that it had sent.
        self._expect_no_entry_after(self.index, *self.others)
        return False

    def _expect_no_entry_after(self, index: int, *nodes: int) -> None:
        """With another entry, the logs wouldn't be as the scene says, and a node that has one more
        than the heir would never vote for it. Such an entry can come at any time: nodes announce
        their capacity after a start, and other clients write."""
        if any(self._scene.last(node) > index for node in nodes):
            raise Disturbed("The log has got an entry that isn't part of this scene.")


async def fewer_committed(scene: Scene) -> None:
    cast = TakeOver(scene, await scene.begin())
    await cast.cut_leader_from(*cast.others)
    async with cast.writing():
        await cast.cut_leader_from(cast.heir)
        await scene.until(lambda: cast.knows_commit(*cast.others))
        await cast.finish(
            f"Entry {cast.index} is committed. Node {cast.heir} has it, but has missed that news.",
            "Its voters have told it their commit index, so it commits that entry at once.",
        )


async def more_committed(scene: Scene) -> None:
    cast = TakeOver(scene, await scene.begin())
    await cast.cut_leader_from(behind := cast.others[0])
    async with cast.writing():
        await scene.until(lambda: cast.knows_commit(cast.heir))
        await cast.finish(
            f"Entry {cast.index} is committed, and node {behind} lacks it.",
            f"It sends that entry to node {behind}, which applies it at once.",
        )


async def more_uncommitted(scene: Scene) -> None:
    cast = TakeOver(scene, await scene.begin())
    await cast.cut_leader_from(*cast.others)
    async with cast.writing():
        await cast.finish(
            f"Entry {cast.index} has reached only node {cast.heir}, and isn't committed.",
            "It sends that entry to the others, and commits it with the first of its own term.",
        )


# name -> title, what to look at, who plays it
SCENES: dict[str, tuple[str, str, Callable[[Scene], Awaitable[None]]]] = {
    "split_vote": (
        "A split vote",
        "The leader dies, and two nodes stand at the same moment. Look who votes for whom.",
        split_vote,
    ),
    "cut_off_leader": (
        "A leader cut off",
        "The leader is cut off, and takes a write all the same. Look what becomes of it.",
        cut_off_leader,
    ),
    "too_few": (
        "Too few nodes",
        "Most nodes are down, and a client writes. Look when that is committed.",
        too_few,
    ),
    "far_behind": (
        "Far behind",
        "A follower misses so much that the leader can't send it all. Look what it gets instead.",
        far_behind,
    ),
    "earlier_term": (
        "An earlier term's entry",
        "Figure 3.7 of Ongaro's dissertation: why a majority alone doesn't commit an old entry.",
        earlier_term,
    ),
    "fewer_committed": (
        "A missed commit",
        "The new leader knows of fewer committed entries than its followers. Look how it learns.",
        fewer_committed,
    ),
    "more_committed": (
        "A missed entry",
        "The new leader has more committed entries than a follower. Look what that one gets.",
        more_committed,
    ),
    "more_uncommitted": (
        "An unfinished write",
        "The new leader has more uncommitted entries than its followers. Look when they commit.",
        more_uncommitted,
    ),
}
LEAST_VOTERS = 5
