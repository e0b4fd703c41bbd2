"""Before its rollout, `up` checks the boards, and flashes blank ones while it links."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial

from host_tools.config.boards import MACHINE_CODES
from host_tools.config.cluster import Cluster
from host_tools.config.secrets_file import Secrets
from host_tools.device.detect import Asked, Silent
from host_tools.device.workers import Workers
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.cable import install
from host_tools.ops.deploy.cable.survey import check_board
from host_tools.ops.deploy.job import TROUBLE, Job, Report
from host_tools.ops.deploy.route import Options
from host_tools.toolchain import building
from host_tools.toolchain.errors import BuildError


def precheck(
    described: Cluster, nodes: Iterable[int], found: Sequence[Asked | Silent], options: Options
) -> list[Job]:
    """A job for each board of `up`, with any problem that shows before the firmware is linked."""
    asked = {board.mac: board for board in found if isinstance(board, Asked)}
    members = [described.everyone[node] for node in dict.fromkeys(nodes)]
    jobs = [Job(one, asked=asked.get(one.mac), cluster=described) for one in members]
    for job in jobs:
        try:
            check_board(job, options)
        except TROUBLE as e:
            job.problem = str(e)
    return jobs


def flash_blank_boards(
    checked: Iterable[Job], secrets: Secrets, options: Options, report: Report
) -> list[Job]:
    """Returns their jobs. Any other board is flashed only once its app is known to fit."""
    sound = [job for job in checked if not job.problem]
    blank = [job for job in sound if job.asked and job.asked.is_blank and job.asked.needs_flashing]
    blank = [job for job in blank if _has_all_modules(job)]

    def flash(job: Job) -> None:
        try:
            job.is_prepared = True
            install.flash(job, options.baud, partial(report, job.member.title))
        except TROUBLE as e:
            job.problem = str(e)

    kinds = [(job, check_board(job, options)) for job in blank]
    with Workers() as pool:
        flashing = pool.map(flash, blank)
        for job, kind in kinds:
            with suppress(*TROUBLE):  # The rollout reports it.
                plan.built(plan.config_of(job.cluster, job.member, kind, secrets), job.cluster)
        list(flashing)
    return blank


def _has_all_modules(job: Job) -> bool:
    """Whether the app compiles and finds its imports. If not, the rollout refuses the board."""
    assert job.asked and job.image
    if not (app := job.cluster.app_of(job.member)):
        return True
    try:
        missing = building.missing_of(
            app["name"], MACHINE_CODES[job.asked.chip], job.cluster.folder
        )
    except BuildError:
        return False
    return not install.lacking_modules(missing, job.image.read_bytes())
