"""Brings firmware, app and configuration onto boards: `raftctl up` and `raftctl deploy`.

- rollout.py: the procedure, from top to bottom. job.py has what it knows of each board.
- survey.py: what each board has, and whether it needs anything.
- plan.py: what one board gets: configuration, memory and files.
- order.py: which boards go first, and when a running node may be restarted.
- judge.py: whether the new version works, by the rule of regressions.py and with job_check.py.
- observed.py: the statuses that the judge has of each board, and what they show.
- install.py: flashes MicroPython, for `up`. preparation.py does so while the firmware is linked.
- cable.py: carries out a plan over USB, with measure.py, board_files.py and boot_check.py.
- network.py: carries out a plan over Wi-Fi, with transfer.py.
"""
