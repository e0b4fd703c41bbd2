"""`raftctl manual` renders, searches, and has every page that it links to."""

import re

import pytest
from click.testing import CliRunner

from host_tools import manual
from host_tools.cli import main
from host_tools.folders import FIRMWARE


def shown(*words, status=0):
    result = CliRunner().invoke(main, ["manual", *words])
    assert result.exit_code == status, result.output
    return result.output


@pytest.mark.slow_variants
@pytest.mark.parametrize("page", manual.PAGES)
def test_a_page_is_rendered_with_its_code_intact_and_its_links_lead_somewhere(page):
    text = shown(page)
    source = (FIRMWARE.parent / manual.PAGES[page]).read_text("utf-8")

    assert not re.search(r"^#|^\||```|\]\(|\x1b", text, re.M)
    assert text.count("…") == source.count("…")  # no cell is cut off
    unfenced = re.sub(r"```.*?```", "", source, flags=re.S)
    for block in re.findall(r"\n\n((?:    \S.*\n)(?:    .*\n)*)", unfenced):
        assert block in text
    for path in re.findall(r"`(\S+\.md)` in the repository", manual.text(page)):
        assert path.startswith(("firmware/design/", "tests/")), path
    for target in re.findall(r"\(`raftctl manual (.+?)`\)", manual.text(page)):
        assert manual.text(*target.split()), target


def test_the_index_lists_every_page_in_two_parts():
    index = shown()

    assert re.findall(r"^  (\S+)", index, re.M) == list(manual.PAGES)
    assert re.search(r"(?s)^Owner's guide\n.*\nReference\n", index)


def test_a_section_is_shown_with_its_subsections_and_no_more():
    headings = re.findall(r"^(.+)\n---", shown("schedules", "the-time-of-day"), re.M)

    assert headings == ["The time of day", "Time zones", "A time that is wrong"]
    assert "A time that is wrong" not in shown("schedules", "time-zones")
    assert shown("APPS", "Shared", "data") == shown("apps", "shared-data")


def test_each_result_of_a_search_is_a_command_that_shows_the_words():
    commands = re.findall(r"^raftctl manual (.+)", shown("Fencing", "import"), re.M)

    assert "apps fencing-numbers" in commands
    for command in commands:
        text = shown(*command.split()).lower()
        assert "fencing" in text and "import" in text


def test_a_design_page_is_named_by_its_path_and_is_not_searched():
    assert "storage (`firmware/design/storage.md` in the repository)" in manual.text("index")
    assert "has nothing" in shown("wait_io_event", status=2)


def test_headings_are_found_first_and_the_name_of_a_page_can_be_searched_for():
    assert shown("rotation").startswith("raftctl manual security rotation\n")
    assert "raftctl manual desk" in shown("--search", "wiring")


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    ("words", "page"),
    [
        ("alert", "troubleshooting"),
        ("notification", "troubleshooting"),
        ("dialout", "troubleshooting"),
        ("permission denied", "troubleshooting"),
        ("no board found", "troubleshooting"),
        ("static ip", "configuration"),
        ("factory reset", "setup"),
    ],
)
def test_the_words_that_newcomers_bring_find_their_page(words, page):
    assert f"raftctl manual {page} " in shown(*words.split())


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    ("words", "page"),
    [
        ("pull resistor", "wiring"),
        ("power cut", "schedules"),
        ("Wi-Fi password", "configuration"),
        ("exit code", "raftctl"),
        ("battery", "apps"),
        ("thermostat", "readings"),
        ("downgrade", "upgrades"),
    ],
)
def test_the_page_on_a_subject_comes_before_those_that_mention_it(words, page):
    assert shown(*words.split()).split()[2] == page


@pytest.mark.parametrize("word", ["xyzzy", "(.*", "atchdog", "../LICENSE", "\x1b[2J"])
def test_a_word_that_the_manual_lacks_gets_advice(word):
    text = shown(word, status=2)

    assert "try fewer or shorter words" in text and "\x1b" not in text


def test_a_search_needs_words_and_not_too_many():
    assert "needs a word" in shown("--search", " ", status=2)
    assert "at most 200" in shown("a" * 201, status=2)


def test_a_link_with_the_name_of_its_page_stays_a_word_of_its_sentence():
    assert "see outputs (`raftctl manual outputs`)" in manual.text("apps")
    assert "| `raftctl manual outputs` |" in manual.text("index")
