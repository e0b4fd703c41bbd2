"""The JSON files of `raftctl export` and `import`. See manual/members.md and storage.md."""

import base64
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import IO, Any, NoReturn

from host_tools.config import tomlfile
from host_tools.config.tomlfile import FileError
from host_tools.raftlib import kv

FORMAT = 2  # format 1 lacks "locks"
MARK = "raftctl_export"  # the member that holds the format number; a plain object has none
MAX_BYTES = 8 << 20  # of any file but an export, which is as large as its store
_EXPORT = re.compile(rb'(\xef\xbb\xbf)?\s*\{\s*"%s"' % MARK.encode())

_CONTROL = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")  # all but tabs and line ends
_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False).encode


class ExportFileError(FileError):
    """A file can't be imported; the message names the cause, and the line or the key."""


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
    return None if _CONTROL.search(text) else text


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def read(file: IO[bytes]) -> bytes:
    """As much of it as `loads` needs."""
    data = file.read(MAX_BYTES + 1)
    return data + file.read() if len(data) > MAX_BYTES and _EXPORT.match(data) else data


def loads(name: str, data: bytes) -> Contents:
    """Check and read a whole file. name: for messages. Raises ExportFileError."""
    if len(data) > MAX_BYTES and not _EXPORT.match(data):
        raise ExportFileError(f"{name} has more than {MAX_BYTES >> 20} MB: is it the right file?")
    return _Reader(name).contents(_document(name, tomlfile.decode(name, data, ExportFileError)))


class _Float(float):
    """Keeps its digits: 1.10 may be a version."""

    __slots__ = ("digits",)

    def __init__(self, digits: str) -> None:
        self.digits = digits


class _MinusZero(int):
    """The only integer whose digits `int` loses."""

    digits = "-0"


def _document(name: str, text: str) -> Any:
    if not text.strip():
        raise ExportFileError(f"{name} is empty")
    try:
        return json.loads(
            text,
            object_pairs_hook=_unique,
            parse_float=_Float,
            parse_int=lambda digits: _MinusZero() if digits == "-0" else int(digits),
        )
    except json.JSONDecodeError as e:
        problem = f"{name} is not valid JSON: {e}"
    except KeyError as e:
        problem = f"{name}: {_quoted(e.args[0])}: is twice in one object: remove one"
    except (RecursionError, ValueError):
        problem = f"{name} is nested too deeply, or has a number with thousands of digits"
    raise ExportFileError(problem)


