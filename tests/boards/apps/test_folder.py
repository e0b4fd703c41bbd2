"""What of an app's folder goes onto a board, what the app imports, and what it is warned of."""

import re

import pytest

from host_tools.toolchain.apps import app_folder, libraries
from host_tools.toolchain.apps.app import compile_app
from host_tools.toolchain.apps.usage import Need
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.mpy import compiler
from tests.boards.apps import running

VIPER = "@micropython.viper\ndef fill(pixels: ptr8):\n    pixels[0] = 1\n"
OTHER_APP = "from raft import Node\nNode.from_config().run()\n"


@pytest.fixture
def compiled(tmp_path):
    """Called with a program as in corpus.py, and more files as bytes."""

    def compile_it(program, more=None, machine_code="xtensawin"):
        apps = running.write(tmp_path, program)
        for path, data in (more or {}).items():
            (apps / path).parent.mkdir(parents=True, exist_ok=True)
            (apps / path).write_bytes(data)
        return compile_app(apps / "mine.py", False, machine_code)

    return compile_it


@pytest.mark.parametrize(
    "program",
    [
        "import machine, network, neopixel, dht, utime, uasyncio.core\nfrom umqtt.simple import Q",
        "import raft.members\nfrom raft import Node\nfrom raft.lock import LockLost",
        "try:\n    import absent\nexcept ImportError:\n    absent = None",
        "try:\n    import absent\nexcept (ValueError, ImportError) as e:\n    pass",
        "try:\n    if 1:\n        from absent import a\nexcept:\n    pass",
        "def f():\n    try:\n        import absent\n    except ImportError:\n        pass",
        "try:\n    import helper\nexcept ImportError:\n    pass\n--- helper.py\nimport absent",
        "import pack\n--- pack/__init__.py\n--- pack/unused.py\nimport absent",
    ],
)
def test_what_is_there_or_not_needed_is_not_missing(compiled, program):
    app = compiled(program)

    assert not app.missing and not app.notes


@pytest.mark.parametrize(
    ("program", "absent", "need"),
    [
        ("import ssd1306", "ssd1306", Need.CERTAIN),
        ("if a:\n    pass\nfor b in c:\n    pass\nfrom ssd1306 import *", "ssd1306", Need.CERTAIN),
        ("import aioble.central", "aioble", Need.CERTAIN),
        ("from apps import helper", "apps.helper", Need.CERTAIN),
        ("from .helper import show", "apps.helper", Need.CERTAIN),
        ("from raft.nothing import show", "raft.nothing", Need.CERTAIN),
        ("import pack.absent\n--- pack/__init__.py\n", "pack.absent", Need.CERTAIN),
        ("def show():\n    from ssd1306 import SSD1306_I2C", "ssd1306", Need.POSSIBLE),
        ("try:\n    import machine\nexcept ImportError:\n    import enum", "enum", Need.POSSIBLE),
        ("import sys\nif sys.platform == 'linux':\n    import enum", "enum", Need.POSSIBLE),
        ("if TYPE_CHECKING:\n    from typing import Any", "typing", Need.POSSIBLE),
    ],
)
def test_what_is_missing_is_told_with_how_surely_it_is_needed(compiled, program, absent, need):
    assert compiled(program).missing == {absent: ("apps/mine.py", need)}


def test_all_modules_go_along_and_those_that_are_imported_count(compiled):
    app = compiled(
        "import one\nfrom pack import inner\n--- one.py\nimport two.deep\n--- lib/two/deep.py\n"
        "import four\n--- pack/__init__.py\n--- pack/inner.py\nfrom . import other\n"
        f"--- pack/other.py\n--- pack/unused.py\n--- spare.py\n--- another_app.py\n{OTHER_APP}"
    )

    loaded = "mine", "one", "lib/two/deep", "pack/__init__", "pack/inner", "pack/other"
    assert set(app.loaded) == {f"apps/{name}.mpy" for name in loaded}
    assert app.files.keys() - set(app.loaded) == {"apps/pack/unused.mpy", "apps/spare.mpy"}
    assert app.missing == {"four": ("apps/lib/two/deep.py", Need.CERTAIN)}


@pytest.mark.parametrize(
    ("program", "why"),
    [
        ("import machine\nif True print('on')", r"apps/mine.py, line 2: "),
        ("import machine\nmatch machine:\n    case 1:\n        pass", r"line 2: MicroPython can't"),
        ("import helper\n--- helper.py\n1 +", r"apps/helper.py, line 1: "),
        ("import board\n--- board.py\nLED = 2", r"rename apps/board.py"),
        ("from . import a\nif __name__ == '__main__':\n    pass\n--- a.py\n", "relative import"),
    ],
)
def test_what_can_not_run_is_refused_in_one_line(compiled, program, why):
    with pytest.raises(BuildError, match=why) as caught:
        compiled(program)

    assert "\n" not in str(caught.value)


