"""Hands out loopback ports for temporary clusters and servers."""

import errno
import itertools
import os
import random
import re
import socket
from collections.abc import Iterator
from functools import cache

from host_tools.config.model import LOOPBACK

# Linux and macOS give clients the ports from 32,768 and 49,152 on. So no client takes one of these
# while its node is down.
FREE_PORTS = range(20_000, 32_768)
PORTS_VARIABLE = "RAFTCTL_FREE_PORTS"  # another range, as "20000-20099"


def free_ports(count: int) -> list[int]:
    """Return ports that are free for UDP and TCP. Raises OSError if there are too few.

    A caller may bind its ports much later, so a process gets no port a second time before it has
    gone through the whole range.
    """
    ports = port_range()
    one_round = itertools.islice(_rotation(ports), len(ports))
    free = list(itertools.islice(filter(_is_free, one_round), count))
    if len(free) < count:
        raise OSError(errno.EADDRINUSE, "too few ports are free: stop other programs")
    return free


def free_port() -> int:
    return free_ports(1)[0]


def port_range() -> range:
    """The ports that this process may use. Raises OSError if PORTS_VARIABLE is invalid."""
    text = os.environ.get(PORTS_VARIABLE)
    if not text:
        return FREE_PORTS
    match = re.fullmatch(r"(\d{1,5})-(\d{1,5})", text)
    if not match or not 0 < int(match[1]) <= int(match[2]) < 1 << 16:
        raise OSError(errno.EINVAL, f"{PORTS_VARIABLE} is {text}: give a range, as 20000-20099")
    return range(int(match[1]), int(match[2]) + 1)


@cache
def _rotation(ports: range) -> Iterator[int]:
    """The order is random, so that processes that share a range rarely try the same port."""
    return itertools.cycle(random.SystemRandom().sample(ports, len(ports)))


def _is_free(port: int) -> bool:
    for protocol in socket.SOCK_DGRAM, socket.SOCK_STREAM:
        with socket.socket(socket.AF_INET, protocol) as probe:
            try:
                probe.bind((LOOPBACK, port))
            except OSError:
                return False
    return True
