"""The model checker.

- A step is a message delivery, an election timeout, a heartbeat, a failed quorum check, a command,
  a transfer request or a power cut. Power can also fail between two flash records, after some of a
  leader's messages were sent. Only the durable content of flash is modelled.
- Messages are lost, or arrive at any later time in any order. Those too late to matter are dropped,
  but only if the core ignores them.
- Time isn't modelled: any timer can fire at any moment, and a voter may or may not have just heard
  from its leader. Real clocks allow fewer behaviours, so the result holds for them. Likewise, only
  one instance exchanges pre-votes; the others grant them all.
- A node's state is every attribute of the shipped objects, found by introspection, except times and
  data used only for the age of reads. A new attribute is included automatically, or the search
  reports that it can't handle it.
- Symmetry. States that differ only in node IDs are explored once. Where the core compares IDs, both
  orders are tried.

One known behaviour violates no property: a duplicate of an old acknowledgement ends a leader's
probing early. One such duplicate per probe would keep the leader probing forever.
"""
