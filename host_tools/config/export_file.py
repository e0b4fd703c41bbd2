"""The JSON files of `raftctl export` and `import`. See manual/members.md and storage.md."""

import base64
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any, NoReturn

from host_tools.config import tomlfile
from host_tools.config.tomlfile import FileError
from host_tools.raftlib import kv

FORMAT = 2  # format 1 lacks "locks"
MARK = "raftctl_export"  # the member that holds the format number; a plain object has none
MAX_BYTES = 8 << 20

_SPACE = re.compile(r"[ \t\n:,]*")  # between the tokens of a valid object
_LAYOUT = dict.fromkeys(b"\t\n\r")
# A pattern where the syntax error is -> what to do
_REMEDIES = {
    r",?\s*(//|/\*|#)": "JSON has no comments",
    ",?\\s*['\u2018-\u201f]": 'put text between straight double quotes, "like this"',
    r".?\\": "write a backslash twice",
    "```": "remove the Markdown around it",
}


class ExportFileError(FileError):
    """A file can't be imported; the message names its line and the cause."""


@dataclass(frozen=True)
class Entry:
    """ttl_s: None for a key that doesn't expire."""

    value: bytes
    ttl_s: int | None = None


@dataclass(frozen=True)
class Contents:
    """prefix: that was exported. is_export: False for a plain object.

    retyped: keys of a plain object whose string an app's dict reads as JSON, such as "12".
    locks: the keys that are locks; None if the file can't say, as format 1 and a plain object.
    left_out: keys of etcd or Consul that end with their lease or session, which the file lacks.
    hides_sessions: it is from `consul kv export`, which doesn't mark such keys.
    """

    entries: dict[bytes, Entry]
    prefix: bytes = b""
    is_export: bool = True
    retyped: list[bytes] = field(default_factory=list)
    locks: frozenset[bytes] | None = None
    left_out: list[bytes] = field(default_factory=list)
    hides_sessions: bool = False


def dumps(contents: Contents) -> bytes:
    """One key per line, in order, and nothing that varies between exports of the same state."""
    sections: dict[str, list[str]] = {"keys": []}
    for key, entry in sorted(contents.entries.items()):
        name = _as_text(key)
        section = sections.setdefault("base64_keys" if name is None else "keys", [])
        line = f"{_json(name or _base64(key))}: {_json(_encoded(entry))}"
        section.append(f"\n    {line}")
    locks = ",".join(f"\n    {_json(_encoded(Entry(key)))}" for key in sorted(contents.locks or ()))
    members = [f'"{MARK}": {FORMAT}', f'"prefix": {_json(_encoded(Entry(contents.prefix)))}']
    members.append(f'"locks": [{locks}\n  ]' if locks else '"locks": []')
    members += [f'"{name}": {{{",".join(lines)}\n  }}' for name, lines in sections.items()]
    return ("{\n  " + ",\n  ".join(members) + "\n}\n").encode()


def _encoded(entry: Entry) -> str | dict[str, Any]:
    text = _as_text(entry.value)
    if text is not None and entry.ttl_s is None:
        return text
    fields: dict[str, Any] = {"base64": _base64(entry.value)} if text is None else {"value": text}
    return fields if entry.ttl_s is None else fields | {"ttl_s": entry.ttl_s}


