"""An app's handle on a job. It loads commands.py when a command is given."""

from raft import requests
from raft.app.schedules.history import PREFIX as HISTORY_PREFIX
from raft.state.records import STEADY

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable

    from raft._hints import Ticks
    from raft.app.job_control import ControllingNode


class Control:
    """See `Node.job_control`. Its methods raise ClusterError, or ValueError with the reason."""

    is_owner = False  # The page gives the owner's commands, which can also end the app's pause.

    def __init__(self, node: "ControllingNode", key: bytes) -> None:
        self.node = node
        self.key = key

    async def state(self) -> dict:
        """paused_s: how long its pause lasts: 0 if there is none, and None if it has no end.

        overrun_pin: the pin whose overruns have stopped it, or None.
        resumes: whether a takeover can continue its last run.
        skips_utc: a time before `next_utc` that would follow the last run too soon, or None.
        wait_s: until an interval's next run, as its holder has stored that within the last minute.
        """
        from raft.app.job_control.job_state import current_state

        return await current_state(self)

    async def history(self) -> list:
        """See `runs` and `with_true_ages` in control.py."""
        began = await self.node.client().opened()
        value = await self.read_key(HISTORY_PREFIX + self.key, began)
        lock_value = await self.read_key(self.key, began)
        try:
            steady = await self.node.client().query(STEADY + self.key, False, began)
        except requests.NotCommitted:
            steady = b""
        from raft.app.job_control.control import runs, with_true_ages

        return with_true_ages(runs(value, lock_value), lock_value, steady)

    async def run(self, on: int = 0) -> None:
        """Request a run, on that board or on any."""
        from raft.app.job_control.commands import send_request

        await send_request(self, on)

    async def stop(self) -> str:
        """Returns the run that it has ended: "running", "waiting" or ""."""
        return await self._order(None)

    async def pause(self, seconds: "int | None" = None) -> None:
        from raft.app.job_control.control import pause_length

        await self._order(pause_length(seconds))

    async def unpause(self) -> None:
        await self._order(0)

    def _order(self, pause_s: "int | None") -> "Awaitable[str]":
        from raft.app.job_control.commands import send_order

        return send_order(self, pause_s)

    async def read_key(self, key: bytes, began: "Ticks") -> "bytes | None":
        query = requests.get_query(key)
        return requests.get_answer(await self.node.client().query(query, False, began))

    def require_started(self, is_started: object) -> None:
        if not is_started:
            raise ValueError("no board has started the schedule %s" % self.key.decode())
