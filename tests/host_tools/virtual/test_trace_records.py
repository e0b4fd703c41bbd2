"""What the view says of log entries."""

from host_tools.virtual.trace_records import text_of
from raft import requests
from raft.node.server.reaper import _REMOVAL
from raft.state import sessions
from raft.wire.messages import COMMAND


def test_a_key_that_expires_is_shown_with_its_time_and_its_end_without_a_client():
    put = sessions.command(7, 1, requests.put(b"alive", b"yes", 30))

    assert text_of((1, COMMAND, sessions.entry(0, put))) == ("put alive=yes for 30 s", 7)
    removal = sessions.entry(31, _REMOVAL + b"\5alive")
    assert text_of((1, COMMAND, removal)) == ("expire alive if due", 0)


def test_a_key_keeps_its_space_and_a_binary_value_is_escaped():
    put = sessions.command(7, 1, requests.put(b"hall light", b"\0\1"))

    assert text_of((1, COMMAND, sessions.entry(0, put)))[0] == r"put hall light=b'\x00\x01'"
