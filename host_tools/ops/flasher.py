"""Flashes boards with the kind, the image and the options that `up` would choose for them."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from host_tools.config import boards
from host_tools.config.boards import Board
from host_tools.config.cluster import Cluster, Member
from host_tools.device import downloads, flashing, heaps
from host_tools.device.detect import Asked
from host_tools.device.flashing import Attached, Flashed, FlashError, Report
from host_tools.ops import board_setup
from host_tools.ops.deploy.cable import install


@dataclass(frozen=True)
class Flasher:
    """The options of `raftctl flash`. Those that the user has left out come from cluster.toml."""

    described: Cluster | None
    kind: Board | None
    firmwares: Sequence[Path]
    release: bool | None
    wipe: bool
    baud: int

    @property
    def members(self) -> dict[str, Member]:
        """The boards of cluster.toml, by MAC."""
        everyone = self.described.everyone.values() if self.described else ()
        return {member.mac: member for member in everyone if member.mac}

    def flash(self, port: str, report: Report, claim: bool, mac: str = "") -> Flashed:
        """For the arguments and errors, see `flashing.flash`."""
        return flashing.flash(
            port,
            self.firmwares[0] if len(self.firmwares) == 1 else self._image_for,
            self.kind or self._listed_kind,
            self.wipe,
            self.baud,
            report,
            claim,
            mac,
            self._releases,
        )

    def flash_unless_running(self, board: Asked, report: Report) -> Flashed:
        """Flash one of several boards. Resetting running nodes together would stop their cluster.

        Raises PortError, FlashError.
        """
        if board.refusal:
            raise FlashError(board.refusal)
        if not board.takes_part:
            return self.flash(board.port, report, claim=True, mac=board.mac)
        if kind := self.kind or self._listed_kind(board):
            image = self._image(self._variants(board))
            wanted = install.mark(flashing.application(image, kind, self._releases(board)))
            if board.deployed.endswith(f".{wanted}"):
                return Flashed(kind.name, board.mac, (), False, False, bool(board.is_released))
        raise FlashError(
            f"{board.port} was left as it is, because node {board.node} runs there: `raftctl up` "
            f"flashes running nodes in turn, and `raftctl flash --port {board.port}` this one"
        )

    def _listed_kind(self, board: Asked | Attached) -> Board | None:
        if not self.described or board.mac not in self.members:
            return None
        return boards.load(self.members[board.mac].board, project=self.described.folder)

    def _releases(self, board: Asked | Attached) -> bool:
        """Only cluster.toml can tell that the board's app does without Bluetooth."""
        if self.release is None and self.described and (kind := self._listed_kind(board)):
            return board_setup.wants_release(self.described, self.members[board.mac], kind)
        return bool(self.release)

    def _variants(self, board: Asked | Attached) -> list[Board]:
        """The kind that decides the image, if known. A node keeps the variant for its PSRAM."""
        if self.kind:
            return [self.kind]
        if self.described and board.mac in self.members:
            return [heaps.kind_of(self.described, self.members[board.mac])]
        return []

    def _image_for(self, board: Attached) -> Path:
        kinds = flashing.kinds_for(board, boards.with_chip(board.chip, Path()))
        if not (kinds := self._variants(board) or kinds):
            raise FlashError(
                f"no kind of board has an {board.chip}: see `raftctl manual configuration`"
            )
        return self._image(kinds)

    def _image(self, kinds: Sequence[Board]) -> Path:
        """The file for the first of these kinds that has one. Raises FlashError."""
        for kind in kinds:
            if file := downloads.fitting(kind, self.firmwares):
                return file
        raise FlashError(
            f"no MicroPython image for an {kinds[0].chip} was downloaded: get it with "
            f"`raftctl firmware {kinds[0].name}`, or give a file with --firmware"
        )
