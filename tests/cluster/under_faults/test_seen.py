"""Simulated runs as pages."""

from pathlib import Path

import pytest

from tests.cluster import seen, simulator
from tests.cluster.mutants.named import parts_of
from tests.cluster.script import parsed
from tests.cluster.scripted import replay

SCRIPT = Path(__file__).parents[1] / "scripts/earlier_term_committed_by_counting.txt"


def test_a_run_goes_on_as_if_nobody_looked() -> None:
    def fate(look: bool) -> tuple[int, int, int]:
        kind = simulator.World

        def made(*how: object) -> simulator.World:
            world = kind(*how)  # type: ignore[arg-type]
            if look:
                seen.Seen(world)
            return world

        world = simulator.run(3, 2000, kind=made)  # type: ignore[arg-type]
        return world.steps, world.now, len(world.watch.committed)

    assert fate(True) == fate(False)


def test_a_failure_is_a_page_that_ends_with_what_went_wrong(tmp_path: Path) -> None:
    script = parsed(SCRIPT.read_text())
    file = tmp_path / "failure.html"

    with pytest.raises(Exception, match="earlier term"), seen.seen(file, "failure") as look:
        replay(script, parts_of(script.head["mistake"]), look=look)

    assert "importmap" in file.read_text()
