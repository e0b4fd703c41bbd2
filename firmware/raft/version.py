"""The version of the whole project. package.json and client.json repeat it, for mip."""

VERSION = "0.10.0"

# Of what entries and snapshots may hold (design/storage.md). Members announce theirs, and a
# replicated feature is used only once the lowest has reached it (`KeyValue.version`).
STATE_VERSION = 4
