"""The section `[clock]` that `raftctl init` writes."""

import re
import warnings

from host_tools.config import timezones
from host_tools.config.model import ESPNOW, SNTP_PORT, TIME_SERVER, Clock, Cluster

SECTION = re.compile(r"^\[clock\].*\n(?:(?!\s*\[).*\n)*", re.M)


def for_cluster(described: Cluster, kept: Clock) -> Clock:
    """kept: what the file has already. Only boards with a network get a server."""
    name, server = kept.timezone or local_zone(), kept.server
    if described.has_boards and described.link != ESPNOW and not kept.has_no_server:
        server = server or (TIME_SERVER, SNTP_PORT)
    return Clock(name, kept.zone, server, kept.has_no_server)


def local_zone() -> str:
    """This computer's time zone. Empty if that is unknown, or has no rule that a board can keep."""
    import tzlocal  # Only a new file needs it.

    try:
        with warnings.catch_warnings(action="ignore"):
            name = tzlocal.get_localzone_name() or ""
        timezones.rule(name)
    except (LookupError, OSError, ValueError):
        return ""
    return name


def with_last_section(text: str) -> str:
    """The owner may paste a `[clock]` below that of `init`, which then becomes a comment."""
    found = [*SECTION.finditer(text + "\n")]
    if len(found) != 2:
        return text
    start, end = found[0].span()
    return text[:start] + re.sub(r"^(?=[^#\r\n])", "# ", text[start:end], flags=re.M) + text[end:]
