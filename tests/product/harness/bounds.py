"""Each bound of firmware/raft/limits.py, as an invariant of every node."""

from host_tools.raftlib import kv, messages
from raft.limits import MAX_WAITING
from raft.state.blobs import size_of
from tests.product.harness.model import BY_LEADER
from tests.product.harness.replicas import runner_of

# Amounts of heap, which isn't simulated: tests/boards/on_boards/ measures those.
OF_THE_HEAP = "MARGIN_BYTES", "RADIO_BYTES", "BLOCK_STEP"
OF_THE_STORE = "STATE_KB", "SMALL_STATE_KB"  # defaults of the capacity, which replicas.py checks
ENTRY_BYTES = 64  # in RAM, beside its data


def _uncommitted(node):
    """The entries of a leader's own term."""
    core = node.core
    first = max(core.commit + 1, core.leading.own_term_from) if core.leading else core.log.last + 1
    return [core.log.entry(index) for index in range(first, core.log.last + 1)]


def _uncommitted_bytes(node):
    return sum(size_of(data) for _, kind, data in _uncommitted(node) if kind == messages.COMMAND)


def _deletions(node):
    head = BY_LEADER[0].to_bytes(8, "little")
    return sum(data[4:12] == head and size_of(data) > 13 for _, _, data in _uncommitted(node))


def _reads(node):
    return [read.payload for read in node.service._reads + node.service.confirmed_reads]


def _held(node):
    return [request.payload for request in node.service.pending]


def _changes_kb(node):
    records = [record for _, record in node.changes._changes] if node.changes else []
    return sum(48 + (len(r) if type(r) is bytes else r[-1] + 16) for r in records) / 1024


def _window(node):
    """Less the last chunk, which begins inside the window."""
    peers = [peer for peer in node.core.peers.values() if peer.snapshot]
    return max([peer.offset - peer.held - messages.MAX_PIECE + 1 for peer in peers], default=0)


# The name of a bound -> how much of it a node uses after a step
def _ended(node):
    """Sessions that are being opened when the bound is reached may still end others."""
    ended = getattr(node.sessions, "ended", None)
    return len(ended._young) - 2 * MAX_WAITING if ended else 0


AFTER_A_STEP = {
    "WATCH_KB": _changes_kb,
    "EXPIRY_BATCH": _deletions,
    "DATAGRAM_BUFFER_BYTES": lambda node: len(node.codec.buf),
    "FLASH_BUFFER_BYTES": lambda node: len(node.store.reader.buf),
    "UNCOMMITTED_BYTES": _uncommitted_bytes,
    "WINDOW_BYTES": _window,
    "MAX_SESSIONS": lambda node: len(node.sessions._sessions),
    "MAX_ENDED": _ended,
    "MAX_WAITING": lambda node: max(
        len([i for i in node.service.writes if i != node.core.members_index]),
        len(_reads(node)),
        len(_held(node)),
        len(node.service.unfinished),
    ),
    "MAX_WAITING_BYTES": lambda node: max(sum(map(len, _reads(node))), sum(map(len, _held(node)))),
    "MAX_WATCHERS": lambda node: len(node.service.watching._polls) if node.service.watching else 0,
    "MAX_CREDENTIALS": lambda node: len(node.gate._credentials),
    "MAX_CHANNELS": lambda node: len(node.gate.channels),
}
# Those that `watch` checks where they apply. SMALL_CHANNELS and SMALL_WINDOW_BYTES are what two of
# the above are in a small heap.
AT_A_CALL = (
    "APPLY_BYTES", "CACHED_BYTES", "LISTING_BYTES", "SMALL_ENTRIES_BYTES", "SMALL_UNCOMMITTED",
    "SMALL_UNCOMMITTED_BYTES", "SMALL_SESSIONS", "SMALL_CHANNELS", "SMALL_WINDOW_BYTES",
    "LOG_BYTES", "LOG_ANSWER_BYTES", "LAST_INDEX", "ENDED_S",
)  # fmt: skip


def watch(board, node, fail, count):
    """Call when the node has been opened."""
    limits = vars(board.boot.importer.modules["raft.limits"])
    core, log = node.core, node.core.log
    is_small = limits["SMALL_HEAP"]

    def check(name, used):
        bound = limits.get(name, messages.MAX_NUMBER)  # The release may lack a new one.
        if used > bound:
            fail(f"node {node.id} has {used}, and {name} is {bound}")
        elif used == bound and name.startswith("MAX_"):
            count(f"{name} reached")

    def keeps_small_bounds():
        return is_small or log.is_narrow

    def after_step(_):
        for name, measure in AFTER_A_STEP.items():
            check(name, measure(node))
        non_voters = core.leading and core.leading.non_voters
        if non_voters and non_voters.paced:
            count("non-voters paced by their replies")

    def after_pace(has_paid, _):
        if has_paid and node.compaction._written < node.store.bytes:
            count("debts of slices carried over")

    def after_stable(_, commit):
        cached = log._entries[: max(0, commit + 1 - log._first)]
        check("CACHED_BYTES", sum(ENTRY_BYTES + len(data) for _, _, data in cached))

    def after_slice(entries, index, max_bytes, is_sent):
        if len(entries) > 1 and (keeps_small_bounds() or not is_sent):
            size = sum(size_of(data) for _, _, data in entries)
            check("SMALL_ENTRIES_BYTES" if is_sent else "APPLY_BYTES", size)

    def after_query(answer, query):
        if query[0] in (kv.KEYS, kv.LOCKS):
            check("LISTING_BYTES", len(answer))

    def after_append(_, entry):
        if not core.leading or entry[1] != messages.COMMAND:
            return
        check("LAST_INDEX", log.last)
        if keeps_small_bounds():
            check("SMALL_UNCOMMITTED_BYTES", _uncommitted_bytes(node))
            if not is_small and len(entry[2]) > 12:  # announcements are exempt
                check("SMALL_UNCOMMITTED", log.last - core.commit)

    def after_life(life_s, now, usual):
        """Of a session that is about to be opened; 0 if it is refused."""
        if life_s and keeps_small_bounds():
            times = [int.from_bytes(known[:4]) for known in node.sessions._sessions.values()]
            if all(time + life_s > now for time in times):
                check("SMALL_SESSIONS", (len(times) + 1) / 2)

    def after_ending(*_):
        check("ENDED_S", node.sessions.time - node.sessions.ended._young_since)

    def after_order(*_):
        if lines := (runner := runner_of(node)) and runner.log:
            check("LOG_BYTES", sum(24 + len(line) for line in lines._lines))
            check("LOG_ANSWER_BYTES", len(lines._lines_from(0)))

    if hasattr(node.sessions, "ended"):
        _follow(node.sessions, "_forget", after_ending)
    _follow(node, "_hear_clients", after_step)
    _follow(node, "_pass_tick", after_step)
    _follow(node.compaction, "keep_pace", after_pace)
    _follow(log, "stable", after_stable)
    _follow(log, "slice", after_slice)
    _follow(log, "append", after_append)
    _follow(node.own_kv, "query", after_query)
    _follow(node.sessions, "ttl_of", after_life)
    _follow(node.service, "_order", after_order)


def _follow(owner, name, after):
    """Call `after` with the result and the arguments of each call of that method."""
    method = getattr(owner, name)

    def followed(*arguments):
        result = method(*arguments)
        after(result, *arguments)
        return result

    setattr(owner, name, followed)