class _Reader:
    """Checks a parsed file. `where` is the place of a value, as a message names it."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._entries: dict[bytes, Entry] = {}

    def contents(self, top: Any) -> Contents:
        if isinstance(top, list) and _is_consuls(top):
            return self._foreign(top, has_base64_keys=False)
        if not isinstance(top, dict):
            self._fail("the top level", 'expected an object of keys, such as {"lamp": "on"}')
        if _is_etcds(top):
            if top.get("more"):
                self._fail('"more"', "etcd has left keys out: export again, without --limit")
            if not isinstance(records := top.get("kvs", []), list):
                self._fail('"kvs"', "must be a list")
            return self._foreign(records, has_base64_keys=True)
        if MARK not in top:
            retyped = []
            for name, value in top.items():
                where = _quoted(name)
                self._add(where, self._bytes(where, name), self._plain(where, value))
                if isinstance(value, str) and _is_json(value):
                    retyped.append(name.encode())
            return Contents(self._entries, is_export=False, retyped=retyped)
        if top[MARK] not in (1, FORMAT):
            self._fail(f'"{MARK}"', f"is not 1 or {FORMAT}: a later format needs a later raftctl")
        has_locks = top[MARK] != 1
        self._check_names("", top, MARK, "prefix", "keys", "base64_keys", *["locks"] * has_locks)
        if "keys" not in top:
            self._fail(f'"{MARK}"', '"keys" is missing')
        prefix = self._entry('"prefix"', top.get("prefix", "")).value
        if len(prefix) > kv.MAX_KEY:
            self._fail('"prefix"', f"a prefix has at most {kv.MAX_KEY} bytes")
        for section, decode in (("keys", self._bytes), ("base64_keys", self._from_base64)):
            if not isinstance(members := top.get(section, {}), dict):
                self._fail(f'"{section}"', 'must be an object, such as {"lamp": "on"}')
            for name, value in members.items():
                where = _quoted(name)
                self._add(where, decode(where, name), self._entry(where, value))
        locks = frozenset(self._locks(top.get("locks", [])))
        return Contents(self._entries, prefix, locks=locks if has_locks else None)

    def _foreign(self, records: list[Any], has_base64_keys: bool) -> Contents:
        """The list of etcd, whose keys are in base64 too, or of Consul, which is the whole file."""
        left_out = []
        for number, record in enumerate(records, 1):
            where = f"record number {number}"
            if not isinstance(record, dict):
                self._fail(where, "expected an object with a key and a value")
            fields = {name.lower(): value for name, value in record.items()}
            if not isinstance(name := fields.get("key"), str):
                self._fail(where, 'a "key" is missing')
            key = self._from_base64(where, name) if has_base64_keys else self._bytes(where, name)
            where = _quoted(key.decode("utf-8", "backslashreplace"))
            if fields.get("lease") or fields.get("session"):
                left_out.append(key)
            else:
                self._add(where, key, Entry(self._from_base64(where, fields.get("value") or "")))
        hides = any("flags" in record for record in records)
        return Contents(self._entries, is_export=False, left_out=left_out, hides_sessions=hides)

    def _locks(self, names: Any) -> Iterator[bytes]:
        if not isinstance(names, list):
            self._fail('"locks"', 'must be a list of keys, such as ["pump"]')
        for number, name in enumerate(names, 1):
            where = f'"locks" number {number}'
            if isinstance(name, str):
                key = self._bytes(where, name)
            elif isinstance(name, dict) and list(name) == ["base64"]:
                key = self._from_base64(where, name["base64"])
            else:
                self._fail(where, 'a key is a string, or {"base64": "..."}')
            if key not in self._entries:
                shown = _quoted(key.decode("utf-8", "backslashreplace"))
                self._fail(where, f"the file has no key {shown}: remove it here too")
            yield key

    def _add(self, where: str, key: bytes, entry: Entry) -> None:
        if not 1 <= len(key) <= kv.MAX_KEY:
            self._fail(where, f"a key has 1 to {kv.MAX_KEY} bytes, this one {len(key)}")
        if (size := len(entry.value)) > kv.MAX_VALUE:
            self._fail(where, f"a value has at most {kv.MAX_VALUE} bytes, this one {size}")
        if key in self._entries:
            self._fail(where, "is the same key as an earlier one: remove one")
        self._entries[key] = entry

    def _plain(self, where: str, value: Any) -> Entry:
        """A string is its text; anything else is stored as JSON, as an app's dict does."""
        try:
            text = value if isinstance(value, str) else _json(value)
        except (ValueError, RecursionError):
            self._fail(where, "its value has NaN or an infinite number, or is nested too deeply")
        return Entry(self._bytes(where, getattr(value, "digits", text)))

    def _entry(self, where: str, fields: Any) -> Entry:
        if not isinstance(fields, dict):
            return self._plain(where, fields)
        self._check_names(f"{where}: ", fields, "value", "base64", "ttl_s")
        if ("value" in fields) == ("base64" in fields):
            self._fail(where, 'needs either "value" or "base64"')
        if "value" in fields:
            value = self._plain(where, fields["value"]).value
        else:
            value = self._from_base64(where, fields["base64"])
        ttl_s = fields.get("ttl_s")
        if ttl_s is not None and (type(ttl_s) is not int or not 1 <= ttl_s <= kv.MAX_EXPIRY_S):
            self._fail(where, f'"ttl_s": must be a whole number from 1 to {kv.MAX_EXPIRY_S}')
        return Entry(value, ttl_s)

    def _check_names(self, within: str, members: dict[str, Any], *known: str) -> None:
        for name in members:
            if name not in known:
                choices = ", ".join(map(_quoted, known))
                self._fail(within + _quoted(name), f"is not one of {choices}")

    def _bytes(self, where: str, text: str) -> bytes:
        try:
            return text.encode()
        except UnicodeEncodeError:
            self._fail(where, "has half of a surrogate pair (\\ud800 to \\udfff), which is no text")

    def _from_base64(self, where: str, text: Any) -> bytes:
        try:
            return base64.b64decode(text, validate=True)
        except (ValueError, TypeError):
            self._fail(where, "not valid base64")

    def _fail(self, where: str, problem: str) -> NoReturn:
        raise ExportFileError(f"{self._name}: {where}: {problem}") from None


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
