"""The counters of the flash and of UDP, for a status (status.py)."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node import Node


def named_fields(names: str, *values: object) -> dict:
    """One text of names takes less heap than one for each, and is freed with this module."""
    return dict(zip(names.split(), values))


def flash_fields(node: "Node") -> dict:
    store = node.store
    flash = named_fields(
        "sectors used left_out snapshot snapshot_bytes written "
        "entries erases late_erases programs pages bytes",
        store.sectors, store.used_sectors(), len(store.bad), store.snapshot.index,
        store.snapshot.size, store.newest + 1,
        node.appended, store.erases, store.late_erases, store.programs, store.pages, store.bytes,
    )  # fmt: skip
    return {"flash": flash}


def udp_fields(node: "Node") -> dict:
    peers, codec, gate, forged = node.endpoint, node.codec, node.gate, node.greeter.forged
    udp = named_fields(
        "received sent dropped errors forged repeated strangers limited",
        peers.received, peers.sent, node.dropped + node.service.dropped + forged,
        peers.errors + node.service.endpoint.errors, codec.forged + gate.forged + forged,
        codec.repeated + gate.repeated, codec.strangers + gate.strangers, gate.limited,
    )  # fmt: skip
    return {"udp": udp}
