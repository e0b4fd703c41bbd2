"""Which failures count against a version on trial."""

import builtins

import pytest

from tests.support.portable.board_folder import stand_in

stand_in("machine")

from board.ota.trial import EXCUSED, Trial  # noqa: E402


@pytest.fixture
def trial(tmp_path):
    (tmp_path / EXCUSED).write_text("sensor\tOSError")
    return Trial(None, f"{tmp_path}/")


def test_only_a_failure_that_the_board_had_before_is_excused(trial):
    assert trial.excuses("sensor", OSError(19))
    assert not trial.excuses("sensor", KeyError("air"))
    assert not trial.excuses("pump", OSError(19))


def test_nothing_is_excused_if_the_heap_has_no_room_for_the_rule(trial, monkeypatch):
    def fail(*arguments):
        raise MemoryError

    with monkeypatch.context() as short:
        short.setattr(builtins, "__import__", fail)
        is_excused = trial.excuses("sensor", OSError(19))

    assert not is_excused
