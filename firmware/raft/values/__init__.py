"""Parts of the key-value store (raft/kv.py): its records, counters, listings and long values."""
