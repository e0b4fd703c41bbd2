"""Finds signs that an app uses TLS, which a node without PSRAM has no memory for."""

import re
from collections.abc import Iterator, Mapping

from host_tools.toolchain.apps import usage
from host_tools.toolchain.apps.app_folder import APPS
from host_tools.toolchain.apps.usage import Need
from host_tools.toolchain.mpy.bytecode import Module

MODULES = ("ssl", "tls", "ussl")
# At the start of a string only: a link in a web page is fetched by the browser.
ADDRESS = re.compile(r"(?:https|mqtts|wss)://")


def in_module(module: Module) -> Iterator[str]:
    """Each sign in a compiled module of the app, as a phrase that names its file.

    Libraries such as `umqtt` and `requests` mention TLS but need it only on request. So in
    packages and in lib/, only an unconditional import or a complete address counts.
    """
    file = str(module.names[0])
    is_library = "/" in file.removeprefix(f"{APPS}/")
    used = usage.of(module)
    for found in used.imports:
        is_tls = found.module in MODULES and not found.level
        if is_tls and (found.need == Need.CERTAIN or not is_library):
            yield f"{file} imports {found.module}"
    for text in sorted(used.texts):
        match = ADDRESS.match(text)
        if match and (text[match.end() :][:1].isalnum() or not is_library):
            yield f"{file} names an address with {match[0]}"


def in_settings(settings: Mapping[str, object]) -> Iterator[str]:
    """The same for an app's settings. Addresses aren't repeated, since they may hold a token."""
    for name, value in settings.items():
        if scheme := _scheme(value):
            yield f"the app's setting `{name}` names an address with {scheme}"


def _scheme(value: object) -> str:
    if isinstance(value, dict | list):
        inner = value.values() if isinstance(value, dict) else value
        return next(filter(None, map(_scheme, inner)), "")
    match = ADDRESS.match(value) if isinstance(value, str) else None
    return match[0] if match else ""
