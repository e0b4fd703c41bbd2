"""Clients as Python programs and shells use them: by threads, forks, pools and pipes."""

import asyncio
import copy
import multiprocessing
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from host_tools.aio import AsyncClient
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.client import Client, NotCommitted
from tests.support.processes.crowded import PATIENCE_S, running

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning"),  # beside threads
]

FORK = multiprocessing.get_context("fork")
WORKERS, EACH = 4, 15
RAFTCTL = [sys.executable, "-m", "host_tools.cli"]


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    with running(tmp_path_factory.mktemp("shared") / "cluster.toml", state_kb=4) as cluster:
        yield cluster.path


@pytest.fixture
def client(file):
    """With a session, which others could inherit."""
    with Client(file, PATIENCE_S) as made:
        made.put("hits", "0")
        yield made


def count(client):
    return [client.add("hits") for _ in range(EACH)]


def in_forks(work):
    """What `work` returns in each of several forked processes, which all run at the same time."""
    results = FORK.Queue()
    workers = [FORK.Process(target=lambda: results.put(work())) for _ in range(WORKERS)]
    for worker in workers:
        worker.start()
    found = [results.get(timeout=PATIENCE_S) for _ in workers]
    for worker in workers:
        worker.join()
    return found


def check(client, sums):
    """Each acknowledged command has had its effect, once."""
    flat = sorted(number for some in sums for number in some)
    assert flat == list(range(1, len(sums) * EACH + 1))
    assert client.get("hits") == b"%d" % len(flat)


def test_forked_processes_and_their_parent_lose_no_write(client):
    check(client, [*in_forks(lambda: count(client)), count(client)])


def test_threads_take_turns_also_while_the_process_forks(client):
    with ThreadPoolExecutor(WORKERS) as pool:
        threads = [pool.submit(count, client) for _ in range(WORKERS)]
        forks = in_forks(lambda: count(client))

    check(client, [*forks, *(thread.result() for thread in threads)])


def test_a_client_may_be_copied_and_sent_to_a_pool(client):
    with FORK.Pool(2) as pool:
        sums = pool.map(count, [client] * WORKERS)

    check(client, [*sums, count(copy.copy(client)), count(copy.deepcopy(client)), count(client)])


def test_a_thread_that_gets_no_turn_is_told_that_nothing_was_sent(client):
    client.timeout = 0.01
    (lock,) = client._locks.values()

    with lock, pytest.raises(NotCommitted, match="other threads"):
        client.put("hits", "7")


def test_an_asyncio_client_is_another_one_in_each_process_that_enters_it(client, file):
    made = AsyncClient(file, PATIENCE_S)

    async def count_there():
        async with made:
            return [await made.add("hits") for _ in range(EACH)]

    check(client, in_forks(lambda: asyncio.run(count_there())))


def test_an_asyncio_client_refuses_another_event_loop(file):
    async def main():
        async with AsyncClient(file, PATIENCE_S) as made:
            await asyncio.to_thread(asyncio.run, made.put("hits", "7"))

    with pytest.raises(RuntimeError, match="another process or event loop"):
        asyncio.run(main())


def test_texts_are_values_and_other_types_are_refused(client):
    client.put("word", "grün")
    assert client.cas("word", "grün", "blau") and client.get("word") == b"blau"

    for call in (
        lambda: client.put("word", 5),
        lambda: client.put(5, b""),
        lambda: client.get(None),
        lambda: client.cas("word", 1.5, b""),
        lambda: client.add("hits", 1.5),
        lambda: client.lock("pump", "me", "10"),
    ):
        with pytest.raises(TypeError, match=r"not (int|NoneType|float|str)$"):
            call()


def test_an_endless_stdin_is_refused(file):
    with open("/dev/zero") as endless:
        command = [*RAFTCTL, "put", "k", "-", "--cluster", str(file)]
        done = subprocess.run(command, stdin=endless, capture_output=True, text=True)

    assert done.returncode == NOT_POSSIBLE and "at most 1024 bytes" in done.stderr


def test_a_watch_ends_quietly_when_its_reader_has_had_enough(client, file):
    command = [*RAFTCTL, "watch", "hits", "--after", "0", "--cluster", str(file)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watch:
        watch.stdout.close()
        while watch.poll() is None:
            client.add("hits")
        said = watch.stderr.read().decode().splitlines()

    assert [line for line in said if "forgotten" not in line] == []


def test_status_warns_before_the_store_is_full_and_a_full_one_goes_on(client, file):
    def status():
        command = [*RAFTCTL, "status", "--timeout", str(PATIENCE_S), "--cluster", str(file)]
        return subprocess.run(command, capture_output=True, text=True).stdout

    assert "keys and values take" not in status()
    for number in range(8):
        client.put(f"large/{number}", bytes(400))
    assert "of 4.0 KB" in status()

    number = client.lock("pump", "me", 60)[0]
    with pytest.raises(NotCommitted, match="no memory left"):
        for small in range(100):
            client.put(f"small/{small}", b"")

    client.put("large/0", b"x" * 400)
    assert client.add("hits") == 1 and client.lock("pump", "me", 60) == (number, 60)
    for key in client.keys(""):
        client.delete(key)
