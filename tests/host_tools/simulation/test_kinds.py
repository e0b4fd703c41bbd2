"""A simulated board is one of its kind, and the starter suits every shipped kind."""

import runpy

import pytest

from host_tools.cli.commands import init
from host_tools.config import boards, cluster
from host_tools.ops import board_setup
from host_tools.testing import Project
from tests.support.project import projects


def cluster_of(folder, kind, count):
    text = '[cluster]\nname = "demo"\nheartbeat_ms = 100\nelection_ms = [400, 800]\n'
    for id in range(1, count + 1):
        text += f'[[node]]\nid = {id}\nmac = "24:0a:c4:00:00:0{id}"\nboard = "{kind}"\n'
        text += "port = 7100\nclient_port = 7200\n"
    return cluster.parse(folder / "cluster.toml", text)


@pytest.mark.slow_variants
@pytest.mark.parametrize("kind", boards.names())
def test_the_starter(tmp_path, kind):
    init._save(cluster_of(tmp_path, kind, 3), has_starter=True)
    config = cluster.load(tmp_path / "cluster.toml")
    board = config, config.nodes[1], boards.load(kind)

    assert board_setup.chip_notes(*board) + board_setup.notes(*board) == []
    variables = runpy.run_path(str(tmp_path / "test_pump.py"))
    (test,) = [variables[name] for name in variables if name.startswith("test_")]
    test()


@pytest.mark.parametrize(
    "kind, wanted, state_kb",
    [
        ("esp32_generic", ["0", "ok", "ok"], 8),
        ("esp32_psram", ["0", "refused", "ok"], 128),
        ("esp32c6_generic", ["4095", "ok", "refused"], 15),
    ],
)
def test_a_board_has_the_chip_and_the_room_of_its_kind(tmp_path, kind, wanted, state_kb):
    app = """
    import network
    network.WLAN().connect("other", "password")  # the node keeps its own link
    print(machine.ADC(4).read())
    for make, number in (machine.Pin, 16), (machine.Timer, 3):
        try:
            print(make(number) and "ok")
        except ValueError:
            print("refused")
    """
    projects.make(tmp_path, app, 1)
    cluster.save(cluster_of(tmp_path, kind, 1), {"name": "mine"})
    with Project(tmp_path) as project:
        project.boards[1].set_reading(4, "volts", 3.3)
        project.wait_for(lambda: project.leader, 10)

        assert projects.printed(project.boards[1].lines) == wanted
        assert project._simulation.boards[1].node.own_max_bytes == 1024 * state_kb
