"""Dry runs of small apps. Several share one process, since its start takes most of the time."""

from textwrap import dedent

from host_tools import dry_run
from host_tools.config import cluster
from host_tools.config.model import Member
from tests.support.project import projects

OPTIONS = {"pin": 26, "pins": [16, 17, 18]}
CLOCK = '[clock]\ntimezone = "Europe/Berlin"\n'
BATCH = 64  # apps in one process, whose memory is limited for the boards of one cluster
FIRST_LINE = projects.HEAD.count("\n") + 1


def outcomes(folder, apps, **files):
    """By app. Each is the text between `projects.HEAD` and `node.run()`; see `projects.make`."""
    config = cluster.load(projects.make(folder, "", 3, CLOCK, **files) / "cluster.toml")
    members = {}
    for id, text in enumerate(apps, 1):
        whole = text if "from_config" in text else f"{projects.HEAD}{dedent(text)}\nnode.run()\n"
        (folder / "apps" / f"app{id}.py").write_text(whole, "utf-8")
        app = {"name": f"app{id}", **OPTIONS}
        members[text] = Member(
            id, "auto", 7100, 7200, f"02:00:00:00:00:{id:02x}", "esp32_generic", app=app
        )
    found, everyone = {}, [*members.values()]
    for first in range(0, len(everyone), BATCH):
        found |= dry_run.run(config, everyone[first : first + BATCH])
    return {text: found[member] for text, member in members.items()}


def daily(body, before=""):
    """An app whose daily job has that body."""
    head = 'relay = node.output(26, "a", max_on_s=900)\nrun_s = node.setting("run_s", 600)\n'
    lines = "".join(f"    {line}\n" for line in body.split("\n"))
    return f'{head}{before}\n@node.schedule("a", at="06:00")\nasync def water(run):\n{lines}'
