"""The scenes in a real browser, of a laptop's size."""

import pytest

from host_tools.scenarios import scenes
from tests.host_tools.web.browser import opened
from tests.host_tools.web.viewed import viewed

pytestmark = pytest.mark.slow

IS_ALL_VISIBLE = """
    const footer = document.querySelector("footer").getBoundingClientRect().top;
    const boxes = [...document.querySelectorAll("#caption, #logs .row")];
    const texts = [...document.querySelectorAll(".cell b")];
    const cut = texts.filter((b) => b.scrollWidth > b.clientWidth);
    return boxes.every((box) => box.getBoundingClientRect().bottom <= footer) && !cut.length;
"""


@pytest.fixture(scope="module")
def view(tmp_path_factory):
    """Its live cluster has a single node."""
    with opened() as browser, viewed(tmp_path_factory.mktemp("view"), "--nodes", "1") as address:
        size = {"width": 1366, "height": 650, "deviceScaleFactor": 1, "mobile": False}
        browser.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        yield browser, address
        assert browser.errors() == []


@pytest.mark.parametrize("title", scenes.SCENES)
def test_each_caption_is_visible_beside_a_chosen_node_and_the_end_is_marked(view, title):
    browser, address = view
    records = scenes.play(scenes.SCENES[title]).recording.records()
    browser.driver.get(address)
    browser.driver.find_element("link text", title).click()
    browser.choose(".node[data-node='5']")
    go_to = (
        "const line = document.getElementById('time'); line.value = arguments[0]; line.oninput()"
    )

    for at, caption in [record[1:3] for record in records if record[0] == "a" and record[3]]:
        browser.driver.execute_script(go_to, at + 1)
        browser.wait(lambda caption=caption: browser.text("#caption") == caption)
        assert browser.driver.execute_script(IS_ALL_VISIBLE) and not browser.one("#end").text

    browser.driver.execute_script(go_to, records[-1][1])
    browser.wait(lambda: "The end" in browser.one("#end").text)
