"""Sentences from the statuses of nodes."""

import pytest

from host_tools.client.reports.status import Status
from host_tools.ops.diagnosis.findings import last_failure


@pytest.mark.parametrize("error", ["RuntimeError('no water',)", "RuntimeError('no water"])
def test_the_last_failure_reads_like_the_end_of_a_traceback(error, tmp_path):
    status = Status({"node": 1, "last_failure": ["app", error]})

    assert last_failure(status, tmp_path) == "the app raised RuntimeError: no water"
