"""What an owner does on the page, wherever it is served."""

from dataclasses import dataclass

from selenium.webdriver import Keys
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webelement import WebElement
from selenium.webdriver.support.select import Select

from tests.host_tools.web.browser import Browser

PHONE, DESKTOP = (390, 844), (1200, 800)
MARKUP = "<img src=x onerror=alert(1)>"
# The README's app, with a setting of each type. A run is skipped while `enabled` is off.
APP = """\
from raft import Node

node = Node.from_config()
enabled = node.setting("enabled", True)
seconds = node.setting("seconds", 120, min=1, max=300, unit="s")
node.setting("mode", "eco", options=("eco", "full"))
node.setting("quiet from", "22:00")
reason = node.setting({name!r}, "the soil is wet")
relay = node.output(26, lock="pump", max_on_s=330)

@node.schedule("pump", every_s=600, resume=True, rotate=True)
async def water(run):
    if not enabled.value:
        run.skip(reason.value)
    relay.on()
    await run.sleep(seconds.value)

node.run()
"""


def _name_of(setting: WebElement) -> str | None:
    return setting.find_element(By.CSS_SELECTOR, "label").get_attribute("title")


@dataclass
class Owner:
    browser: Browser

    def look_with(self, size: tuple[int, int], scheme: str = "light") -> None:
        metrics = {"width": size[0], "height": size[1], "deviceScaleFactor": 1}
        send = self.browser.driver.execute_cdp_cmd
        send("Emulation.setDeviceMetricsOverride", metrics | {"mobile": size == PHONE})
        feature = {"name": "prefers-color-scheme", "value": scheme}
        send("Emulation.setEmulatedMedia", {"features": [feature]})

    def fits_the_width(self, size: tuple[int, int]) -> bool:
        width = self.browser.driver.execute_script("return document.documentElement.scrollWidth")
        return bool(width <= size[0])

    def sign_in(self, password: str) -> None:
        self.browser.one("#password").send_keys(password, Keys.ENTER)

    def sees(self, selector: str, text: str) -> None:
        self.browser.wait(lambda: any(text in one.text for one in self.browser.all(selector)))

    def setting(self, name: str) -> WebElement:
        def found() -> WebElement:
            rows = self.browser.all(".setting")
            return [row for row in rows if _name_of(row) == name][0]  # noqa: RUF015

        return self.browser.wait(found)

    def control(self, name: str) -> WebElement:
        return self.setting(name).find_element(By.CSS_SELECTOR, "input, select, textarea")

    def enter(self, name: str, text: str) -> str:
        """Returns the outcome, like the next two."""
        self.control(name).send_keys(Keys.CONTROL, "a", Keys.NULL, text, Keys.ENTER)
        return self._outcome(name)

    def toggle(self, name: str) -> str:
        self.control(name).click()
        return self._outcome(name)

    def choose(self, name: str, option: str) -> str:
        Select(self.control(name)).select_by_visible_text(option)
        self.setting(name).find_element(By.CSS_SELECTOR, "button.main").click()
        return self._outcome(name)

    def _outcome(self, name: str) -> str:
        row, ended = self.setting(name), ".committed, .refused, .unknown"
        return self.browser.wait(lambda: row.find_elements(By.CSS_SELECTOR, ended)[0].text)

    def pause(self, length: str) -> None:
        Select(self.browser.one(".job select")).select_by_visible_text(length)
        self.browser.press("Pause")

    def pumping(self) -> int:
        """The board whose output is shown as on."""
        board = ".board:has(.pill.on)"  # The page may redraw it between the two calls.
        return int(self.browser.wait(lambda: self.browser.one(board).get_attribute("data-board")))

    def stop_the_run(self) -> None:
        """Presses again if the outcome is another, as it may be during an election."""

        def is_committed() -> bool:
            outcome = self.browser.one(".job .outcome").text
            is_stopped = outcome.startswith(("The run is stopped.", "It doesn't run now."))
            if not (is_stopped or outcome.endswith("…")):
                self.browser.press("Stop")
            return is_stopped

        self.browser.wait(is_committed)
        self.browser.one(".job li.stopped:first-child")
        self.browser.wait(lambda: not self.browser.all(".pill.on"))

    def have_a_run_skipped(self, name: str, reason: str) -> None:
        """name: of the setting that holds the reason."""
        assert self.enter(name, reason) == "Saved."
        assert self.toggle("enabled") == "Saved."
        self.browser.press("Run now")
        self.sees(".job li.skipped:first-child", reason)
        assert self.toggle("enabled") == "Saved."
