"""Finds out what a board on USB has and needs, and makes its plan. No node is disturbed."""

from dataclasses import replace

from host_tools.config import boards
from host_tools.config.boards import Board
from host_tools.config.cluster import Cluster
from host_tools.config.secrets_file import Secrets
from host_tools.device import downloads, flashing, heaps
from host_tools.device.detect import Asked
from host_tools.device.images import bluetooth_memory
from host_tools.ops import board_setup
from host_tools.ops.deploy import measure, plan
from host_tools.ops.deploy.cable import cable, install
from host_tools.ops.deploy.job import Job, NotUp
from host_tools.ops.deploy.route import Options
from host_tools.toolchain import symbols


def survey(job: Job, secrets: Secrets, options: Options) -> None:
    """Fill in the job's `config`, `image` and `was_up`. Raises NotUp, DeployError, FileError."""
    board = check_board(job, options)
    assert job.asked
    job.config = plan.config_of(job.cluster, job.member, board, secrets)
    job.was_up = not options.force and _is_up(job, job.asked)


def check_board(job: Job, options: Options) -> Board:
    """Check the board and choose its image, without linking. Returns its kind.

    Raises NotUp, FlashError, FileError.
    """
    member, described = job.member, job.cluster
    asked, board = _checked(job, described), boards.load(member.board, project=described.folder)
    measure.note_memory(described, member, asked)
    if options.is_flashing:
        # A node keeps the variant of MicroPython that uses its PSRAM.
        kind = heaps.kind_of(described, member) if asked.node else board
        job.image = downloads.fitting(kind, options.firmwares)
        if job.image is None and asked.needs_flashing:
            raise install.no_image(asked.port, board)
    elif asked.needs_flashing and not member.is_client:
        raise cable.no_partition(asked.port)
    if job.image:
        is_wanted = board_setup.wants_release(described, member, board)
        application = flashing.application(job.image, board, is_wanted)
        job.firmware_mark = install.mark(application)
        job.releases = bluetooth_memory.is_released(application)
        board = replace(board, is_released=job.releases)
    return board


def _checked(job: Job, described: Cluster) -> Asked:
    """The job's board, if it is plugged in and is what cluster.toml says. Raises NotUp."""
    member, asked = job.member, job.asked
    if not member.mac:
        raise NotUp(
            f"node {member.id} of {described.path} has no mac: set it to its board's MAC "
            f"address (`raftctl boards`); on a computer `raftctl node --id {member.id}` runs it"
        )
    if asked is None and symbols.was_deployed(described.folder, member.id):
        raise NotUp(
            f"the board {member.mac} was not found: plug it in; or, if it is set up already, "
            "power it and use `raftctl deploy`"
        )
    if asked is None:
        raise NotUp(
            f"the board {member.mac} was not found: plug it in (`raftctl boards` lists what is "
            "there)"
        )
    board = boards.load(member.board, project=described.folder)
    if asked.chip != board.chip:
        raise NotUp(
            f"{asked.port} has an {asked.chip}, and {board.name} has an {board.chip}: correct "
            f"`board` of {member.title} in {described.path}"
        )
    if not job.is_prepared:  # Flashing has changed these.
        job.port, job.micropython, job.address = asked.port, asked.micropython, asked.address
    if asked.refusal:
        raise NotUp(asked.refusal)
    return asked


def _is_up(job: Job, asked: Asked) -> bool:
    """Whether the board runs its plan already."""
    if not asked.takes_part or job.image and job.releases != asked.is_released:
        return False
    files, _, firmware = asked.deployed.partition(".")
    is_same = asked.node == job.member.id and job.firmware_mark in ("", firmware)
    if not is_same or files != plan.mark(job.config, asked.micropython, job.cluster):
        return False
    if not symbols.has_run(job.cluster.folder, job.member.id, asked.deployed):
        return False  # its app has failed, which another deployment should report again
    # It may have been deployed from another computer.
    plan.record(job.cluster, job.config, asked.deployed)
    return True
