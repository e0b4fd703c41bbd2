"""Files as people's tools save them: what can mean one thing is read, and all else is explained."""

import codecs
import re
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from host_tools.config import boards, cluster, secrets_file, tomlfile
from host_tools.config.cluster import Member
from host_tools.config.edit import add_node, remove_node, set_founders
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.config.tomlfile import FileError
from host_tools.toolchain.apps.app import compile_app
from host_tools.toolchain.errors import BuildError
from tests.support.processes.clusters import KEYS

BOARD, TABLE = boards.BOARD_FILE, boards.PARTITIONS_FILE
NAME = "K\u00fcche"
CLUSTER = f"""\
[cluster]
name = "{NAME}"

[[node]]
id = 1 # the {NAME}
host = "127.0.0.1"
port = 7101
client_port = 7201
"""
SECRETS = f"""\
[cluster]
keys = ["{KEYS[0]}"]

[wifi]
ssid = "{NAME}"
password = "12345678"
"""
MARKED = {
    "utf-8": codecs.BOM_UTF8,
    "utf-16-le": codecs.BOM_UTF16_LE,
    "utf-16-be": codecs.BOM_UTF16_BE,
    "utf-32-le": codecs.BOM_UTF32_LE,
}
READERS: dict[str, Callable[[Path], Any]] = {
    cluster.DEFAULT_FILE: cluster.load,
    secrets_file.FILE: secrets_file.load,
    BOARD: lambda file: boards.load(file.parent.name, file.parent.parent),
    TABLE: lambda file: boards.load(file.parent.name, file.parent.parent),
}


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """With all files that users edit; those of a board have a character beyond ASCII, too."""
    folder = tmp_path / "mine"
    shutil.copytree(boards.BOARDS / "esp32_generic", folder)
    for name in (BOARD, TABLE):
        text = (folder / name).read_text(encoding="utf-8")
        (folder / name).write_text(f"{text}# {NAME}\n", encoding="utf-8")
    (folder / cluster.DEFAULT_FILE).write_text(CLUSTER, encoding="utf-8")
    (folder / secrets_file.FILE).touch(0o600)
    (folder / secrets_file.FILE).write_text(SECRETS, encoding="utf-8")
    return folder


def saved_as(file: Path, encoding: str, mark: bytes = b"") -> None:
    """As under Windows, with its line ends."""
    text = file.read_text(encoding="utf-8").replace("\n", "\r\n")
    file.write_bytes(mark + text.encode(encoding))


@pytest.mark.parametrize("name", READERS)
@pytest.mark.parametrize("encoding", MARKED)
@pytest.mark.parametrize("has_mark", [True, False])
def test_unicode_is_read(folder: Path, name: str, encoding: str, has_mark: bool) -> None:
    file = folder / name
    meant = READERS[name](file)

    saved_as(file, encoding, MARKED[encoding] * has_mark)

    assert READERS[name](file) == meant


@pytest.mark.parametrize("name", READERS)
@pytest.mark.parametrize("encoding", ["cp1252", "cp850"])
def test_a_code_page_is_to_be_saved_as_utf_8(folder: Path, name: str, encoding: str) -> None:
    file = folder / name
    line = next(i for i, s in enumerate(file.read_text().split("\n"), 1) if NAME in s)
    saved_as(file, encoding)

    with pytest.raises(FileError, match="save the file as UTF-8") as error:
        READERS[name](file)

    assert f"{name}: line {line}: " in str(error.value)
    assert "\n" not in str(error.value)


def test_utf_16_that_was_appended_to_utf_8_is_refused(folder: Path) -> None:
    file = folder / cluster.DEFAULT_FILE
    file.write_bytes(CLUSTER.encode() + "[clock]\r\n".encode("utf-16-le"))

    with pytest.raises(FileError, match="line 9: this is not UTF-8"):
        cluster.load(file)


@pytest.mark.parametrize("encoding", MARKED)
def test_a_file_that_a_command_changes_goes_on_to_work(folder: Path, encoding: str) -> None:
    file, secrets = folder / cluster.DEFAULT_FILE, folder / secrets_file.FILE
    saved_as(file, encoding, MARKED[encoding])
    saved_as(secrets, encoding, MARKED[encoding])

    set_founders(file, [1])
    add_node(file, Member(2, "127.0.0.1", 7102, 7202))
    add_node(file, Member(3, "127.0.0.1", 7103, 7203))
    remove_node(file, 2)
    secrets_file.save(secrets, Secrets(wifi=Wifi("other", "")))

    assert (cluster.load(file).name, list(cluster.load(file).nodes)) == (NAME, [1, 3])
    assert f"# the {NAME}" in file.read_text(encoding="utf-8")
    assert secrets_file.load(secrets) == Secrets(KEYS, Wifi("other", ""))


