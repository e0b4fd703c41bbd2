"""What the manual's pages show is there."""

import re
from pathlib import Path
from xml.etree import ElementTree

import click
import pytest

from host_tools import cli, manual
from host_tools.cli.examples import EXAMPLES
from host_tools.cli.group import COMMANDS
from host_tools.raftlib import FIRMWARE

PROJECT = FIRMWARE.parent
PAGES = [PROJECT / "README.md", *PROJECT.glob("[!.]*/**/*.md")]
PICTURES = {"demo.svg": "raftctl", "monitor.svg": "setup"}
MAX_BYTES = 60_000
LINK = re.compile(r"\]\(([^)\s]+)|\b(?:href|src|srcset)=\"([^\"]+)\"")
URL = re.compile(r"url\(([^)]*)\)|\bhref=\"([^\"]*)\"|@import (\S+)")


COMMAND = re.compile(r"(?:`|^    (?:\$ )?)(raftctl|make) ([^`\n]*)", re.MULTILINE)
TARGET = re.compile(r"^([a-z-]+):.*##", re.MULTILINE)


def found(pattern: re.Pattern[str], file: Path) -> list[str]:
    matches = pattern.finditer(file.read_text(encoding="utf-8"))
    return [next(filter(None, match.groups()), "") for match in matches]


def anchors(page: Path) -> set[str]:
    """Of its headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)$", page.read_text(encoding="utf-8"), re.M)
    words = [re.sub(r"[^\w\- ]", "", heading.lower()) for heading in headings]
    return {heading.replace(" ", "-") for heading in words}


@pytest.mark.parametrize("page", PAGES, ids=lambda file: str(file.relative_to(PROJECT)))
def test_what_a_page_links_to_is_there(page: Path) -> None:
    for link in found(LINK, page):
        path, _, anchor = link.partition("#")
        if ":" not in link:
            target = (page.parent / path).resolve() if path else page
            assert target.exists(), link
            assert not anchor or anchor in anchors(target), link


@pytest.mark.parametrize("picture", PICTURES)
def test_a_page_shows_a_picture_that_is_small_and_needs_no_other_file(picture: str) -> None:
    file = PROJECT / "host_tools" / "screenshots" / picture
    page = PROJECT / manual.PAGES[PICTURES[picture]]
    assert file in [(page.parent / link).resolve() for link in found(LINK, page)]
    assert file.stat().st_size < MAX_BYTES
    ElementTree.parse(file)  # or it isn't shown
    assert [url for url in found(URL, file) if not url.startswith("#")] == []


def test_every_page_is_in_the_index_and_all_but_the_design_pages_in_raftctl_manual() -> None:
    folders = "boards", "firmware", "host_tools", "tests"
    pages = {page for folder in folders for page in (PROJECT / folder).rglob("*.md")}
    signposts = {PROJECT / folder / "README.md" for folder in folders}
    known = {PROJECT / path for path in manual.PAGES.values()}
    index_page = PROJECT / manual.PAGES["index"]
    linked = {(index_page.parent / link).resolve() for link in found(LINK, index_page)}
    design = {page for page in pages & linked if page.parent != index_page.parent}
    assert pages | {PROJECT / "README.md"} == known | signposts | design

    index = {part.heading: part.source for part in manual.sections("index")}
    for part, names in manual.PARTS.items():
        listed = re.findall(r"^\| \[(.+?)\]", index[part], re.M)
        assert listed == [name for name in names if name != "index"]


def check(rest: str) -> None:
    """That raftctl has the command of these words, and their options."""
    words = rest.split("   ")[0].split(" -- ")[0].split()
    command: click.Command = cli.main
    while isinstance(command, click.Group) and words and words[0][:1].isalpha():
        inner = command.get_command(click.Context(command), words.pop(0))
        if inner is None:
            assert "COMMAND" in rest, rest
            return
        command = inner
    known = {name for option in command.params for name in option.opts} | {"--help"}
    options = [word.partition("=")[0].rstrip(".,;:)") for word in words if word[:2] == "--"]
    assert set(options) <= known, rest


@pytest.mark.parametrize("page", PAGES, ids=lambda file: str(file.relative_to(PROJECT)))
def test_commands_of_a_page_are_there_with_their_options(page: Path) -> None:
    targets = TARGET.findall((PROJECT / "Makefile").read_text(encoding="utf-8"))
    # A line may end in the middle of a command.
    text = re.sub(r"(?<=\S)\n(?=\S)", " ", page.read_text(encoding="utf-8"))
    for program, rest in COMMAND.findall(text):
        if program == "raftctl":
            check(rest)
        else:
            words = rest.split()
            assert not words or "=" in words[0] or words[0] in targets, rest


def test_the_help_of_each_command_ends_with_examples_of_it() -> None:
    assert set(EXAMPLES) == set(COMMANDS)
    for command, examples in EXAMPLES.items():
        assert examples and all(example.startswith(f"raftctl {command}") for example in examples)
        for example in examples:
            check(example.removeprefix("raftctl "))
