"""The threads of a deployment parse sources at the same time."""

import gc
import time
from concurrent.futures import ThreadPoolExecutor

from host_tools import syntax
from host_tools.folders import PACKAGE
from host_tools.toolchain.analysis import conflicts


def test_threads_may_switch_while_they_parse(tmp_path):
    (app := tmp_path / "app.py").write_text("x = [[[1], [2]], [[3]]]\n" * 100)

    def switch(phase, info):
        time.sleep(0.0001)

    def parse(depth):
        if depth:
            return parse(depth - 1)
        return len(conflicts.parsed(app).body), syntax.literal("[[1]]")

    gc.callbacks.append(switch)
    try:
        with ThreadPoolExecutor(4) as pool:
            assert list(pool.map(parse, range(8))) == [(100, [[1]])] * 8
    finally:
        gc.callbacks.remove(switch)


def test_no_module_parses_without_the_lock():
    files = [file for file in PACKAGE.rglob("*.py") if b"ast.parse(" in file.read_bytes()]

    assert files == [PACKAGE / "syntax.py"]
