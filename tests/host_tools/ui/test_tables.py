"""The tables of `raftctl status`."""

from rich.console import Console

from host_tools.client.reports.status import Status
from host_tools.ui import tables
from tests.product.harness.pump import CLIENT, cluster


def test_a_client_under_cpython_has_a_row_without_a_heap():
    status = {"leader": 1, "heap_free": None, "uptime_ms": 5000, "deployed": ""}
    console = Console(width=120)

    with console.capture() as printed:
        console.print(tables.client_table(cluster(has_client=True), {CLIENT: Status(status)}))

    assert "awake" in printed.get()


def test_the_short_name_of_a_network_port_has_its_whole_address():
    assert tables.short("rfc2217://127.0.0.1:6661") == "127.0.0.1:6661"
    assert tables.short("rfc2217://shed.example:4000?ign_set_control") == "shed.example:4000"
    assert tables.short("socket://greenhouse.garden.example:4000") == "greenhouse...ple:4000"
    assert tables.short("/dev/ttyUSB0") == "ttyUSB0"


def test_a_narrow_terminal_gets_fewer_columns_and_no_cut_cell():
    made = tables.plain_table("role", "last", "interpreter", "version")
    made.add_row("unreachable", "123456", "MicroPython 1.28.0", "0.4.0")
    screen = Console(width=25)
    with screen.capture() as shown:
        screen.print(tables.narrowed(made, screen))

    assert shown.get().split() == ["role", "version", "unreachable", "0.4.0"]
