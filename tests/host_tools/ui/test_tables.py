"""The tables of `raftctl status`."""

from rich.console import Console

from host_tools.ui import tables
from tests.product.pump import CLIENT, cluster


def test_a_client_under_cpython_has_a_row_without_a_heap():
    status = {"leader": 1, "heap_free": None, "uptime_ms": 5000, "deployed": ""}
    console = Console(width=120)

    with console.capture() as printed:
        console.print(tables.client_table(cluster(has_client=True), {CLIENT: status}))

    assert "awake" in printed.get()
