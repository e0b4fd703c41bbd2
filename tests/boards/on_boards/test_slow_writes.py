"""A board gets more time for a larger file."""

import pytest

from host_tools.device import repl
from tests.boards.board import several

SLOW = "import time\ndef write(data):\n    if data == b'last':\n        time.sleep(1)"


def test_the_wait_grows_with_the_size_of_the_file(tmp_path, monkeypatch):
    with several(tmp_path, 1) as (board,), repl.Repl(str(board.port)) as line:
        line.run(SLOW)
        monkeypatch.setattr(repl, "READ_S", 0.5)
        # On a pty, mpremote waits in the port's own read.
        monkeypatch.setattr(line._transport, "is_pty", False)
        data, sent = bytes(10 * repl.CHUNK) + b"last", []

        line.send("write", data, sent.append)

        assert sent[-1] == len(data)
        line.run("time.sleep(1.5)", 1)  # even one byte may make the file system compact
        with pytest.raises(repl.Unstoppable):
            line.run("time.sleep(3)")
