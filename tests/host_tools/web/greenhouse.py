"""Moves the greenhouse's relay to another board, on the page of `raftctl view --desk`."""

from contextlib import suppress

from host_tools.client import Client
from host_tools.client.reports import schedules

CLOSED = ".card:has(.output.high[data-name='26'])"


def request_a_run(client):
    """Returns whether it could, as `raftctl jobs --run pump` does."""
    record = client.get("_jobs/pump")
    with suppress(ValueError):
        return client.cas("_jobs/pump", record, schedules.requesting(record))


def move_the_relay(browser, address, folder):
    """In the greenhouse. Returns the boards whose relays have closed."""
    browser.driver.get(address + "raft")
    with Client(next(folder.glob("raft-view-*/cluster.toml")), timeout=60) as client:
        client.put("settings/enabled", "true")
        client.put("settings/every_min", "720")
        browser.wait(lambda: browser.all(CLOSED) or request_a_run(client))
        first = browser.one(CLOSED).get_attribute("data-board")
        browser.one(f".card[data-board='{first}'] .plug").click()
        browser.one(f".card.off[data-board='{first}']")
    return first, browser.one(f"{CLOSED}:not(.off)").get_attribute("data-board")
