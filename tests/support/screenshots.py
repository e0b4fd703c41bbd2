"""`make screenshots`: the pictures in README, taken of real runs on a terminal and in a browser."""

import os
import re
import sys
import tempfile
import time
from io import StringIO
from itertools import groupby
from pathlib import Path

import pyte
from pyte.screens import Char
from rich.console import Console
from rich.style import Style
from rich.text import Text

from host_tools.raftlib import FIRMWARE
from host_tools.scenarios import scenes
from host_tools.ui.web.scenario_report import as_page
from tests.boards.board import several
from tests.boards.page import PASSWORD, serving
from tests.boards.several_boards import CHIP, Desk
from tests.host_tools.web.browser import opened
from tests.host_tools.web.greenhouse import move_the_relay
from tests.host_tools.web.owner import APP, PHONE, Owner
from tests.host_tools.web.viewed import viewed
from tests.support.processes.terminals import COLUMNS, PATIENCE_S, Shown, on_terminal
from tests.support.project import worked_example

FOLDER = FIRMWARE.parent / "host_tools" / "screenshots"
LINES = 28
QUIET_S = 0.05  # a screen that stands still so long is whole
RAFTCTL = [sys.executable, "-m", "host_tools.cli"]
# Sixteen colours, whatever the terminal has that `make` was typed on
ENV = {**os.environ, "TERM": "xterm", **dict.fromkeys(("COLORTERM", "NO_COLOR", "COLUMNS"), "")}
DIM, GREY = 2, 90  # as a terminal is told them (ECMA-48, SGR)
WEB_FONT = re.compile(r"@font-face \{.*?\}\s*|Fira Code, ", re.DOTALL)


class Camera:
    """Sees what a program shows."""

    def __init__(self, shown: Shown) -> None:
        self._shown = shown
        self._seen = 0  # characters of it
        self._screen = Screen(COLUMNS, LINES)
        self._stream = pyte.Stream(self._screen)

    def until(self, *patterns: str) -> str:
        """The text on the screen, when it stands still and all of these are found in it."""
        end = time.monotonic() + PATIENCE_S
        while True:
            if not self._shown.read(QUIET_S):  # only then: the program mustn't wait for us
                self._stream.feed(self._shown.text[self._seen :])
                self._seen = len(self._shown.text)
                text = "\n".join(line.rstrip() for line in self._screen.display)
                if all(re.search(one, text, re.MULTILINE) for one in patterns):
                    return text
            assert time.monotonic() < end, (patterns, self._screen.display)

    def take(self, name: str, title: str) -> None:
        """Write the screen, as far as it is filled, as an SVG that needs no other file."""
        console = Console(record=True, width=COLUMNS, file=StringIO())
        used = "\n".join(self._screen.display).rstrip().count("\n") + 1
        for y in range(used):
            cells = [self._screen.buffer[y][x] for x in range(COLUMNS)]
            line = Text()
            for style, run in groupby(cells, style_of):
                line.append("".join(cell.data for cell in run), style)
            console.print(line)
        svg = WEB_FONT.sub("", console.export_svg(title=title, unique_id=name))
        (FOLDER / f"{name}.svg").write_text(svg, encoding="utf-8")


class Screen(pyte.Screen):
    """It knows no dim text, and shows that grey."""

    def select_graphic_rendition(self, *attrs: int) -> None:
        super().select_graphic_rendition(*(GREY if attr == DIM else attr for attr in attrs))


def style_of(cell: Char) -> Style:
    """What rich calls how it looks."""
    colour = cell.fg.replace("brown", "yellow").replace("bright", "bright_")
    return Style(color=colour, bold=cell.bold)


def demo() -> None:
    """A leader was killed for the third time, and the next one has taken a write."""
    with on_terminal([*RAFTCTL, "demo"], ENV, lines=LINES) as (shown, _):
        camera = Camera(shown)
        camera.until("of 3$", r"^ +\d down", r"^ +\d leader", r"took a write.*\n\n.*q quits")
        camera.take("demo", "make demo")
        shown.type(b"q")
        end = camera.until("lost: 0")
    print(end[end.index("elections:") :].strip())


