"""What the page can read and change. A reply is a series of rows: see manual/protocol.md."""

from machine import Pin

from raft.requests import ClusterError, NotCommitted

MIN_VERDICT_MS = 5000  # between two surveys, each of which is work for every node
MAX_VERDICT_MS = 30000
EXPIRED_MS = 60000  # an older verdict isn't sent
CURRENT_S = 5  # with an older local copy there is no leader, and a read would wait in vain
MAX_AGE_S = 1000000


class Api:
    """node: the app's. boards: [id, host, the port of its page or 0] of each."""

    def __init__(self, node, boards: list) -> None:
        self._node = node
        self._boards = boards
        self._verdict: dict = {}
        self._verdict_ms = EXPIRED_MS  # since its survey began
        self._survey_ms = EXPIRED_MS  # since the latest one began
        self._is_surveying = False
        self._schedules: list = []

    def pass_time(self, ms: int) -> None:
        self._verdict_ms = min(EXPIRED_MS, self._verdict_ms + ms)
        self._survey_ms = min(EXPIRED_MS, self._survey_ms + ms)

    async def reply(self, emit, action: str, name: str, value: str) -> None:
        """emit: a coroutine function that sends a row."""
        try:
            if action == "board":
                await emit(self._board_row())
            elif action == "state":
                await self._state(emit, 1000 * int(value or "30"))
            elif action == "history":
                for run in await self._control(name).history():
                    await emit(["run", run])
            else:
                await self._change(action, name, value)
                await emit(["committed"])
        except (ValueError, NotCommitted) as e:
            await emit(["refused", str(e)])
        except ClusterError as e:
            await emit(["unknown", str(e)])

    def _board_row(self) -> list:
        """The status is large, so no variable keeps it while a row is sent."""
        status = self._node.status()
        jobs, outputs = status.get("jobs", {}), []
        self._schedules = [name for name in jobs if len(jobs[name]) > 3]
        for pin, lock, safe in status.get("outputs", ()):
            outputs.append([pin, lock, Pin(pin).value() != safe])
        role, leader, hosts = status["role"], status["leader"], status.get("hosts", {})
        return ["board", status["node"], role, leader, outputs, jobs, hosts]

    async def _state(self, emit, max_verdict_ms: int) -> None:
        node = self._node
        try:
            age_s = min(node.local_age_s(), MAX_AGE_S)
        except RuntimeError:  # a client board whose app has no local copy
            age_s = 0
        await emit(["cluster", node.cluster, age_s, self._boards])
        await emit(self._board_row())
        if self._verdict_ms < EXPIRED_MS:
            await emit(["verdict", self._verdict, self._verdict_ms // 1000])
        is_due = self._survey_ms >= max(MIN_VERDICT_MS, min(max_verdict_ms, MAX_VERDICT_MS))
        if is_due and not self._is_surveying:
            self._is_surveying, self._survey_ms = True, 0
            node.task(self.page_health)
        for setting in node.declared:
            try:
                value = setting.value
            except ValueError:
                value = None
            await emit(["setting", setting.declaration, value])
        for name in self._schedules if age_s < CURRENT_S else ():
            try:
                await emit(["job", name, await node.job_control(name).state()])
            except ValueError:
                pass  # no board has started it yet

    async def page_health(self) -> None:
        """A task of its own, because a survey waits for seconds for each dead board."""
        try:
            self._verdict = await self._node.health()
        except (ClusterError, MemoryError, OSError) as e:
            self._verdict = {"healthy": False, "text": "The health is unknown: %s." % e}
        finally:
            self._verdict_ms, self._is_surveying = self._survey_ms, False

    def _control(self, name: str):
        if not self._schedules:
            self._board_row()
        if name not in self._schedules:
            raise ValueError("this board's app has no such schedule")
        control = self._node.job_control(name)
        control.is_owner = True
        return control

    async def _change(self, action: str, name: str, value: str) -> None:
        if action == "set":
            for setting in self._node.declared:
                if setting.name == name:
                    return await setting.set(value)
            raise ValueError("this board's app declares no such setting")
        if action == "run":
            return await self._control(name).run()
        if action == "stop":
            return await self._control(name).stop()
        if action == "pause":
            return await self._control(name).pause(int(value) if value else None)
        if action == "unpause":
            return await self._control(name).unpause()
        raise ValueError("there is no such action")
