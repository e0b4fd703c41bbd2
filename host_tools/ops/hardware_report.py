"""What users can tell others of their boards: how the project does there, and nothing private."""

import platform
from collections.abc import Iterator, Sequence

from host_tools.config import boards
from host_tools.config.cluster import Cluster
from host_tools.device.probe import Probed
from host_tools.ops.doctor import Finding, member_of, pairs
from host_tools.text import UNTOLD, size
from host_tools.version import NAME, version

HEAD = (
    "| kind | chip | flash | MicroPython | heap left | runs | bad ends | failures |",
    "|---|---|---|---|---|---|---|---|",
)


def report(
    examined: Sequence[Probed], described: Cluster | None, findings: Sequence[Finding]
) -> Iterator[str]:
    """Lines of Markdown. Of a board no name, address, MAC or network; of a finding no text."""
    yield from boards_and_links(examined, described)
    yield f"- findings: {len(findings)}"


def boards_and_links(examined: Sequence[Probed], described: Cluster | None) -> Iterator[str]:
    yield f"{NAME} {version()}, Python {platform.python_version()} on {platform.system()}"
    yield ""
    yield from HEAD
    for board in examined:
        asked, member = board.asked, member_of(board, described)
        project = described.folder if described else None
        kind = boards.load(member.board, project=project) if member and member.board else None
        cells = (
            kind.name if kind else UNTOLD,
            asked.chip,
            f"{kind.flash_bytes >> 20} MB" if kind else UNTOLD,
            asked.micropython or UNTOLD,
            size(board.heap) if board.heap else UNTOLD,
            board.runs,
            f"{board.restarts or board.crashes} {asked.ends.cause}".strip(),
            str(board.failures),
        )
        yield f"| {' | '.join(cells)} |"
    yield ""
    for pair in pairs(examined):
        if pair.median is not None:
            lost = f"{pair.lost} of {pair.sent} lost"
            yield f"- round trip {pair.median} ms, at most {pair.max} ms; {lost}"