@pytest.mark.parametrize(
    ("path", "text", "why"),
    [
        ("tool_for_a_desk.py", "match 1:\n    case 1: pass", "no import names it"),
        ("machine.py", "class Pin: pass", "gives MicroPython's own"),
        ("lib/asyncio/__init__.py", "", "gives MicroPython's own"),
        ("lib/raft/node.py", "", "gives the node's own"),
        ("boot.py", "", "rename it, and import it"),
        ("json/defaults.txt", "", "rename it"),
        ("raft-node.json", "{}", "rename it"),
        ("versions/now", "", "rename it"),
    ],
)
def test_what_would_not_be_used_or_would_harm_the_node_is_left_out_with_a_warning(
    compiled, path, text, why
):
    app = compiled(f"import machine\n--- {path}\n{text}")

    (note,) = app.notes
    assert why in note and f"apps/{path.rpartition('/')[0] or path}" in note
    assert list(app.files) == ["apps/mine.mpy"]


def test_own_modules_go_before_frozen_ones_and_may_extend_built_in_ones(compiled):
    app = compiled(
        "import requests, time, dht\n--- lib/requests/__init__.py\n--- lib/time.py\n"
        f"from utime import *\n--- dht.py\n{OTHER_APP}"
    )

    assert app.loaded == ("apps/mine.mpy", "apps/lib/requests/__init__.mpy", "apps/lib/time.mpy")
    assert len(app.files) == 3 and not app.notes


def test_an_app_that_is_called_like_a_driver_imports_the_driver(tmp_path):
    (tmp_path / "neopixel.py").write_text("import neopixel")

    app = compile_app(tmp_path / "neopixel.py", False, "")

    assert app.entry == "apps.neopixel_" and list(app.files) == ["apps/neopixel_.mpy"]


def test_clutter_and_loops_of_links_stay_behind(compiled, tmp_path):
    clutter = (
        ".git/HEAD",
        "__pycache__/a.pyc",
        "mine.py~",
        "env/pyvenv.cfg",
        "env/a.py",
        ".DS_Store",
    )
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "loop").symlink_to(tmp_path / "apps")

    app = compiled("", dict.fromkeys(clutter, b""))

    assert list(app.files) == ["apps/mine.mpy"] and not app.notes


def test_a_file_too_large_is_left_out_unless_the_app_names_it(compiled):
    files = {"photo.jpg": bytes(app_folder.MAX_BYTES + 1), "small.txt": b"x"}

    app = compiled("", files)

    assert "apps/small.txt" in app.files and "apps/photo.jpg" not in app.files
    assert "apps/photo.jpg" in app.notes[0]
    with pytest.raises(BuildError, match=re.escape("no room for apps/photo.jpg")):
        compiled("open('/photo.jpg')", files)


@pytest.mark.slow
def test_a_folder_of_countless_files_is_refused(compiled):
    with pytest.raises(BuildError, match="more than 4096 files"):
        compiled("", {f"logs/{i}": b"" for i in range(app_folder.MAX_ENTRIES)})


@pytest.mark.parametrize(("machine_code", "number"), [("xtensawin", 10), ("rv32imc", 11)])
def test_machine_code_is_that_of_the_boards_chip(compiled, machine_code, number):
    native = "@micropython.native\ndef f(a):\n    def g():\n        pass\n    return a.b\n"

    app = compiled(f"import panel\n{native}--- panel.py\n{VIPER}import later", None, machine_code)

    assert [app.files[f"apps/{name}.mpy"][2] >> 2 for name in ("mine", "panel")] == [number] * 2
    assert set(app.missing) == {"later"} and "b" in app.usage.opaque


def test_a_compiled_module_goes_along_as_it_is_with_what_it_imports(compiled):
    made = compiler.as_written("gauge.py", b"import helper")

    app = compiled("import gauge\n--- helper.py\n", {"lib/gauge.mpy": made})

    assert app.files["apps/lib/gauge.mpy"] == made and "apps/helper.mpy" in app.loaded


def test_a_compiled_module_that_the_board_can_not_load_is_refused(compiled):
    good = compiler.as_written("gauge.py", VIPER.encode(), "-march=rv32imc")
    for data, why in (
        (b"M\5" + good[2:], "isn't of the .mpy format 6"),
        (b"", "isn't of the .mpy format 6"),
        (good[:20], "is damaged"),
        (compiler.as_written("gauge.py", b"level = 1")[:-1], "is damaged"),
        (good, "machine code of another chip"),
    ):
        with pytest.raises(BuildError, match=f"apps/gauge.mpy.*{why}"):
            compiled("import gauge", {"gauge.mpy": data})


def test_zlib_is_looked_for_on_the_board_since_stock_firmware_lacks_it():
    assert "zlib" not in libraries.BUILT_IN and "deflate" in libraries.BUILT_IN


@pytest.mark.parametrize("line", ["import boot", "from boot import pins", "import apps.boot"])
def test_an_imported_boot_file_is_refused_until_it_is_renamed(compiled, tmp_path, line):
    with pytest.raises(BuildError, match=r"rename apps/boot\.py"):
        compiled(line, {"boot.py": b"pins = 1"})

    (tmp_path / "apps/boot.py").rename(tmp_path / "apps/setup.py")
    app = compiled(line.replace("boot", "setup"))

    assert "apps/setup.mpy" in app.loaded and not app.notes and not app.missing
