from raft.app.schedules import history
from raft.state.job_keys import HISTORY_SIZE, JOB_PREFIXES, smallest_sizes


def test_the_text_of_prefixes_has_those_of_the_table():
    assert b"/" + b"".join(smallest_sizes()) == JOB_PREFIXES


def test_the_history_fills_its_value():
    assert HISTORY_SIZE == history.HEAD_BYTES + history.COUNT * history.ENTRY_BYTES
