"""raft/loader.py: its tables fit the source, and simulated boards unload by them."""

import ast
import gc
import re
from importlib import import_module
from operator import attrgetter
from types import FunctionType

import pytest
from click.testing import CliRunner

from host_tools import cli
from host_tools.folders import FIRMWARE
from host_tools.simulation.boot import Boot
from host_tools.testing import Project
from host_tools.testing.runs import Call
from host_tools.toolchain import linker
from host_tools.toolchain.firmware.core_layout import CORE_LAYOUT
from host_tools.toolchain.firmware.linked_firmware import FREED, MISTAKES
from raft import loader

WITHOUT_SOURCE = {*CORE_LAYOUT.overlays, MISTAKES}
ON_DEMAND = [name for name in loader.ON_DEMAND.split() if name not in WITHOUT_SOURCE]
FOR_START = (loader.BEFORE_NODE + loader.BEFORE_OPEN + loader.BEFORE_RUN).split()


def test_each_listed_module_exists_and_assigns_no_global():
    for name in ON_DEMAND + FOR_START:
        tree = ast.parse((FIRMWARE / f"{name.replace('.', '/')}.py").read_bytes())
        assert not any(isinstance(node, ast.Global) for node in ast.walk(tree)), name


def test_no_resident_module_shares_its_last_name_with_a_listed_one():
    files = [*FIRMWARE.glob("raft/**/*.py"), *FIRMWARE.glob("board/**/*.py")]
    names = [".".join(file.relative_to(FIRMWARE).with_suffix("").parts) for file in files]
    tables = loader.ON_DEMAND + " ".join(FOR_START) + " "

    matched = {name for name in names if loader._is_listed(name.removesuffix(".__init__"), tables)}

    assert matched == {*ON_DEMAND, *FOR_START}


def test_the_modules_that_the_linker_makes_are_unloaded():
    assert set(loader.ON_DEMAND.split()) >= WITHOUT_SOURCE


def test_the_core_loads_nothing_by_itself():
    for file in FIRMWARE.glob("raft/consensus/*.py"):
        functions = [
            n for n in ast.walk(ast.parse(file.read_bytes())) if type(n) is ast.FunctionDef
        ]
        inner = [node for function in functions for node in ast.walk(function)]
        assert not any(isinstance(node, ast.Import | ast.ImportFrom) for node in inner), file


def test_a_hello_nests_at_most_two_imports():
    def depth(name):
        """The linker drops an import that has only constants."""
        body = ast.parse((FIRMWARE / f"{name.replace('.', '/')}.py").read_bytes()).body
        imports = [n for n in body if isinstance(n, ast.ImportFrom) and n.module in ON_DEMAND]
        kept = [n.module for n in imports if not all(one.name.isupper() for one in n.names)]
        return 1 + max(map(depth, kept), default=0)

    assert max(depth("raft.node.founding.meeting"), depth("raft.node.founding.adoption")) <= 2


def test_only_the_loader_frees_methods():
    freeing = re.compile(r"(\b[A-Z]\w+|\btype\(.*\))\.\w+ = (.* = )?None|\.__init__ = ")

    assert [
        file for file in FIRMWARE.rglob("*.py") if freeing.search(file.read_text("utf-8"))
    ] == []


def test_each_freed_function_exists():
    for entry in " ".join(FREED.values()).split():
        module, _, path = entry.partition(":")
        if module.startswith("raft."):
            assert attrgetter(path)(import_module(module))
        else:  # It would import the hardware.
            source = (FIRMWARE / f"{module.replace('.', '/')}.py").read_text("utf-8")
            assert all(re.search(rf"(class|def) {name}\b", source) for name in path.split(".")), (
                entry
            )


def test_the_linker_refuses_a_later_call_of_a_freed_constructor(tmp_path):
    pump = "class Pump:\n    def __init__(self):\n        pass\n"
    start = "def start():\n    free_code(CODE)\n    from rare import pump\n"
    (tmp_path / "main.py").write_text(pump + start)
    (tmp_path / "rare.py").write_text("from main import Pump\npump = Pump()\n")
    freed = {"CODE": "main:Pump.__init__"}

    with pytest.raises(linker.LinkError, match="rare calls main:Pump after the start"):
        linker.link([tmp_path], {"main": ["main"]}, (), freed=freed, on_demand=["rare"])


@pytest.fixture
def project(tmp_path):
    file = str(tmp_path / "cluster.toml")
    assert CliRunner().invoke(cli.main, ["init", "--starter", "--cluster", file]).exit_code == 0
    with Project(file) as project:
        project.wait_for(project.runs)
        yield project


def code_in_use(board):
    """The listed modules of which anything still refers to a function, or that are imported."""
    importer = board.boot.importer
    gc.collect()
    functions = [item for item in gc.get_objects() if type(item) is FunctionType]
    names = {f.__module__ for f in functions if f.__builtins__ is importer.builtins}
    return {*names, *importer.modules} & {*ON_DEMAND, *FOR_START}


@pytest.mark.slow
def test_no_rare_code_stays_after_a_takeover_an_outage_and_a_status(project):
    boards = project._simulation.boards.values()
    project.leader.restart()
    project.run(seconds=20)
    project.cut_router()
    project.run(seconds=20)
    project.restore_router()
    project.wait_for(lambda: [run for run in project.runs()[1:] if run.result == "done"])
    for board in boards:
        board.node.status()
        assert "raft.node.report.status" in code_in_use(board)
    project.run(seconds=5)
    for call in [item for item in gc.get_objects() if isinstance(item, Call)]:
        call.argument = None  # the project keeps each run for its own checks

    assert [code_in_use(board) for board in boards] == [set()] * 3


@pytest.mark.slow
def test_code_that_runs_at_each_tick_is_loaded_once(project, monkeypatch):
    unloaded, forget = [], Boot._forget
    for board in project._simulation.boards.values():

        def noting(package, name, boot=board.boot):
            unloaded.append(name)
            return forget(boot, package, name)

        monkeypatch.setattr(board.boot.importer.module("raft.loader"), "forget", noting)
    project.set("presence", 1, ttl_s=10)
    project.run(seconds=10)
    assert "reaper" not in unloaded

    project.wait_for(lambda: unloaded.count("reaper") == 3)


@pytest.mark.slow
def test_the_import_for_a_resumed_run_is_not_reported_as_the_apps_blocking(project):
    boards, loaded = project._simulation.boards.values(), []
    for board in boards:
        board.on_import["raft.app.schedules.replay"] = lambda boot, module: loaded.append(
            boot.block(600)
        )
    project.boards[project.runs()[0].boards[0]].restart()
    project.wait_for(lambda: loaded)
    project.run(seconds=5)

    assert [board.node.status().get("blocked") for board in boards] == [None] * 3
