from raft.app.schedules import history
from raft.state.job_keys import HISTORY_SIZE, JOB_KEYS, JOB_PREFIXES


def test_the_text_of_prefixes_has_those_of_the_table():
    assert b"/" + b"".join([prefix for prefix, _ in JOB_KEYS]) == JOB_PREFIXES


def test_the_history_fills_its_value():
    assert HISTORY_SIZE == history.HEAD_BYTES + history.COUNT * history.ENTRY_BYTES
