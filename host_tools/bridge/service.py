"""Runs a bridge: one client of the cluster, and one connection to the broker after another."""

import asyncio
import secrets
import time
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

from host_tools.bridge.connection import BrokerError, BrokerRefused, connect
from host_tools.bridge.election import LeaderClient
from host_tools.bridge.session import Session
from host_tools.bridge.topics import OFFLINE, Topics
from host_tools.config import bridge_settings, secrets_file
from host_tools.config.secrets_file import Login, SecretsError

# Each connection takes the lock anew, which writes to the boards' flash.
MIN_RETRY_S, MAX_RETRY_S = 0.5, 10.0
STABLE_S = 30.0  # after a connection of this length, the broker and its settings count as good


async def run(cluster_file: Path, report: Callable[[str], None]) -> NoReturn:
    """Until cancelled. report: gets lines for the user.

    Raises FileError, and BrokerRefused unless the broker has accepted these settings before.
    """
    client = LeaderClient(cluster_file)
    settings = bridge_settings.load(cluster_file)
    mqtt = settings.mqtt
    login = _login(cluster_file)
    broker = f"broker at {mqtt.host}, port {mqtt.port}"
    ended: set[str] = set()
    retry_s, problem, has_worked = MIN_RETRY_S, "", False
    async with client:
        while True:
            name, started = secrets.token_hex(4), time.monotonic()
            will = Topics(mqtt).bridges + name, OFFLINE
            try:
                async with connect(mqtt, login, name, will) as connection:
                    problem = ""
                    report(f"Connected to the {broker}")
                    try:
                        await Session(client, settings, connection, name, ended, report).run()
                    finally:
                        ended.add(name)
            except BrokerError as e:
                if time.monotonic() - started >= STABLE_S:
                    retry_s, has_worked = MIN_RETRY_S, True
                if isinstance(e, BrokerRefused) and not has_worked:
                    raise BrokerRefused(f"the {broker}: {e}") from e
                if str(e) != problem:
                    problem = str(e)
                    report(f"Waiting for the {broker}: {e}")
            await asyncio.sleep(retry_s)
            retry_s = min(2 * retry_s, MAX_RETRY_S)


def _login(cluster_file: Path) -> Login | None:
    file = secrets_file.path_beside(cluster_file)
    own = secrets_file.load(file)
    if not own.keys and own.credential and own.credential.role == "read":
        raise SecretsError(
            f"{file} has a credential that only reads, and the bridge writes keys and a lock: "
            "create one with `raftctl credential bridge --role write`"
        )
    return own.mqtt
