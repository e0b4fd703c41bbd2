"""The section [clock] of a new project, and whom its server is for."""

from dataclasses import replace

import pytest
import tzlocal
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import cluster, edit, new_clock
from host_tools.config.model import SNTP_PORT, TIME_SERVER, Clock
from host_tools.testing import Project
from tests.boards import one_board
from tests.support.project import projects

PUBLIC = TIME_SERVER, SNTP_PORT
KEYS = ["00" * 32]


@pytest.fixture(autouse=True)
def in_tokyo(monkeypatch):
    monkeypatch.setattr(tzlocal, "get_localzone_name", lambda: "Asia/Tokyo")


@pytest.fixture
def file(tmp_path):
    file = tmp_path / "cluster.toml"
    result = CliRunner().invoke(main, ["init", "--desk", "--cluster", str(file)])
    assert "Times of day are those of Asia/Tokyo" in result.output
    return file


@pytest.fixture
def boards(tmp_path):
    one_board.described(tmp_path)
    return cluster.load(tmp_path / "cluster.toml")


def test_local_nodes_get_the_zone_and_no_server(file):
    assert cluster.load(file).clock == Clock("Asia/Tokyo", (540,))


@pytest.mark.parametrize("link, server", [("wifi", PUBLIC), ("both", PUBLIC), ("espnow", None)])
def test_boards_get_a_server_if_they_have_a_network(boards, link, server):
    assert new_clock.for_cluster(replace(boards, link=link), Clock()).server == server


@pytest.mark.parametrize("own", [Clock("UTC", server=("ntp", 1)), Clock("UTC", has_no_server=True)])
def test_what_the_owner_has_written_stays(boards, own):
    assert new_clock.for_cluster(boards, own) == own


@pytest.mark.parametrize("name", [None, "local", "Mars/Olympus"])
def test_an_unknown_zone_is_not_guessed(monkeypatch, name):
    monkeypatch.setattr(tzlocal, "get_localzone_name", lambda: name)

    assert new_clock.local_zone() == ""


def test_a_section_that_is_pasted_below_replaces_that_of_init(file):
    file.write_text(file.read_text() + '\n[clock]\ntimezone = "UTC"\nserver = false')
    own = Clock("UTC", (0,), has_no_server=True)
    assert cluster.load(file).clock == own

    edit.note_cluster_exists(file)

    assert cluster.load(file).clock == own and '# timezone = "Asia/Tokyo"' in file.read_text()


def test_a_local_node_asks_no_server_elsewhere(file):
    served = replace(cluster.load(file), clock=Clock(server=PUBLIC))

    assert "clock" in served.config(1, KEYS) and "clock" not in served.desk_config(1, KEYS)


def test_an_app_without_the_time_asks_no_server(tmp_path):
    projects.make(tmp_path, "", 1, f'[clock]\nserver = "{TIME_SERVER}"\n')
    with Project(tmp_path) as project:
        project.run(10)

        assert not project._simulation.time_server.requests and project.get("_clock") is None
