"""The progress bars of `up`, `deploy` and `flash`, as a terminal shows them."""

from io import StringIO

import pyte
from rich.console import Console

from host_tools.terminal import notify
from host_tools.ui.progress import reporting
from tests.support.waiting import until


def on_screen(out: StringIO) -> str:
    screen = pyte.Screen(80, 10)
    pyte.Stream(screen).feed(out.getvalue().replace("\n", "\r\n"))
    return "\n".join(screen.display).strip()


def test_the_screen_moves_before_the_first_step_even_without_colours():
    out, screens = StringIO(), set()
    environment = {"TERM": "xterm", "NO_COLOR": "1"}
    console = Console(file=out, force_terminal=True, width=80, _environ=environment)

    with reporting(console, is_silent=False) as report:
        until(lambda: screens.add(on_screen(out)) or len(screens) > 2)
        assert "preparing" in on_screen(out)
        report("node 1", "writing files", 0.5)
        assert "preparing" not in on_screen(out)


def test_a_step_of_unknown_length_shows_no_percentage_and_no_bar_stays_behind() -> None:
    out = StringIO()
    console = Console(file=out, force_terminal=True, width=80, _environ={"TERM": "xterm"})

    with reporting(console, is_silent=False) as report:
        report("node 1", "writing files", 0.5)
        assert "50% writing files" in on_screen(out)
        report("node 1", "starting the node", None)
        assert "starting the node" in on_screen(out) and "%" not in on_screen(out)

    assert on_screen(out) == ""


def test_a_request_stays_above_the_bars_and_a_long_step_is_shown_whole():
    out = StringIO()
    console = Console(file=out, force_terminal=True, width=80, _environ={"TERM": "xterm"})

    with reporting(console, is_silent=False) as report:
        report("node 1", "writing files", 0.5)
        notify("press RESET now")
        report("node 2", "waiting " * 12, None)
        assert on_screen(out).count("waiting") == 12 and "node 2" in on_screen(out)

    assert on_screen(out) == "press RESET now"
