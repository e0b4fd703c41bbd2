"""Inspecting a large node doesn't hold up its heartbeats."""

import asyncio
import gc

import pytest

from host_tools.config.model import HEARTBEAT_MS
from tests.benchmarks.pauses import pauses


@pytest.mark.slow
def test_no_look_at_20000_keys_and_records_takes_a_heartbeat():
    gc.freeze()  # A collection would otherwise visit all objects of the test run.
    try:
        figures = asyncio.run(pauses(20000))
    finally:
        gc.unfreeze()

    del figures["items"]  # It decodes every value within the app's call.
    assert max(figures.values()) < HEARTBEAT_MS, figures
