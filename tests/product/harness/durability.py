"""Checks that a node's flash keeps what it has written, and counts what happens to its ring."""

from host_tools.raftlib import messages


class Durability:
    def __init__(self, run):
        self._run = run
        self._written = {}  # by id: what the store had after its last whole write
        self._is_writing = {}
        self._was_damaged = set()

    def forget(self, board):
        """Its flash was erased, or damaged beyond repair."""
        self._written.pop(board.id, None)

    def watch(self, board, node):
        """Call when the node has been opened."""
        store, run = node.store, self._run
        before, now = self._written.get(board.id), _contents(store)
        if before and board.id in run.damaged and store.base <= store.snapshot.index:
            before = (*before[:4], now[4])  # it may do without a damaged snapshot
        if before and store.damage is not None and board.id not in self._was_damaged | run.damaged:
            run.fail(f"node {board.id} reports damage to a log that had none")
        self._was_damaged |= run.damaged
        if before and not (board.id in run.damaged and store.doubt):
            # A write that was cut may have added anything, and replaced uncommitted entries.
            if now[0] < before[0] if self._is_writing[board.id] else now != before:
                run.fail(f"node {board.id} had written {before}, and has recovered {now}")
        self._written[board.id], self._is_writing[board.id] = now, False
        self._watch_writes(board, store, "write")
        self._watch_writes(board, node.compaction, "step")
        self._watch_messages(node)

    def _watch_writes(self, board, owner, name):
        write, run, store = getattr(owner, name), self._run, board.node.store

        def watched(argument):
            snapshot, coming, newest = store.snapshot, store.coming, store.newest
            self._is_writing[board.id] = True
            result = write(argument)
            self._written[board.id], self._is_writing[board.id] = _contents(store), False
            if store.snapshot is not snapshot:
                run.count("snapshots written" if name == "step" else "snapshots received")
            elif coming and store.coming is not coming:
                run.count("snapshots broken off")
            if newest < store.newest >= store.sectors:
                run.count("sectors reused")
            return result

        setattr(owner, name, watched)

    def _watch_messages(self, node):
        send, store = node._send_one, node.store

        def checked(m):
            is_vote = m.kind == messages.VOTE_REPLY and m.index
            is_unsaved_vote = is_vote and m.term >= store.term and m.dst != store.vote
            is_ack = m.kind == messages.APPEND_REPLY and m.term >= store.term
            if is_unsaved_vote or is_ack and (m.index > store.last or m.term > store.term):
                self._run.fail(f"node {node.id} announces what isn't in its flash")
            send(m)

        node._send_one = checked


def _contents(store):
    return store.term, store.vote, store.last, store.last_term, store.snapshot.index
