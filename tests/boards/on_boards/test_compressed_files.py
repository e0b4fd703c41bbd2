"""Files cross the serial line compressed, and a damaged chunk never passes for the file."""

import random

import pytest

from host_tools.device import repl
from host_tools.ops.deploy.cable import board_files
from host_tools.ops.deploy.outcome import DeployError
from tests.boards.board import several

NOISE = random.Random(1).randbytes(2 * repl.CHUNK + 1)  # It doesn't compress.


def synchronise(line, files):
    board_files.synchronise(line, {"main.py": b"", **files}, lambda step, share: None)


def test_files_arrive_whole_or_the_deployment_says_so(tmp_path, monkeypatch):
    files = {f"apps/{size}.mpy": NOISE[:size] for size in (0, 1, repl.CHUNK, len(NOISE))}
    files["apps/text.mpy"] = b"import raft\n" * 1000
    assert len(repl.inflating(files["apps/text.mpy"][: repl.CHUNK])) < 100
    with several(tmp_path, 1) as (board,), repl.Repl(str(board.port)) as line:
        synchronise(line, files)
        assert {path: line.read(path) for path in files} == files

        inflating = repl.inflating
        for damage in (lambda text: text[:40] + text[44:]), (lambda text: text[:40] + text[41:]):
            monkeypatch.setattr(repl, "inflating", lambda chunk, f=damage: f(inflating(chunk)))
            with pytest.raises(DeployError, match="didn't arrive as it was sent"):
                synchronise(line, files | {"apps/text.mpy": NOISE})
        assert line.read("apps/text.mpy") == files["apps/text.mpy"]
