# ruff: noqa: E501
"""What the last release's user docs show keeps its name: programs and scripts use it.

A release adds to these lists what its docs show for the first time.
"""

import dataclasses
import importlib
import inspect
import json
import re
import subprocess
import sys

import click
import pytest
from click.testing import CliRunner

from host_tools import aio, cli, client, testing
from host_tools.cli import options
from host_tools.cli.commands import up
from host_tools.config.cluster import Member
from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.ops.deploy.job import Job
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.firmware import features
from raft.node.report import status
from tests.support.portable.largest import largest
from tests.support.release import RELEASE_COMMIT, checked_out

COMMANDS = {
    "add": "--board --client-port --cluster --host --learner --mac --port --priority --timeout --voter --wait",
    "boards": "--json --port",
    "bridge": "--cluster",
    "cas": "--absent --cluster --timeout",
    "count": "--cluster --timeout",
    "credential": "--cluster --micropython --role",
    "delete": "--cluster --prefix --timeout",
    "demo": "--habit --interpreter --nodes --raw --seconds",
    "deploy": "--at-once --backup --change-outputs --check --cluster --cut-runs --force --json --port --yes",
    "doctor": "--cluster --json --port --report",
    "erase": "--backup --port --yes",
    "export": "--cluster --output --timeout -o",
    "firmware": "--cluster --json --version",
    "flash": "--backup --baud --board --firmware --json --keep-bluetooth --port --release-bluetooth --wipe --yes",
    "get": "--cluster --json --node --prefix --raw --stale --timeout",
    "import": "--cluster --dry-run --force --lock --prune --timeout",
    "init": "--board --channel --cluster --desk --force --link --name --nodes --port --ssid --starter",
    "jobs": "--cluster --for --json --on --pause --run --stop --timeout --unpause --wait",
    "key": "",
    "key finish": "--cluster --force --timeout",
    "key new": "--cluster",
    "key rotate": "--cluster",
    "key show": "--cluster --json --timeout",
    "keys": "--cluster --json --timeout",
    "lock": "--cluster --timeout --ttl --wait",
    "logs": "--cluster --follow --json --raw --words -f",
    "manual": "--search",
    "members": "--cluster --json --timeout",
    "micropython": "",
    "monitor": "--cluster --filter --json --log-dir --raw --words",
    "node": "--app --cluster --hardware --id --interpreter --state",
    "promote": "--cluster --timeout",
    "put": "--cluster --timeout --ttl",
    "readings": "--cluster --json --timeout",
    "recover": "--cluster --timeout --yes",
    "remove": "--cluster --keep --timeout",
    "repl": "--port",
    "replace": "--board --client-port --cluster --host --learner --mac --port --priority --timeout --voter",
    "salvage": "--output --port --unverified -o",
    "selftest": "--by-hand --cluster --port --rounds --yes",
    "settings": "--cluster --json --timeout",
    "simulate": "--cluster --date --fixed-inputs --json --minutes --no-faults --pin --seed --seeds --set",
    "status": "--check --cluster --flash --json --timeout",
    "time": "--cluster --json --set --timeout",
    "transfer": "--cluster --timeout",
    "up": "--at-once --backup --baud --change-outputs --cluster --cut-runs --firmware --force --json --no-app --port --yes",
    "view": "--browser --cluster --desk --interpreter --listen --no-browser --no-listen --nodes --port --record --slow",
    "watch": "--after --cluster --json --timeout",
}
TARGETS = "bench boards clean demo demo-boards deploy doctor erase firmware flash help init lint micropython monitor proof raftctl repl screenshots selftest setup sizes soak status test test-all test-app test-core test-home-assistant test-oldest test-power test-sample test-windows up view"
CLIENT = {
    "Client": "add add_member advice busy_nodes cas close cluster delete get job_history jobs keys leader local lock members pause_job promote put recover remove_member run_job short_statuses statuses stop_job timeout transfer ttls unlock unpause_job watch",
    "Watch": "advice after busy_nodes close cluster leader short_statuses timeout",
    "Copy": "",
    "Job": "is_interrupted",
    "Run": "is_interrupted min_age_s",
    "Member": "app board cache_kb is_client join mac priority role sleeps title voter",
    "Membership": "behind voters",
}
ERRORS = ("ClusterError", "NotCommitted", "Refused", "Unknown", "Gone")
FOR_APPS = {
    "raft": "Node",
    "raft.interpreter": "sleep_ms",
    "raft.lock": "GiveWay LockLost",
    "raft.requests": "ClusterError Gone NotCommitted Unknown",
}
FOR_PROGRAMS = {
    "host_tools.scenarios": "PlainRaft Scenario",
    "raft.config": "ConfigError",
    "raft.consensus.core": "Core",
    "raft.consensus.memory_log": "MemoryLog",
    "raft.consensus.ready": "Ready",
    "raft.consensus.rpc": "COMMAND CONFIG MAX_NUMBER Message",
    "raft.members": "STANDBY founders record",
}
METHODS_FOR_APPS = {
    "host_tools.scenarios.Scenario": "beat crash deliver deliver_all elect heal hold isolate leader lose release restart run say timeout win write",
    "raft.Node": "client counter deep_sleep dict exclusive from_addresses from_config health in_thread is_stopped job_control leader_only local local_age_s local_time lock machine members on_role output reading run schedule serve set_time setting status stop task utc",
    "raft.lock.Lock": "disarm left_ms",
    "raft.app.data.shared.Dict": "cas changes delete get items keys local on_change set update values",
    "raft.app.data.shared.Counter": "add get value",
    "raft.app.data.custom.Machine": "command local query",
    "raft.app.data.client.Client": "add cas command delete get lock put query unlock watch",
    "raft.consensus.core.Core": "advance change give_way propose read ready recover role_name step submit tick transfer",
    "raft.consensus.memory_log.MemoryLog": "append configurations entry last snapshot stable start_after term unstable",
    "raft.remote.blocking.Client": "add cas close command delete get keys lock put query unlock",
}
# Of host_tools.testing: methods with their parameters, and attributes
TESTING = {
    "Project": "__init__(path,seed,check,date) cut_router() delete(key) driving(pin,level) fail_sample(name) fast_forward(seconds,minutes,hours) get(key,default) health() jump(seconds,minutes,hours,days) jump_to_run(name,seconds) overlap(pin,level) partition(apart) restore_router() run(seconds,minutes,hours) runs(name) set(key,value,ttl_s) set_sample(name,value) wait_for(condition,seconds)",
    "Board": "cut_link() cut_power() fail_sample(name) fail_sensors() pin(number) restart() restore_link() restore_power() restore_sensors() set_input(pin,level) set_reading(pin,name,value) set_sample(name,value) stall(seconds)",
    "Finding": "__init__(type,subject,message,ms,timeline,detail)",
    "Run": "__init__(name,number,date,result,boards,seconds)",
}
PROJECT_ATTRIBUTES = "boards date findings has_router leader now"
BOARD_ATTRIBUTES = "circuit has_link has_power id lines outputs"
SIMULATE_KEYS = "faults findings seconds seeds undriven"
EXIT_CODES = {"NEGATIVE": 1, "NOT_POSSIBLE": 2, "NOT_COMMITTED": 3, "UNKNOWN": 4}
EVENTS = "address alarm alone blamed blocked board boot candidate channel clock_doubted clock_refused clock_set clock_withheld crash damage failure flash_fault follower foreign forgiven found gave_way handover heal leader learner link link_kept links lock_failed lock_kept lock_lost log_created machine_fault members moved no_checkpoint no_loan no_sample no_winner old_copy out overfull precandidate proof reclaimed recovered repaired replaced reset restarted restored retry run_cut run_ended run_missed run_started safe_mode schedule_stopped skipped sleep sntp_failed start stat stopped stuck swapped trusted tx_power updating vote_refused voted wifi_down wifi_up wiped"
STATUS_KEYS = "app applied checksum cluster commit doubt flash heap_free hosts interpreter keys last last_term leader lines_lost long_values members node out role room silent smallest state state_version term udp uptime_ms version"
JOB_KEYS = "boards cut done_s holder is_free is_interrupted is_requested is_schedule last_age_s last_board last_start_utc last_utc lock_paused_s missed name next_in_s next_utc paused_s problem reason result runs"
DEPLOY_KEYS = "address failure flashed heap_free is_member known_faults mac micropython node port problem released removed room_kb warnings was_tried was_up wiped written"


