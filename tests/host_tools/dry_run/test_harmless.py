"""A dry run reaches nothing on the computer, ends, and refuses none of the project's own apps."""

import re
import socket
import tomllib

import pytest

from host_tools import dry_run
from host_tools.dry_run.rehearsal import PROCESSOR_S
from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.ops.deploy.checks import apps
from tests.boards import deployed
from tests.boards.apps import running
from tests.boards.apps.corpus import API, LANGUAGE, SETTINGS
from tests.support.project.dry_runs import outcomes
from tests.support.project.manual_apps import DUPLEX

pytestmark = pytest.mark.slow

OPTIONS = tomllib.loads(SETTINGS)


def test_no_file_or_server_of_the_computer_is_reached(tmp_path):
    (kept := tmp_path / "kept.txt").write_text("mine")
    with socket.create_server(("127.0.0.1", 0)) as server:
        url, path = "http://127.0.0.1:%d/" % server.getsockname()[1], repr(str(kept))
        fakes = {
            "desk__web": f"import urllib.request\nurllib.request.urlopen({url!r}, timeout=1)",
            "desk__disk": f"import pathlib\npathlib.Path({path}).unlink()",
        }
        apps = [
            f"import os\nos.remove({path})", f"open({path}, 'w')",
            f"import io\nio.open({path}, 'w')",
            f"import io\nio.open({path}).read()", f"import requests\nrequests.post({url!r})",
            "import subprocess", "import web", "import disk",
        ]  # fmt: skip

        found = outcomes(tmp_path, apps, **fakes)

        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()
    assert kept.read_text() == "mine"
    for outcome in found.values():
        assert not outcome.mistakes and "in the dry run, the app raised" in outcome.warnings[0]


@pytest.mark.parametrize(
    "app",
    [
        "while True:\n try: pass\n except: pass",
        "while True: time.sleep(1)",
        "table = [0] * 10**9",
        "sum(range(10**13))",
        "import _thread\nlock = _thread.allocate_lock()\nlock.acquire()\nlock.acquire()",
    ],
)
def test_an_app_that_never_ends_is_left_unchecked(tmp_path, app):
    outcome = outcomes(tmp_path, [app])[app]

    assert not outcome.mistakes
    said = filter(None, [*outcome.warnings, outcome.failure])
    assert ["only its sources were checked" in one for one in said] == [True]


def test_an_app_that_stops_after_the_time_limit_gets_one_warning(tmp_path):
    setup = f"from time import process_time as now; end = now() + {PROCESSOR_S + 0.1}"
    slow = f"import timeit\ntimeit.timeit('while now() < end: pass', {setup!r}, number=1)"
    app = "time.sleep(1)\nimport slow\nimport on_the_board"

    outcome = outcomes(tmp_path, [app], desk__slow=slow)[app]

    assert ["on_the_board" in one for one in outcome.warnings] == [True]


def test_a_dry_run_that_is_blocked_ends(tmp_path):
    wait = "import timeit\ntimeit.timeit('sleep(9999)', 'from time import sleep', number=1)"

    outcome = outcomes(tmp_path, ["import wait"], desk__wait=wait)["import wait"]

    assert "too much time" in outcome.failure


def test_no_app_of_the_manual_is_refused(tmp_path):
    pages = [*MANUAL_FOLDER.glob("*.md"), FIRMWARE.parent / "README.md"]
    texts = [
        t for p in pages for t in re.findall(r"```python\n(.*?)```", p.read_text("utf-8"), re.S)
    ]
    apps = [text for text in texts if "from_config()" in text and "node.run()" in text]

    found = outcomes(tmp_path, [*apps, DUPLEX]).values()

    assert len(apps) > 5
    assert not [line for outcome in found for line in outcome.mistakes + outcome.warnings]
    assert not any(outcome.failure for outcome in found)


@pytest.mark.parametrize("name", sorted(file.stem for file in FIRMWARE.glob("apps/[!_]*.py")))
def test_no_shipped_app_is_refused(tmp_path, name):
    described = deployed.cluster(tmp_path, 1, deployed.settings_of(name, tmp_path))

    (outcome,) = apps.record(described, dry_run.run)[1]

    # That one is for a client board.
    assert ["a node can't sleep" in one for one in outcome.mistakes] == [True] * ("sleep" in name)


@pytest.mark.parametrize("name", [*LANGUAGE, *API])
def test_no_program_of_the_corpus_is_refused(tmp_path, name):
    if name in API:
        running.write(tmp_path, API[name][0], before=running.NODE)
    else:
        running.write(tmp_path, LANGUAGE[name], after=f"{running.NODE}node.run()\n")

    described = deployed.cluster(tmp_path, 1, {"name": "mine", **OPTIONS})

    (outcome,) = apps.record(described, dry_run.run)[1]

    assert not outcome.mistakes and "dry run failed" not in outcome.failure


def test_a_warning_has_no_path_of_the_computer(tmp_path):
    apps = {"open('data/a.json')": ": 'data/a.json',", "from fake import b": "(desk/fake.py)"}

    found = outcomes(tmp_path, apps, desk__fake="a = 1")

    assert all(apps[app] in found[app].warnings[0] for app in apps), found
