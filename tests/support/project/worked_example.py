"""The files of the manual's worked example, as its reader would save them."""

import re
import shutil

from host_tools import manual
from host_tools.config.model import AUTO, BOTH, CLIENT_PORT, PORT, Cluster, Member
from host_tools.folders import FIRMWARE

SHIPPED = FIRMWARE / "examples" / "greenhouse"
NAME = "greenhouse"


def _settings():
    """The part of its cluster.toml that the reader copies."""
    text = (SHIPPED / "cluster.toml").read_text("utf-8")
    return text[text.index("[app]") :]


def entities():
    """Its sections `[[entity]]`."""
    settings = _settings()
    return settings[settings.index("[[entity]]") :]


def save(cluster_file, broker_port, every_s):
    """Extend that file, and write the apps beside it."""
    settings = _settings()
    settings = settings.replace('"homeassistant.local"', f'"127.0.0.1"\nport = {broker_port}')
    settings = settings.replace("tls = true", "tls = false")
    settings = settings.replace("every_s = 600", f"every_s = {every_s}")
    cluster_file.write_text(f"{cluster_file.read_text('utf-8')}\n{settings}", "utf-8")
    save_apps(cluster_file.parent)


def save_apps(folder):
    shutil.copytree(SHIPPED / "apps", folder / "apps", dirs_exist_ok=True)


def card():
    """The ids of its entities in Home Assistant."""
    section = manual.markdown("page", "a-whole-project-the-greenhouse")
    return re.findall(r"^  - (\S+)$", section, re.M)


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
