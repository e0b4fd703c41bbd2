"""When a board asks its SNTP server, and which replies it takes."""

import struct
from itertools import pairwise
from unittest.mock import Mock

import pytest

from raft.app.daytime import sntp, sntp_query
from tests.firmware.daytime.bench import START, Bench, finish
from tests.firmware.daytime.test_clock import play

SILENT = "no reply"


@pytest.mark.parametrize("host", ["127.0.0.1", "time.example"])
@pytest.mark.parametrize(
    "script, replies, pauses, failures",
    [
        ("", [0, 0], [7200, 7200], 0),
        ("", [SILENT] * 8, [15, 30, 60, 120, 240, 480, 960, 960], 1),
        ("app", [SILENT] * 3, [15, 15, 15], 1),
        ("=app", [SILENT] * 3, [15, 30, 60], 1),
        ("=sntp", [SILENT, 0, SILENT], [7200] * 3, 2),
        ("", ["RATE", "DENY"], [900, 86400], 1),
        ("", [-START], [15], 1),
        ("=sntp", [900, 5000, 0, 900, "DENY"], [120, 240, 7200, 120, 86400], 1),
        ("=sntp app:900", [0], [7200], 0),
    ],
)
def test_the_pauses_between_requests(monkeypatch, host, script, replies, pauses, failures):
    bench, asked = Bench(monkeypatch), []
    play(bench, script)

    async def query(names, *address):
        assert bool(names) == (host == "time.example")
        asked.append(bench.now())
        if isinstance(reply := replies[len(asked) - 1], str):
            raise OSError(reply)
        return 1000 * (bench.now() + reply)

    monkeypatch.setattr(sntp_query, "query", query)
    monkeypatch.setattr("raft.wire.resolver.Names", object)
    with pytest.raises(IndexError):
        finish(sntp.keep_time(bench.clock, host, 123))

    assert [later - earlier for earlier, later in pairwise(asked)] == pauses
    assert [event for event, _ in bench.said].count("sntp_failed") == failures


def reply(first=0x24, stratum=2, code=b"", nonce=1, seconds=START + 2208988800):
    head = struct.pack("<BB10x4s8xII8x", first, stratum, code, nonce, 1)
    return head + struct.pack(">II", seconds, 1 << 31)


def ask(monkeypatch, datagram, polls, names=None):
    bench, endpoint = Bench(monkeypatch), Mock()
    endpoint.receive_from.side_effect = [None] * polls + [(datagram, None)] + [None] * 100
    monkeypatch.setattr(sntp_query, "Endpoint", lambda _: endpoint)
    monkeypatch.setattr(sntp_query, "resolve", lambda host, port: host)
    utc_ms = finish(sntp_query.query(names, "host", 123))
    return utc_ms - 1000 * START, endpoint.send.call_args.args[1], bench.ms


def test_a_reply_counts_with_half_of_its_round_trip(monkeypatch):
    names = Mock(find=Mock(side_effect=[None, None, "address"]))
    assert ask(monkeypatch, reply(code=b"RATE"), 4) == (550, "host", 100)
    assert ask(monkeypatch, reply(), 0, names) == (510, "address", 60)


@pytest.mark.parametrize(
    "datagram, polls, error",
    [(reply(), 99, SILENT), (reply()[:47], 0, SILENT), (reply(nonce=2), 0, SILENT),
     (reply(stratum=0, code=b"DENY"), 0, "DENY"), (reply(stratum=0), 0, "know"),
     (reply(stratum=16), 0, "know"), (reply(0x23), 0, "know"), (reply(0xE4), 0, "know"),
     (reply(seconds=0), 0, "know")],
    ids=range(9),
)  # fmt: skip
def test_a_bad_reply_is_refused(monkeypatch, datagram, polls, error):
    with pytest.raises(OSError, match=error):
        ask(monkeypatch, datagram, polls)
