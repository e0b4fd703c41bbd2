"""The files of `raftctl export` and `import`."""

import io
import json
import random

import pytest

from host_tools.config import export_file
from host_tools.config.export_file import Contents, Entry, ExportFileError, dumps, loads
from raft.app.data.shared import decoded
from tests.support.clients.backups import AWKWARD, values_in

# As format 1 is written. Files like this one must always import.
FORMAT_1 = """\
{
  "raftctl_export": 1,
  "prefix": "",
  "keys": {
    "alive/3": {"value": "K\u00fcche", "ttl_s": 30},
    "lamp": "on",
    "photo": {"base64": "AP8="}
  },
  "base64_keys": {
    "/w==": "7"
  }
}
""".encode()
FORMAT_2 = b"""\
{
  "raftctl_export": 2,
  "prefix": "",
  "locks": [
    "pump",
    {"base64": "/w=="}
  ],
  "keys": {
    "plan": "1 6-22 30",
    "pump": "3 script 90"
  },
  "base64_keys": {
    "/w==": "7"
  }
}
"""
PLAIN = {"s/text": "K\u00fcche", "s/ms": 100, "s/on": True, "s/no": None, "s/at": {"a": [1, 2.5]}}


def export(keys: str) -> str:
    return f'{{"raftctl_export": 1,\n"keys": {{\n{keys}}}}}'


def with_locks(locks: str) -> str:
    return f'{{"raftctl_export": 2, "keys": {{"a": "1"}},\n"locks": {locks}}}'


def test_format_2_marks_its_locks() -> None:
    entries = {b"\xff": Entry(b"7"), b"pump": Entry(b"3 script 90"), b"plan": Entry(b"1 6-22 30")}
    contents = Contents(entries, locks=frozenset({b"\xff", b"pump"}))
    assert loads("f", FORMAT_2) == contents
    assert dumps(contents) == FORMAT_2


def test_a_file_without_locks_differs_from_one_that_cannot_mark_them() -> None:
    assert loads("f", dumps(Contents({}, locks=frozenset()))).locks == frozenset()
    assert loads("f", FORMAT_1).locks is None
    assert loads("f", b'{"locks": ["a"], "a": 1}').locks is None


def test_format_1_is_read_as_released() -> None:
    entries = {
        b"\xff": Entry(b"7"),
        b"photo": Entry(b"\0\xff"),
        b"lamp": Entry(b"on"),
        b"alive/3": Entry("K\u00fcche".encode(), 30),
    }
    assert loads("f", FORMAT_1) == Contents(entries)


def test_any_bytes_survive_even_if_a_tool_rewrites_the_json() -> None:
    rng = random.Random(1)
    values = AWKWARD | {rng.randbytes(rng.randint(1, 3)): rng.randbytes(i % 4) for i in range(3000)}
    entries = {key: Entry(value) for key, value in values.items()}
    contents = Contents(entries, b"\xc3", locks=frozenset(list(values)[::2]))
    data = dumps(contents)
    assert loads("f", data) == contents
    assert loads("f", json.dumps(json.loads(data), indent=1, sort_keys=True).encode()) == contents


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_an_app_reads_what_a_plain_object_says(encoding: str, line_end: str) -> None:
    text = json.dumps(PLAIN, indent="\t", ensure_ascii=False).replace("\n", line_end)
    values = values_in(text.encode(encoding))
    assert {key.decode(): decoded(value) for key, value in values.items()} == PLAIN
    assert values[b"s/text"] == "K\u00fcche".encode()


def test_numbers_keep_their_digits_and_strings_that_look_like_json_are_named() -> None:
    contents = loads("f", rb'{"v": 1.10, "pin": "12", "safe": "\"12\"", "word": "NaN"}')
    assert [entry.value for entry in contents.entries.values()] == [b"1.10", b"12", b'"12"', b"NaN"]
    assert contents.retyped == [b"pin"]


@pytest.mark.parametrize(
    ("written", "stored"), [("1E3", b"1E3"), ("-0", b"-0"), ("[1.10,-0]", b"[1.1, 0]")]
)
def test_only_a_number_by_itself_keeps_its_digits(written: str, stored: bytes) -> None:
    assert loads("f", export(f'"a": {{"value": {written}}}').encode()).entries[b"a"].value == stored


