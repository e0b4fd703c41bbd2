"""`page` in cluster.toml, its password, and what boards get for it."""

import json

import pytest

from host_tools import page as html
from host_tools.client.finding import address_book
from host_tools.config import boards, cluster, secrets_file
from host_tools.config.target import PAGE_KEY
from host_tools.config.tomlfile import FileError
from host_tools.ops import page
from host_tools.ops.deploy import plan
from host_tools.toolchain.apps.app import compile_app
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.firmware import page_server
from host_tools.toolchain.memory import costs
from tests.boards import deployed
from tests.support.project.projects import CLIENT

APP = '\n[app]\nname = "lock"\n'
PASSWORD = '\n[page]\npassword = "rain or shine"\n'


def project(folder, in_cluster="page = true", at_end=APP, secrets=PASSWORD):
    """at_end: follows the section of node 3."""
    file = deployed.cluster(folder, 3, {}).path
    file.write_text(file.read_text().replace("[cluster]", f"[cluster]\n{in_cluster}") + at_end)
    with (folder / secrets_file.FILE).open("a") as opened:
        opened.write(secrets)
    return cluster.load(file)


@pytest.mark.parametrize(
    "in_cluster, at_end, ports",
    [
        ("", APP, {}),
        ("page = true", APP, {1: 80, 2: 80, 3: 80}),
        ("page = 8080", "page = false" + APP, {1: 8080, 2: 8080}),
        ("page = true", "app = false" + APP + CLIENT + "sleeps = true", {1: 80, 2: 80}),
        ("", APP + CLIENT + "page = true", {21: 80}),
        ("", "app = false\npage = true" + APP, {3: 80}),
        ("page = true", APP + CLIENT + "app = false", {1: 80, 2: 80, 3: 80, 21: 80}),
    ],
)
def test_only_the_boards_that_are_named_and_able_get_the_server(
    tmp_path, in_cluster, at_end, ports
):
    described, kind = project(tmp_path, in_cluster, at_end), boards.load(deployed.KIND)

    assert page.serving(described) == ports
    for board, member in described.everyone.items():
        assert (PAGE_KEY in plan.board_config(described, member, kind)) == (board in ports)


@pytest.mark.parametrize(
    "given, problem",
    [
        ({"in_cluster": 'page = "yes"'}, "must be true, false or a TCP port"),
        ({"in_cluster": "page = 0"}, "must be true, false or a TCP port"),
        ({"in_cluster": 'page = true\nlink = "espnow"'}, "page needs a network"),
        ({"at_end": ""}, "page needs a board that has an app"),
        ({"at_end": APP + CLIENT + "sleeps = true\npage = true"}, "doesn't sleep"),
        ({"secrets": ""}, r"has no password for the page: add a section \[page\]"),
        ({"secrets": '[page]\npassword = "short"'}, "must be a text of 8 to 64 bytes"),
        ({"secrets": "[page]\npassword = 12345678"}, "between quotes"),
        ({"secrets": '[page]\npassword = "correct horse"'}, r"is also in \[wifi\]"),
        ({"secrets": f'[page]\npassword = "{deployed.SECRET}"'}, r"is also in \[cluster\]"),
    ],
)
def test_a_page_that_cannot_work_is_refused_before_a_board_is_touched(tmp_path, given, problem):
    with pytest.raises(FileError, match=problem):
        plan.secrets_of(project(tmp_path, **given))


def test_the_server_gets_neither_the_password_nor_the_key(tmp_path):
    described = project(tmp_path)
    secrets = plan.secrets_of(described)

    text = json.dumps(page.config(described, described.nodes[1], secrets))

    assert secrets.page == "rain or shine" and secrets.page not in text + repr(secrets)
    assert secrets.keys[0][:16] not in text


def test_the_addresses_are_those_of_running_boards(tmp_path):
    described = project(tmp_path, at_end=APP + CLIENT + 'host = "shed"\npage = 8080')
    for node in described.nodes:
        address_book.save(described.path, node, f"10.0.0.{node}")

    line = page.line(described, {1: "10.0.0.9", 2: "", 21: ""})

    assert line == "page: http://10.0.0.9/ http://10.0.0.2/ http://shed:8080/"
    assert page.line(described, {}) == ""


def test_the_server_takes_at_most_11_kb_and_the_page_stays_in_flash():
    linked = page_server.linked()

    _, modules, _ = costs.of_files([], [linked.files[path] for path in linked.loaded])

    assert modules[page_server.MODULE] + costs.of_parts("heap", {"page": 1}) < 10_600
    assert linked.files[page_server.REPLY] == html.http_reply()


def test_an_app_with_a_subclass_of_the_node_is_refused(tmp_path):
    main = tmp_path / "mine.py"
    main.write_text("from raft import Node\nclass Mine(Node):\n    pass\nMine.from_config().run()")

    with pytest.raises(BuildError, match="without a subclass"):
        page_server.added_to(compile_app(main, True, "xtensawin"))
