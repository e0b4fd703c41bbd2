"""`raftctl put`, `get`, `delete`, `cas`, `keys` and `watch`: the key-value store."""

import base64
import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import click

from host_tools.cli import completion, write_check
from host_tools.cli.options import (
    NEGATIVE,
    NOT_POSSIBLE,
    UNKNOWN,
    Failure,
    TakesValues,
    cluster_option,
    json_option,
    timeout_option,
)
from host_tools.client import Client, ClusterError, Gone, locks, snapshot
from host_tools.client.transport.pending import OPEN_OUTCOME, UNCHANGED
from host_tools.client.watch import Change
from host_tools.config.cluster import MAX_NODE
from host_tools.ops.backup.internal_keys import readable
from host_tools.raftlib import kv

STDIN = "-"

force_option = click.option(
    "--force", is_flag=True, help="Store a key or a value that looks like a mistake."
)


@contextmanager
def connected(cluster_file: Path, timeout: float) -> Iterator[Client]:
    """A client; what it says of a wrong key or value becomes the command's failure."""
    try:
        with Client(cluster_file, timeout) as client:
            yield client
    except BrokenPipeError:
        raise  # as when `head` has read enough: click ends quietly
    except (ValueError, OSError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e


@contextmanager
def about(key: str) -> Iterator[None]:
    """Names the key in what the client says of its value."""
    try:
        yield
    except ValueError as e:
        raise ValueError(str(e).replace("the value there", f"the value of {key}")) from e


@click.command(cls=TakesValues)
@click.argument("key")
@click.argument("value")
@click.option(
    "--ttl",
    type=click.IntRange(1, kv.MAX_EXPIRY_S),
    metavar="SECONDS",
    help="Delete the key after this time, unless it is written again.",
)
@force_option
@cluster_option
@timeout_option
def put(
    key: str, value: str, ttl: int | None, force: bool, cluster_file: Path, timeout: float
) -> None:
    """Store VALUE under KEY; `-` reads the value from stdin.

    A setting that an app declares is read by its type, and refused if it isn't allowed: see
    `raftctl settings`. A new key that resembles a setting needs --force, and so does a value that
    an app would misread, such as `off` for false.
    """
    with connected(cluster_file, timeout) as client:
        data = value_bytes(value)
        if not force:
            write_check.check(client, key, data)
        client.put(key, data, ttl)


@click.command(cls=TakesValues)
@click.argument("key")
@cluster_option
@timeout_option
@json_option
@click.option("--stale", is_flag=True, help="Ask one node for its own copy, which may be old.")
@click.option(
    "--node",
    type=click.IntRange(1, MAX_NODE),
    metavar="N",
    shell_complete=completion.nodes,
    help="The node to read with --stale.  [default: the first that answers]",
)
@click.option("--raw", is_flag=True, help="Print the value's bytes alone, without a newline.")
@click.option(
    "--prefix", is_flag=True, help="Print all keys that begin with KEY, and their values."
)
def get(
    key: str,
    cluster_file: Path,
    timeout: float,
    as_json: bool,
    stale: bool,
    node: int | None,
    raw: bool,
    prefix: bool,
) -> None:
    """Print the value of KEY, and a newline.

    With --stale, no majority is needed, and the copy's maximum age goes to stderr. With
    --prefix, all values are from one moment. The exit status is 1 if there is no such key.
    """
    if node is not None and not stale:
        raise click.UsageError("--node is for --stale: every other answer is the latest one")
    if raw and (as_json or prefix):
        raise click.UsageError("--raw prints one value alone: omit --json and --prefix")
    if prefix and stale:
        raise click.UsageError("--prefix reads the latest state: omit --stale")
    if prefix:
        return get_all(key, cluster_file, timeout, as_json)
    age = {}
    with connected(cluster_file, timeout) as client:
        if stale:
            copy = client.local(key, node or 0)
            value = copy.value
            age = {"node": copy.node, "age_s": copy.age_s}
            if not as_json:
                click.echo(f"node {copy.node}'s own copy, {age_as_text(copy.age_s)}", err=True)
        else:
            value = client.get(key)
    if as_json:
        click.echo(json.dumps({"key": key, **value_as_json(value), **age}))
    elif value is not None:
        click.echo(value, nl=not raw)
    if value is None:
        answer_no(None if as_json else f"no such key: {key}")


def get_all(prefix: str, cluster_file: Path, timeout: float, as_json: bool) -> None:
    with connected(cluster_file, timeout) as client:
        values = snapshot.read(client, os.fsencode(prefix)).values
    if as_json:
        names = (key.decode("utf-8", "surrogateescape") for key in values)
        rows = zip(names, values.values(), strict=True)
        click.echo(json.dumps([{"key": key, **value_as_json(value)} for key, value in rows]))
    else:
        for key, value in values.items():
            click.echo(b"%s %s" % (key, readable(key, value)))
    if not values:
        answer_no(None if as_json else f"no key begins with {prefix}")


def age_as_text(age_s: float | None) -> str:
    if age_s is None:
        return "which may be old: it doesn't know how far behind it is"
    return f"at most {age_s:.3f} s old"


@click.command(cls=TakesValues)
@click.argument("prefix", default="")
@click.option(
    "--after",
    type=click.IntRange(0),
    metavar="INDEX",
    help="Start with the changes after this log index.",
)
@cluster_option
@timeout_option
@json_option
def watch(
    prefix: str, after: int | None, cluster_file: Path, timeout: float, as_json: bool
) -> None:
    """Print each change of keys that begin with PREFIX.

    Prints the log index, key and value of each change, once and in order, until Ctrl-C. A removed
    key has `-` in place of a value.
    """
    with (
        suppress(KeyboardInterrupt),
        connected(cluster_file, timeout) as client,
        client.watch(prefix, after) as changes,
    ):
        while True:
            try:
                tell_change(next(changes), as_json)
            except Gone as e:
                tell_gone(e.index, as_json)


def tell_change(change: Change, as_json: bool) -> None:
    if as_json:
        told = {"index": change.index, "key": change.key, **value_as_json(change.value)}
        click.echo(json.dumps(told))
    else:
        key = os.fsencode(change.key)
        value = b"-" if change.value is None else readable(key, change.value)
        click.echo(b"%8d %s %s" % (change.index, key, value))


def tell_gone(index: int, as_json: bool) -> None:
    """That changes were missed."""
    if as_json:
        click.echo(json.dumps({"gone": index}))
    else:
        click.echo(f"changes up to {index} are forgotten: read the keys again", err=True)


@click.command(cls=TakesValues)
@click.argument("key")
@click.option("--prefix", is_flag=True, help="Remove all keys that begin with KEY, and list them.")
@cluster_option
@timeout_option
def delete(key: str, prefix: bool, cluster_file: Path, timeout: float) -> None:
    """Remove KEY.

    With --prefix, keys are removed one at a time, and KEY must not be empty. The exit status is 1
    if there is no such key. A job's lock stays blocked for its ttl_s, and any other lock is refused
    while it is held.
    """
    if prefix:
        return delete_all(key, cluster_file, timeout)
    with connected(cluster_file, timeout) as client:
        locks.require_deletable(client, os.fsencode(key))
        existed = client.delete(key)
    if not existed:
        answer_no(f"no such key: {key}")


def delete_all(prefix: str, cluster_file: Path, timeout: float) -> None:
    if not prefix:  # as from a variable that a script has not set
        raise click.UsageError("an empty prefix would remove every key: give a longer one")
    with connected(cluster_file, timeout) as client:
        matching = client.keys(os.fsencode(prefix))
        for done, key in enumerate(matching):
            with resumable(done, len(matching)):
                locks.require_deletable(client, key)
                client.delete(key)
            click.echo(key)
    if not matching:
        answer_no(f"no key begins with {prefix}")


@contextmanager
def resumable(done: int, total: int) -> Iterator[None]:
    """For one of several writes: after the first, a failure no longer means "no effect"."""
    try:
        yield
    except ClusterError as e:
        if not done:
            raise
        cause = str(e).partition(f"; {UNCHANGED}")[0].removesuffix(f"; {OPEN_OUTCOME}")
        raise Failure(
            f"stopped after {done} of {total} changes: {cause}. Run the command again to finish",
            UNKNOWN,
        ) from e


@click.command(cls=TakesValues)
@click.argument("key")
@click.argument("values", nargs=-1, metavar="[EXPECTED] NEW")
@click.option("--absent", is_flag=True, help="Expect that KEY doesn't exist; omit EXPECTED.")
@force_option
@cluster_option
@timeout_option
def cas(
    key: str, values: tuple[str, ...], absent: bool, force: bool, cluster_file: Path, timeout: float
) -> None:
    """Store NEW under KEY if its value is EXPECTED (compare and set).

    Otherwise nothing changes, and the exit status is 1. KEY and NEW are checked as by `put`.
    """
    if len(values) != (1 if absent else 2):
        raise click.UsageError("give KEY EXPECTED NEW, or KEY NEW and --absent")
    expected = None if absent else value_bytes(values[0])
    with connected(cluster_file, timeout) as client:
        new = value_bytes(values[-1])
        if not force:
            write_check.check(client, key, new)
        stored = client.cas(key, expected, new)
    if not stored:
        answer_no(f"{key} exists" if absent else f"{key} has another value")


@click.command(cls=TakesValues)
@click.argument("prefix", default="")
@cluster_option
@timeout_option
@json_option
def keys(prefix: str, cluster_file: Path, timeout: float, as_json: bool) -> None:
    """Print all keys, or those that begin with PREFIX, in order."""
    with connected(cluster_file, timeout) as client:
        found = client.keys(prefix)
    if as_json:
        click.echo(json.dumps(found))
    else:
        for key in found:
            click.echo(os.fsencode(key))


def value_bytes(text: str) -> bytes:
    if text == STDIN:
        if sys.stdin is None:
            raise Failure("there is no stdin to read the value from", NOT_POSSIBLE)
        value = sys.stdin.buffer.read(kv.MAX_VALUE + 1)
        if len(value) > kv.MAX_VALUE:
            raise Failure(f"a value has at most {kv.MAX_VALUE} bytes, and stdin more", NOT_POSSIBLE)
        return value
    return os.fsencode(text)


def value_as_json(value: bytes | None) -> dict[str, Any]:
    """`value`: text, or null if there is none or it isn't UTF-8; `base64`: the bytes."""
    if value is None:
        return {"value": None, "base64": None}
    try:
        text = value.decode()
    except UnicodeDecodeError:
        text = None
    return {"value": text, "base64": base64.b64encode(value).decode()}


def answer_no(message: str | None) -> None:
    if message:
        click.echo(message, err=True)
    click.get_current_context().exit(NEGATIVE)
