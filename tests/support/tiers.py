"""Divides the tests into those of `make test`, which take a few minutes, and the slow rest.

`--tier quick` and `--tier slow` select one of the two; without the option all tests run. Tests that
the command line names, by a path or by `-k`, run whichever tier they are in.

`--sample` leaves out most repetitions under further interpreters, as `.ci/run` does.
"""

from zlib import crc32

import pytest

from tests.interpreter.portable import LINKED, PortableFile

QUICK, SLOW, ALL = "quick", "slow", "all"

SAMPLED = 5  # one portable file in so many runs under each further interpreter, another for each
# These differ most between interpreters, so the sample has all of them.
ALWAYS = "tests/interpreter/", "tests/firmware/api/", "tests/firmware/fsm/"

# Beginnings of test ids. Between them they touch every part of the project.
QUICK_TESTS = (
    "tests/firmware/consensus/",
    "tests/firmware/fsm/",
    "tests/firmware/server/",
    "tests/firmware/storage/test_compaction.py",
    "tests/firmware/wire/test_handshake.py",
    "tests/firmware/storage/test_log.py",
    "tests/firmware/storage/test_power_cut.py",
    "tests/firmware/storage/test_ring.py",
    "tests/firmware/wire/test_frames.py",
    "tests/firmware/wire/test_independently.py",
    "tests/firmware/wire/test_seal.py",
    "tests/processes/test_kill.py::test_no_acknowledged_write_is_lost_or_applied_twice[micropython",
    "tests/under_faults/test_scripts.py",
    "tests/product/test_product.py::test_a_few_seeds_pass",
    "tests/product/test_pump.py::test_a_few_seeds_pass",
    "tests/product/test_pump.py::test_a_job_that_blocks",
    "tests/product/test_jobs.py",
    "tests/firmware/storage/test_mending.py",
    "tests/product/test_self_healing.py::test_a_board_that_only_seems_connected",
    "tests/product/test_self_healing.py::test_a_clock_that",
    "tests/host_tools/simulation/",
    "tests/host_tools/testing/test_simulate.py::test_the_starter_passes",
    "tests/host_tools/virtual/test_hardware.py",
    "tests/lab/test_elections.py",
    "tests/host_tools/linker/test_modules.py",
    "tests/host_tools/bridge/test_service.py::test_commands_are_checked",
    "tests/host_tools/bridge/test_values.py",
    "tests/host_tools/client/test_client.py",
    "tests/host_tools/config/test_cluster.py",
    "tests/host_tools/config/test_export_file.py",
    "tests/project/test_make.py",
    "tests/project/test_readmes.py",
    "tests/project/test_released.py",
    "tests/firmware/api/test_shared.py",
    "tests/apps/test_corpus.py::test_a_program_prints_what_it_does_without_a_node[packages]",
    "tests/apps/test_folder.py",
    "tests/on_boards/test_deploy.py::test_a_node_that_is_as_it_should_be_is_left_alone",
    "tests/host_tools/web/test_guards.py::test_only_its_own_page_may_speak",
)


def is_quick(nodeid: str, other_interpreters: tuple[str, ...]) -> bool:
    """Whether `make test` runs that test. It leaves out those of `other_interpreters`."""
    endings = tuple(f"[{name}]" for name in other_interpreters)
    return nodeid.startswith(QUICK_TESTS) and not nodeid.endswith(endings)


def is_in_sample(nodeid: str, further_interpreters: tuple[str, ...]) -> bool:
    file = nodeid.partition("::")[0]
    for turn, name in enumerate(further_interpreters):
        if nodeid.endswith(f"[{name}]"):
            return file.startswith(ALWAYS) or crc32(file.encode()) % SAMPLED == turn
    return True


def select(config: pytest.Config, items: list[pytest.Item], others: tuple[str, ...]) -> None:
    """Remove the tests of the other tier from `items`. others: see `is_quick`."""
    tier = config.getoption("tier")
    is_named = config.args_source == pytest.Config.ArgsSource.ARGS or config.getoption("keyword")
    if tier == ALL or tier == QUICK and is_named:
        return
    kept, left_out = [], []
    for item in items:
        is_wanted = is_quick(item.nodeid, others) == (tier == QUICK)
        if config.getoption("sample") and isinstance(item.parent, PortableFile):
            is_wanted &= is_in_sample(item.nodeid, tuple(n for n in others if n != LINKED))
        (kept if is_wanted else left_out).append(item)
    items[:] = kept
    config.hook.pytest_deselected(items=left_out)
