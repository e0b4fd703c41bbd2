"""Asks for the Wi-Fi network that the boards join."""

import os

import click

from host_tools.cli.options import NOT_POSSIBLE, Failure
from host_tools.config import secrets_file
from host_tools.config.secrets_file import Wifi
from host_tools.terminal import is_somebody_there

PASSWORD_VARIABLE = "RAFTCTL_WIFI_PASSWORD"


def ask(ssid: str | None) -> Wifi:
    """Raises Failure where nobody can be asked."""
    password = os.environ.get(PASSWORD_VARIABLE)
    if not is_somebody_there() and (ssid is None or password is None):
        raise Failure(
            f"the boards' Wi-Fi isn't known: pass --ssid, and set {PASSWORD_VARIABLE}", NOT_POSSIBLE
        )
    if ssid is None:
        ssid = click.prompt("Wi-Fi name (2.4 GHz)", value_proc=_checked_ssid)
    if password is None:
        password = click.prompt(
            "Its password (none: Enter)", default="", show_default=False, hide_input=True,
            value_proc=_checked_password,
        )  # fmt: skip
    return Wifi(_checked_ssid(ssid), _checked_password(password))


def _checked_ssid(ssid: str) -> str:
    problem = secrets_file.wrong_ssid(ssid)
    if problem:
        raise click.BadParameter(f"the name {problem}")
    return ssid


def _checked_password(password: str) -> str:
    problem = secrets_file.wrong_password(password)
    if problem:
        raise click.BadParameter(f"the password {problem}")
    return password
