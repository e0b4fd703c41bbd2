"""The starter's project, and one-line edits of its app."""

from pathlib import Path

from host_tools import starter
from host_tools.config import boards
from tests.boards import deployed

# An indented line goes to the end of the job, and any other before `node.run()`.
SMALL_EDITS = (
    "    relay.off()",
    '    print("run", run.number, "resumed after", run.done_s)',
    '    if run_s.value < 2: run.skip("too short")',
    '    node.events("watered", seconds=run_s.value)',
    "    await run.sleep(5)",
    "litres_per_s = 0.2",
    "def litres(seconds): return seconds / 5",
    'enabled = node.setting("enabled", True)',
    "import machine; machine.Pin(4, machine.Pin.OUT).off()",
)
NEW_PART = '    await node.counter("runs").add()'


def project(folder: Path, kind: str, line: str = "") -> Path:
    """Write the starter for three boards of that kind, with that line. Returns cluster.toml."""
    free = boards.load(kind).spec.free_outputs()
    pins = [4] if 4 in free else free
    described = deployed.cluster(folder, 3, starter.write(folder, pins), kind_name=kind)
    described.path.write_text(described.to_toml(described.app))
    app = folder / starter.FILES[0]
    app.write_text(app.read_text().replace("\nnode.run()", f"{line}\nnode.run()"))
    return described.path
