"""Puts the page together: one file, which needs no network, whether it is served or kept."""

import base64
import html
import json
from collections.abc import Sequence
from pathlib import Path

PARTS = Path(__file__).resolve().parent / "page"
Scenes = Sequence[tuple[str, str]]  # the title of each, and its address


def made(
    title: str, run: list[str] | None = None, has_owner: bool = False, scenes: Scenes = ()
) -> str:
    """The page. run: what it shows (`History.packed`); None: what its server tells.

    has_owner: it links to the owner's page.
    """
    modules = {}
    for file in sorted(PARTS.glob("*.js")):
        # Modules in a page find each other by names alone.
        source = f"{file.read_text(encoding='utf-8')}\n//# sourceURL={file.name}\n".encode()
        modules[f"view/{file.name}"] = (
            "data:text/javascript;base64," + base64.b64encode(source).decode()
        )
    text = (PARTS / "page.html").read_text(encoding="utf-8")
    filled = {
        "TITLE": html.escape(title),
        "OWNER": '<a id="owner" href="./">Jobs and settings</a>' * has_owner,
        "SCENES": "".join(f'<a href="{place}">{html.escape(name)}</a>' for name, place in scenes),
        "STYLE": (PARTS / "page.css").read_text(encoding="utf-8"),
        "MODULES": json.dumps({"imports": modules}),
        "RUN": json.dumps(run),
    }
    for name, value in filled.items():
        text = text.replace(f"<!--{name}-->", value, 1)
    return text