@pytest.mark.parametrize("name", COMMANDS)
def test_released_commands_have_their_options(name: str) -> None:
    command: click.Command = cli.main
    for word in name.split():
        assert isinstance(command, click.Group)
        inner = command.get_command(click.Context(command), word)
        assert inner, name
        command = inner
    known = {name for option in command.params for name in (*option.opts, *option.secondary_opts)}
    assert set(COMMANDS[name].split()) <= known


def test_released_targets_of_make_are_there() -> None:
    text = (FIRMWARE.parent / "Makefile").read_text(encoding="utf-8")
    assert set(TARGETS.split()) <= set(re.findall(r"^([a-z-]+):", text, re.MULTILINE))


@pytest.mark.parametrize("name", CLIENT)
def test_the_released_client_has_its_methods(name: str) -> None:
    assert [word for word in CLIENT[name].split() if not hasattr(getattr(client, name), word)] == []


def test_the_released_errors_are_what_they_were() -> None:
    assert all(issubclass(getattr(client, name), Exception) for name in ERRORS)


def test_the_released_asyncio_client_has_what_the_other_has():
    methods = set(CLIENT["Client"].split()) - {"close"}

    assert [name for name in methods if not hasattr(aio.AsyncClient, name)] == []
    assert all(getattr(aio, name) is getattr(client, name) for name in ERRORS)


