"""Brings firmware, app and configuration onto boards: `raftctl up` and `raftctl deploy`.

- procedure.py: all steps in their order. rollout.py has the one in which boards restart.
- job.py: what is known of each board. finding.py looks for those on USB.
- plan.py: what one board gets: configuration, memory and files. measure.py finds its heap.
- early_link.py: links the firmware ahead of the first deployment, for `raftctl init`.
- order.py: which boards go first, and when a node may restart. runs.py waits for its schedules.
- route.py: what cable/ and network/ both do with one board.
- checks/: what is refused beforehand. judging/: whether the new version works.
"""
