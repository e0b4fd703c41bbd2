"""What an app's node is built on, on a client board: raft/program.py takes it in place of Node."""

import asyncio

from raft import interpreter, requests
from raft.consensus.constants import FOLLOWER
from raft.heap_gate import end_tick
from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.node.events import Events
from raft.node.report.app_fields import app_fields
from raft.node.report.job_fields import job_fields
from raft.remote.connection import TIMEOUT_MS, Connection, Session
from raft.requests import ClusterError
from raft.state.kv import DELETE
from raft.state.machines import EXPIRING
from raft.state.sessions import HEADER_BYTES, STAMP_BYTES
from raft.wire.messages import MARK, MAX_DATA, MAX_NUMBER, WATCH

CACHE_MS = 10000
TICK_MS = 250
REPORT_TICKS = 8  # between two `stat` events
AGENT_MS = 90000  # without a word from raftctl, until the code that answers it is unloaded
SECONDS_BYTES = 4  # as in state/expiry.py, which a client board lacks
MAX_COMMAND = MAX_DATA - STAMP_BYTES - HEADER_BYTES


class Bystander:
    """What the board's parts read of a node's core. A client never leads, and has no peers."""

    role = FOLLOWER
    leading = None
    is_out = False
    term = leader = 0
    heartbeat_ms = MAX_NUMBER

    def role_name(self) -> str:
        return "client"


