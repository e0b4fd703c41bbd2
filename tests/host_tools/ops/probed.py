"""A cluster of three boards, and what `raftctl doctor` measures of them when all is well."""

import dataclasses
from pathlib import Path
from typing import Any

from host_tools.config.cluster import Cluster, Member
from host_tools.device.detect import Asked
from host_tools.device.probe import Clock, Link, Probed

VERSION, MARK = "1.26.1", "0123abcd"
NODES = (1, 2, 3)
ALL_CAME = {"sent": 20, "lost": 0, "median": 6, "max": 31}


def mac(node: int) -> str:
    return f"24:0a:c4:00:00:{node:02x}"


def host(node: int) -> str:
    return f"192.168.1.{node}"


def link(node: int, peer: int, **facts: Any) -> Link:
    return Link(node, peer, **{**ALL_CAME, **facts})


def links(node: int, **facts: Any) -> tuple[Link, ...]:
    """To all others."""
    return tuple(link(node, peer, **facts) for peer in NODES if peer != node)


def healthy(node: int) -> Probed:
    asked = Asked(f"/dev/ttyUSB{node}", "esp32", mac(node), VERSION, node, "follower", f"{MARK}.ff")
    return Probed(
        asked, "leader" if node == 1 else "follower", host(node), pm=0, rssi=-60, heap=40_000,
        term=4, leader=1, has_raft=True, clock=Clock(4000, 4001, 3900, 4200), links=links(node),
    )  # fmt: skip


def described(**changes: Any) -> Cluster:
    members = {i: Member(i, host(i), 7100 + i, 7200 + i, mac(i), "esp32_generic") for i in NODES}
    made = Cluster(Path("cluster.toml"), "demo", members, 100, (300, 600))
    return dataclasses.replace(made, **changes)


def write_cluster(folder: Path) -> None:
    (folder / "cluster.toml").write_text(described().to_toml())
