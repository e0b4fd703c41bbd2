"""Every format in the manual's table has an image, and a test that opens it."""

import ast
from pathlib import Path

from host_tools.folders import FIRMWARE
from raft.version import VERSION
from tests.stored.formats import FORMATS
from tests.stored.images import IMAGES, RELEASES, image_of


def formats_in_manual():
    """The released ones. A row such as "founding 1, 2" or "outputs 1, lock names 1" names two."""
    section = (FIRMWARE / "design" / "storage.md").read_text("utf-8").partition("\n## Formats\n")[2]
    lines = [line for line in section.splitlines() if "| unreleased |" not in line]
    rows = [line.split("|")[1].strip() for line in lines if line.startswith("|")]
    for row in rows[2:]:
        first, *others = row.split(", ") if row[-1].isdigit() else [row]
        yield first
        for other in others:
            yield f"{first.rpartition(' ')[0]} {other}" if other.isdigit() else other


def formats_in_tests():
    for file in Path(__file__).parent.glob("test_*.py"):
        for node in ast.walk(ast.parse(file.read_text("utf-8"))):
            if isinstance(node, ast.Call) and ast.unparse(node.func) == "opens":
                yield from map(ast.literal_eval, node.args)


def test_every_format_of_the_manual_has_an_image_and_a_test():
    assert set(formats_in_manual()) == set(FORMATS) == set(formats_in_tests())
    assert all(releases and set(releases) <= set(RELEASES) for releases in FORMATS.values())


def test_every_release_has_an_image():
    assert set(IMAGES.iterdir()) == set(map(image_of, RELEASES))
    assert RELEASES[-1] == VERSION, "freeze this release, as __init__.py says"
