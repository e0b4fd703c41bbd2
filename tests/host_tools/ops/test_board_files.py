"""What a deployment by cable does to a board's files."""

from unittest.mock import Mock

import pytest

from host_tools.device.repl import READ_S, Repl
from host_tools.ops.deploy.cable.board_files import synchronise
from host_tools.ops.deploy.plan import sha256


@pytest.mark.parametrize("changed", [(), ("main.py",), ("raft-node.json",)])
def test_only_a_change_removes_the_last_failure(changed):
    files = {"main.py": b"old", "raft-node.json": b"{}"}
    held = {path: sha256(data) for path, data in files.items()} | {"raft-failure.txt": sha256(b"")}
    repl = Mock(value=Mock(side_effect=[held, (1 << 20, [], False, False), True]))

    written, removed = synchronise(repl, files | dict.fromkeys(changed, b"new"), Mock())

    assert (written, removed) == (changed, ("raft-failure.txt",) if changed else ())


def test_an_empty_file_gets_the_long_wait(monkeypatch):
    call = Mock(return_value=b"")
    monkeypatch.setattr(Repl, "_call", call)

    Repl("port").write("__init__.py", b"", Mock())

    assert min(made.args[-1] for made in call.call_args_list) > READ_S
