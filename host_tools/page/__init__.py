"""The owner's page (manual/page.md): one file, which boards and `raftctl view` serve alike."""

import base64
import gzip
import hashlib
import re
from pathlib import Path

PARTS = Path(__file__).resolve().parent / "parts"
# They are read at once, since an upgrade may replace them under a view that runs.
TEXTS = {file.name: file.read_text("utf-8") for file in PARTS.glob("[a-z]*.*")}
# Each imports only earlier ones.
MODULES = (
    "dom", "words", "phrases", "reports", "outcome", "runs", "history", "next_start", "jobs",
    "readings", "settings", "boards", "verdict", "app",
)  # fmt: skip
IMPORT = re.compile(r"^import .*;$|^export ", re.M)
# A whole line, the rest of one after code, or JSDoc
COMMENT = re.compile(r"^ *//.*|(?<=[;,{(]) +// .*|/\*\*(?s:.*?)\*/", re.M)
SCRIPT_BLANK = re.compile(r"(?<=[;,{(])\n|\n(?=[})])")  # No string spans lines.
STYLE_BLANK = re.compile(r"(?<=[:;,{}])\s|;?\s(?=[{}])")  # No string has punctuation.


def for_view() -> str:
    return _assembled(["from_view"], "'self'")


def for_boards() -> str:
    """It may connect to any address, since the other boards' addresses can change."""
    return _assembled(["proof", "from_boards"], "http:")


def http_reply() -> bytes:
    """The page with its headers, compressed, as a board sends it from its flash."""
    body = bytearray(gzip.compress(for_boards().encode(), mtime=0))
    body[9] = 255  # the byte that names the system: every computer must deploy the same file
    head = (
        "HTTP/1.1 200 OK",
        "Connection: close",
        "Content-Type: text/html; charset=utf-8",
        "Content-Encoding: gzip",
        f"Content-Length: {len(body)}",
        "Cache-Control: no-cache",
        "X-Content-Type-Options: nosniff",
        "X-Frame-Options: DENY",
    )
    return "\r\n".join([*head, "", ""]).encode() + body


def _assembled(sources: list[str], may_connect: str) -> str:
    """sources: the modules that fetch the data and start the page."""
    modules = [TEXTS[f"{name}.js"] for name in (*MODULES, *sources)]
    script = SCRIPT_BLANK.sub("", _stripped(IMPORT.sub("", "".join(modules))))
    style = STYLE_BLANK.sub("", _stripped(TEXTS["page.css"]))
    policy = (
        f"default-src 'none'; script-src {_digest(script)}; style-src {_digest(style)}; "
        f"img-src data:; connect-src {may_connect}; form-action 'none'; base-uri 'none'"
    )
    text = _stripped(TEXTS["page.html"])
    for name, value in {"POLICY": policy, "STYLE": style, "SCRIPT": script}.items():
        text = text.replace(f"<!--{name}-->", value, 1)
    return text


def _stripped(text: str) -> str:
    """Without indentation, empty lines and comments."""
    return "\n".join(filter(None, map(str.strip, COMMENT.sub("", text).splitlines())))


def _digest(text: str) -> str:
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"
