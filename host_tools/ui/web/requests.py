"""What the page's user has asked of the cluster, for as long as no reply has come.

They are the record `q`: a list of [what is being done, since when].
"""

from collections.abc import Awaitable, Callable

from host_tools.client.transport.pending import ClusterError, NotCommitted, Refused
from host_tools.ui.web.history import Record


class Requests:
    """now(): in the history's time. why_no_leader(): empty if there is one."""

    def __init__(
        self,
        now: Callable[[], int],
        tell: Callable[[Record], None],
        why_no_leader: Callable[[], str],
    ) -> None:
        self._now, self._tell, self._why_no_leader = now, tell, why_no_leader
        self._pending: list[tuple[str, int]] = []

    def record(self) -> Record:
        return ["q", [*self._pending]]

    async def wait(self, doing: str, reply: Awaitable[object]) -> None:
        """Show the request until it ends. Raises ClusterError, which also gets a line."""
        request = doing, self._now()
        self._pending.append(request)
        self._tell(self.record())
        try:
            await reply
        except ClusterError as e:
            failure = self._failure(doing, e)
            self._tell(["p", 0, failure, "drop"])
            raise ClusterError(failure) from e
        finally:
            self._pending.remove(request)
            self._tell(self.record())

    def _failure(self, doing: str, error: ClusterError) -> str:
        why = "" if isinstance(error, Refused) else self._why_no_leader()
        if not why:
            return f"{doing}: {error}."
        is_over = isinstance(error, NotCommitted)
        outcome = "Nothing was changed" if is_over else "It may yet take effect"
        return f"{doing} has had no reply: {why}. {outcome}."
