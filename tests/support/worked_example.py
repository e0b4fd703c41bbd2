"""The files of the manual's worked example, as its reader would save them."""

import re

from host_tools.config.model import AUTO, BOTH, CLIENT_PORT, PORT, Cluster, Member
from host_tools.folders import MANUAL_FOLDER

PAGE = MANUAL_FOLDER / "greenhouse.md"
NAME = "greenhouse"


def _blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```", PAGE.read_text("utf-8"), re.M | re.S)


def entities():
    """Its sections `[[entity]]`."""
    (settings,) = _blocks("toml")
    return settings[settings.index("[[entity]]") :]


def save(cluster_file, broker_port, every_s):
    """Extend that file, and write the apps beside it."""
    (settings,) = _blocks("toml")
    settings = settings.replace('"homeassistant.local"', f'"127.0.0.1"\nport = {broker_port}')
    settings = settings.replace("every_s = 600", f"every_s = {every_s}")
    cluster_file.write_text(f"{cluster_file.read_text('utf-8')}\n{settings}", "utf-8")
    save_apps(cluster_file.parent)


def save_apps(folder):
    paths = re.findall(r"Save this as `(.+?)`", PAGE.read_text("utf-8"))
    for path, source in zip(paths, _blocks("python"), strict=True):
        file = folder / path
        file.parent.mkdir(exist_ok=True)
        file.write_text(source, "utf-8")


def card():
    """The ids of its entities in Home Assistant."""
    return re.findall(r"^  - (\S+)$", *_blocks("yaml"), re.M)


def save_for_boards(folder, every_s):
    """The whole project, as `raftctl init` and the reader leave it. Returns its cluster.toml."""
    nodes = {
        id: Member(id, AUTO, PORT, CLIENT_PORT, f"24:0a:c4:00:00:0{id}", "esp32_psram")
        for id in (1, 2, 3)
    }
    file = folder / "cluster.toml"
    file.write_text(Cluster(file, NAME, nodes, 100, (400, 800), link=BOTH).to_toml(), "utf-8")
    save(file, 1883, every_s)
    return file
