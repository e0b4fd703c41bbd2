"""An app's handle on a schedule. It loads the commands of control.py when one is given."""

from raft import requests
from raft.schedules.history import PREFIX as HISTORY_PREFIX
from raft.schedules.ledger import (
    ASKED,
    BOARD,
    CUT,
    FOR_EVER_S,
    MISSED,
    NEXT,
    NUMBER,
    PREFIX,
    PROBLEM,
    RESULT,
    unpack,
)


class Control:
    """See `Node.job_control`. Its methods raise ClusterError, or ValueError with the reason."""

    def __init__(self, node, key: bytes) -> None:
        self.node = node
        self.key = key

    async def state(self) -> dict:
        """paused_s: how long its pause lasts: 0 if there is none, and None if it has no end."""
        record = (await self.read_record())[1]
        return {
            "runs": record[NUMBER], "result": record[RESULT] if record[RESULT] != "new" else None,
            "board": record[BOARD] or None, "next_utc": record[NEXT] or None,
            "missed": record[MISSED], "cut": record[CUT], "problem": record[PROBLEM],
            "paused_s": None if record[ASKED] <= -FOR_EVER_S else max(0, -record[ASKED]),
        }  # fmt: skip

    async def history(self) -> list:
        """See `runs` in control.py."""
        began = await self.node.client().opened()
        values = await self.read_key(HISTORY_PREFIX, began), await self.read_key(b"", began)
        from raft.schedules.control import runs

        return runs(*values)

    async def run(self, on: int = 0) -> None:
        """Request a run, on that board or on any."""
        from raft.schedules.control import change, request_run

        await change(self, request_run, on)

    async def stop(self) -> None:
        from raft.schedules.control import change, stop

        await change(self, stop)

    async def pause(self, seconds=None) -> None:
        from raft.schedules.control import change, pause

        await change(self, pause, seconds)

    async def unpause(self) -> None:
        from raft.schedules.control import change, unpause

        await change(self, unpause)

    async def read_key(self, prefix: bytes, began):
        query = requests.get_query(prefix + self.key)
        return requests.get_answer(await self.node.client().query(query, False, began))

    async def read_record(self, began=None) -> tuple:
        value = await self.read_key(PREFIX, began)
        record = unpack(value)
        if not record:
            raise ValueError("no board has started the schedule %s" % self.key.decode())
        return value, record