def test_a_partition_table_may_come_from_a_spreadsheet(folder: Path) -> None:
    file = folder / TABLE
    meant = boards.load("mine", folder.parent).partitions
    text = file.read_text()
    for changed in (
        text.replace(",", ";"),
        text.replace(",", "\t"),
        text.replace("0x9000", '"0x9000"').replace("\n", ",,\n"),
        re.sub(r"([^,\n]+)", r'"\1"', text),
    ):
        file.write_text(changed)

        assert boards.load("mine", folder.parent).partitions == meant


def test_a_program_for_boards_is_read_as_it_was_saved(tmp_path: Path) -> None:
    file = tmp_path / "apps" / "mine.py"
    file.parent.mkdir()
    file.write_text(f"print('{NAME}')\n", encoding="utf-8")
    meant = compile_app(file, False, "").files
    text = file.read_text(encoding="utf-8")

    for encoding, mark in MARKED.items():
        file.write_bytes(mark + text.encode(encoding))
        assert compile_app(file, False, "").files == meant

    for wrong, said in ((text.encode("cp1252"), "save the file as UTF-8"), (b"1 +", "line 1")):
        file.write_bytes(wrong)
        with pytest.raises(BuildError, match=said):
            compile_app(file, False, "")

    file.write_bytes(text.rstrip().encode() + f" # {NAME}\r\n".encode("cp1252"))
    assert compile_app(file, False, "").files == meant  # MicroPython doesn't read comments


@pytest.mark.parametrize(
    ("written", "cause"),
    [
        (r'"pass\new\test1"', r"\[wifi\]: password .* use single quotes"),
        (r'"a\bcdefgh"', r"\[wifi\]: password .* use single quotes"),
        (r'"C:\Users\me"', "Invalid hex value .*line 6"),
        (r'"pass\word"', "Unescaped .*line 6"),
        ("\u201c12345678\u201d", "Invalid value .*line 6, column 12.*straight quotes"),
        ("\u00a0'12345678'", "Invalid value .*line 6, column 12.*straight quotes"),
        ('"12345678",', "Expected newline .*line 6, column 22"),
        ('"12345678"\npassword = "12345678"', "Cannot overwrite a value .*line 7"),
    ],
)
def test_what_a_file_can_not_mean_is_told_with_its_line_or_key_and_without_the_password(
    folder: Path, written: str, cause: str
) -> None:
    file = folder / secrets_file.FILE
    file.write_text(SECRETS.replace('"12345678"', written), encoding="utf-8")

    with pytest.raises(FileError, match=cause) as error:
        secrets_file.load(file)

    assert "pass" not in str(error.value).replace("password", "") and "1234" not in str(error.value)


@pytest.mark.parametrize("written", [r"'pass\new\test1'", r'"pass\\new\\test1"'])
def test_a_backslash_that_is_meant_is_one(folder: Path, written: str) -> None:
    file = folder / secrets_file.FILE
    file.write_text(SECRETS.replace('"12345678"', written), encoding="utf-8")

    assert secrets_file.load(file).wifi == Wifi(NAME, r"pass\new\test1")


def test_an_error_names_its_section_and_key(tmp_path: Path) -> None:
    file = tmp_path / cluster.DEFAULT_FILE
    second = CLUSTER[CLUSTER.index("[[node]]") :].replace("id = 1", "id = 2")
    good = CLUSTER + second.replace("710", "711").replace("720", "721")
    for old, new, where in (
        ('name = "', 'nmae = "', "cluster.toml: [cluster]: nmae is not known"),
        ("[cluster]", "[clustre]", "cluster.toml: the file: clustre is not known"),
        ("port = 7111", "port = 0", "cluster.toml: [[node]] number 2: port is 0"),
        ("port = 7111\n", "", "cluster.toml: [[node]] number 2: port is missing"),
        (
            "[cluster]",
            'cluster = {name = "x", lease = 1}\n[dead]',
            "cluster.toml: [cluster]: lease",
        ),
    ):
        file.write_text(good.replace(old, new), encoding="utf-8")

        with pytest.raises(FileError) as error:
            cluster.load(file)

        assert where in str(error.value)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("# " + "x" * tomlfile.MAX_BYTES, "more than 512 KB"),
        ("a = " + "[" * 100_000, "more than 16 deep"),
        ("a = " + "[" * 18 + "]" * 18, "more than 16 deep"),
        ("a." * 200_000 + "a = 1", "more than 16 deep"),
        ("[" + "a." * 200_000 + "a]", "more than 16 deep"),
        ("a = " + "1" * 100_000, "not valid TOML"),
    ],
    ids=["large", "endless arrays", "deep arrays", "a long key", "a long title", "a long number"],
)
def test_a_file_beyond_the_bounds_is_refused_in_one_line(tmp_path, text, why):
    file = tmp_path / "cluster.toml"
    file.write_text(text)

    with pytest.raises(cluster.ClusterFileError, match=why) as caught:
        cluster.load(file)

    assert "\n" not in str(caught.value)


def test_a_file_without_an_end_is_refused():
    with pytest.raises(cluster.ClusterFileError, match="more than 512 KB"):
        cluster.load(Path("/dev/zero"))
