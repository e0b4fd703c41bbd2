"""The scenes in a real browser, of a laptop's size."""

import pytest

from host_tools.scenarios import scenes
from tests.host_tools.web.browser import opened
from tests.host_tools.web.viewed import viewed

pytestmark = pytest.mark.slow

CUT_TEXTS = """
    const texts = [...document.querySelectorAll(".cell b, .cell i")];
    return texts.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent);
"""


@pytest.fixture(scope="module")
def view(tmp_path_factory):
    """Its live cluster has a single node."""
    with opened() as browser, viewed(tmp_path_factory.mktemp("view"), "--nodes", "1") as address:
        browser.use_laptop()
        yield browser, address
        assert browser.errors() == []


def test_the_list_is_grouped_by_the_papers_sections_and_fits_the_screen(view):
    browser, address = view
    browser.driver.get(address)

    browser.one("#scenes summary").click()

    groups = [group.text.split("\n") for group in browser.all("#scene-list div")]
    assert groups == [[section, *titles] for section, titles in scenes.SECTIONS.items()]
    assert browser.is_on_screen("#scene-list a")


@pytest.mark.parametrize("title", scenes.SCENES)
def test_each_caption_is_visible_beside_a_chosen_node_and_the_end_is_marked(view, title):
    browser, address = view
    records = scenes.SCENES[title]().recording.records()
    browser.driver.get(address)
    browser.one("#scenes summary").click()
    browser.driver.find_element("link text", title).click()
    assert browser.text("#title") == title
    browser.go_to(0)  # While a scene plays, a change of members moves the nodes under a click.
    browser.frame()
    browser.choose(".node[data-node='2']")

    for at, caption in [record[1:3] for record in records if record[0] == "a" and record[3]]:
        browser.go_to(at + 1)
        browser.wait(lambda caption=caption: browser.text("#caption") == caption)
        assert browser.is_on_screen("#title, #caption, #logs .row, #events li:first-child")
        assert not browser.driver.execute_script(CUT_TEXTS)
        assert at == records[-1][1] or not browser.one("#end").text

    browser.go_to(records[-1][1])
    browser.wait(lambda: "The end" in browser.one("#end").text)
