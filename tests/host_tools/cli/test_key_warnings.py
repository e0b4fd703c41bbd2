"""What `deploy` says of the keys in [app]."""

import json
import re
from dataclasses import replace

import pytest

from host_tools import starter
from host_tools.config import cluster
from host_tools.ops.deploy.checks.apps import key_notes


def project(folder, code="", **keys):
    """The starter, with more code and more keys."""
    app = starter.write(folder, [26])
    file = folder / "apps/pump.py"
    file.write_text(file.read_text().replace("node.run()", f"{code}\nnode.run()"))
    return replace(cluster.on_desk(folder / "cluster.toml", 3), app=app | keys)


@pytest.mark.parametrize(
    "key, code, wanted",
    [
        ("pin", "", ""),
        ("active_low", "", "to node.output()"),
        ("active_low", "print('app')", "may have no effect"),
        ("max_on_s", "print('app')", ""),
        ("timezone", "", "move it to [clock]"),
        ("run_s", "", "raftctl put settings/run_s"),
        ("page", "", "move it to [cluster]"),
        ("a", "s = node.settings; s.get('b')", "never reads"),
        ("a", "s = node.settings; s.get('a')", ""),
        ("a", "print('a' in node.settings)", ""),
        ("a", "print(node.settings)", ""),
        ("a", "s = node.settings; t = s", ""),
        ("a", "node.settings[str(node.id)]", ""),
        ("a", "getattr(node, 'settings')", ""),
        ("a", "import only_on_the_board", ""),
        ("pin", "a = int(node.settings['a'])", "add `a` to [app]"),
        ("pin", "a = node.id == 9 and node.settings['a']", ""),
        ("pin", "node.settings['a'] = 1; node.settings['a']", ""),
    ],
)
def test_the_warning(key, code, wanted, tmp_path):
    found = key_notes(project(tmp_path, code, **{key: 4}))

    assert [wanted in line for line in found] == [True] * bool(wanted), found


def test_a_key_may_be_for_the_app_of_another_board(tmp_path):
    described = project(tmp_path, phase_ms=5)
    other = replace(described.nodes[3], app=described.app | {"name": "traffic_light"})

    assert not key_notes(replace(described, nodes={**described.nodes, 3: other}))


def test_false_in_quotes(tmp_path):
    (note,) = key_notes(project(tmp_path, "node.settings.get('resume')", resume="False"))

    assert "without quotes" in note


def test_a_boards_own_key_is_for_its_own_app(tmp_path):
    described = project(tmp_path, "node.settings.get('a')")
    other = replace(described.nodes[3], app=described.app | {"name": "leader_led", "a": 1})

    (note,) = key_notes(replace(described, nodes={**described.nodes, 3: other}))

    assert note.startswith("`a` in a board's `app` has no effect")


@pytest.mark.parametrize("file", sorted(cluster.APPS.glob("[!_]*.py")), ids=lambda file: file.stem)
def test_a_shipped_app_gets_no_warning(file, tmp_path):
    app = json.loads(re.findall(r'"app": (.*)', file.read_text())[0])

    assert not key_notes(replace(cluster.on_desk(tmp_path / "cluster.toml", 3), app=app))


def test_the_greenhouse_gets_no_warning():
    assert not key_notes(cluster.load(cluster.APPS.parent / "examples/greenhouse/cluster.toml"))
