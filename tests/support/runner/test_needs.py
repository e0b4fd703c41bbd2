"""`make test` on a computer without MicroPython, Mosquitto, Chromium, git or a network."""

import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from host_tools.config.free_ports import free_port
from host_tools.local.supervisor import PROJECT
from tests.support.make import make_in
from tests.support.runner import needs

SOURCES = "boards", "firmware", "host_tools", "tests"
TIMEOUT_S = 600
FILES = (
    "tests/boards/apps/test_threads.py::"
    "test_calls_run_in_order_with_result_exception_and_cancellation[micropython]",
    "tests/boards/on_boards/test_archive.py",
    "tests/boards/on_boards/test_demo.py",
    "tests/firmware/wire/test_resolver.py",
    "tests/host_tools/bridge/test_service.py::test_a_brokers_packet_limit_is_named",
    "tests/test_others.py",
)
OTHERS = """
from tests.host_tools.web.browser import opened
from tests.support.release import checked_out

def test_browser():
    with opened():
        pass

def test_release(tmp_path):
    checked_out(tmp_path)
"""


@pytest.mark.slow
def test_make_test_passes_and_says_what_to_install(tmp_path):
    copy, programs = tmp_path / "copy", tmp_path / "bin"
    for name in SOURCES:
        shutil.copytree(PROJECT / name, copy / name, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(PROJECT / "pyproject.toml", copy)
    (copy / FILES[-1]).write_text(OTHERS)
    programs.mkdir()
    (programs / "make").symlink_to(shutil.which("make"))
    environment = {
        "PATH": str(programs),
        "HOME": str(tmp_path),
        "PYTHONPATH": f"{copy}:{copy / 'firmware'}",
        # Downloads fail without sending anything beyond loopback.
        "https_proxy": f"http://127.0.0.1:{free_port()}",
        "npm_config_offline": "true",
        "npm_config_update_notifier": "false",
    }
    command = [*make_in(copy), "test", f"ARGS=-n 0 --basetemp=temporary {shlex.join(FILES)}"]

    done = subprocess.run(
        command, cwd=copy, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S
    )

    assert done.returncode == 0, done.stdout + done.stderr
    lacks = set(re.findall(r"^SKIPPED .*: needs (.+?): \w", done.stdout, re.MULTILINE))
    assert lacks == {"MicroPython", "a 32-bit MicroPython", "Mosquitto", "Chromium", "git"}
    assert re.search(r"NOT TESTED: .*(brew install|so that it is on PATH)", done.stdout)


@pytest.mark.parametrize("ci, outcome", [("true", "fail"), ("", "skip"), ("false", "skip")])
def test_only_ci_fails_for_what_is_missing(monkeypatch, ci, outcome):
    monkeypatch.setenv("CI", ci)

    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception)) as raised:
        needs.lacking("a tool", "install it")

    assert raised.type is getattr(pytest, outcome).Exception


def test_tests_skip_and_get_micropython_only_through_needs():
    direct = re.compile(r'pytest\.skip\(|interpreter_command\((\S*MICROPYTHON|"micropython")\)')
    files = set((PROJECT / "tests").rglob("*.py")) - {Path(__file__)}

    assert [file for file in files if direct.search(file.read_text("utf-8"))] == []
