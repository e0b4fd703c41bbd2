"""The documented ways out of a damaged flash, with local nodes."""

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.local.launcher import FLASH_FILE, state_folder
from host_tools.raftlib import NOTE_FILE
from tests.support.clients.backups import AWKWARD, raftctl, values_of
from tests.support.processes.versions import cluster_of


def fill_and_damage(nodes, *damaged):
    for key, value in {b"victim": b"to be damaged", **AWKWARD}.items():
        nodes.client.put(key, value)
    nodes.catch_up(*nodes.cluster.nodes)
    for node in nodes.cluster.nodes:
        nodes.kill(node)
    for node in damaged:
        flash = state_folder(nodes.cluster, node) / FLASH_FILE
        flash.write_bytes(flash.read_bytes().replace(b"to be damaged", bytes(13)))
    nodes.run(*nodes.cluster.nodes)


def test_the_only_node_is_salvaged_into_a_new_cluster(tmp_path):
    saved = tmp_path / "saved.json"
    with cluster_of(1, folder=tmp_path) as nodes:
        nodes.run(1)
        fill_and_damage(nodes, 1)
        assert "`raftctl salvage`" in raftctl(nodes.cluster.path, "status", status=3).stderr
        words = ["salvage", str(state_folder(nodes.cluster, 1)), "--output", str(saved)]

        result = CliRunner().invoke(main, words)

        assert result.exit_code == 0 and "damaged too): victim." in result.stderr, result.output
        assert "exists" in CliRunner().invoke(main, words).stderr
        nodes.wipe()
        nodes.run(1)
        raftctl(nodes.cluster.path, "import", saved)
        assert values_of(nodes.client) == AWKWARD


@pytest.mark.slow
def test_zeros_in_place_of_the_last_write_are_damage(tmp_path):
    with cluster_of(1, folder=tmp_path) as nodes:
        nodes.run(1)
        nodes.client.put("last", "acknowledged")
        nodes.kill(1)
        flash = state_folder(nodes.cluster, 1) / FLASH_FILE
        flash.write_bytes(flash.read_bytes().replace(b"acknowledged", bytes(12)))
        nodes.run(1)

        assert "`raftctl salvage`" in raftctl(nodes.cluster.path, "status", status=3).stderr
        report = CliRunner().invoke(main, ["salvage", str(flash)]).stderr
        assert "the latest writes may be missing" in report


@pytest.mark.slow
def test_a_folder_that_is_copied_while_its_node_runs_is_whole_or_says_that_it_is_not(tmp_path):
    with cluster_of(1, folder=tmp_path) as nodes:
        nodes.run(1)
        flash, note = (state_folder(nodes.cluster, 1) / name for name in (FLASH_FILE, NOTE_FILE))
        nodes.client.put("first", "1")
        assert min(note.parent.iterdir()) == note and NOTE_FILE < "0"  # as a sorted copy has it
        early = {file: file.read_bytes() for file in (flash, note)}
        nodes.client.put("second", "2")
        nodes.kill(1)

        note.write_bytes(early[note])
        nodes.run(1)
        assert values_of(nodes.client) == {b"first": b"1", b"second": b"2"}

        nodes.kill(1)
        flash.write_bytes(early[flash])
        nodes.run(1)
        assert "`raftctl salvage`" in raftctl(nodes.cluster.path, "status", status=3).stderr


@pytest.mark.slow
def test_the_only_node_repairs_a_flipped_bit(tmp_path):
    with cluster_of(1, folder=tmp_path) as nodes:
        nodes.run(1)
        nodes.client.put("victim", "a flipped bit")
        nodes.client.put("later", "intact")
        nodes.kill(1)
        flash = state_folder(nodes.cluster, 1) / FLASH_FILE
        flash.write_bytes(flash.read_bytes().replace(b"flipped", b"Flipped"))
        nodes.run(1)

        assert values_of(nodes.client) == {b"victim": b"a flipped bit", b"later": b"intact"}
        assert nodes.client.statuses()[1]["repaired"] == 1


@pytest.mark.slow
def test_a_damaged_majority_is_recovered_from_the_intact_node(tmp_path):
    with cluster_of(3, folder=tmp_path) as nodes:
        nodes.run(1, 2, 3)
        fill_and_damage(nodes, 2, 3)
        refusal = raftctl(nodes.cluster.path, "recover", "--yes", "--timeout", "2", status=2)
        assert "switch off nodes 2 and 3" in refusal.stderr

        nodes.kill(2)
        nodes.kill(3)
        raftctl(nodes.cluster.path, "recover", "--yes", "--timeout", "2")
        nodes.run(1)  # with the new key

        assert "to be damaged" in raftctl(nodes.cluster.path, "get", "victim").stdout
