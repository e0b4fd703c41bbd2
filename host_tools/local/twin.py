"""A project's cluster once more, with a local process in place of each board."""

from dataclasses import dataclass
from pathlib import Path

import tomlkit

from host_tools.config import cluster, keys
from host_tools.config.cluster import LOOPBACK, Cluster
from host_tools.local.launcher import app_file
from host_tools.toolchain.apps.app_folder import APPS
from host_tools.virtual.hardware.modules import FOLDER


@dataclass(frozen=True)
class Twin:
    """cluster: on loopback, with a key of its own. apps: the user's files, by member.

    fakes: the user's folder of fake devices.
    """

    cluster: Cluster
    apps: dict[int, Path]
    fakes: Path

    def options(self, id: int) -> list[str]:
        """For `raftctl node`."""
        app = self.apps.get(id)
        return ["--app", str(app), "--hardware", str(self.fakes)] if app else []


def make(config: Cluster, folder: Path) -> Twin:
    """Write its files into that empty folder. Raises DeskError, OSError."""
    path = folder / cluster.DEFAULT_FILE
    apps = {id: file for id, one in config.everyone.items() if (file := app_file(config, one))}
    free = [*cluster.on_free_ports(path, len(config.everyone)).nodes.values()]
    tables = tomlkit.parse(cluster.read_text(config.path)).unwrap()
    for key in ("link", "founders"):
        tables["cluster"].pop(key, None)
    tables["cluster"]["broadcast"] = LOOPBACK
    for table in (*tables["node"], *tables.get("client", ())):
        ports = free.pop()
        table.update(host=LOOPBACK, client_port=ports.client_port)
        if table["id"] in config.nodes:
            table.update(port=ports.port)
            table.pop("mac", None)
        if table["id"] not in apps:
            table["app"] = False
    # The parser wants each app that is named beside the file. What runs is the user's own.
    (folder / APPS).mkdir()
    for name in {config.app.get("name"), *(file.stem for file in apps.values())} - {None}:
        (folder / APPS / f"{name}.py").touch()
    kept = {key: tables[key] for key in tables if key not in ("mqtt", "entity")}
    path.write_text(tomlkit.dumps(kept), encoding="utf-8")
    keys.ensure(path, config.name)
    return Twin(cluster.load(path), apps, config.path.resolve().parent / FOLDER)