BAD = {
    " \n": "f is empty",
    "\n[1]": "the top level: expected an object",
    '{"a": 1,\n}': "not valid JSON: (Expecting property name|Illegal trailing comma).* line [12]",
    '{"a": 1,\n// b\n"b": 1}': "Expecting property name.* line 2 column 1",
    '{\n"a": \u201con\u201d}': "Expecting value: line 2 column 6",
    '{\n"a": "C:\\dir"}': "Invalid .escape: line 2",
    '{"a": 1,\n"b": "cut': "Unterminated string.* line 2",
    '{"a": 1,\n"b": 2,\n"a": 3}': '"a": is twice in one object',
    '{\n"a": {"b": 1, "b": 2}}': '"b": is twice in one object',
    '{\n"a": NaN}': '"a": its value has NaN',
    '{\n"a": 1e999}': '"a": .* an infinite number',
    '{\n"": 1}': '"": .* 1 to 64 bytes, this one 0',
    '{\n"%s": 1}' % ("\u00fc" * 33): '\u00fc": .* this one 66',
    '{\n"a": "%s"}' % ("x" * 1025): '"a": .* at most 1024 bytes, this one 1025',
    '{\n"a": "\\ud800"}': '"a": .* surrogate',
    '{"a": %s}' % ("[" * 100_000): "nested too deeply",
    '{"a": %s}' % ("1" * 5000): "thousands of digits",
    '{"raftctl_export": 3, "new": 1}': '"raftctl_export": .* needs a later raftctl',
    '{"raftctl_export": 1,\n"locks": []}': '"locks": is not one of',
    with_locks('"a"'): '"locks": must be a list',
    with_locks('["a",\n1]'): '"locks" number 2: a key is a string',
    with_locks('[{"base64": 1}]'): '"locks" number 1: not valid base64',
    with_locks('["a",\n"b"]'): '"locks" number 2: the file has no key "b"',
    '{"raftctl_export": 1}': '"keys" is missing',
    '{"raftctl_export": 1,\n"lamp": "on"}': '"lamp": is not one of',
    '{"raftctl_export": 1,\n"keys": []}': '"keys": must be an object',
    export('"a": {"base64": "A*=="}'): '"a": not valid base64',
    export('"a": {"ttl_s": 5}'): '"a": needs either',
    export('"a": {"value": "", "ttl": 5}'): '"a": "ttl": is not one of',
    export('"a": {"value": "", "ttl_s": 0}'): '"a": "ttl_s": must be a whole number',
    export('"a": ""}, "base64_keys": {\n"YQ==": ""'): '"YQ==": .* the same key',
    " " * (export_file.MAX_BYTES + 1): "more than 8 MB",
}


@pytest.mark.parametrize("text", BAD, ids=BAD.values())
def test_a_bad_file_gets_its_cause_and_line_or_key(text: str) -> None:
    with pytest.raises(ExportFileError, match=BAD[text]):
        loads("f", text.encode())


def test_an_old_code_page_is_refused() -> None:
    with pytest.raises(ExportFileError, match="line 2: this is not UTF-8"):
        loads("f", '{\n"a": "K\u00fcche"}'.encode("cp1252"))


ETCD = {"header": {"cluster_id": 11, "revision": 3}, "count": 3}
ETCD_KEYS = [
    {"key": "bGFtcA==", "version": 1, "value": "b24="},
    {"key": "ZmFu", "version": 1},
    {"key": "cHVtcA==", "value": "MQ==", "lease": 7587},
]


@pytest.mark.parametrize(
    "document",
    [
        ETCD | {"kvs": ETCD_KEYS},
        [
            {"key": "lamp", "flags": 0, "value": "b24="},
            {"Key": "fan", "Flags": 0, "Value": None},
            {"Key": "pump", "Flags": 0, "Value": "MQ==", "Session": "adf4238a"},
        ],
    ],
    ids=["etcd", "Consul"],
)
def test_the_exports_of_other_stores_give_their_keys(document):
    contents = loads("x", json.dumps(document, indent=1).encode())

    assert contents.entries == {b"lamp": Entry(b"on"), b"fan": Entry(b"")}
    assert contents.left_out == [b"pump"]


def test_an_export_of_etcd_that_is_cut_short_or_too_large_is_refused():
    assert loads("x", json.dumps(ETCD).encode()).entries == {}
    with pytest.raises(ExportFileError, match="without --limit"):
        loads("x", json.dumps(ETCD | {"kvs": ETCD_KEYS, "more": True}).encode())
    with pytest.raises(ExportFileError, match=r'"fan": a value has at most'):
        loads("x", json.dumps(ETCD | {"kvs": [{"key": "ZmFu", "value": "AAAA" * 400}]}).encode())


def test_an_export_is_read_whatever_its_size(monkeypatch):
    monkeypatch.setattr(export_file, "MAX_BYTES", 100)
    entries = {b"%d" % number: export_file.Entry(b"value") for number in range(50)}
    file = io.BytesIO(export_file.dumps(export_file.Contents(entries)))

    assert export_file.loads("file", export_file.read(file)).entries == entries
    assert len(export_file.read(io.BytesIO(bytes(1000)))) == 101
