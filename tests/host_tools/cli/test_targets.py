"""Wherever a command takes a board, a node or a port names it."""

from collections.abc import Iterable
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from host_tools.cli import main
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.config.cluster import Cluster, Member
from host_tools.device import detect, ports
from host_tools.device.detect import Asked, Silent
from tests.support.processes.clusters import give_key

MACS = ["24:0a:c4:00:00:01", "24:0a:c4:00:00:02", "24:0a:c4:00:00:03"]
PORTS = ["/dev/ttyUSB0", "/dev/ttyUSB1", "/dev/ttyUSB2"]


@pytest.fixture(autouse=True)
def asked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """Nodes 1 and 2 of a cluster.toml at the second and third port; the first has another board,
    which was node 2 of another cluster. What was asked."""
    told = dict(zip(PORTS, [(MACS[2], 2), (MACS[0], 1), (MACS[1], None)]))
    asked: list[list[str]] = []

    def ask_all(names: Iterable[str], may_reset=True, are_new=False) -> list[Asked | Silent]:
        asked.append(list(names))
        return [
            Asked(name, "esp32", told[name][0], "1.26.1", told[name][1], detect.AT_REPL)
            if name in told else Silent(name, f"{name} is not there")
            for name in asked[-1]
        ]  # fmt: skip

    file = tmp_path / "cluster.toml"
    nodes = {i: Member(i, "auto", 7100, 7200, MACS[i - 1], "esp32_generic") for i in (1, 2)}
    file.write_text(Cluster(file, "demo", nodes).to_toml())
    give_key(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(ports, "found", lambda: PORTS)
    monkeypatch.setattr(detect, "ask_all", ask_all)
    return asked


def run(*arguments: str, **environment: str) -> Result:
    return CliRunner().invoke(main, arguments, env=environment)


@pytest.mark.parametrize(
    ("arguments", "environment", "names"),
    [
        (["2"], {}, ["/dev/ttyUSB2"]),
        (["--port", "2"], {}, ["/dev/ttyUSB2"]),
        (["1", "/dev/ttyUSB0"], {}, ["/dev/ttyUSB1", "/dev/ttyUSB0"]),
        (["1", "--port", "socket://x:1"], {}, ["/dev/ttyUSB1", "socket://x:1"]),
        (["1"], {"RAFTCTL_PORT": "/dev/ttyUSB0"}, ["/dev/ttyUSB1"]),
        ([], {"RAFTCTL_PORT": "2"}, ["/dev/ttyUSB2"]),
        ([], {"ESPTOOL_PORT": "/dev/ttyUSB0"}, PORTS),
        ([], {}, PORTS),
    ],
)
def test_several_boards_are_named_by_nodes_and_ports(
    asked: list[list[str]], arguments: list[str], environment: dict[str, str], names: list[str]
) -> None:
    result = run("boards", *arguments, **environment)

    assert asked[-1] == names
    assert ("RAFTCTL_PORT chooses 2" in result.stderr) == (environment == {"RAFTCTL_PORT": "2"})


@pytest.mark.slow_variants
@pytest.mark.parametrize("command", ["flash", "erase", "repl", "monitor"])
def test_the_file_says_which_board_is_a_node(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, command: str
) -> None:
    """And where none does, the boards say what they were."""
    tried: list[str] = []

    def found(name: str, *rest: object, **more: object) -> None:
        tried.append(name)
        raise ports.PortError(f"{name} was tried")

    monkeypatch.setattr("host_tools.device.flashing.Loader", found)
    monkeypatch.setattr("host_tools.cli.commands.repl._talk", found)
    monkeypatch.setattr("host_tools.cli.commands.monitor.watch", lambda names, *rest: found(*names))
    arguments = [command, "2", *(["--yes"] if command == "erase" else [])]

    assert run(*arguments).exit_code == NOT_POSSIBLE
    assert run(*arguments, RAFTCTL_CLUSTER=str(tmp_path / "none.toml")).exit_code == NOT_POSSIBLE

    assert tried == ["/dev/ttyUSB2", "/dev/ttyUSB0"]
    absent = run(*arguments[:1], "9", *arguments[2:])
    assert "no board is node 9; those plugged in are 2, 1" in absent.stderr


def test_one_board_is_not_two() -> None:
    result = run("erase", "1", "/dev/ttyUSB0", "--yes")

    assert result.exit_code == NOT_POSSIBLE
    assert "one board at a time, and not /dev/ttyUSB1 and /dev/ttyUSB0" in result.stderr


def test_up_takes_the_nodes_whose_ports_are_named(
    asked: list[list[str]], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    rolled: list[list[int]] = []

    class Rollout:
        def __init__(self, *rest: object, **options) -> None:
            pass

        def run(self, nodes: list[int], found: object, flashed: object) -> list[object]:
            rolled.append(list(nodes))
            return []

    monkeypatch.setattr("host_tools.ops.deploy.procedure.Rollout", Rollout)
    monkeypatch.setattr("host_tools.ops.ota.reach", lambda described, nodes: {})
    with (tmp_path / "secrets.toml").open("a") as f:
        f.write('[wifi]\nssid = "home"\n')

    for command in ("up", "deploy"):
        assert run(command, "/dev/ttyUSB2").exit_code == 0
        assert asked[-1] == ["/dev/ttyUSB2"]
        assert run(command, "1").exit_code == 0
        assert asked[-1] == PORTS
        other = run(command, "/dev/ttyUSB0")
        assert f"has no board {MACS[2]}, which is at /dev/ttyUSB0" in other.stderr
    assert rolled == [[2], [1]] * 2
