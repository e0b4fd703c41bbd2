"""board/radio/retry.py: which failures lower the transmit power, and which restore it."""

from types import SimpleNamespace

import pytest

from board.radio.retry import FULL_DBM, LOW_DBM, after_failure


@pytest.mark.parametrize(
    ("reasons", "dbm"),
    [([2], FULL_DBM), ([2, 201, 2], FULL_DBM), ([2, 2], LOW_DBM), ([2, 2, 201], FULL_DBM)],
)
def test_before_the_first_join(reasons, dbm):
    radio = {"txpower": FULL_DBM}
    wlan = SimpleNamespace(
        status=iter(reasons).__next__,
        config=lambda name="", **values: radio.update(values) or radio.get(name),
    )
    wifi = SimpleNamespace(wlan=wlan, reason="", bssid=None, has_joined=False, tx_dbm=0, facts={})
    wifi.events = lambda what, **facts: None

    for _ in reasons:
        after_failure(wifi, 1000)

    assert radio["txpower"] == dbm
