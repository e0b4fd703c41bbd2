"""The fields of a status that every node has, and that are always on the first page."""

import json

from raft import interpreter

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.report import ReportedNode


def fixed_fields(node: "ReportedNode") -> list:
    return [_raft(node), _process(node), _flash(node), _udp(node)]


def write_fixed(node: "ReportedNode", room: memoryview) -> int:
    """Write the fields as pages.py does, so that their dicts are freed. Returns their length."""
    end = 0
    for make in _raft, _process, _flash, _udp:
        text = json.dumps(make(node), separators=(",", ":")).encode()
        room[end : end + len(text)] = text
        room[end] = 44  # A comma replaces the opening brace.
        end += len(text) - 1
    return end


def named_fields(names: str, *values: object) -> dict:
    """One text of names takes less heap than one for each, and is freed with this module."""
    return dict(zip(names.split(), values))


def _raft(node: "ReportedNode") -> dict:
    core = node.core
    return named_fields(
        "node cluster role term leader commit last last_term doubt",
        node.id, node.cluster, core.role_name(), core.term, core.leader, core.commit,
        core.log.last, core.log.last_term, core.doubt,
    )  # fmt: skip


def _process(node: "ReportedNode") -> dict:
    return named_fields(
        "uptime_ms lines_lost heap_free interpreter version keys",
        node.events.uptime(), node.events.lost, interpreter.free_heap(), interpreter.NAME,
        node.VERSION, [key.number for key in node.seal.keys],
    )  # fmt: skip


def _flash(node: "ReportedNode") -> dict:
    store = node.store
    flash = named_fields(
        "sectors used left_out snapshot snapshot_bytes written "
        "entries erases late_erases programs pages bytes",
        store.sectors, store.used_sectors(), len(store.bad), store.snapshot.index,
        store.snapshot.size, store.newest + 1,
        node.appended, store.erases, store.late_erases, store.programs, store.pages, store.bytes,
    )  # fmt: skip
    return {"flash": flash}


def _udp(node: "ReportedNode") -> dict:
    peers, codec, gate, forged = node.endpoint, node.codec, node.gate, node.greeter.forged
    udp = named_fields(
        "received sent dropped errors forged repeated strangers limited",
        peers.received, peers.sent, node.dropped + node.service.dropped + forged,
        peers.errors + node.service.endpoint.errors, codec.forged + gate.forged + forged,
        codec.repeated + gate.repeated, codec.strangers + gate.strangers, gate.limited,
    )  # fmt: skip
    return {"udp": udp}
