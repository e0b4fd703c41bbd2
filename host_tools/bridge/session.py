"""What a bridge does while it is connected to the broker.

The bridge with the lock publishes everything and carries out commands. The lock needs a majority,
so a bridge without it publishes too, as long as no other one does: the state of cluster and nodes,
with the keys unavailable. Bridges see each other by their presence topics, which say ONLINE while
they publish and OFFLINE, their will, when the connection is over.
"""

import asyncio
import random
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from host_tools.aio import ClusterError
from host_tools.bridge import declared, discovery, values
from host_tools.bridge.button import Button
from host_tools.bridge.connection import Connection, Message
from host_tools.bridge.election import Election, LeaderClient
from host_tools.bridge.health import Health
from host_tools.bridge.keys import Keys
from host_tools.bridge.retained import Retained
from host_tools.bridge.topics import OFFLINE, ONLINE, Topics
from host_tools.client import settings as declarations
from host_tools.client.reports.status import Statuses, parsed
from host_tools.config.bridge_settings import BUTTON, LOCK_KEY, READ_ONLY, Entity, Settings
from host_tools.config.cluster import Member

# Between two reads of the lock. Random, so that two bridges without it don't keep colliding.
POLL_S = 1.5, 2.5
# ONLINE is repeated with each poll. An older one is from a bridge that died with its broker.
PRESENCE_S = 15.0
GRACE_S = 3.0  # for the lock's holder to appear at the broker
YIELD_S = 5.0  # for other bridges to stop publishing
CLASH_S = 4.0  # in which a bridge that is alive repeats ONLINE
CLASH_POLL_S = 0.1
STAGGER_S = 0.5  # between statuses: each keeps its board busy
MIN_STATUS_S = 5.0  # between two rounds of statuses, however often the leader changes


