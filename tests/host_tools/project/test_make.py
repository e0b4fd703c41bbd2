"""What `make` starts for boards."""

import os
import re
import shlex
import subprocess
import tomllib

import pytest
from click.testing import CliRunner

from host_tools.cli import main, make_advice
from host_tools.cli.examples import epilog
from host_tools.cli.group import COMMANDS
from host_tools.raftlib import FIRMWARE
from tests.support.make import KEPT_OUT


def made(*arguments: str) -> str:
    """What make says, and would do."""
    environment = {key: value for key, value in os.environ.items() if key not in KEPT_OUT}
    command = ["make", "--no-print-directory", "-C", str(FIRMWARE.parent), *arguments]
    return subprocess.run(
        command,
        env=environment,
        check=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ).stdout


@pytest.mark.parametrize(
    ("arguments", "command"),
    [
        (["up"], "up"),
        (["up", "HOME=/home/a", "FIRMWARE=~/a.bin"], "up --firmware '/home/a/a.bin'"),
        (["status", "ARGS=--json"], "status --json"),
        (["raftctl", "ARGS=get settings/run_s"], "get settings/run_s"),
        (
            ["up", "PORT=/dev/ttyUSB0 /dev/ttyUSB1", "NODE=1 2", "FIRMWARE=a.bin b.bin"],
            "up 1 2 --port '/dev/ttyUSB0' --port '/dev/ttyUSB1' "
            "--firmware 'a.bin' --firmware 'b.bin'",
        ),
        (["deploy", "PORT=COM3", "NODE=2"], "deploy 2 --port 'COM3'"),
        (["boards", "PORT=rfc2217://host:1?a&b"], "boards --port 'rfc2217://host:1?a&b'"),
        (
            ["flash", "PORT=COM3", "BOARD=esp32_generic", "FIRMWARE=a.bin", "ARGS=--wipe"],
            "flash --port 'COM3' --board esp32_generic --firmware 'a.bin' --wipe",
        ),
        (["monitor", "PORT=COM3 COM4"], "monitor 'COM3' 'COM4'"),
        (["doctor", "PORT=COM3 COM4", "ARGS=--json"], "doctor --port 'COM3' --port 'COM4' --json"),
        (["repl", "PORT=COM3"], "repl --port 'COM3'"),
        (["repl", "NODE=2"], "repl 2"),
        (["erase", "PORT=COM3"], "erase --port 'COM3'"),
        (["firmware", "BOARD=esp32_generic mine"], "firmware esp32_generic mine"),
    ],
)
def test_make_starts_raftctl_with_what_it_was_given(arguments: list[str], command: str) -> None:
    last = made("-n", *arguments).splitlines()[-1]

    assert (
        " ".join(last.split())
        == f"env RAFTCTL_MAKE_TARGET={arguments[0]} .venv/bin/raftctl {command}"
    )


def test_make_lists_its_commands_on_lines_that_fit_a_terminal() -> None:
    lines = made().splitlines()

    assert {"test", "up", "erase"} <= {line.split()[1] for line in lines}
    assert max(map(len, lines)) <= 100


@pytest.mark.parametrize("name", COMMANDS)
def test_advice_under_make_runs_the_command_that_was_meant(name):
    options = "".join(f" --{option} x" for option in make_advice.TARGETS.get(name, ()))
    examples = re.findall(r"(?m)^ +(raftctl [^|>$#`\n]+)$", epilog(name))
    for command in [f"raftctl {name}{options}", *examples]:
        program, *arguments = shlex.split(make_advice.spelled(f"`{command}`", "up").strip("`"))

        started = shlex.split(made("-n", *arguments).splitlines()[-1])

        assert program == "make" and sorted(started[3:]) == sorted(shlex.split(command)[1:])


