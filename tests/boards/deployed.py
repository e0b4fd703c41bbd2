"""Boards as `raftctl up` leaves them, without the time that it takes: their flash, in a file."""

import json
import re
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path
from types import MappingProxyType
from typing import Any

from host_tools.config import boards, secrets_file
from host_tools.config.cluster import AUTO, CLIENT_PORT, PORT, Cluster, Member
from host_tools.config.model import WIFI
from host_tools.config.partitions import VFS
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.device import heaps
from host_tools.ops.deploy.plan import CONFIG, built, config_file, config_of, files
from host_tools.ops.memory import board_plan
from host_tools.toolchain import building
from tests.boards import images
from tests.boards.rom import Flash
from tests.support.portable.keys import SECRET
from tests.support.runner.needs import need_micropython

KIND = "esp32_generic"
CHIP = "esp32"
INSTALL = Path(__file__).resolve().parent / "micropython" / "install.py"
PROGRAMS = Path(__file__).with_name("programs")  # has a folder `apps`, as firmware/ has
NOTHING: Mapping[str, bytes] = MappingProxyType({})
SECRETS = Secrets((SECRET,), Wifi("home", "correct horse"), page="rain or shine")


def mac(node: int) -> str:
    return f"24:0a:c4:00:00:{node:02x}"


def cluster(
    folder: Path, nodes: int, app: dict[str, Any], link: str = WIFI, kind_name: str = KIND
) -> Cluster:
    """Of so many boards, in cluster.toml of that folder. app: the program, and its settings."""
    kind = boards.load(kind_name)
    ids = range(1, nodes + 1)
    members = {i: Member(i, AUTO, PORT, CLIENT_PORT, mac(i), kind_name) for i in ids}
    timing = kind.heartbeat_ms, kind.election_ms
    described = Cluster(folder / "cluster.toml", "home", members, *timing, app=app, link=link)
    described.path.write_text(described.to_toml(), encoding="utf-8")
    secrets_file.save(folder / secrets_file.FILE, SECRETS)
    return described


def link_programs(folder: Path) -> None:
    """Give the project in that folder the apps of PROGRAMS."""
    (folder / "apps").symlink_to(PROGRAMS / "apps")


def settings_of(app: str, project: Path = PROGRAMS) -> dict[str, Any]:
    """Those of a program in firmware/apps/ or the project that its text has as an example."""
    example = re.search(r'"app": (\{.*\})', building.main_file(app, project).read_text("utf-8"))
    assert example, app
    found: dict[str, Any] = json.loads(example[1])
    return found


def kind_of(described: Cluster, node: int) -> boards.Board:
    return boards.load(described.everyone[node].board or KIND)


def config(described: Cluster, node: int) -> dict[str, Any]:
    """What that node's raft-node.json holds."""
    own = config_of(described, described.everyone[node], kind_of(described, node), SECRETS)
    return own | {"deployed": "0123abcd."}


def build(described: Cluster, node: int) -> building.Built:
    """What is made for that node's board."""
    return built(config(described, node), described)


def flash(described: Cluster, node: int, more: Mapping[str, bytes] = NOTHING) -> Path:
    """The flash of that node's board, beside the cluster's file. more: see `deploy`."""
    chip = Flash(described.path.with_name(f"node-{node}.flash"))
    images.install(chip, CHIP, kind_of(described, node).partitions)
    deploy(described, node, chip.path, more)
    return chip.path


def deploy(described: Cluster, node: int, flash: Path, more: Mapping[str, bytes] = NOTHING) -> None:
    """Make its file system anew; what else is in that flash stays. more: files of somebody's."""
    kind = kind_of(described, node)
    own = config(described, node)
    made = files(own, described)
    contents = {**made, CONFIG: config_file(own, made), **more}
    board_plan.save_inputs(described.folder, node, built(own, described))
    vfs = kind.partition(VFS)
    with tempfile.TemporaryDirectory() as folder:
        for path, data in contents.items():
            file = Path(folder, path)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(data)
        interpreter = need_micropython()
        place = [str(flash), str(vfs.offset), str(vfs.size)]
        subprocess.run([*interpreter, str(INSTALL), *place, folder], check=True)


def released(described):
    """Note that its boards have Bluetooth's memory, as `up` installs them. Returns the cluster."""
    for member in described.nodes.values():
        heaps.save(described, member, heaps.Measured(is_released=True))
    return described
