"""What a board's tracebacks mean: on boards, functions have other names, and errors numbers.

    File "raft.node", line 1, in AUTH_WPA3_PSK  ->  File "raft/consensus/raft.py", in Raft._campaign
    StoreError: ~7|5~                           ->  StoreError: sector 5 holds no record

Whoever deploys a board keeps its symbols beside cluster.toml, a file for each node; a board tells
by a mark what was deployed to it, and they are used where that is theirs.
"""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from host_tools.device.messages.log_parser import Item
from host_tools.files import make_folder, write_whole
from host_tools.toolchain.linker.origins import Origin
from host_tools.toolchain.linker.passes import error_codes

FOLDER = "symbols"  # beside cluster.toml
FRAME = re.compile(r'  File "([^"]+)", line (\d+), in (\S+)')
LAST = re.compile(r"[A-Za-z_][\w.]*: ")  # how the line begins that tells the exception
TELLING = ("start", "board")  # the events by which a board tells what was deployed
ERRORS = {"safe_mode": "reason"}  # where an event has the text of an exception; else in `error`

Functions = Mapping[str, Mapping[str, Sequence[Origin]]]


@dataclass(frozen=True)
class Symbols:
    """Of one deployment.

    functions: of each piece, by their names; several where there were too few. texts: of errors.
    """

    functions: Functions
    texts: Sequence[str]

    def to_json(self) -> dict[str, Any]:
        return {"functions": self.functions, "texts": self.texts}

    @classmethod
    def from_json(cls, content: Mapping[str, Any]) -> "Symbols":
        """Raises KeyError, TypeError or AttributeError if that isn't from `to_json`."""
        functions = {
            piece: {name: [Origin(*origin) for origin in found] for name, found in named.items()}
            for piece, named in content["functions"].items()
        }
        return cls(functions, list(map(str, content["texts"])))

    def read(self, item: Item) -> Item:
        """The same as if the sources ran there. What isn't ours stays as it is."""
        if item.kind == "traceback":
            return self._traceback(item)
        name = ERRORS.get(item.what, "error")
        value = item.facts.get(name)
        if item.kind != "event" or not isinstance(value, str):
            return item
        told = self.text(value).replace(" ", "_")  # as firmware/raft/node/events.py has it
        old, new = f" {name}={value}", f" {name}={told}"
        return replace(
            item,
            text=item.text.replace(old, new),
            facts=item.facts | {name: told},
            raw=item.raw.replace(old.encode(), new.encode()),
        )

    def text(self, error: str) -> str:
        return error_codes.read(error, self.texts)

    def _traceback(self, item: Item) -> Item:
        lines, raw = item.text.split("\n"), item.raw.split(b"\n")
        for i, line in enumerate(lines):
            is_last = i == len(lines) - 1
            told = self.text(line) if is_last and LAST.match(line) else self._frame(line)
            if told != line:
                lines[i], raw[i] = told, told.encode()
        return replace(item, text="\n".join(lines), raw=b"\n".join(raw))

    def _frame(self, line: str) -> str:
        match = FRAME.fullmatch(line)
        origins = self.functions.get(match[1], {}).get(match[3]) if match else None
        if match and origins and origins[0].file == match[1]:  # an app's: its lines are right
            return line[: match.start(3)] + origins[0].name
        told = [f'"{origin.file}", in {origin.name}' for origin in origins or ()]
        return f"  File {' or '.join(told)}" if told else line


def save(
    folder: Path,
    node: int,
    deployed: str,
    symbols: Symbols,
    has_run: bool = True,
    outputs: Iterable[Sequence[object]] = (),
    app: str = "",
) -> None:
    """Keep them for that deployment of the node, and no older ones: whole, or not at all.

    folder: where cluster.toml is. has_run: whether its program was seen to run, or there is none.
    outputs: (pin, lock, safe level) of each, for the next deployment to compare.
    app: a hash of the app and its settings.
    """
    content = {"deployed": deployed, "outputs": sorted(outputs, key=str), **symbols.to_json()}
    _write(folder, node, content | {"has_run": has_run, "app": app})


def note_run(folder: Path, node: int) -> None:
    """The program of what was deployed last has been seen to run."""
    if content := _read(folder, node):
        _write(folder, node, content | {"has_run": True})


def note_before(folder: Path, node: int, before: Mapping[str, Any], has_failed: bool) -> None:
    """Keep how the board was before its last deployment, and whether that has failed."""
    if content := _read(folder, node):
        _write(
            folder, node, content | {"before": before} | ({"has_run": False} if has_failed else {})
        )


def before(folder: Path, node: int, deployed: str = "") -> dict[str, Any]:
    """As given to `note_before` for that deployment, by default the last; empty if it wasn't."""
    content = _read(folder, node)
    return dict(content.get("before", {})) if deployed in ("", content.get("deployed")) else {}


def was_deployed(folder: Path, node: int) -> bool:
    """Whether that board was ever deployed to from this folder."""
    return bool(_read(folder, node))


def has_run(folder: Path, node: int, deployed: str) -> bool:
    """Whether the program of that deployment has run, as far as it is known here."""
    content = _read(folder, node)
    return content.get("deployed") != deployed or bool(content.get("has_run", True))


def outputs(folder: Path, node: int, deployed: str = "") -> list[list[Any]] | None:
    """As given to `save` for that deployment, by default the last; None if they weren't kept."""
    content = _read(folder, node)
    return content.get("outputs") if deployed in ("", content.get("deployed")) else None


def app_hash(folder: Path, node: int) -> str:
    """As given to `save` for the last deployment; empty if it wasn't kept."""
    return str(_read(folder, node).get("app", ""))


def exist(folder: Path, node: int) -> bool:
    """Whether that node was ever deployed to from this folder."""
    return _file(folder, node).exists()


def load(folder: Path, node: int | None, deployed: str) -> Symbols | None:
    """Those that were kept for that deployment; None if there are none."""
    if node is None:
        return None
    content = _read(folder, node)
    try:
        return Symbols.from_json(content) if content["deployed"] == deployed else None
    except (KeyError, TypeError, AttributeError):
        return None


def _file(folder: Path, node: int) -> Path:
    return folder / FOLDER / f"node-{node}.json"


def _read(folder: Path, node: int) -> dict[str, Any]:
    """What is kept for that node; nothing if there is no such file, or a damaged one."""
    try:
        content = json.loads(_file(folder, node).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    return content if isinstance(content, dict) else {}


def _write(folder: Path, node: int, content: Mapping[str, Any]) -> None:
    file = _file(folder, node)
    with suppress(OSError):  # the board runs without
        make_folder(file.parent)
        write_whole(file, json.dumps(content, indent=1).encode())


class Reader:
    """Reads what comes from one port by the symbols in `folder`, once it is known by which."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._symbols: Symbols | None = None
        self._node: int | None = None
        self._is_told = False  # what was deployed there; or it was asked

    def read(self, item: Item) -> Item:
        if item.kind == "event":
            self._node = item.node
        if item.what in TELLING and "deployed" in item.facts:
            self._symbols = load(self._folder, item.node, str(item.facts["deployed"]))
            self._is_told = True
        return self._symbols.read(item) if self._symbols else item

    def has_question(self) -> bool:
        """Whether to ask the node what was deployed; once, and where it is of use."""
        if self._is_told or self._node is None:
            return False
        self._is_told = True
        return exist(self._folder, self._node)
