"""What the page can read and change. A reply is a series of rows, each a JSON list on one line.

An action comes with a name and a value (design/protocol.md), and gets these rows:

- board: ["board", id, role, leader, [[pin, lock, is on]], jobs, hosts]; the last two are as in a
  status.
- state, with the age that the verdict may have, 5 to 30 s:
  ["cluster", name, age of the data, [[id, host, port]], time zone], the `board` row,
  ["verdict", health, age], each ["setting", declaration, value] and
  ["reading", declaration, value], ["job", name, state] for a schedule, and
  ["exclusive", name, state] for another job.
- history, of a schedule: ["run", run] for each.
- set, run, stop, pause, unpause: ["committed"], ["refused", reason] or ["unknown", reason].
  A stop that has ended a run gets ["committed", "running"] or ["committed", "waiting"].

In the `cluster` row, a client board's entry ends with "client". The age of the data is 0 while it
is normal for the cluster's timeouts. Otherwise the jobs' rows are left out. A read that fails ends
the reply with a `refused` row.

At /signed, a `board` row ends with the status's `active` and `locks`, each of which may be null
(raft/node/report/job_fields.py). A board without an app adds a `peer` row of the same form for each
node.

The page reads its board every 3 s while it is visible. `raftctl view` sends such rows over a
WebSocket (host_tools/ui/web/owner.py).
"""

from machine import Pin

from raft.requests import ClusterError, NotCommitted

MIN_VERDICT_MS = 5000  # between two surveys, each of which is work for every node
MAX_VERDICT_MS = 30000
EXPIRED_MS = 60000  # an older verdict isn't sent
MAX_AGE_S = 1000000

# The linker sets these for each board.
HAS_OWN_APP = True
HAS_READINGS = True


class Api:
    """config: `boards`, with [id, host, the port of its page or 0] of each; `current_s`, an age
    that the local copy doesn't reach while there is a leader; and `zone`, the cluster's or "".
    """

    def __init__(self, node, config: dict) -> None:
        self._node = self._app = node
        if not HAS_OWN_APP:
            self._app = node.page_catalog(config["with_app"])
        self._config = config
        self._verdict: dict = {}
        self._verdict_ms = EXPIRED_MS  # since its survey began
        self._survey_ms = EXPIRED_MS  # since the latest one began
        self._is_surveying = False
        self._jobs: dict = {}  # by name: whether it is a schedule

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
                for run in await self._control(action, name).history():
                    await emit(["run", run])
            else:
                ended = await self._change(action, name, value)
                await emit(["committed", ended] if ended else ["committed"])
        except (ValueError, NotCommitted) as e:
            await emit(["refused", str(e)])
        except ClusterError as e:
            await emit(["unknown", str(e)])

    def _board_row(self) -> list:
        """The status is large, so no variable keeps it while a row is sent."""
        status = self._node.page_status()
        jobs, outputs = status.get("jobs", {}), []
        if HAS_OWN_APP:
            for name in jobs:
                self._jobs[name] = len(jobs[name]) > 3
        else:
            self._jobs = self._app.is_schedule
        for pin, lock, safe in status.get("outputs", ()):
            outputs.append([pin, lock, Pin(pin).value() != safe])
        role, leader, hosts = status["role"], status["leader"], status.get("hosts", {})
        active, locks = status.get("active"), status.get("locks")
        return ["board", status["node"], role, leader, outputs, jobs, hosts, active, locks]

    async def _state(self, emit, max_verdict_ms: int) -> None:
        node = self._node
        try:
            age_s = min(node.local_age_s(), MAX_AGE_S)
        except RuntimeError:  # a client board whose app has no local copy
            age_s = 0
        if age_s < self._config["current_s"]:
            age_s = 0
        await emit(["cluster", node.cluster, age_s, self._config["boards"], self._config["zone"]])
        await emit(self._board_row())
        if not HAS_OWN_APP:
            for row in self._app.peer_rows():
                await emit(row)
        if self._verdict_ms < EXPIRED_MS:
            await emit(["verdict", self._verdict, self._verdict_ms // 1000])
        is_due = self._survey_ms >= max(MIN_VERDICT_MS, min(max_verdict_ms, MAX_VERDICT_MS))
        if is_due and not self._is_surveying:
            self._is_surveying, self._survey_ms = True, 0
            node.task(self.page_health)
        for setting in self._app.declared:
            try:
                value = setting.value
            except ValueError:
                value = None
            await emit(["setting", setting.declaration, value])
        if HAS_READINGS:
            for reading in getattr(self._app, "readings", ()):
                fields = dict(zip(("name", "unit", "min", "max", "max_age_s"), reading.row))
                await emit(["reading", fields, reading.value])
        jobs = self._jobs
        for name in () if age_s else jobs:  # Without a leader, a read would wait in vain.
            try:
                state = await node.job_control(name).state()
                await emit(["job" if jobs[name] else "exclusive", name, state])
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

    def _control(self, action: str, name: str):
        if name not in self._jobs:
            self._board_row()
        if name not in self._jobs or not (self._jobs[name] or action.endswith("pause")):
            raise ValueError("there is no such schedule")
        control = self._node.job_control(name)
        control.is_owner = True
        return control

    def _change(self, action: str, name: str, value: str):
        """Returns the coroutine that makes the change."""
        if action == "set":
            for setting in self._app.declared:
                if setting.name == name:
                    return setting.set(value)
            raise ValueError("there is no such setting")
        if action == "pause":
            return self._control(action, name).pause(int(value) if value else None)
        if action == "unpause":
            return self._control(action, name).unpause()
        if action == "run":
            return self._control(action, name).run()
        if action == "stop":
            return self._control(action, name).stop()
        raise ValueError("there is no such action")
