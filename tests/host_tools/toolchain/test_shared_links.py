"""Similar apps share a link, and that costs none of them capacity."""

from pathlib import Path

import pytest

from host_tools import starter
from host_tools.config import boards
from host_tools.config.target import PAGE_KEY
from host_tools.folders import FIRMWARE
from host_tools.toolchain import building
from host_tools.toolchain.apps.app import compile_app
from host_tools.toolchain.firmware import (
    cache,
    features,
    linked_firmware,
    page_server,
    shared_links,
)
from host_tools.toolchain.firmware.features import Features
from tests.support.project import starter_edits

KIND = "esp32_generic"
BOARD = frozenset({*boards.load(KIND).config(), "released"})


def features_of(main: Path, has_page: bool = False) -> Features:
    app = compile_app(main, True, "xtensawin")
    app = page_server.added_to(app) if has_page else app
    return features.of(app.usage, app.firmware, everything=False)


def edited(folder: Path, line: str = "") -> Path:
    starter_edits.project(folder, KIND, line)
    building.forget()
    return folder / starter.FILES[0]


@pytest.fixture
def links(monkeypatch):
    """The features of each link that is requested."""
    found, firmware = set(), cache.firmware
    monkeypatch.setattr(
        cache, "firmware", lambda used, board: found.add(used) or firmware(used, board)
    )
    return found


@pytest.mark.slow
def test_the_starter_with_the_page_links_once(links, tmp_path):
    building.build(edited(tmp_path).stem, BOARD | {PAGE_KEY}, tmp_path)

    assert len(links) == 1


def test_only_an_assigned_name_that_could_collide_changes_the_link(tmp_path: Path) -> None:
    plain, harmless, colliding = (
        shared_links.with_small_members(features_of(edited(tmp_path, line)))
        for line in ("", "relay.count = 0", "relay.AF_INET = 0")
    )

    assert harmless == plain and colliding.reserved == ("AF_INET",)


def test_boards_with_psram_have_one_link_for_all_shipped_apps(tmp_path: Path) -> None:
    files = [*FIRMWARE.glob("**/apps/[a-z]*.py"), edited(tmp_path, starter_edits.NEW_PART)]
    whole = shared_links.with_whole_api(Features())

    for used in (*map(features_of, files), features_of(files[-1], has_page=True)):
        assert shared_links.with_whole_api(used) == whole


@pytest.mark.slow
def test_small_edits_of_the_starter_change_only_its_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = building.build(edited(tmp_path).stem, BOARD, tmp_path).files
    monkeypatch.setattr(linked_firmware, "build", None)

    for line in starter_edits.SMALL_EDITS:
        after = building.build(edited(tmp_path, line).stem, BOARD, tmp_path).files

        assert [path for path in after if after[path] != before[path]] == ["apps/pump.mpy"]


@pytest.mark.slow
def test_a_growing_app_keeps_the_capacity_of_its_own_link(
    links: set[Features], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    main, plans = edited(tmp_path), []
    # This app names the parts but none of their small members, so the shared link adds the most.
    code = "from raft import Node\nnode = Node.from_config()\nnode.schedule('a', every_s=60)\n"
    code += "".join(f"node.{part}\n" for part in shared_links.SMALL_OF_PARTS) + "node.run()\n"
    for size in range(0, 60_000, 1_700):
        links.clear()
        main.write_text(f"{code}print({'.' * size!r})\n")
        building.forget()
        shared = building.build(main.stem, BOARD, tmp_path).memory
        assert len(links) == 1
        building.forget()
        with monkeypatch.context() as patch:
            patch.setattr(shared_links, "with_small_members", lambda used: used)
            own = building.build(main.stem, BOARD, tmp_path).memory
        plans.append(own)

        assert (shared.room_kb, shared.missing) == (own.room_kb, own.missing)
        assert shared.node - own.node <= 512

    assert not plans[0].missing and plans[-1].missing
