"""secrets.toml: nobody else reads it, and nothing of it is told."""

import os
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import secrets_file
from host_tools.config.secrets_file import CLUSTER, WIFI, Issued, Secrets, SecretsError, Wifi

PASSWORD = 'quoted " and \\ \u00fc \U0001f3e0 \x7f'
KEY, OTHER = "0f" * 32, "5a" * 32
ALL = Secrets((KEY, OTHER), Wifi("home", "12345678"), Issued(7, 8, "read", "1e" * 32))


def test_what_is_saved_is_read_again_and_for_its_owner_alone(tmp_path: Path) -> None:
    file = tmp_path / secrets_file.FILE
    file.write_text("")
    file.chmod(0o666)
    secrets = Secrets((KEY,), Wifi("home", PASSWORD), Issued(0xFFFF, 1, "admin", OTHER))

    secrets_file.save(file, secrets)

    assert file.stat().st_mode & 0o777 == 0o600
    assert secrets_file.load(file) == secrets
    for told in (PASSWORD, KEY, OTHER):
        assert told not in repr(secrets_file.load(file))


def test_what_is_saved_takes_nothing_else_away(tmp_path: Path) -> None:
    file = tmp_path / secrets_file.FILE
    secrets_file.save(file, Secrets(wifi=Wifi("home", PASSWORD)))
    file.write_text("# mine\n" + file.read_text())

    secrets_file.save(file, Secrets((KEY, OTHER)))
    secrets_file.save(file, Secrets(wifi=Wifi("other", "")))
    secrets_file.save(file, Secrets((OTHER,)))

    assert secrets_file.load(file) == Secrets((OTHER,), Wifi("other", ""))
    assert file.read_text().startswith("# mine\n")


def test_a_file_that_can_not_be_read_is_not_overwritten(tmp_path: Path) -> None:
    file = tmp_path / secrets_file.FILE
    file.write_text(f"[cluster\nkeys = {KEY}")

    with pytest.raises(SecretsError, match="not valid TOML") as error:
        secrets_file.save(file, Secrets((OTHER,)))

    assert KEY in file.read_text() and KEY[:8] not in str(error.value)


def test_why_nothing_can_be_saved_is_told_in_a_line(tmp_path: Path) -> None:
    file = tmp_path / "nowhere" / secrets_file.FILE

    with pytest.raises(SecretsError, match=f"^{file} can't be written: No such file or directory$"):
        secrets_file.save(file, Secrets((KEY,)))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("[wifi]", "[wlan]", "wlan is not known here"),
        ('ssid = "home"', "", "ssid is missing: give a string"),
        ('"home"', f'"{"x" * 33}"', "ssid must have 1 to 32 bytes"),
        ('"12345678"', '"1234567"', "password must have 8 to 63 characters, or none"),
        ('"12345678"', "12345678", "password must be a string"),
        ('password = "12345678"', "key = 1", "key is not known here"),
        (f', "{OTHER}"', f', "{OTHER}", "{"77" * 32}"', "keys must be a list of 1 to 2"),
        (f'["{KEY}", "{OTHER}"]', "[]", "keys must be a list of 1 to 2"),
        (f'["{KEY}", "{OTHER}"]', f'"{KEY}"', "keys must be a list of 1 to 2"),
        (OTHER, KEY, "must be 64 hexadecimal digits .* and differ"),
        (OTHER, OTHER[1:], r"must be 64 hexadecimal digits \(0-9, a-f\)"),
        (f'"{OTHER}"', "12", r"must be 64 hexadecimal digits \(0-9, a-f\)"),
        (OTHER, OTHER.upper(), r"must be 64 hexadecimal digits \(0-9, a-f\)"),
        ('role = "read"', 'role = "king"', "role is king, and must be one of read, write, admin"),
        ("number = 8", "number = 65536", "must be a number from 0 to 65535"),
        ("1e1e", "1e", r"\[credential\]: key must be 64 hexadecimal digits"),
    ],
)
def test_errors_name_the_remedy_and_never_the_secret(
    tmp_path: Path, old: str, new: str, message: str
) -> None:
    file = tmp_path / secrets_file.FILE
    secrets_file.save(file, ALL)
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new, 1))

    with pytest.raises(SecretsError, match=message) as error:
        secrets_file.load(file)

    for told in ("1234567", KEY[:8], OTHER[:8], OTHER[:8].upper(), "1e1e1e"):
        assert told not in str(error.value)


