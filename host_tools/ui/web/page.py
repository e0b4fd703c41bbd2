"""Puts the page together: one file, which needs no network, whether it is served or kept."""

import base64
import html
import json
from collections.abc import Sequence
from pathlib import Path

PARTS = Path(__file__).resolve().parent / "page"
# They are read at once, since an upgrade may replace them under a view that runs.
TEXTS = {file.name: file.read_text("utf-8") for file in sorted(PARTS.glob("[a-z]*.*"))}
Scenes = Sequence[tuple[str, str]]  # the title of each, and its address


def made(
    title: str, run: list[str] | None = None, has_owner: bool = False, scenes: Scenes = ()
) -> str:
    """The page. run: what it shows (`History.packed`); None: what its server tells.

    has_owner: it links to the owner's page.
    """
    modules = {}
    for file in [one for one in TEXTS if one.endswith(".js")]:
        # Modules in a page find each other by names alone.
        source = f"{TEXTS[file]}\n//# sourceURL={file}\n".encode()
        modules[f"view/{file}"] = "data:text/javascript;base64," + base64.b64encode(source).decode()
    text = TEXTS["page.html"]
    filled = {
        "TITLE": html.escape(title),
        "OWNER": '<a id="owner" href="./">Jobs and settings</a>' * has_owner,
        "SCENES": "".join(f'<a href="{place}">{html.escape(name)}</a>' for name, place in scenes),
        "STYLE": TEXTS["page.css"],
        "MODULES": json.dumps({"imports": modules}),
        "RUN": json.dumps(run),
    }
    for name, value in filled.items():
        text = text.replace(f"<!--{name}-->", value, 1)
    return text