@pytest.mark.slow_variants
@pytest.mark.parametrize("module", FOR_APPS)
def test_what_apps_import_is_there_in_the_sources_and_for_the_linker(module):
    names = set(FOR_APPS[module].split())

    assert [name for name in names if not hasattr(importlib.import_module(module), name)] == []
    used = features.of(Usage(), {module: names}, everything=False)  # raises if one is unknown
    assert module == "raft" or set(dict(used.imports)[module]) == names


@pytest.mark.parametrize("path", METHODS_FOR_APPS)
def test_the_classes_for_apps_have_their_released_methods(path):
    module, _, name = path.rpartition(".")
    found = getattr(importlib.import_module(module), name)

    assert [word for word in METHODS_FOR_APPS[path].split() if not hasattr(found, word)] == []


@pytest.mark.parametrize("module", FOR_PROGRAMS)
def test_what_programs_import_from_the_library_is_there(module):
    assert set(FOR_PROGRAMS[module].split()) <= vars(importlib.import_module(module)).keys()


def test_the_released_events_are_still_printed():
    files = *FIRMWARE.glob("*/**/*.py"), PACKAGE / "local" / "runtime" / "time_source.py"
    sources = "".join(file.read_text(encoding="utf-8") for file in files)

    assert [name for name in EVENTS.split() if f'"{name}"' not in sources] == []


def test_a_status_has_its_released_keys():
    assert set(STATUS_KEYS.split()) <= status.status(largest()).keys()


def test_a_deployed_node_is_told_with_its_released_keys():
    assert set(DEPLOY_KEYS.split()) <= up._as_object(Job(Member(1, "auto", 1, 2))).keys()


def test_a_job_is_listed_with_its_released_keys():
    assert set(JOB_KEYS.split()) <= {field.name for field in dataclasses.fields(client.Job)}


def test_exit_codes_keep_their_numbers():
    assert {name: getattr(options, name) for name in EXIT_CODES} == EXIT_CODES


@pytest.mark.parametrize("name", TESTING)
def test_the_classes_for_users_tests_take_their_released_arguments(name):
    for method, listed in re.findall(r"(\w+)\((.*?)\)", TESTING[name]):
        released = ["self", *re.findall(r"\w+", listed)]
        function = getattr(getattr(testing, name), method)
        parameters = list(inspect.signature(function).parameters.values())

        assert [p.name for p in parameters[: len(released)]] == released, method
        assert all(p.default is not p.empty for p in parameters[len(released) :]), method


@pytest.fixture
def starter(tmp_path):
    file = str(tmp_path / "cluster.toml")
    result = CliRunner().invoke(cli.main, ["init", "--starter", "--cluster", file])
    assert result.exit_code == 0, result.output
    return file


def test_a_simulated_project_and_its_boards_have_their_released_attributes(starter):
    with testing.Project(starter) as project:
        for owner, names in (project, PROJECT_ATTRIBUTES), (project.boards[1], BOARD_ATTRIBUTES):
            assert [name for name in names.split() if not hasattr(owner, name)] == []


def test_a_simulation_is_reported_with_its_released_keys(starter):
    arguments = ["simulate", "--cluster", starter, "--seeds", "1", "--minutes", "1", "--json"]

    result = CliRunner().invoke(cli.main, arguments)

    assert set(SIMULATE_KEYS.split()) <= json.loads(result.stdout).keys()


@pytest.mark.slow
@pytest.mark.parametrize("commit", [RELEASE_COMMIT])  # for CI's sample
def test_the_starter_project_of_the_release_still_passes_its_own_test(tmp_path, commit):
    release, project = checked_out(tmp_path / "release"), tmp_path / "project"
    project.mkdir()
    init = ["init", "--desk", "--starter", "--cluster", project / "cluster.toml"]
    subprocess.run([sys.executable, "-m", "host_tools.cli", *init], cwd=release, check=True)

    subprocess.run([sys.executable, "-m", "pytest"], cwd=project, check=True)
