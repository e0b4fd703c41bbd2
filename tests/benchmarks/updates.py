"""What a new version over the network takes: three deployed boards, in virtual time."""

import tempfile
from pathlib import Path

from host_tools.ops import ota
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.network.transfer import Transfer
from host_tools.raftlib import FIRMWARE
from host_tools.toolchain import archive
from host_tools.toolchain.firmware.linked_firmware import MAIN
from tests.boards import callers, deployed
from tests.boards.deployed import settings_of
from tests.boards.greenhouse import Greenhouse

APP = "leader_led"


def measure() -> dict[str, float]:
    """Of one board: seconds and bytes for another app, an edited line of it, another setting, and
    the same as its tenth update; and bytes of its heap that are in use only meanwhile."""
    figures: dict[str, float] = {}
    with tempfile.TemporaryDirectory(prefix="raft-updates-") as folder:
        house = Greenhouse(Path(folder), 3, {}, is_measured=True)
        try:
            house.change(app=settings_of(APP))
            figures |= _update(house, "app")
            _edit(Path(folder))
            figures |= _update(house, "line")
            house.change(app={**settings_of(APP), "pin": 5})
            figures |= _update(house, "setting")
            for pin in range(13, 19):  # Pins 6 to 11 are the flash's, and would fail the app.
                house.change(app={**settings_of(APP), "pin": pin})
                _update(house, "setting")
            house.change(app={**settings_of(APP), "pin": 12})
            figures |= _update(house, "tenth")
        finally:
            house.end()
            callers.give_back()
    return figures


def _edit(folder: Path) -> None:
    """Let the app of that folder light the LED where the node doesn't lead."""
    source = (FIRMWARE / "apps" / f"{APP}.py").read_text(encoding="utf-8")
    own = folder / "apps" / f"{APP}.py"
    own.parent.mkdir()
    own.write_text(source.replace("value(is_leader)", "value(not is_leader)"), encoding="utf-8")


def _update(house: Greenhouse, name: str) -> dict[str, float]:
    """Give the first board what is deployed now."""
    clock, board = house.world.timeline, house.boards[0]
    seconds, sent, heap = [], [], [board.memory.lives]

    def bring() -> None:
        config = deployed.config(house.described, 1)
        reached = ota.reach(house.described, [1])[1]
        mark, files = plan.contents(config, reached.micropython, "", house.described)
        del files[MAIN]
        began = clock.now
        with ota.Updater(reached.described) as asks:
            transfer = Transfer(
                asks, 1, files, archive.members(deployed.build(house.described, 1).files)
            )
            transfer.facts()
            transfer.bring(lambda share: None)
            heap.append(board.memory.lives)
            switched = transfer.switch(mark)
        seconds.append((clock.now - began) / 1000)
        sent.append(transfer.bytes)
        network.await_trial(reached.places, 1, mark, switched)

    house.do(bring)
    return {
        f"updates.{name}_s": seconds[0],
        f"updates.{name}_bytes": sent[0],
        f"updates.{name}_heap_bytes": heap[1] - heap[0],
    }
