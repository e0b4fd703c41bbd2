"""The user's pages of the manual, which the installed package carries too (packaging.py)."""

import posixpath
import re

from host_tools.folders import FIRMWARE

# Name -> path in the repository, in the order in which a newcomer needs them
PAGES = {
    "readme": "README.md",
    "install": "host_tools/INSTALL.md",
    "desk": "host_tools/DESK.md",
    "setup": "boards/SETUP.md",
    "apps": "firmware/PROGRAMS.md",
    "greenhouse": "boards/GREENHOUSE.md",
    "boards": "boards/README.md",
    "memory": "boards/MEMORY.md",
    "updates": "boards/UPDATES.md",
    "troubleshooting": "boards/TROUBLESHOOTING.md",
    "raftctl": "host_tools/README.md",
    "configuration": "host_tools/CONFIGURATION.md",
    "limits": "firmware/LIMITS.md",
    "events": "firmware/EVENTS.md",
    "client-boards": "firmware/CLIENTS.md",
    "links": "firmware/LINKS.md",
    "members": "host_tools/MEMBERS.md",
    "computers": "host_tools/COMPUTERS.md",
    "keys": "host_tools/KEYS.md",
    "backup": "host_tools/BACKUP.md",
    "scripts": "host_tools/SCRIPTS.md",
    "python": "host_tools/CLIENT.md",
    "home-assistant": "host_tools/HOME_ASSISTANT.md",
    "view": "host_tools/VIEW.md",
    "windows": "host_tools/WINDOWS.md",
    "security": "firmware/SECURITY.md",
    "firmware": "firmware/README.md",
    "esp32": "firmware/ESP32.md",
    "storage": "firmware/STORAGE.md",
}
LINK = re.compile(r"(!?)\[([^\]]*)\]\(([^)#\s]*)[^)\s]*\)")


def title(name: str) -> str:
    return _source(name).partition("\n")[0].lstrip("# ")


def text(name: str) -> str:
    """That page without pictures. A link to another page becomes the command that shows it."""
    names = {path: other for other, path in PAGES.items()}

    def replaced(link: re.Match[str]) -> str:
        is_picture, words, target = link.groups()
        other = names.get(posixpath.normpath(posixpath.join(PAGES[name], "..", target)))
        if is_picture:
            return ""
        return f"{words} (raftctl manual {other})" if other else words

    return LINK.sub(replaced, _source(name))


def _source(name: str) -> str:
    return (FIRMWARE.parent / PAGES[name]).read_text(encoding="utf-8")
