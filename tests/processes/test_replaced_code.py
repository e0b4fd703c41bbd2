"""What runs on a computer goes on while an upgrade replaces its files."""

import shutil
from urllib.request import urlopen

import pytest

from host_tools.folders import FIRMWARE, PACKAGE
from tests.host_tools.web import viewed
from tests.processes.one_node import each_node, one_node
from tests.support.waiting import until

pytestmark = pytest.mark.slow


@pytest.fixture
def site(tmp_path):
    """A copy of the installed code."""
    for folder in FIRMWARE, PACKAGE:
        shutil.copytree(folder, tmp_path / "site" / folder.name)
    return tmp_path / "site"


@each_node
def test_a_node_has_all_of_its_code_from_the_start(tmp_path, site, kind):
    with one_node(tmp_path, kind) as node:
        node.start(f"{site}:{site / 'firmware'}")
        node.client.put("before", "1")

        shutil.rmtree(site)

        node.client.put("brief", "1", ttl_s=1)
        assert node.client.add("visits") == 1 and node.client.statuses([1])
        until(lambda: not node.client.keys("brief"), node.printed)
        assert node.process.poll() is None and "Traceback" not in node.printed()


def test_so_has_the_view(tmp_path, site, monkeypatch):
    monkeypatch.setattr(viewed, "FIRMWARE", site / "firmware")
    with viewed.viewed(tmp_path, "--nodes", "1", "--slow", "1") as address:
        with viewed.speaking(address) as page:
            viewed.heard(page, lambda one: one[0] == "s" and one[3].get("role") == "leader")

        shutil.rmtree(site)

        with urlopen(address) as reply:
            assert b"view/ring.js" in reply.read()
