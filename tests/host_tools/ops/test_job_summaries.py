"""What the status advises for a job that nobody runs."""

from host_tools.client.run_request import NO_PINS
from host_tools.ops import jobs


def test_a_job_that_has_only_a_computer_left_needs_a_board():
    (found,) = jobs.summaries({1: {"jobs": {"pump": ["declined", 0, NO_PINS]}}})

    assert "gave way" not in found.what and "start a board" in found.remedy
