"""A real browser, without a window: the Chromium of this machine, with its own driver."""

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver import Chrome
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webelement import WebElement
from selenium.webdriver.support.ui import WebDriverWait

from tests.support.runner.needs import lacking

PATIENCE_S = 60
# Most of these keep it from asking the world for things.
OPTIONS = (
    "--headless=new", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
    "--disable-background-networking", "--disable-component-update", "--disable-sync",
    "--disable-default-apps", "--disable-extensions", "--no-pings", "--no-proxy-server",
    "--disable-features=DialMediaRouteProvider,MediaRouter,OptimizationHints,NetworkTimeServiceQuerying",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.*",
)  # fmt: skip

T = TypeVar("T")


class Browser:
    """What a person does with a page; each of its looks waits for what it looks for.

    The ring is drawn with the next frame and texts later still, so what one part of the page
    shows has to be waited for in the others.
    """

    def __init__(self, driver: Chrome) -> None:
        self.driver = driver

    def wait(self, condition: Callable[[], T]) -> T:
        """Until it gives something true; that."""
        waiting = WebDriverWait(
            self.driver, PATIENCE_S, 0.05, (StaleElementReferenceException, IndexError)
        )
        return waiting.until(lambda _: condition())

    def all(self, selector: str) -> list[WebElement]:
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def one(self, selector: str) -> WebElement:
        return self.wait(lambda: self.all(selector)[0])

    def text(self, selector: str) -> str:
        return self.wait(lambda: self.all(selector)[0].text)

    def button(self, text: str) -> WebElement:
        """One that isn't grey."""
        selector = "button:enabled:not([aria-disabled])"
        return self.wait(lambda: next((b for b in self.all(selector) if b.text == text), None))

    def press(self, text: str) -> None:
        """The button of that name, also if it is drawn anew just then."""
        self.wait(lambda: self.button(text).click() or True)

    def choose(self, selector: str) -> int:
        """Select the first node that matches, wait for its buttons, and return its id."""
        node = int(self.wait(lambda: self.all(selector)[0].get_attribute("data-node")))
        # After an election, the node that was selected before can match. A click deselects it.
        if not self.all(f".node.chosen[data-node='{node}']"):
            self.wait(lambda: self.all(f".node[data-node='{node}'] .body")[0].click() or True)
        self.wait(lambda: self.text("#chosen h2").startswith(f"Node {node}: "))
        return node

    def use_laptop(self) -> None:
        """The part of a screen of 1366 by 768 that a browser leaves to the page."""
        size = {"width": 1366, "height": 650, "deviceScaleFactor": 1, "mobile": False}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)

    def is_on_screen(self, selector: str) -> bool:
        """Whether all of these can be seen down to their lower edges, without scrolling."""
        script = """
            const all = [...document.querySelectorAll(arguments[0])];
            const isAtTop = !document.querySelector("main").scrollTop;
            return all.length > 0 && isAtTop && all.every((one) => {
              const { left, width, bottom } = one.getBoundingClientRect();
              return one.contains(document.elementFromPoint(left + width / 2, bottom - 2));
            });
        """
        return bool(self.driver.execute_script(script, selector))

    def go_to(self, ms: int) -> None:
        """Pause at that time of the run."""
        script = "const at = document.getElementById('time'); at.value = arguments[0]; at.oninput()"
        self.wait(lambda: self.text("#clock"))  # The line has its length by then.
        self.driver.execute_script(script, ms)

    def frame(self) -> None:
        """Until the ring has been drawn again."""
        self.driver.execute_async_script("requestAnimationFrame(arguments[0])")

    def refusal(self, text: str) -> str:
        """What is said when the grey button of that name is pressed."""
        grey = "button[aria-disabled]"
        self.wait(lambda: [button.click() for button in self.all(grey) if button.text == text])
        return self.text("#toast")

    def leader(self) -> int:
        """The one that the ring shows."""
        return int(self.wait(lambda: self.one(".node.leader").get_attribute("data-node")))

    def errors(self) -> list[str]:
        """What its console has complained of."""
        return [entry["message"] for entry in self.driver.get_log("browser")]


@contextmanager
def opened(width: int = 1280, height: int = 1000) -> Iterator[Browser]:
    """Without a browser the test is skipped; with CI=true it fails."""
    chromium = shutil.which("chromium") or shutil.which("google-chrome")
    driver = shutil.which("chromedriver")
    if not (chromium and driver):
        lacking("Chromium", "install it with its driver (Debian: chromium chromium-driver)")
    options = webdriver.ChromeOptions()
    options.binary_location = chromium
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    for option in (*OPTIONS, f"--window-size={width},{height}"):
        options.add_argument(option)
    if os.geteuid() == 0:  # who may not use its sandbox
        options.add_argument("--no-sandbox")
    started = Chrome(options=options, service=Service(driver))
    try:
        yield Browser(started)
    finally:
        started.quit()
