"""A state machine of a program's own, beside the key-value store."""

from raft.interpreter import IS_CLIENT, MAY_ADD_MACHINE
from raft.requests import NotCommitted
from raft.state.records import FAILED


class Machine:
    """What it is asked, here and at the leader. Commands and queries are bytes of at most 1,100."""

    def __init__(self, node, name, machine=None):
        """machine: is added to the node by that name (bytes); None if the node has it already."""
        if machine is not None:
            if node.runner:
                raise RuntimeError("add state machines before node.run()")
            if MAY_ADD_MACHINE and not IS_CLIENT:
                from raft.app.data.guarded import Guarded

                machine = Guarded(node, name.decode(), machine)
            node.sessions.machine.add_machine(name, machine)
        self._guarded = machine
        self._node = node
        self._head = bytes((len(name),)) + name
        self._is_known = False  # to the leader, and so to all: see `command`

    async def command(self, payload, wait=False):
        """Apply a command on all nodes, once; its result (bytes).

        Raises ValueError if the machine takes it for malformed, and RuntimeError if its `apply`
        has failed. wait: see `client.Client`.
        """
        command = self._head + payload
        began = await self._node.client().opened()
        if not self._is_known:
            if self._guarded and not self._guarded.is_valid(payload):
                raise ValueError("malformed: %r" % payload[:20])
            # Nodes that lack the machine can't go on once the log has a command for it. A leader
            # that does says so to clients alone.
            from raft.app.data.opening import check

            await check(self._node, command, wait)
            self._is_known = True
        try:
            result = await self._node.client().command(command, wait, began)
        except NotCommitted as e:
            problem = not e.is_outage and self._guarded and self._guarded.problem
            raise NotCommitted(problem) if problem else e
        if result == FAILED:
            raise RuntimeError("apply() has failed: see the event machine_fault")
        return result

    async def query(self, payload):
        """The answer (bytes) at some time during the call. Raises NotCommitted if there is none."""
        return await self._node.client().query(self._head + payload)

    def local(self, payload):
        """The answer of the node's own copy, or None if the machine takes it for malformed."""
        return self._node.local(self._head + payload)
