"""Makes the image of this checkout's stored data, for a release. See __init__.py."""

import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import time
import tomllib
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from zlib import crc32

from host_tools.client import Client
from host_tools.config.boards import load as load_kind
from host_tools.testing import Project
from tests.boards.board import CTRL_C, PROMPT, PSRAM_HEAP, flashed
from tests.boards.several_boards import PASSWORD
from tests.stored.contents import (
    APP,
    COUNT,
    FIRST_OVERRUN,
    LIBRARY_SCRIPT,
    LOADS_APP,
    OWNER,
    PREFIXES,
    TTL_S,
    VALUES,
)
from tests.stored.images import CHIP, image_of, nvs_of
from tests.support.project import projects
from tests.support.waiting import PATIENCE_S

RAFTCTL = sys.executable, "-m", "host_tools.cli"
BOARDS, KIND, HEAP = 1, "esp32_psram", PSRAM_HEAP
PEERS_TO_CLIENTS = 100  # between the two ports of a node


def raftctl(folder, *words):
    environment = os.environ | {"RAFTCTL_WIFI_PASSWORD": PASSWORD}
    command = [*RAFTCTL, *map(str, words)]
    return subprocess.check_output(command, cwd=folder, env=environment, text=True)


def until(is_so):
    """The waits are long, and each poll loads a board."""
    for _ in range(300):
        if is_so():
            return
        time.sleep(1)
    raise TimeoutError


def init(folder, port, *options, more=""):
    """Let raftctl write its files, and move the nodes to the ports from `port` on."""
    folder.mkdir(exist_ok=True)
    raftctl(folder, "init", "--name", "stored", *options)
    file = folder / "cluster.toml"
    ports = (p + offset for p in itertools.count(port) for offset in (0, PEERS_TO_CLIENTS))
    text = re.sub(r"port = \d+", lambda _: f"port = {next(ports)}", file.read_text())
    text = text.replace("[cluster]\n", '[cluster]\nbroadcast = "127.0.0.1"\n')
    text = text.replace("flash_kb = 4096\nstate_kb = 256", "flash_kb = 200\nstate_kb = 24")
    text = re.sub(r"(?m)^\[clock\]\n(.+\n)+", '[clock]\ntimezone = "UTC"\nserver = false\n', text)
    file.write_text(text + more)


@contextmanager
def running(folder, *command):
    """A node, which is killed in the end, and its client."""
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as process:
        try:
            with Client(folder / "cluster.toml", PATIENCE_S) as client:
                yield client
        finally:
            process.kill()


def write(client, prefix):
    """Returns the session's id, and the number of its last command."""
    for key, value in VALUES.items():
        client.put(prefix + key, value)
    client.put(prefix + b"deleted", "")
    client.delete(prefix + b"deleted")
    client.put(prefix + b"expiring", "yes", ttl_s=TTL_S)
    client.lock(prefix + b"held", OWNER, TTL_S)
    client.lock(prefix + b"free", OWNER, TTL_S)
    client.unlock(prefix + b"free", OWNER)
    client.add(prefix + b"counter", COUNT)
    return client._session.id, client._session._number


def fill(folder, client):
    """Write before and after a snapshot, each time in a new session. Returns the sessions."""
    with Client(folder / "cluster.toml", PATIENCE_S) as writer:
        first = write(writer, PREFIXES[0])
    last = max(status["last"] for status in client.statuses().values())
    while any(status["flash"]["snapshot"] < last for status in client.statuses().values()):
        for _ in range(10):
            client.put("filler", b"x" * 1000)
    client.delete("filler")
    with Client(folder / "cluster.toml", PATIENCE_S) as writer:
        return first, write(writer, PREFIXES[1])


def note_what_is_seen(folder, client, **more):
    values = {key.hex(): client.get(key).hex() for key in client.keys(b"")}
    seen = {"values": values, "statuses": client.statuses()} | more
    (folder / "seen.json").write_text(json.dumps(seen))


def freeze_node(folder, port):
    init(folder, port, "--desk", "--nodes", 1)
    raftctl(folder, "credential", "dashboard", "--role", "read")
    with running(folder, *RAFTCTL, "node", "--id", "1") as client:
        note_what_is_seen(folder, client, sessions=fill(folder, client))


def freeze_library(folder, port):
    init(folder, port, "--desk", "--nodes", 1)
    (key,) = tomllib.loads((folder / "secrets.toml").read_text())["cluster"]["keys"]
    (folder / "raft.key").write_text(key)
    (folder / "script.py").write_text(LIBRARY_SCRIPT % port)
    with running(folder, sys.executable, "script.py") as client:
        note_what_is_seen(folder, client, sessions=fill(folder, client))


