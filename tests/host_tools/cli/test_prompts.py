"""What `raftctl init` asks about a board whose PSRAM it can't see."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from host_tools.cli import prompts


@pytest.mark.parametrize(
    ("chip", "typed", "kind"),
    [
        ("esp32", "\n", "esp32_generic"),
        ("esp32", "y\n", "esp32_psram"),
        ("esp32s3", "y\nesp32s3_psram_octal\n", "esp32s3_psram_octal"),
    ],
)
def test_it_asks_whether_the_board_has_psram_and_says_how_to_tell(
    chip: str, typed: str, kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prompts, "is_somebody_there", lambda: True)
    board = SimpleNamespace(port="/dev/ttyUSB0", mac="24:0a:c4:00:00:01", chip=chip, psram=())

    with CliRunner().isolation(input=typed) as (out, *_):
        chosen = prompts.kind_of(board, None, tmp_path)
        shown = out.getvalue().decode()

    assert chosen.name == kind
    assert "WROVER" in shown and "Does /dev/ttyUSB0 (24:0a:c4:00:00:01) have PSRAM?" in shown
