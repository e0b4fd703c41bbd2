"""`raftctl lock`: a command that runs under one of the cluster's locks."""

import math
import os
import shutil
import signal
from functools import partial
from pathlib import Path

import click

from host_tools import compat
from host_tools.cli.commands.values import about, connected
from host_tools.cli.options import Failure, cluster_option, timeout_option
from host_tools.ops.locked_command import (
    MAX_TTL_S,
    MIN_TTL_S,
    Busy,
    LockedCommand,
    Lost,
    NotStarted,
)

TTL_S = 10
# Exit codes that commands rarely use themselves; the last two are a shell's.
BUSY, LOST, NOT_STARTED, NOT_FOUND = 75, 76, 126, 127


class RunsCommand(click.Command):
    """As with flock, the options end where the command begins, even without `--`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        options = [param for param in self.get_params(ctx) if isinstance(param, click.Option)]
        with_value = {name for option in options if not option.is_flag for name in option.opts}
        at, has_name = 0, False
        while at < len(args) and args[at] != "--":
            if not args[at].startswith("-"):
                if has_name:
                    return super().parse_args(ctx, [*args[:at], "--", *args[at:]])
                has_name = True
            at += 1 + (args[at] in with_value)
        return super().parse_args(ctx, args)


@click.command(cls=RunsCommand)
@click.argument("name")
@click.argument("command", nargs=-1, required=True, metavar="[--] COMMAND [ARGS]...")
@click.option(
    "--wait",
    type=click.FloatRange(0),
    metavar="SECONDS",
    help="How long to wait for the lock; 0: not at all.  [default: for ever]",
)
@click.option(
    "--ttl",
    type=click.IntRange(MIN_TTL_S, MAX_TTL_S),
    default=TTL_S,
    show_default=True,
    metavar="SECONDS",
    help="How long the lock lasts without a renewal.",
)
@cluster_option
@timeout_option
def lock(
    name: str,
    command: tuple[str, ...],
    wait: float | None,
    ttl: int,
    cluster_file: Path,
    timeout: float,
) -> None:
    """Run COMMAND while holding the lock NAME.

    Waits for the lock, renews it, and releases it when COMMAND and its children have ended. Options
    after COMMAND are its own. It gets the fencing number in RAFTCTL_FENCING_NUMBER. If the lock
    can't be renewed, COMMAND and its children are ended before the next holder can start.

    \b
    The exit status is that of COMMAND, or:
      2 to 4    as for other commands; COMMAND wasn't started
      75        the lock wasn't free within --wait
      76        the lock was lost, and COMMAND was ended
      126, 127  COMMAND can't be started, or doesn't exist
    """
    if not shutil.which(command[0]) and not os.path.exists(command[0]):
        raise Failure(f"{command[0]}: no such command", NOT_FOUND)
    try:
        with connected(cluster_file, timeout) as client, about(name):
            locked = LockedCommand(client, name, ttl, partial(click.echo, err=True))
            status = locked.run(list(command), math.inf if wait is None else wait)
    except Busy as e:
        raise Failure(str(e), BUSY) from e
    except Lost as e:
        raise Failure(str(e), LOST) from e
    except NotStarted as e:
        raise Failure(str(e), NOT_STARTED) from e
    except KeyboardInterrupt:
        status = -signal.SIGINT
    compat.exit_like(status)