class Session:
    """name: of this bridge, for this connection alone. ended: see `Election.campaign`."""

    def __init__(
        self,
        client: LeaderClient,
        settings: Settings,
        connection: Connection,
        name: str,
        ended: set[str],
        report: Callable[[str], None],
    ) -> None:
        cluster, mqtt, entities = client.cluster, settings.mqtt, settings.entities
        self._client = client
        self._now = asyncio.get_running_loop().time
        self._status_s = mqtt.status_s
        self._connection = connection
        self._ended = ended
        self._report = report
        self._topics = topics = Topics(mqtt)
        self._presence = topics.bridges + name
        self._retained = Retained(topics, connection.publish)
        self._election = Election(client, name, mqtt.lock_s)
        self._buttons = {e: Button(client, e, report) for e in entities if e.type == BUTTON}
        self._own = keys = [e for e in entities if e.type != BUTTON]
        self._declared: list[Entity] | None = None  # None until the cluster has told them
        self._keys = Keys(client, keys, self._show_entity, report)
        self._health = Health(client, topics, self._presence)
        self._commands = self._commands_of(keys)
        self._configs = discovery.configs(cluster, entities, topics, self._presence)
        # Topic -> payload; None while this bridge doesn't know it.
        self._states: dict[str, bytes | None] = dict.fromkeys(map(topics.state, keys))
        for member in cluster.nodes.values():
            for sensor in discovery.node_states(member, None):
                self._states[topics.node(member.id, sensor)] = None
        self._leader = 0
        self._tenure = 0  # the lock's number, while the cluster confirms it
        self._tenure_since = 0.0
        self._following: asyncio.Task[None] | None = None
        self._is_current = False  # the keys' states
        self._is_publishing = False
        self._rivals: dict[str, float] = {}  # presence topic -> when it last said ONLINE
        self._unattended_since: float | None = None
        self._situation = ""  # as last reported
        self._poll_due = asyncio.Event()
        self._statuses_due = asyncio.Event()
        self._tasks = asyncio.TaskGroup()

    async def run(self) -> None:
        """Until cancelled. Raises BrokerError."""
        topics = self._topics
        await self._connection.subscribe([topics.base + "#", topics.config("+"), topics.birth])
        try:
            async with self._tasks:
                for work in self._listen, self._poll, self._poll_statuses:
                    self._tasks.create_task(work())
                self._tasks.create_task(self._keys.write(self._election, self._is_alone))
                for button in self._buttons.values():
                    self._tasks.create_task(button.serve(self._may_write, self._statuses_due.set))
        except ExceptionGroup as e:
            raise e.exceptions[0] from None
        finally:
            await self._election.resign()

    # From the broker

    def _commands_of(self, keys: list[Entity]) -> dict[str, Callable[[bytes], None]]:
        """By topic, with those of the buttons."""
        topic, write = self._topics.command, self._keys.command
        commands: dict[str, Callable[[bytes], None]] = {
            topic(e): partial(write, e) for e in keys if e.type not in READ_ONLY
        }
        return commands | {topic(e): button.command for e, button in self._buttons.items()}

    async def _listen(self) -> None:
        topics = self._topics
        while True:
            message = await self._connection.receive()
            if message.topic == topics.birth:
                if message.payload == ONLINE:
                    self._publish(again=True)
            elif topics.is_command(message.topic):
                if self._tenure and not message.retain and message.topic in self._commands:
                    self._commands[message.topic](message.payload)
            elif message.topic.startswith(topics.base) or topics.is_config(message.topic):
                self._retained.note(message.topic, message.payload)
                if message.topic.startswith(topics.bridges):
                    self._note_bridge(message)

    def _note_bridge(self, message: Message) -> None:
        self._rivals.pop(message.topic, None)
        if message.payload == ONLINE:
            self._rivals[message.topic] = self._now()
            if not self._tenure:
                self._stop_publishing()
        elif message.payload == OFFLINE:
            self._ended.add(message.topic.removeprefix(self._topics.bridges))
            self._poll_due.set()

    async def _is_alone(self) -> bool:
        """False if another bridge goes on publishing here: it serves another cluster of this id.

        One of this cluster stops when it sees the lock's holder, so that is waited for.
        """
        began = self._now()
        while self._rivals and (last := max(self._rivals.values())) > self._now() - CLASH_S:
            if last > began:
                return False
            await asyncio.sleep(CLASH_POLL_S)
        return True

    async def _may_write(self) -> bool:
        return await self._is_alone() and await self._election.read()

    # From the cluster

    async def _poll(self) -> None:
        while True:
            leader, problem = 0, ""
            try:
                await self._election.read()
                leader = self._client.leader
                await self._election.campaign(self._ended)
                if self._election.number:
                    self._ended.clear()
            except ClusterError as e:
                problem = str(e)
            except ValueError:
                problem = f"it holds something else: `raftctl delete {LOCK_KEY}`"
            if leader != self._leader:
                self._leader = leader
                self._statuses_due.set()
            self._set_tenure(self._election.number if leader else 0)
            self._choose_publisher()
            self._publish()
            self._report_situation(problem)
            await _wait(self._poll_due, random.uniform(*POLL_S))

    def _set_tenure(self, tenure: int) -> None:
        """Each tenure reads the keys anew: the cluster may have been wiped in between."""
        if tenure == self._tenure:
            return
        self._tenure, self._tenure_since = tenure, self._now()
        self._follow()

    def _follow(self) -> None:
        self._is_current = False
        if self._following:
            self._following.cancel()
        if self._tenure:
            self._following = self._tasks.create_task(self._keys.follow(self._on_current))

    def _on_current(self) -> None:
        self._is_current = True
        self._publish()

    async def _poll_statuses(self) -> None:
        while True:
            # A reading is refreshed about as often as its sensor's board writes it.
            ages_s = [one.fields["max_age_s"] for one in self._health.readings or ()]
            period_s = min([self._status_s, *(age_s / 4 for age_s in ages_s)])
            await _wait(self._statuses_due, max(0, period_s - MIN_STATUS_S))
            if self._is_publishing:
                await asyncio.gather(asyncio.sleep(MIN_STATUS_S), self._survey())
            else:
                await self._statuses_due.wait()

    async def _survey(self) -> None:
        members = enumerate(self._client.cluster.nodes.values())
        replies = await asyncio.gather(*(self._poll_status(m, i * STAGGER_S) for i, m in members))
        statuses = {node: one[node] for one in replies for node in one}
        if await self._health.update(statuses):
            self._statuses_due.set()  # an election or a restart may be over by the next round
        if self._leader:
            await self._read_declared(self._health.boards)
        self._publish()

    async def _read_declared(self, statuses: Statuses) -> None:
        topics = self._topics
        try:
            current = await self._client.perform(declarations.still_declared, statuses)
        except ClusterError:
            return
        if not all(status.has_stored_declarations for status in statuses.values()):
            self._statuses_due.set()  # a board has yet to store its declarations
        entities = declared.entities(current, self._own)
        before, self._declared = self._declared or [], entities
        if repr(entities) != repr(before):  # a default of 1 differs from one of 1.0
            for entity in before:
                del self._states[topics.state(entity)]
            self._states |= dict.fromkeys(map(topics.state, entities))
            self._commands = self._commands_of(self._own + entities)
            self._keys.use(self._own + entities)
            self._follow()

    async def _poll_status(self, member: Member, delay_s: float) -> Statuses:
        await asyncio.sleep(delay_s)
        statuses = parsed(await self._client.statuses([member.id]))
        status = (parsed(self._client.short_statuses) | statuses).get(member.id)
        for sensor, payload in discovery.node_states(member, status).items():
            self._show(self._topics.node(member.id, sensor), payload)
        return statuses

    # To the broker

    def _choose_publisher(self) -> None:
        now = self._now()
        self._rivals = {topic: at for topic, at in self._rivals.items() if now - at < PRESENCE_S}
        if self._rivals and not self._tenure:
            return self._stop_publishing()
        self._unattended_since = self._unattended_since or now
        is_due = self._tenure or not self._leader or now - self._unattended_since >= GRACE_S
        if is_due and not self._is_publishing:
            self._is_publishing = True
            self._statuses_due.set()

    def _stop_publishing(self) -> None:
        self._unattended_since = None
        if self._is_publishing:
            self._is_publishing = False
            self._states = dict.fromkeys(self._states)
            self._health = Health(self._client, self._topics, self._presence)
            self._retained.set(self._presence, b"")

    def _show_entity(self, entity: Entity, payload: bytes) -> None:
        self._show(self._topics.state(entity), payload)

    def _show(self, topic: str, payload: bytes) -> None:
        if self._is_publishing:
            self._states[topic] = payload
            self._retained.set(topic, payload)

    def _publish(self, again: bool = False) -> None:
        """All that the broker lacks. States go before what makes them available."""
        if not self._is_publishing:
            return
        topics = self._topics
        wanted = self._states | {
            **self._health.states,
            topics.leader: b"%d" % self._leader if self._leader else values.UNKNOWN,
            topics.majority: values.ON if self._leader else values.OFF,
            topics.keys: ONLINE if self._is_current else OFFLINE,
            **self._configs,
            **self._health.configs,
            **discovery.setting_configs(
                self._client.cluster, self._declared or (), topics, self._presence
            ),
            **dict.fromkeys([self._presence, *self._rivals]),
        }
        if not self._health.knows_all_jobs:
            for topic in filter(topics.is_of_job, self._retained.topics()):
                wanted.setdefault(topic, None)
        if self._health.readings is None:
            for topic in filter(topics.is_of_reading, self._retained.topics()):
                wanted.setdefault(topic, None)
        if self._declared is None:
            for topic in filter(topics.is_of_setting, self._retained.topics()):
                wanted.setdefault(topic, None)
        self._retained.set_all(wanted, again)
        self._retained.set(self._presence, ONLINE, again=True)

    def _report_situation(self, problem: str) -> None:
        if not self._leader:
            situation = "No majority"
        elif self._tenure and any(
            at > self._tenure_since + YIELD_S for at in self._rivals.values()
        ):
            situation = "Another cluster's bridge uses the same topics"
            problem = "commands are ignored; give one of them another id in [mqtt]"
        elif self._tenure:
            situation, problem = f"Active; node {self._leader} leads", ""
        elif problem:
            situation = f"Can't take the lock {LOCK_KEY}"
        else:
            situation = "Standing by: another bridge has the lock"
        if situation != self._situation:
            self._situation = situation
            self._report(f"{situation}: {problem}" if problem else situation)


async def _wait(event: asyncio.Event, timeout_s: float) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            await event.wait()
    event.clear()
