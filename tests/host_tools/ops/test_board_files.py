"""What a deployment by cable does to a board's files."""

from unittest.mock import Mock

import pytest

from host_tools.device.repl import READ_S, Repl
from host_tools.ops.deploy.board_files import sha256, synchronise


@pytest.mark.parametrize(
    "code, wanted", [(b"old", ((), ())), (b"new", (("main.py",), ("raft-failure.txt",)))]
)
def test_only_new_code_removes_the_last_failure(code, wanted):
    held = {"main.py": sha256(b"old"), "raft-failure.txt": sha256(b"app")}
    repl = Mock(value=Mock(side_effect=[held, (1 << 20, [], False, False), True]))

    assert synchronise(repl, {"main.py": code}, Mock()) == wanted


def test_an_empty_file_gets_the_long_wait(monkeypatch):
    call = Mock(return_value=b"")
    monkeypatch.setattr(Repl, "_call", call)

    Repl("port").write("__init__.py", b"", Mock())

    assert min(made.args[-1] for made in call.call_args_list) > READ_S
