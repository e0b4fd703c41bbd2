"""The pages of the manual, which the installed package carries too (packaging.py)."""

import posixpath
import re
from dataclasses import dataclass
from functools import cached_property

from host_tools.folders import FIRMWARE

# The pages by their names, in the order of index.md
GUIDE = (
    "readme", "first-app", "setup", "wiring", "outputs", "schedules", "settings", "readings",
    "recipes", "guarantees", "page", "updates", "members", "troubleshooting",
)  # fmt: skip
REFERENCE = (
    "apps", "library", "desk", "raftctl", "configuration", "limits", "security", "upgrades",
    "how-it-works", "index",
)  # fmt: skip
PARTS = {"Owner's guide": GUIDE, "Reference": REFERENCE}
# These pages mention many subjects that other pages explain, so a search lists those first.
OVERVIEWS = "readme", "first-app", "updates", "upgrades"
# Name -> path in the repository
PAGES = {
    name: "README.md" if name == "readme" else f"host_tools/manual/{name}.md"
    for names in PARTS.values()
    for name in names
}

LINK = re.compile(r"(!?)\[([^\]]*)\]\(([^)\s]+)\)")
# A fenced block is matched too, so that a comment in it isn't taken for a heading.
HEADING = re.compile(r"^```(?s:.*?)^```|^(#+) (.+)$", re.MULTILINE)
INDEX_ROW = re.compile(r"^\| \[(.+?)\]\S+ \| (.+) \|$", re.MULTILINE)  # a page and its subjects
EXCERPT_MARGIN = 30  # characters on each side of a match


@dataclass(frozen=True)
class Section:
    """A heading, and the Markdown from there to the next one. level: 1 for the page's title."""

    page: str
    level: int
    heading: str
    source: str

    @property
    def command(self) -> str:
        return _command(self.page, anchor(self.heading) if self.level > 1 else "")

    @cached_property
    def plain(self) -> str:
        """The heading and the text in one line, without markup."""
        body = LINK.sub(r"\2", self.source.partition("\n")[2])
        return " ".join(re.sub(r"[`*]|\|(:?--+:?)?", "", f"{self.heading}: {body}").split())


def anchor(heading: str) -> str:
    """The name of a section in a link, as GitHub derives it."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def sections(page: str) -> list[Section]:
    source = (FIRMWARE.parent / PAGES[page]).read_text(encoding="utf-8")
    headings = [match for match in HEADING.finditer(source) if match[1]]
    ends = [match.start() for match in headings[1:]] + [len(source)]
    return [
        Section(page, len(match[1]), match[2], source[match.start() : end])
        for match, end in zip(headings, ends, strict=True)
    ]


def text(page: str, heading: str = "") -> str:
    """A page or a section for a terminal; empty if there is none.

    Pictures are left out, and each link becomes the command that shows its target, or the path of
    a file that isn't part of the manual.
    """
    return LINK.sub(lambda link: _spelled_out(page, *link.groups()), markdown(page, heading))


def markdown(page: str, heading: str = "") -> str:
    """The source of a page, or of a section with its subsections; empty if there is none."""
    chosen: list[Section] = []
    for section in sections(page) if page in PAGES else []:
        if heading and chosen and section.level <= chosen[0].level:
            break
        if chosen or not heading or anchor(section.heading) == anchor(heading):
            chosen.append(section)
    return "".join(section.source for section in chosen)


def search(words: list[str]) -> list[tuple[Section, str]]:
    """The sections that contain all words, each with an excerpt, the most likely first.

    A word also matches longer words that start with it: "lock" finds "locks", but not "clock".
    """
    patterns = [re.compile(rf"(?<![a-z]){re.escape(word)}", re.IGNORECASE) for word in words]
    phrase = re.compile(r"[a-z]*[\W_]+".join(p.pattern for p in patterns), re.IGNORECASE)
    subjects = dict(INDEX_ROW.findall("".join(section.source for section in sections("index"))))

    def absent(passage: str) -> int:
        return sum(not pattern.search(passage) for pattern in patterns)

    def rank(section: Section) -> tuple[int, ...]:
        return (
            section.page == "index",
            absent(section.heading) > 0,
            absent(subjects.get(section.page, "")) > 0,
            not phrase.search(section.plain),
            absent(section.heading),
            section.page in OVERVIEWS,
        )

    hits = []
    for section in (section for page in PAGES for section in sections(page)):
        matches = [match for pattern in patterns if (match := pattern.search(section.plain))]
        if matches and len(matches) == len(patterns):
            hits.append((section, _excerpt(phrase.search(section.plain) or matches[0])))
    return sorted(hits, key=lambda hit: rank(hit[0]))


def _excerpt(match: re.Match[str]) -> str:
    plain = match.string
    start = plain.rfind(" ", 0, max(0, match.start() - EXCERPT_MARGIN)) + 1
    end = plain.find(" ", max(match.end(), start + 2 * EXCERPT_MARGIN))
    return "... " * (start > 0) + (plain[start:] if end < 0 else f"{plain[start:end]} ...")


def _spelled_out(page: str, is_picture: str, words: str, target: str) -> str:
    if is_picture:
        return ""
    if ":" in target:
        return f"{words} ({target})"
    path, _, section = target.partition("#")
    path = posixpath.normpath(posixpath.join(PAGES[page], "..", path)) if path else PAGES[page]
    other = next((name for name in PAGES if PAGES[name] == path), None)
    if other == words and page == "index":  # Elsewhere the name is a word of a sentence.
        return f"`{_command(other, section)}`"
    if other:
        return f"{words} (`{_command(other, section)}`)"
    return f"{words} (`{path}` in the repository)"


def _command(page: str, section: str) -> str:
    return f"raftctl manual {page} {section}".rstrip()
