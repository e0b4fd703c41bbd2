"""Ctrl-C reaches the threads that work on boards."""

import threading
import time

import pytest

from host_tools.device.workers import Workers, checkpoint


def test_an_interrupted_worker_can_clean_up_and_a_stuck_one_is_not_awaited():
    cleaned, released = threading.Event(), threading.Event()

    def flash(port):
        try:
            while not released.is_set():
                checkpoint()
                time.sleep(0.01)
        finally:
            checkpoint()
            cleaned.set()

    with pytest.raises(KeyboardInterrupt), Workers() as pool:
        pool.map(flash, ["port"])
        stuck = pool.map(released.wait, [60])
        raise KeyboardInterrupt

    assert cleaned.wait(60)
    released.set()
    assert list(stuck) == [True]


def test_an_error_on_one_board_lets_the_others_finish():
    failed, done = threading.Event(), []

    def work(divisor):
        result = 1 / divisor
        failed.wait(60)
        checkpoint()
        done.append(result)

    with pytest.raises(ZeroDivisionError), Workers() as pool:
        try:
            list(pool.map(work, [0, 1]))
        finally:
            failed.set()

    assert done == [1]