class Driver:
    """See raft.node.node.Node for the attributes that both have.

    cache: None until the app has a dict, a counter or a watch, and on a board that sleeps.
    asked_at: when raftctl was heard last, in ticks, or None. on_sleep: see board/sleep.py.
    """

    core = cache = asked_at = on_update = on_sleep = known_jobs = _agent = None
    is_offline = _is_stopped = False
    tick_count = 0

    def __init__(self, config, machine=None, events=None) -> None:
        self.id = config["id"]
        self.cluster = config["cluster"]
        self.events = events or Events(self.id)
        self.facts: list = []
        self.about = {"keys": [config["credential"]["key_number"]]}
        self.keys = config["keys"]  # of this board alone (agent.py)
        self.sleeps = config.get("sleeps", False)
        self.connection = Connection(config, sleep_ms)
        self._port = config["client_port"]
        self.connection.on_request = self._hear
        self._cache_bytes = 1024 * config["cache_kb"]
        self._failure = None

    def open(self, saved: bytes) -> None:
        """saved: by the connection before a deep sleep; empty after any other reset."""
        self.connection.open(self._port)
        if saved:
            self.connection.restore(saved)
        self.core = Bystander()
        self.events("boot", cluster=self.cluster, interpreter=interpreter.NAME, role="client")

    async def serve(self) -> None:
        """Run until `stop` is called; raises what it has failed with."""
        connection = self.connection
        listener = asyncio.create_task(self._listen())
        try:
            while not self._is_stopped:
                await sleep_ms(TICK_MS)
                self.tick_count = (self.tick_count + 1) & 0xFFFFFF
                self.core.leader = connection.leader
                end_tick()
                if self.tick_count % REPORT_TICKS == 0:
                    self._report()
                    if self._agent and not self.is_wanted(AGENT_MS):
                        self._agent = None
                    if not connection.leader:
                        await connection.find(TICK_MS)
        finally:
            self._is_stopped = True
            listener.cancel()
            connection.endpoint.close()
        if self._failure:
            raise self._failure

    def reopen(self) -> None:
        """Let it ask the cluster once more after `serve` has ended (release.py)."""
        self.connection.open()
        asyncio.create_task(self._listen())  # noqa: RUF006

    def stop(self) -> None:
        self._is_stopped = True

    def failed(self, name: str, error) -> None:
        """End `serve` with that error."""
        self._failure = self._failure or error
        self._is_stopped = True
        self.events("crash", task=name, error=repr(error))

    @property
    def applied(self) -> int:
        return self.cache.index if self.cache else 0

    def stale_ms(self) -> int:
        """See `Node.local_age_s`; MAX_NUMBER if that isn't known."""
        current_at = self.cached().current_at
        return MAX_NUMBER if current_at is None else self.events.uptime() - current_at

    def follow(self, prefix: bytes) -> None:
        """Cache the keys that begin with that, unless the board sleeps."""
        if self.sleeps:
            return
        if self.cache is None:
            from raft.remote.cache import Cache

            self.cache = Cache(self.connection, self._cache_bytes, self.id, self.events.uptime)
            self.beside("cache", self.cache.run)  # type: ignore[attr-defined]
        self.cache.follow(prefix)

    def cached(self):
        """The cache. Raises RuntimeError if there is none."""
        if self.cache is None:
            raise RuntimeError("a client that sleeps has no local copy: use the awaited calls")
        return self.cache

    async def ask_leader(
        self, payload: bytes, timeout_ms: int, is_command: bool, wait: bool, began
    ):
        """A command's result, or a query's (bytes). wait, began: see `client.Client`."""
        if len(payload) > MAX_COMMAND:
            raise ValueError("too long: %r" % payload[:20])
        while not self.core or self.is_offline:
            await sleep_ms(TICK_MS // 5)
        began = began or ticks_ms()
        if not is_command:
            return await self.connection.query(payload, timeout_ms, wait, began)
        result = await self.connection.command(payload, timeout_ms, wait, began)
        # As on a node, the local copy has a write when that returns (see kv.py for the bytes).
        if payload.startswith(EXPIRING):
            payload = b"\0" + payload[len(EXPIRING) + SECONDS_BYTES :]
        cache = self.cache
        if cache and len(payload) > 3 and not payload[0] and cache.has(payload[3 : 3 + payload[2]]):
            # A deletion may find nothing, because an earlier one of unknown outcome has worked.
            if result != b"\0" or payload[1] == DELETE and cache.store.record(payload[2:]):
                await cache.catch_up(wait, began, timeout_ms)
        return result

    async def read_when_current(self, key: bytes, is_urgent=None):
        """A key's value, as soon as the leader replies and the cache is complete.

        is_urgent(reply): whether that value must not wait for the cache.
        Raises ClusterError if the leader has replied for a while, and the cache still isn't.
        """
        replies = 0
        while replies * TICK_MS < CACHE_MS:
            try:
                reply = await self.ask_leader(
                    requests.get_query(key), TIMEOUT_MS, False, False, None
                )
                if not self.cache or self.cache.is_current or is_urgent and is_urgent(reply):
                    return requests.get_answer(reply)
                replies += 1
            except ClusterError:
                pass
            await sleep_ms(TICK_MS)
        raise ClusterError("its cache is incomplete: raise cache_kb")

    async def ask_epoch(self) -> bytes:
        """The cluster's epoch (publisher.py), as soon as a node replies; it may be zeros."""
        request = requests.watch(None, b"", requests.ANY_EPOCH)
        while True:
            try:
                return (await self.connection.call(WATCH, request, ticks_ms(), TIMEOUT_MS))[4:]
            except ClusterError:
                await sleep_ms(TICK_MS)

    def new_session(self):
        """A board that sleeps has only the one that it keeps through its sleep."""
        return self.connection.session if self.sleeps else Session(self.connection)

    def stay_awake(self) -> None:
        """raftctl has spoken to this board, or is about to."""
        self.asked_at = ticks_ms()

    def is_wanted(self, ms: int) -> bool:
        """Whether raftctl has spoken to this board within that time."""
        return self.asked_at is not None and 0 <= ticks_diff(ticks_ms(), self.asked_at) < ms

    def describe(self) -> dict:
        """What the board knows of itself, as `raftctl status --json` shows it."""
        status = {
            "node": self.id, "cluster": self.cluster, "role": "client",
            "leader": self.connection.leader, "applied": self.applied,
            "uptime_ms": self.events.uptime(), "heap_free": interpreter.free_heap(),
            "interpreter": interpreter.NAME,
        }  # fmt: skip
        for facts in [self.about] + self.facts:
            status.update(facts)
        status.update(app_fields(self))  # type: ignore[arg-type]
        if self.known_jobs:
            status.update(job_fields(self.known_jobs, self.events.uptime()))
        return status

    def _report(self) -> None:
        more: dict = {}
        for facts in self.facts:
            more.update(facts)
        self.events(
            "stat", role="client", leader=self.connection.leader, applied=self.applied,
            heap=interpreter.free_heap() or 0, **more,
        )  # fmt: skip

    async def _listen(self) -> None:
        try:
            await self.connection.endpoint.serve(self.connection.receive)
        except Exception as e:
            self.failed("listen", e)

    def _hear(self, datagram: bytes, sender) -> None:
        if not datagram or datagram[0] != MARK:
            return  # noise must not make the board load the agent
        if self._agent is None:
            from raft.remote.agent import Agent

            self._agent = Agent(self)
        self._agent.hear(datagram, sender)
