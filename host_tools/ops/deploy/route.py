"""What a deployment does with one board, whether a cable or the network leads there."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from host_tools.client.reports.status import Status
from host_tools.config import boards
from host_tools.config.secrets_file import Secrets
from host_tools.device.flashing import BAUD, Report
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.checks import output_changes
from host_tools.ops.deploy.checks.old_boards import OldBoards
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.outcome import Deployed, DeployError
from host_tools.toolchain.analysis.description import Output


@dataclass(frozen=True)
class Options:
    """What the user has asked for."""

    is_flashing: bool = False  # `up`: replace MicroPython where it differs, and use only cables.
    firmwares: Sequence[Path] = ()  # images of MicroPython, beside those that were downloaded
    baud: int = BAUD
    force: bool = False  # Deploy to boards that seem up to date, and an app that seems too large.
    at_once: bool = False  # Restart all running nodes at the same time.
    change_outputs: bool = False  # Accept an unsafe change of outputs.
    cut_runs: bool = False  # Restart a board during a long run that can't be resumed.
    is_old_key_secret: bool = False  # A new key may travel under the old one.


@dataclass(frozen=True)
class Turn:
    """What the rollout decides for one board. Its functions raise to end that board's job."""

    report: Report
    is_led: bool  # The board is up only when it has a leader.
    excused: Callable[[], Sequence[str]]  # the failures that its start ignores (regressions.py)
    wait: Callable[[Report], None]  # returns when the board may restart
    on_stopped: Callable[[], None]  # Call it if the board stops while it still has its old files.
    may_leave: Callable[[Status], bool]  # whether the board may end its trial unwatched


class Route(ABC):
    """A job goes through these methods in their order. They raise those of `job.TROUBLE`."""

    can_roll_back = False  # whether a board goes on with its old version if the new one fails

    def __init__(self, secrets: Secrets, options: Options, old_boards: OldBoards) -> None:
        self._secrets = secrets
        self._options = options
        self._old_boards = old_boards

    @abstractmethod
    def survey(self, job: Job) -> None:
        """Fill in the job's plan, and whether it runs that already. No node is disturbed."""

    def check(self, job: Job) -> None:  # noqa: B027 - A cable can check only a stopped board.
        """Refuse what the board can't run. No node is disturbed."""

    def send_ahead(self, job: Job, turn: Turn) -> bool:
        """Use the time before the board's turn. Returns whether anything was left to do."""
        return False

    def waits_by_itself(self, job: Job) -> bool:
        """Whether `prepare` and `deploy` leave the board running until `Turn.wait` has returned."""
        return False

    @abstractmethod
    def prepare(self, job: Job, report: Report) -> None:
        """Make the board able to take its files."""

    @abstractmethod
    def deploy(self, job: Job, turn: Turn) -> Deployed:
        """Give the board its files, and wait until it runs them."""

    def _config(self, job: Job) -> dict[str, Any]:
        kind = boards.load(job.member.board, project=job.cluster.folder)
        return plan.config_of(job.cluster, job.member, kind, self._secrets)

    def _guarded_outputs(self, job: Job) -> frozenset[Output]:
        """Those of the new version whose safe levels must be as before."""
        return (
            frozenset() if self._options.change_outputs else plan.outputs(job.cluster, job.member)
        )

    def _check_levels(self, job: Job, olds: Iterable[Output]) -> None:
        """NVS has the safe levels even if the board's status doesn't."""
        outputs = self._guarded_outputs(job)
        for old in olds:
            if danger := output_changes.level_change(old, outputs):
                raise DeployError(f"it was left as it is: {danger}")
