"""An owner and a power supply that act at random, while the oracle watches the page."""

import random

from selenium.webdriver import Keys

from tests.host_tools.page.promises import Promises
from tests.host_tools.page.sites import BOARDS


def play(oracle, seed, count, max_gap_s, pauses_s=()):
    """Do so many deeds, mend all, and wait for a run that the page has announced.

    pauses_s: the lengths of further pauses, which end by themselves.
    """
    site, rng = oracle.site, random.Random(seed)

    def enter(name, value):
        site.owner.control(name).send_keys(Keys.CONTROL, "a", Keys.NULL, str(value), Keys.ENTER)

    def save():
        settings = [("every_s", rng.choice((20, 45, 3000))), ("run_s", rng.randint(8, 70))]
        enter(*rng.choice(settings))

    def victim():
        return min(site.pumping(), default=rng.choice(BOARDS))

    def click(text):
        return lambda: site.click(text)

    def unplug():
        site.plug(victim(), False)

    def sever():
        site.sever(victim())

    def sit_out_a_pause():
        site.pause(seconds := rng.choice(pauses_s))
        promises.void()
        oracle.watch(seconds - rng.uniform(0, max_gap_s))

    deeds = [
        *[unplug, site.restore, click("Run now")] * 3,
        *map(click, ("Stop", "Pause", "End the pause", "End the pause")),
        *[sever] * 2 * hasattr(site, "sever"),
        save,
        save,
        *[sit_out_a_pause] * len(pauses_s),
    ]
    promises = oracle.promises = Promises(site)
    for deed in click("Run now"), *rng.choices(deeds, k=count), site.restore:
        deed()
        promises.void(deed not in (unplug, sever, site.restore, sit_out_a_pause))
        oracle.watch(rng.uniform(1, max_gap_s))
    oracle.until(lambda shown: not shown["banner"] and "doesn't" not in shown["verdict"])
    enter("run_s", 5)
    enter("every_s", 30)
    site.click("End the pause")
    promises.void()
    announced = promises.kept["next run"]
    oracle.until(lambda _: promises.kept["next run"] > announced and promises.kept["start"], 150)
