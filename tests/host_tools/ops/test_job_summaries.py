"""What the status advises for a job that nobody runs."""

from host_tools.client.run_request import NO_PINS
from host_tools.ops.diagnosis import jobs


def test_a_job_that_has_only_a_computer_left_needs_a_board():
    (found,) = jobs.summaries({1: {"jobs": {"pump": ["declined", 0, NO_PINS]}}})

    assert "gave way" not in found.what and "start a board" in found.remedy


def test_a_first_overrun_shows_but_is_no_problem():
    holds = {"pump": [1, 1000, 0, 0, 0, 0, 750, 0, 0, 0, 0]}

    (found,) = jobs.summaries({1: {"jobs": {"pump": ["running", 0, ""]}}}, holds=holds)

    assert "a second overrun within 2d02h stops it" in found.what and not found.remedy


def test_a_stop_after_overruns_names_the_pin_and_its_end():
    status = {"jobs": {"pump": ["failed", 60, "why"]}, "troubles": [["pump", "overrun 26"]]}

    (found,) = jobs.summaries({1: status})

    assert "pin 26" in found.what and "`raftctl jobs --unpause pump`" in found.remedy