@pytest.mark.parametrize(
    ("target", "message", "expected"),
    [
        ("flash", "choose one with --port: a, b", "choose one with PORT=: a, b"),
        ("init", "pass --board esp32_psram", "pass BOARD=esp32_psram"),
        ("up", "pass --backup FOLDER", "pass --backup FOLDER (in ARGS)"),
        ("up", "`raftctl erase --port COM3`", "`make erase PORT=COM3`"),
        ("up", "`esptool --port COM3 read-flash`", "`esptool --port COM3 read-flash`"),
        ("init", "Then\n  raftctl up", "Then\n  make up"),
        ("up", "Try 'raftctl up --help' for", "Try 'make up ARGS=\"--help\"' for"),
        ("up", "`raftctl up --firmware a --firmware b`", "`make up FIRMWARE='a b'`"),
        ("raftctl", "`pip install mpflash`", "`.venv/bin/pip install mpflash`"),
        ("raftctl", "a board with --port", "a board with --port"),
    ],
)
def test_options_are_spelled_as_the_target_takes_them(target, message, expected):
    assert make_advice.spelled(message, target) == expected


@pytest.mark.parametrize(("target", "program"), [("", "raftctl"), ("status", "make")])
def test_only_the_makefile_changes_an_errors_advice(tmp_path, target, program):
    environment = {make_advice.TARGET_VARIABLE: target, "MAKELEVEL": "1"}

    result = CliRunner().invoke(main, ["status", f"--cluster={tmp_path}/no.toml"], env=environment)

    assert f"`{program} init`" in result.stderr


@pytest.mark.parametrize(
    ("target", "arguments"), [("raftctl", ["get", "status"]), ("status", ["status", "--json"])]
)
def test_values_and_json_stay_as_they_are(monkeypatch, capsys, target, arguments):
    monkeypatch.setenv(make_advice.TARGET_VARIABLE, target)

    with make_advice.spelling(arguments):
        print("`raftctl up` --port")

    assert capsys.readouterr().out == "`raftctl up` --port\n"


def test_the_quick_tests_and_the_cores_install_only_a_part_of_the_test_tools(tmp_path):
    settings = tomllib.loads((FIRMWARE.parent / "pyproject.toml").read_text(encoding="utf-8"))
    project = settings["project"]
    core, quick = (set(settings["dependency-groups"][name]) for name in ("core", "quick"))
    runtime, dev = set(project["dependencies"]), set(project["optional-dependencies"]["dev"])

    assert core < runtime | quick < runtime | dev
    assert "--editable" not in made("-n", "test-core", f"VENV={tmp_path}")
    assert "[dev]" not in made("-n", "test", f"VENV={tmp_path}")
    assert "[dev]" in made("-n", "test", "ARGS=tests/host_tools/web", f"VENV={tmp_path}")


def test_an_environment_with_spaces_is_refused_before_anything_is_removed(tmp_path):
    (tmp_path / "my").mkdir()

    with pytest.raises(subprocess.CalledProcessError) as raised:
        made("demo", f"VENV={tmp_path}/my {tmp_path}/raft", "PYTHONS=false")

    assert "without spaces" in raised.value.output and (tmp_path / "my").exists()


def test_each_variable_reaches_the_command_of_each_target_or_is_refused():
    targets = {*re.findall(r"(?m)^  make (\S+)", made("help"))} - {"test-app"}  # It needs an app.
    assert len(targets) > 25
    for name in "NODE", "PORT", "BOARD", "FIRMWARE", "MINUTES", "ARGS", "PORTS", "Baud":
        for target in targets:
            try:
                assert "4711" in made("-n", target, f"{name}=4711"), (name, target)
            except subprocess.CalledProcessError as e:
                assert f"{name}= is " in e.output, (name, target)


def test_a_variable_may_be_for_one_of_several_targets():
    assert "up 2" in made("-n", "firmware", "up", "NODE=2")


def test_an_image_may_have_spaces_in_its_name(tmp_path):
    image = tmp_path / "firmware (1).bin"
    image.touch()

    assert f"--firmware '{image}'" in made("-n", "up", f"FIRMWARE={image}")


def test_help_begins_with_the_commands_of_the_readme_and_lists_each_target_once():
    readme = (FIRMWARE.parent / "README.md").read_text("utf-8")
    first = [*dict.fromkeys(re.findall(r"[$`] ?make ([a-z-]+)", readme))]
    targets = re.findall(r"(?m)^([a-z-]+):.*## ", (FIRMWARE.parent / "Makefile").read_text("utf-8"))

    listed = re.findall(r"(?m)^  make ([a-z-]+) +\w", made("help"))

    assert listed[: len(first)] == first and sorted(listed) == sorted(targets)