def test_a_file_that_others_can_read_is_refused(tmp_path: Path) -> None:
    file = tmp_path / secrets_file.FILE
    secrets_file.save(file, Secrets(wifi=Wifi("home", "")))
    os.chmod(file, 0o640)

    with pytest.raises(SecretsError, match=f"chmod 600 {file}"):
        secrets_file.load(file)


def test_without_the_file_it_is_told_where_it_comes_from(tmp_path: Path) -> None:
    with pytest.raises(SecretsError, match=r"raftctl init.*raftctl key new"):
        secrets_file.load(tmp_path / secrets_file.FILE)


def test_what_is_needed_and_missing_is_told_with_its_remedy(tmp_path: Path) -> None:
    file = tmp_path / secrets_file.FILE
    secrets_file.save(file, Secrets(wifi=ALL.wifi))
    with pytest.raises(
        SecretsError, match="no key of the cluster: create one with `raftctl key new`"
    ):
        secrets_file.load(file, CLUSTER, WIFI)

    file.unlink()
    secrets_file.save(file, Secrets((KEY,)))
    with pytest.raises(SecretsError, match=r"no Wi-Fi for the boards: add a section \[wifi\]"):
        secrets_file.load(file, CLUSTER, WIFI)

    file.unlink()
    secrets_file.save(file, Secrets(credential=ALL.credential))
    with pytest.raises(SecretsError, match="a client's credential, and this needs the cluster's"):
        secrets_file.load(file, CLUSTER)


@pytest.mark.parametrize(
    ("ssid", "password"),
    [
        ("x" * 32, "0123456789abcdef" * 4),
        ("\U0001f3e0" * 8, "0123456789ABCDEF" * 4),
        ("\u00fc" * 16, "12345678"),
        ("  'our' \"home\" \\n # = [x] \x01 ", "~" * 63),
        ("hidden", ""),
    ],
)
def test_whatever_an_access_point_takes_is_taken(tmp_path: Path, ssid: str, password: str) -> None:
    file = tmp_path / secrets_file.FILE

    secrets_file.save(file, Secrets(wifi=Wifi(ssid, password)))

    assert secrets_file.load(file).wifi == Wifi(ssid, password)


@pytest.mark.parametrize("password", ["x" * 64, "0" * 65, "12345678\n", "1234\t5678"])
def test_what_none_takes_is_told_when_it_is_given(password: str) -> None:
    assert secrets_file.wrong_password(password)


def test_where_files_have_no_permissions_they_are_not_asked_for(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As on a Windows drive under WSL: whatever is done, everybody may do everything."""
    cluster = tmp_path / "cluster.toml"
    real = os.stat

    def stat(*args: Any, **more: Any) -> os.stat_result:
        found = real(*args, **more)
        return os.stat_result((found.st_mode | 0o777, *found[1:]), {"st_mtime_ns": 0})

    monkeypatch.setattr(os, "stat", stat)

    made = CliRunner().invoke(main, ["init", "--desk", "--cluster", str(cluster)])

    assert made.exit_code == 0
    assert made.stderr.count("\n") == 1
    assert "keeps no permissions" in made.stderr and "can read secrets.toml" in made.stderr
    assert len(secrets_file.load(tmp_path / secrets_file.FILE, CLUSTER).keys) == 1
    told = CliRunner().invoke(
        main, ["credential", "x", "--role", "read", "--cluster", str(cluster)]
    )
    assert told.exit_code == 0 and "keeps no permissions" in told.stderr
    assert sorted(tmp_path.iterdir()) == [
        tmp_path / ".gitignore",
        cluster, tmp_path / "credentials", tmp_path / secrets_file.FILE,
    ]  # fmt: skip
