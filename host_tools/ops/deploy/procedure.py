"""All steps of `raftctl up` and `raftctl deploy`, in their order."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import NamedTuple

from host_tools.client import Refused
from host_tools.config.cluster import Cluster
from host_tools.device import usb
from host_tools.device.ports import PortError
from host_tools.device.search import Found
from host_tools.ops.deploy import finding, plan
from host_tools.ops.deploy.cable.preparation import flash_blank_boards, precheck
from host_tools.ops.deploy.checks import apps
from host_tools.ops.deploy.job import Job, Report
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options


@dataclass(frozen=True)
class User:
    """How a deployment speaks to whoever has started it."""

    warn: Callable[[str], None]
    # Asks before other software is overwritten on the boards with those MACs.
    settle: Callable[[Found, list[str]], Found]
    announce_build: Callable[[Sequence[Job]], None]  # It gets the jobs that were checked so far.
    reporting: Callable[[], AbstractContextManager[Report]]


class Result(NamedTuple):
    jobs: list[Job]
    found: Found  # the boards on USB


def deploy(
    described: Cluster,
    named: Sequence[str],
    ports: Sequence[str],
    options: Options,
    dry_run: apps.DryRun,
    user: User,
) -> Result:
    """named: ids and ports of the boards to deploy to; empty for all. ports: where to look.

    Raises Refused and FileError, but only before any running board is changed.
    """
    # 1. Check the project, and try its apps in the simulator.
    nodes = [int(name) for name in named if name.isdecimal()]
    places = [usb.pin(name) for name in named if not name.isdecimal()]
    _check_ids(nodes, described)
    secrets = plan.secrets_of(described)
    with user.reporting():
        described, warnings = apps.try_out(described, dry_run, options.force)
    for line in warnings:
        user.warn(line)

    # 2. Find the boards on USB. The rollout looks for the others in the network.
    try:
        found = finding.find(described, nodes, places, ports, options.is_flashing)
        nodes += finding.nodes_at([usb.current(place) for place in places], found, described)
    except PortError as e:
        raise Refused(str(e)) from e
    nodes = nodes or finding.all_boards(described, found, options.is_flashing, user.warn)
    found = user.settle(found, [described.everyone[node].mac for node in nodes])

    # 3. Flash blank boards, while the firmware is linked.
    checked = precheck(described, nodes, found, options) if options.is_flashing else []
    if checked and all(job.problem for job in checked):
        return Result(checked, found)
    user.announce_build(checked)
    with user.reporting() as report:
        flashed = flash_blank_boards(checked, secrets, options, report)

    # 4. Check the apps against each other, the store and the boards' memory.
    with user.reporting():
        apps.refuse_unequal_machines(described)
        apps.refuse_for_the_store(described)
        notes = apps.warnings(described, options.is_flashing)
    for line in notes:
        if line not in warnings:
            user.warn(line)

    # 5. Bring the version onto the boards, and judge it there.
    with user.reporting() as report:
        jobs = Rollout(described, secrets, options, report, user.warn).run(nodes, found, flashed)

    # 6. Remove the declarations that the old apps have left in the store.
    changed = [job for job in jobs if job.written and job.address and not job.problem]
    apps.tidy_settings(described, [job.member.id for job in changed])
    return Result(jobs, found)


def _check_ids(nodes: Sequence[int], described: Cluster) -> None:
    known = ", ".join(map(str, sorted(described.everyone)))
    for node in nodes:
        if node not in described.everyone:
            raise Refused(f"{described.path} has no node {node}: its nodes are {known}")
    if not described.has_boards:
        raise Refused(
            f"{described.path} is a cluster of this machine (`raftctl node --id 1`): for boards, "
            "plug them in and run `raftctl init`, which keeps the app and your settings"
        )
