"""The simulation of the whole product, and what it checks.

- Each applied entry and snapshot: All nodes have the same keys, announcements, locks, deadlines,
  sessions and time at that index. The store stays within its capacity and 3 KB.
- Each command: Its result and its effect are those of model.py.
- Each step of a node: It keeps to the bounds of limits.py (bounds.py), and announces only what is
  durable. A start recovers what was written (durability.py).
- Each change that a watch reports: It is the next one of its log, unless the watch has raised
  `Gone`.
- Each write of an app: The local copy has it when the call returns.
- Each step of the job: No board works under a lock that has passed on, except for one step after a
  stall. An import passes all earlier fencing numbers, and changes no other value.
- Each run of a schedule: It starts once, its valve is open for no longer than asked unless its
  board resets, and it is recorded as done, cut or missed (runs.py).
- Each line of a board: There is no traceback, crash or alarm, and one leader per term.
- After the faults: Every caller, watch and job makes progress; keys expire; `on_change` has
  reported the true dict; a dead board's job moves on in a full store; an expired lock stays
  expired; an overfull node isn't made leader.
- Without faults: No leader changes and no lock is lost. Beside a sick minority, writes, reads and
  the job go on within a bound (liveness.py).
- At the end: No two relays were closed at once. The history of all callers is linearizable. An
  expiry counts as an operation that may happen no earlier than its time allows.
"""
