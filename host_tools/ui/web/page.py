"""Puts the page together: one file, which needs no network, whether it is served or kept."""

import base64
import html
import json
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

PARTS = Path(__file__).resolve().parent / "page"
# They are read at once, since an upgrade may replace them under a view that runs.
TEXTS = {file.name: file.read_text("utf-8") for file in sorted(PARTS.glob("[a-z]*.*"))}
Scenes = Mapping[str, Sequence[tuple[str, str]]]  # by section: each one's title and address
PLACE = re.compile(r"<!--([A-Z]+)-->")


def made(
    title: str,
    run: list[str] | None = None,
    has_owner: bool = False,
    scenes: Scenes | None = None,
    heading: str = "",
    failure: str = "",
) -> str:
    """The page. run: what it shows (`History.packed`); None: what its server tells.

    has_owner: it links to the owner's page. heading, failure: stand above the captions.
    """
    modules = {}
    for file in [one for one in TEXTS if one.endswith(".js")]:
        # Modules in a page find each other by names alone.
        source = f"{TEXTS[file]}\n//# sourceURL={file}\n".encode()
        modules[f"view/{file}"] = "data:text/javascript;base64," + base64.b64encode(source).decode()
    filled = {
        "TITLE": html.escape(title),
        "OWNER": '<a id="owner" href="./">Jobs and settings</a>' * has_owner,
        "BACK": '<a id="back-to-live" href="raft">Back to the live cluster</a>'
        * bool(run and scenes),
        "SCENES": "".join(_section(*one, heading) for one in (scenes or {}).items()),
        "HEADING": html.escape(heading),
        "FAILURE": html.escape(failure),
        "STYLE": TEXTS["page.css"],
        "MODULES": json.dumps({"imports": modules}),
        "RUN": json.dumps(run),
    }
    return PLACE.sub(lambda place: filled[place[1]], TEXTS["page.html"])


def _section(name: str, scenes: Sequence[tuple[str, str]], playing: str) -> str:
    links = [
        f'<a href="{place}"{" aria-current=page" * (title == playing)}>{html.escape(title)}</a>'
        for title, place in scenes
    ]
    return f"<div><h2>{html.escape(name)}</h2>{''.join(links)}</div>"