def _as_text(data: bytes) -> str | None:
    """None unless it is UTF-8 without control characters other than tabs and line ends."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return None
    # Not `isprintable`: its answer depends on Python's version, and so would the file.
    return None if re.search("[\0-\x1f\x7f-\x9f]", text.translate(_LAYOUT)) else text


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def _json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, allow_nan=False)


def loads(name: str, data: bytes) -> Contents:
    """Check and read a whole file. name: for messages. Raises ExportFileError."""
    if len(data) > MAX_BYTES:
        raise ExportFileError(f"{name} has more than {MAX_BYTES >> 20} MB: is it the right file?")
    return _Parser(name, tomlfile.decode(name, data, ExportFileError)).contents()


@dataclass(frozen=True)
class _Member:
    """Of a JSON object. start, end: of its value in the text."""

    name: str
    value: Any
    start: int
    end: int


class _Parser:
    """Walks through objects by itself, because `json` tells neither positions nor duplicates."""

    def __init__(self, name: str, text: str) -> None:
        self._name = name
        self._text = text
        self._decoder = json.JSONDecoder()
        self._entries: dict[bytes, Entry] = {}

    def contents(self) -> Contents:
        document = self._document()
        if isinstance(document, list):
            return self._foreign(_Member("", document, self._skip(0), 0))
        if _is_etcds(document):
            top = {member.name: member for member in self._members(0)}
            if document.get("more"):
                self._fail(top["more"], "etcd has left keys out: export again, without --limit")
            return self._foreign(top["kvs"]) if "kvs" in top else Contents({}, is_export=False)
        if MARK not in document:
            retyped = []
            for member in self._members(0):
                self._add(member, self._bytes(member, member.name), self._plain(member))
                if isinstance(member.value, str) and _is_json(member.value):
                    retyped.append(member.name.encode())
            return Contents(self._entries, is_export=False, retyped=retyped)
        top = {member.name: member for member in self._members(0)}
        if top[MARK].value not in (1, FORMAT):
            self._fail(top[MARK], f"is not 1 or {FORMAT}: a later format needs a later raftctl")
        has_locks = top[MARK].value != 1
        self._check_names(top, MARK, "prefix", "keys", "base64_keys", *["locks"] * has_locks)
        if "keys" not in top:
            self._fail(top[MARK], '"keys" is missing')
        prefix = self._entry(top["prefix"]).value if "prefix" in top else b""
        if len(prefix) > kv.MAX_KEY:
            self._fail(top["prefix"], f"a prefix has at most {kv.MAX_KEY} bytes")
        for section, decode in (("keys", self._bytes), ("base64_keys", self._from_base64)):
            if section in top:
                if not isinstance(top[section].value, dict):
                    self._fail(top[section], 'must be an object, such as {"lamp": "on"}')
                for member in self._members(top[section].start):
                    self._add(member, decode(member, member.name), self._entry(member))
        locks = frozenset(self._locks(top["locks"]) if "locks" in top else ())
        return Contents(self._entries, prefix, locks=locks if has_locks else None)

    def _foreign(self, records: _Member) -> Contents:
        """The list of etcd, whose keys are in base64 too, or of Consul, which is the whole file."""
        left_out = []
        for item in self._items(records):
            if not isinstance(item.value, dict):
                self._fail(item, "expected an object with a key and a value")
            fields = {name.lower(): value for name, value in item.value.items()}
            if not isinstance(name := fields.get("key"), str):
                self._fail(item, 'a "key" is missing')
            key = self._from_base64(item, name) if records.name else self._bytes(item, name)
            item = replace(item, name=key.decode("utf-8", "backslashreplace"))
            if fields.get("lease") or fields.get("session"):
                left_out.append(key)
            else:
                self._add(item, key, Entry(self._from_base64(item, fields.get("value") or "")))
        hides = any("flags" in fields for fields in records.value)
        return Contents(self._entries, is_export=False, left_out=left_out, hides_sessions=hides)

    def _items(self, member: _Member) -> Iterator[_Member]:
        if not isinstance(member.value, list):
            self._fail(member, "must be a list")
        at = self._skip(member.start + 1)
        while self._text[at] != "]":
            value, end = self._decoder.raw_decode(self._text, at)
            yield _Member(member.name, value, at, end)
            at = self._skip(end)

    def _locks(self, member: _Member) -> Iterator[bytes]:
        if not isinstance(member.value, list):
            self._fail(member, 'must be a list of keys, such as ["pump"]')
        for item in self._items(member):
            name = item.value
            if isinstance(name, str):
                key = self._bytes(item, name)
            elif isinstance(name, dict) and list(name) == ["base64"]:
                key = self._from_base64(item, name["base64"])
            else:
                self._fail(item, 'a key is a string, or {"base64": "..."}')
            if key not in self._entries:
                shown = _quoted(key.decode("utf-8", "backslashreplace"))
                self._fail(item, f"the file has no key {shown}: remove it here too")
            yield key

    def _document(self) -> dict[str, Any] | list[Any]:
        text = self._text
        if not text.strip():
            raise ExportFileError(f"{self._name} is empty")
        try:
            document = json.loads(text)
        except json.JSONDecodeError as e:
            # Python's versions differ in whether they point at a comma or behind it.
            at = len(text[: e.pos].rstrip().removesuffix(","))
            if re.match(r",\s*[}\]]", rest := text[at:]):
                self._fail_at(at, "not valid JSON: remove the last comma")
            remedy = next((f": {do}" for has, do in _REMEDIES.items() if re.match(has, rest)), "")
            cause = e.msg.removesuffix(" at").removesuffix(" starting")
            self._fail_at(e.pos, f"not valid JSON at column {e.colno} ({cause}){remedy}")
        except (RecursionError, ValueError):
            raise ExportFileError(
                f"{self._name} is nested too deeply, or has a number with thousands of digits"
            ) from None
        if (
            not isinstance(document, dict | list)
            or isinstance(document, list)
            and not _is_consuls(document)
        ):
            self._fail_at(self._skip(0), 'expected an object of keys, such as {"lamp": "on"}')
        return document

    def _members(self, start: int) -> Iterator[_Member]:
        seen: dict[str, int] = {}
        at = self._skip(self._skip(start) + 1)
        while self._text[at] != "}":
            name, at = self._decoder.raw_decode(self._text, at)
            start = self._skip(at)
            value, end = self._decoder.raw_decode(self._text, start)
            member = _Member(name, value, start, end)
            if seen.setdefault(name, start) != start:
                self._fail(member, f"is also in line {self._line(seen[name])}: remove one")
            yield member
            at = self._skip(end)

    def _skip(self, at: int) -> int:
        match = _SPACE.match(self._text, at)
        return match.end() if match else at

    def _add(self, member: _Member, key: bytes, entry: Entry) -> None:
        if not 1 <= len(key) <= kv.MAX_KEY:
            self._fail(member, f"a key has 1 to {kv.MAX_KEY} bytes, this one {len(key)}")
        if (size := len(entry.value)) > kv.MAX_VALUE:
            self._fail(member, f"a value has at most {kv.MAX_VALUE} bytes, this one {size}")
        if key in self._entries:
            self._fail(member, "is the same key as an earlier one: remove one")
        self._entries[key] = entry

    def _plain(self, member: _Member) -> Entry:
        """A string is its text; anything else is stored as JSON, as an app's dict does."""
        if isinstance(member.value, str):
            return Entry(self._bytes(member, member.value))
        source = self._text[member.start : member.end]
        try:
            text = _json(json.loads(source, object_pairs_hook=_unique))
        except KeyError as e:
            self._fail(member, f"its value has {_quoted(e.args[0])} twice: remove one")
        except (ValueError, RecursionError):
            self._fail(member, "its value has NaN or an infinite number, or is nested too deeply")
        # A number keeps its digits: 1.10 may be a version.
        return Entry(self._bytes(member, text if source[0] in "[{" else source))

    def _entry(self, member: _Member) -> Entry:
        if not isinstance(member.value, dict):
            return self._plain(member)
        fields = {inner.name: inner for inner in self._members(member.start)}
        self._check_names(fields, "value", "base64", "ttl_s")
        if ("value" in fields) == ("base64" in fields):
            self._fail(member, 'needs either "value" or "base64"')
        if "value" in fields:
            value = self._plain(fields["value"]).value
        else:
            value = self._from_base64(member, fields["base64"].value)
        ttl_s = member.value.get("ttl_s")
        if ttl_s is not None and (type(ttl_s) is not int or not 1 <= ttl_s <= kv.MAX_EXPIRY_S):
            self._fail(fields["ttl_s"], f"must be a whole number from 1 to {kv.MAX_EXPIRY_S}")
        return Entry(value, ttl_s)

    def _check_names(self, members: dict[str, _Member], *known: str) -> None:
        for name, member in members.items():
            if name not in known:
                self._fail(member, f"is not one of {', '.join(map(_quoted, known))}")

    def _bytes(self, member: _Member, text: str) -> bytes:
        try:
            return text.encode()
        except UnicodeEncodeError:
            self._fail(
                member, "has half of a surrogate pair (\\ud800 to \\udfff), which is no text"
            )

    def _from_base64(self, member: _Member, text: Any) -> bytes:
        try:
            return base64.b64decode(text, validate=True)
        except (ValueError, TypeError):
            self._fail(member, "not valid base64")

    def _line(self, at: int) -> int:
        return self._text.count("\n", 0, at) + 1

    def _fail(self, member: _Member, problem: str) -> NoReturn:
        self._fail_at(member.start, f"{_quoted(member.name)}: {problem}")

    def _fail_at(self, at: int, problem: str) -> NoReturn:
        raise ExportFileError(f"{self._name}: line {self._line(at)}: {problem}") from None


def _is_etcds(document: dict[str, Any]) -> bool:
    header = document.get("header")
    has_header = isinstance(header, dict) and {"cluster_id", "revision"} <= header.keys()
    return has_header and document.keys() <= {"header", "kvs", "count", "more"}


def _is_consuls(document: list[Any]) -> bool:
    """`consul kv export` writes "flags", and Consul's HTTP API "Flags"."""
    first = document[0] if document else None
    return isinstance(first, dict) and {"key", "flags"} <= set(map(str.lower, first))


def _unique(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Raises KeyError for a name that is there twice."""
    members: dict[str, Any] = {}
    for name, value in pairs:
        if name in members:
            raise KeyError(name)
        members[name] = value
    return members


def _is_json(text: str) -> bool:
    """Whether it is a number, a constant, a list or an object."""
    try:
        return not isinstance(json.loads(text, parse_constant=str), str)
    except (ValueError, RecursionError):
        return False


def _quoted(name: str) -> str:
    short = name if len(name) <= kv.MAX_KEY else f"{name[: kv.MAX_KEY]}..."
    return json.dumps(short, ensure_ascii=not short.isprintable())
