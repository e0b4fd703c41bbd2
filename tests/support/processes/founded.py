"""A founder that starts late has no vote at first, so a new cluster may not survive a kill yet."""

from pathlib import Path

from host_tools.client import Client
from host_tools.client.reports.overview import all_trusted
from tests.support.waiting import until


def until_founded(file: Path) -> None:
    """Wait until all founders follow a leader and have their votes."""
    with Client(file, 1.0) as client:
        founders = [id for id, member in client.cluster.nodes.items() if not member.join]

        def all_vote() -> bool:
            statuses = client.statuses(founders)
            is_led = all(statuses.get(id, {}).get("leader") for id in founders)
            return is_led and all_trusted(statuses)

        until(all_vote)
