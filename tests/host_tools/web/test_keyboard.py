"""All of `raftctl view` without a mouse, in a real browser."""

from collections.abc import Iterator

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.remote.webelement import WebElement

from tests.host_tools.web.browser import Browser, opened
from tests.host_tools.web.viewed import viewed

pytestmark = pytest.mark.slow

MOST_STOPS = 80  # of the Tab key, around the whole page
CHOSEN = "#chosen h2"


class Typist:
    """Somebody who has keys alone, and eyes: what has the focus must show it and have a name."""

    def __init__(self, browser: Browser) -> None:
        self._browser = browser

    def press(self, *keys: str) -> None:
        ActionChains(self._browser.driver).send_keys(*keys).perform()

    def is_at(self, selector: str) -> bool:
        script = "return document.activeElement.matches(arguments[0])"
        return bool(self._browser.driver.execute_script(script, selector))

    def go_to(self, selector: str, way: str = Keys.TAB) -> WebElement:
        """By the Tab key."""
        for _ in range(MOST_STOPS):
            ActionChains(self._browser.driver).send_keys(way).perform()
            self._look()
            if self.is_at(selector):
                return self._browser.driver.switch_to.active_element
        raise AssertionError(f"the Tab key never comes to {selector}")

    def choose(self, name: str) -> None:
        """Go on to the button of that name, and press it."""
        for _ in range(MOST_STOPS):
            if self.go_to("button").accessible_name == name:
                self.press(Keys.ENTER)
                return
        raise AssertionError(f"the Tab key never comes to {name}")

    def _look(self) -> None:
        script = """
            const at = document.activeElement;
            if (at === document.body) return "";  // from the last stop to the browser's own
            const { outlineStyle, outlineWidth } = getComputedStyle(at);
            const { width, height } = at.getBoundingClientRect();
            return outlineStyle !== "none" && parseFloat(outlineWidth) >= 2 && width * height > 0
              ? "" : at.outerHTML;
        """
        assert not self._browser.driver.execute_script(script)


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    folder = tmp_path_factory.mktemp("view")
    with opened() as browser, viewed(folder, "--slow", "5") as address:
        browser.driver.get(address)
        browser.one(".node.leader")
        yield browser
        assert browser.errors() == []


@pytest.fixture
def typist(browser: Browser) -> Typist:
    return Typist(browser)


def test_a_node_is_killed_and_started_and_its_link_cut(browser: Browser, typist: Typist) -> None:
    node = typist.go_to(".node.follower").get_attribute("data-node")
    typist.press(Keys.ENTER)
    assert browser.text(CHOSEN).startswith(f"Node {node}: ")

    typist.choose("Kill")
    browser.one(f".node.down[data-node='{node}']")
    # the focus has stayed at its place, where there is the opposite now
    browser.wait(lambda: browser.driver.switch_to.active_element.text == "Start")
    typist.press(Keys.SPACE)
    browser.one(f".node.follower[data-node='{node}']")

    typist.go_to("#chosen .links button")
    typist.press(Keys.ENTER)
    browser.one(".link.cut")
    browser.wait(lambda: typist.is_at("[aria-pressed=true]"))
    typist.press(Keys.ENTER)
    browser.wait(lambda: not browser.all(".link.cut"))

    typist.press(Keys.ESCAPE)
    assert typist.is_at(f".node[data-node='{node}']")


def test_what_is_grey_says_why(browser: Browser, typist: Typist) -> None:
    typist.press(browser.one(".node.leader").get_attribute("data-node") or "")

    typist.choose("Time out")

    browser.wait(lambda: browser.text("#toast") == "It can't be done: it leads.")
    typist.press(Keys.ESCAPE)


def test_a_message_is_read(browser: Browser, typist: Typist) -> None:
    typist.press("m")
    first = browser.wait(lambda: browser.text(CHOSEN) == "Message" and browser.text("#chosen p"))
    assert typist.is_at(CHOSEN)
    browser.one(".letter.chosen")

    browser.wait(lambda: typist.press("m") or browser.text("#chosen p") != first)
    typist.press(Keys.ESCAPE, "f")


def test_time_is_gone_back_on_and_forth(browser: Browser, typist: Typist) -> None:
    browser.wait(lambda: browser.text("#clock") == "now")
    typist.go_to("#time")
    typist.press(*[Keys.ARROW_LEFT] * 3)
    browser.wait(lambda: "s ago" in browser.text("#clock"))
    typist.press("f")
    browser.wait(lambda: browser.text("#clock") == "now")


def test_a_write_the_network_and_members(browser: Browser, typist: Typist) -> None:
    typist.go_to("#value")
    typist.press("by keys", Keys.ENTER)
    browser.wait(lambda: "by keys" in browser.text("#values"))

    typist.go_to("#network summary")
    typist.press(Keys.ENTER)
    typist.go_to("#delay")
    typist.press(Keys.ARROW_RIGHT)
    browser.wait(lambda: browser.text("#delay-told") == "15 ms")
    typist.choose("Add a node")
    browser.wait(lambda: len(browser.all(".node")) == 6)


def test_a_scene_is_played(browser: Browser, typist: Typist) -> None:
    typist.go_to("#scenes summary")
    typist.press(Keys.ENTER)
    title = typist.go_to("#scene-list a").text
    typist.press(Keys.ENTER)
    browser.wait(lambda: browser.text("#title") == title and browser.text("#caption"))

    typist.go_to("#back-to-live")
    typist.press(Keys.ENTER)
    browser.one(".live-page .node.leader")


def test_the_help_opens_and_closes(browser: Browser, typist: Typist) -> None:
    typist.press("?")
    browser.one("#help[open]")
    typist.press(Keys.ESCAPE)
    browser.wait(lambda: not browser.all("#help[open]"))