def job(folder, name):
    jobs = json.loads(raftctl(folder, "jobs", "--json"))
    return next(one for one in jobs if one["name"] == name)


def use_jobs(folder, client):
    """`feed` runs once at its time, and is then paused, like `fan`."""
    client.put("settings/water_s", "45")
    raftctl(folder, "time", "--set")
    client.put("settings/feed_at", time.strftime('"%H:%M"', time.gmtime(time.time() + 80)))
    until(lambda: job(folder, "feed")["result"] == "done")
    raftctl(folder, "jobs", "--pause", "feed", "--for", "2d")
    raftctl(folder, "jobs", "--pause", "fan")


def restart(folder, board):
    """NVS has the time of day only from an orderly stop until the next start."""
    prompts = board.text.count(PROMPT)
    with board.port.open("wb", buffering=0) as port:
        port.write(CTRL_C)
        board.until_printed(PROMPT, prompts + 1)
        (folder / "kept-time.json").write_bytes(nvs_of(board.flash.path).get("time", b""))
        port.write(b"import machine; machine.reset()\r")
        board.until_printed(" recovered ", board.text.count(" recovered ") + 1)


def wait_for_records(client):
    """Until the lamp's time on is stored, and the run of `water` is taken over."""
    until(lambda: json.loads(client.get("_on/0/light") or "[1, 0]")[1] and client.keys("_again/"))


def wait_for_checkpoints(client, boards):
    def checkpoint(board):
        return int.from_bytes(nvs_of(board.flash.path).get("commit", b"")[4:8], "little")

    last = max(status["last"] for status in client.statuses().values())
    until(lambda: min(map(checkpoint, boards)) >= last)


def new_board(folder, number):
    mac = f"24:0a:c4:00:00:{number:02x}"
    board = flashed(folder / f"ttyUSB{number}", CHIP, mac, load_kind(KIND).partitions)
    board.heap = HEAP
    return board


def freeze_boards(folder, port):
    (folder / "apps").mkdir(parents=True)
    (folder / "apps" / "garden.py").write_text(APP)
    more = '\n[app]\nname = "garden"\n'
    with ExitStack() as stack:
        boards = [stack.enter_context(new_board(folder, number)) for number in range(BOARDS)]
        until(lambda: all(PROMPT in board.text for board in boards))
        ports = [word for board in boards for word in ("--port", board.port)]
        init(folder, port, *ports, "--board", KIND, "--ssid", "home", more=more)
        raftctl(folder, "deploy", *ports)
        with Client(folder / "cluster.toml", PATIENCE_S) as client:
            use_jobs(folder, client)
            restart(folder, boards[0])
            sessions = fill(folder, client)
            wait_for_records(client)
            until(lambda: job(folder, "water")["done_s"] > 60)  # as test_logs.py needs it
            raftctl(folder, "export", "--output", "export.json")
            wait_for_checkpoints(client, boards)
            jobs = {name: job(folder, name) for name in ("feed", "water")}
            note_what_is_seen(folder, client, sessions=sessions, jobs=jobs, heap=HEAP)
    for file in folder.glob("*.flash.*"):  # what a power cut erases
        file.unlink()
    shutil.rmtree(folder / "symbols", ignore_errors=True)


def freeze_loads(folder):
    with Project(projects.make(folder, LOADS_APP, 1), check=False) as project:
        project.wait_for(lambda: project.driving(FIRST_OVERRUN))
        project.set("settings/stuck", False)
        project.run(minutes=65)
        board = project._simulation.boards[1]
        (folder / "1.flash").write_bytes(board.flash.data)
        (folder / "1.json").write_text(json.dumps(board.nvs, default=lambda blob: blob.hex()))


def pack(folder, release):
    def anonymous(info):
        info.mtime = info.uid = info.gid = 0
        info.uname = info.gname = ""
        return info

    with tarfile.open(image_of(release), "w:xz", preset=9) as archive:
        for part in sorted(folder.iterdir()):
            archive.add(part, part.name, filter=anonymous)


def first_port(release):
    """A log has its members' ports for good. These are below those that other tests take."""
    block, slot = divmod(crc32(release.encode()) % 500, 10)
    return 10000 + 2 * PEERS_TO_CLIENTS * block + 10 * slot


def main(release):
    with TemporaryDirectory() as name:
        folder, port = Path(name), first_port(release)
        freeze_node(folder / "node", port)
        freeze_library(folder / "library", port)
        freeze_loads(folder / "loads")
        freeze_boards(folder / "boards", port)
        pack(folder, release)


if __name__ == "__main__":
    main(sys.argv[1])