def monitor() -> None:
    """The leader's power has failed, and another one leads."""
    with (
        tempfile.TemporaryDirectory() as name,
        several(Path(name), 3, CHIP, blank=True) as boards,
    ):
        desk = Desk(Path(name), boards)
        desk.init()
        desk.up()
        desk.told("put", "lamp", "on")
        ports = [board.port.name for board in boards]  # as short as on a real desk
        command = [*RAFTCTL, "monitor", *ports]
        with on_terminal(command, ENV, desk.file.parent, LINES) as (shown, _):
            camera = Camera(shown)
            text = camera.until(r"leader: \d", *(rf"^ +{node} (leader|foll)" for node in (1, 2, 3)))
            leader = int(text.split("leader: ")[1][0])
            boards[leader - 1].unplug()
            camera.until(rf"^ +{leader} gone", rf"^ +\d follower +\d+ +\d +[^{leader} -]", "votes")
            camera.take("monitor", "raftctl monitor")


def view() -> None:
    """The scene in which each side of a partition has an entry. It is kept as a page, too."""
    title = "A write on each side"
    page = as_page(title, scenes.SCENES[title]().recording.records())
    (FOLDER / "view.html").write_text(page, encoding="utf-8")
    with (
        tempfile.TemporaryDirectory() as name,
        opened(1366, 900) as browser,
        viewed(Path(name), "--nodes", "1") as address,
    ):
        browser.driver.get(f"{address}scene-each_side")
        browser.wait(lambda: "commits entry 4" in browser.text("#events"))
        browser.driver.save_screenshot(str(FOLDER / "view.png"))


def greenhouse() -> None:
    """The plug of the board that pumped was pulled, and another one's relay has closed."""
    with tempfile.TemporaryDirectory() as name, opened(1280, 1040) as browser:
        worked_example.save_for_boards(Path(name), every_s=600)
        with viewed(Path(name), "--desk") as address:
            move_the_relay(browser, address, Path(name))
            browser.driver.save_screenshot(str(FOLDER / "desk.png"))


def page() -> None:
    """On a phone: a run, in light; and in dark, after the serving board's plug was pulled."""
    with (
        tempfile.TemporaryDirectory() as name,
        serving(Path(name), APP.format(name="note")) as (desk, addresses),
        opened() as browser,
    ):
        owner, driver = Owner(browser), browser.driver
        owner.look_with(PHONE)
        driver.get("http://{}:{}/".format(*addresses[0]))
        owner.sign_in(PASSWORD)
        owner.stop_the_run()
        owner.have_a_run_skipped("note", "it has rained")
        browser.press("Run now")
        browser.one("li.running")
        owner.sees("#verdict", "Healthy")
        browser.wait(lambda: not browser.all(".committed:not(:empty)"))
        driver.execute_script("document.activeElement.blur(); scrollTo(0, 0)")
        pictures = [driver.get_screenshot_as_base64()]

        owner.stop_the_run()
        browser.wait(lambda: "Time unknown" not in browser.text("#jobs"))
        owner.look_with(PHONE, "dark")
        desk.boards[0].unplug()
        browser.one("#verdict.bad")
        owner.enter("seconds", "900")
        for y in 0, 9999:
            driver.execute_script(f"document.activeElement.blur(); scrollTo(0, {y})")
            pictures.append(driver.get_screenshot_as_base64())

        owner.look_with((len(pictures) * (PHONE[0] + 16) + 16, PHONE[1] + 32))
        driver.get("about:blank")
        style = "float: left; margin: 8px; border-radius: 16px; outline: 1px solid #888"
        tags = [f'<img style="{style}" src="data:image/png;base64,{one}">' for one in pictures]
        driver.execute_script("document.body.innerHTML = arguments[0]", "".join(tags))
        browser.wait(lambda: all(image.get_property("complete") for image in browser.all("img")))
        driver.save_screenshot(str(FOLDER / "page.png"))


if __name__ == "__main__":
    FOLDER.mkdir(exist_ok=True)
    page()
    greenhouse()
    view()
    demo()
    monitor()
