"""The owner's words on the page, in a browser."""

import re

import pytest

from host_tools import page
from host_tools.folders import FIRMWARE
from tests.host_tools.web.browser import opened

pytestmark = pytest.mark.slow

# Calls that give a run its reason
REASON = re.compile(r'(?:\bend\(life|fall_short\(|report\((?:END|STOP))[^"\n]*"([^"\n]{12,})"')
PLAIN = "it was stopped on request", "the app has skipped it"


@pytest.fixture(scope="module")
def call():
    source = "".join(
        (page.PARTS / f"{name}.js").read_text("utf-8") for name in ("words", "phrases")
    )
    with opened() as browser:
        script = page.IMPORT.sub("", source)
        yield lambda code, *values: browser.driver.execute_script(
            f"{script}; return {code}", *values
        )


@pytest.mark.parametrize(
    ("name", "unit", "label"),
    [
        ("every_s", "s", "Every"),
        ("every_s", None, "Every"),
        ("on_below", "°C", "On below"),
        ("limit_c", "°C", "Limit"),
        ("plan_s", "", "Plan s"),
        ("soak_min", "min", "Soak min"),
        ("pH_target", None, "pH target"),
        ("s", "s", "S"),
        ("_", None, "_"),
    ],
)
def test_a_label_comes_from_the_name_and_its_unit(call, name, unit, label):
    assert call("labelOf(...arguments)", name, unit) == label


def test_each_reason_of_the_firmware_has_words_for_an_owner(call):
    folders = "raft/app/schedules", "raft/app/job_control", "board/app"
    sources = [file for folder in folders for file in FIRMWARE.glob(f"{folder}/*.py")]
    found = {text for file in sources for text in REASON.findall(file.read_text("utf-8"))}
    reasons = [text.replace("%d", "26") for text in found if text not in PLAIN]

    assert len(reasons) > 8
    assert [text for text in reasons if call("reasonText(arguments[0])", text) == text] == []


@pytest.mark.parametrize(
    ("reason", "words"),
    [
        ("wet soil at node 2", "wet soil at node 2"),
        ("GiveWay('no water',)", "no board could do it: no water"),
        ("OSError(110,)", "the app failed with OSError 110"),
    ],
)
def test_an_apps_own_reason_keeps_its_words(call, reason, words):
    assert call("reasonText(arguments[0])", reason) == words


def test_a_lost_lock_has_words_although_the_board_shortens_its_reason(call):
    reason = "LockLost('lock 1 of pump: pin 26 was on for longer than max_"

    assert call("reasonText(arguments[0])", reason).endswith("longer than its safety limit")
    assert "LockLost" not in call("reasonText(arguments[0])", reason[:30])


def test_a_verdict_names_boards_and_labels(call):
    verdict = "Not healthy: node 1 doesn't answer; job bed_a on node 2 is overdue."

    words = call("verdictText(arguments[0], new Map([['bed_a', 'Bed a']]))", verdict)

    assert words == "Not healthy: board 1 doesn't answer; job “Bed a” on board 2 is overdue."
