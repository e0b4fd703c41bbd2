"""What committed entries are applied to: client sessions, and the key-value store (kv.py).

To add an operation that all members must apply, follow expiry.py, the machine of keys that expire:

1. Write a state machine here, with `is_valid`, `room_for`, `apply`, `query`, `snapshot`, `reset`,
   `restore` and `max_bytes`. `apply` may depend only on the state, the command and the cluster time
   that it is given.
2. Register it in `Machines._find`, which imports it at its first command, so it costs other
   clusters no heap. Start its name with 0xFF, which no app's name can. Follow the rules for code
   that is loaded on demand, in `host_tools/toolchain/linker/__init__.py`.
3. Gate it by version. Raise `STATE_VERSION` in `raft/version.py`, and give the new number a name.
   In `room_for`, raise `Refused` while `kv.version` is lower, and name the member `kv.outdated`.
   Never check the version in `apply`: every node must apply what is committed.
4. If it writes keys of the store, count their growth in `raft/node/capacity/admission.py`, and
   protect held locks in `Service.check` and `raft/node/server/vetoes.py`.
5. Add the calls. Encode the request in `raft/requests.py`. Apps call it through
   `raft/app/data/client.py` and `raft/remote/blocking.py`, and computers through
   `host_tools/client/operations.py`, `client/sync.py` and `aio.py`. List a new method for apps in
   `PARTS` in `host_tools/toolchain/firmware/features.py`, or the linker drops it.
6. Update the other readers of the log: `host_tools/ops/backup/salvage/state.py` and
   `virtual/trace_records.py`. Add the new version to the formats in design/storage.md.
7. Test it in `tests/firmware/state/`, and add it to `tests/product/harness/calls.py` and
   `tests/product/harness/model.py`. `tests/product/test_old_age.py` shows how to test the gate
   against the last release.
"""
