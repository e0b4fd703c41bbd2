"""The manual's apps with outputs pass `raftctl simulate` as they are printed."""

import re

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.folders import MANUAL_FOLDER
from tests.support.project import manual_apps, projects, worked_example

pytestmark = pytest.mark.slow

APPS = {
    f"{page.stem}-{number}": app
    for page in sorted(MANUAL_FOLDER.glob("*.md"))
    for number, app in enumerate(re.findall(r"```python\n(.*?)```", page.read_text("utf-8"), re.S))
    if "node.output(" in app and "node.run()" in app
}
APPS["greenhouse"] = (worked_example.SHIPPED / "apps" / "pump.py").read_text("utf-8")
APPS["duplex"] = manual_apps.DUPLEX
OPTIONS = '[clock]\ntimezone = "Europe/Berlin"\nserver = "192.0.2.1"\n'


@pytest.mark.parametrize("name", APPS)
def test_nothing_is_found(tmp_path, name):
    file = tmp_path / "cluster.toml"
    projects.make(tmp_path, APPS[name], 3)
    file.write_text(file.read_text().replace("[app]\n", "[app]\npin = 26\n") + OPTIONS)

    done = CliRunner().invoke(main, ["simulate", f"--cluster={file}", "--seeds=1", "--minutes=3"])

    assert done.exit_code == 0, done.output
