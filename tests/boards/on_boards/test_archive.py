"""The archive of the node's code, under MicroPython and on littlefs."""

import subprocess
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from textwrap import dedent

import pytest

from host_tools.toolchain import archive
from host_tools.toolchain.mpy.compiler import compiled
from tests.support.runner.needs import need_micropython

LITTLEFS = Path(__file__).parents[1] / "micropython" / "littlefs.py"
# As many modules as a node has, of the size of a large one that it loads on demand
MODULE = compiled("module", f"text = {'x' * 2000!r}")
FILES = {f"{package}/part{i}.mpy": MODULE for package in archive.PACKAGES for i in range(40)}
PACKED = archive.packed(FILES)

Run = Callable[[Mapping[str, bytes], str], str]


@pytest.fixture
def run(tmp_path: Path) -> Run:
    return partial(output_of, tmp_path)


def output_of(folder: Path, files: Mapping[str, bytes], code: str) -> str:
    for path, data in files.items():
        (folder / path).parent.mkdir(exist_ok=True)
        (folder / path).write_bytes(data)
    command = [*need_micropython(), "-X", "heapsize=2m", LITTLEFS]
    done = subprocess.run(
        [*command, folder, *files], input=dedent(code), capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.strip()


def test_an_import_takes_a_tenth_of_the_reads(run: Run) -> None:
    code = """
        import raft
        flash.reads = 0
        for i in range(40):
            __import__("raft.part%d" % i)
        print(flash.reads // 40)
    """
    loose, packed = int(run(FILES, code)), int(run(PACKED, code))

    print(f"\nreads for an import: {packed} from the archive, {loose} from a folder")
    assert packed < loose / 10


def test_readers_take_turns_in_a_table_that_overflows(run: Run) -> None:
    files = {f"raft/{i}.txt": b"%d," % i * i for i in range(archive.FIRST_SLOTS + 20)}
    code = f"""
        import raft
        readers = [open("/.raft/%d.txt" % i, "rb") for i in range({len(files)})]
        read, buf = [b""] * len(readers), bytearray(200)
        for _ in range(8):
            for i, reader in enumerate(readers):
                read[i] += buf[: reader.readinto(buf)]
        print([i for i, data in enumerate(read) if data != b"%d," % i * i])
    """
    assert run(archive.packed(files), code) == "[]"


def test_an_app_may_walk_the_files_change_its_folder_and_replace_open(run: Run) -> None:
    code = """
        import _thread, builtins, raft
        for name, kind, *_ in os.ilistdir("/"):
            assert kind == os.stat(name)[0] == 0x4000 and os.statvfs(name)
            print(name, len(os.listdir(name)), end=" ")
        os.chdir("board")
        builtins.open = None
        from raft import part1
        done = _thread.allocate_lock()
        done.acquire()
        _thread.start_new_thread(lambda: (__import__("board.part2"), done.release()), ())
        done.acquire()
        print(len(part1.text), len(sys.modules["board.part2"].text))
    """
    assert run(PACKED, code) == ".raft 0 board 2 raft 1 2000 2000"


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("import raft.absent", "ImportError"),
        ("from board import absent", "ImportError"),
        ("open('/.raft/absent.html')", "OSError"),
        ("os.chdir('/.raft')", "OSError"),
        ("os.rmdir('/.raft')", "OSError"),
    ],
)
def test_what_it_lacks_raises_the_usual_error(run: Run, statement: str, error: str) -> None:
    code = f"import raft\ntry:\n {statement}\nexcept {error}:\n print(sorted(sys.modules))"

    assert run(PACKED, code) == "['board', 'raft']"
