"""Reads a snapshot (compaction.py) back into the state machine. Loaded for that time."""


def read_back(store, machine):
    """A generator: each step restores one piece, and yields whether more follow."""
    offset, size = 0, store.snapshot.size
    chunk = b""  # as far as it was read, with its length in front
    has_members = False  # they come before the machine's chunks
    while True:
        data = store.see_snapshot(offset)
        offset += len(data)
        at = 0
        while at < len(data):
            has_size = len(chunk) >= 2
            end = at + 2 - len(chunk) + (chunk[0] | chunk[1] << 8 if has_size else 0)
            chunk += bytes(data[at:end])
            if has_size and end <= len(data):
                if has_members:
                    machine.restore(chunk[2:])
                has_members = True
                chunk = b""
            at = end
        yield offset < size
