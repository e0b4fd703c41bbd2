"""Makes a node's configuration from the arguments of `Node.from_addresses` (manual/library.md)."""

from raft.config import ConfigError
from raft.wire.seal import KEY_BYTES
from raft.wire.udp import AUTO

CLIENT_PORTS = 100  # above the ports for peers, as `raftctl init` chooses them
# A write to a file can take 300 ms on a board, and no heartbeat is sent meanwhile.
DEFAULTS = {"cluster": "demo", "heartbeat_ms": 100, "election_ms": [1000, 2000]}
# A valid value of each option. Another must have the same types, and its numbers must be positive.
EXAMPLES: dict = {
    "app": {}, "broadcast": ["192.168.1.255"], "cluster": "demo", "election_ms": [1000, 2000],
    "clock": {"server": ["192.168.1.1", 123], "zone": [60]},
    "dead": {"after_s": 600, "least": 3, "remove": False},
    "founders": [1, 2, 3], "heartbeat_ms": 100, "lease": False, "listen": "0.0.0.0",
    "secrecy": False, "session_s": 3600, "state_kb": 24, "watch_kb": 4,
}  # fmt: skip
MAX_OFFSET = 24 * 60  # of a time zone, in minutes
# The lengths that these lists may have. Other lists need at least one item.
LENGTHS: dict = {"election_ms": (2,), "founders": range(255), "server": (2,), "zone": (1, 6)}


def config_of(node_id: int, addresses: dict, key: str, options: dict) -> dict:
    """Raises ConfigError."""
    for name, value in options.items():
        if name not in EXAMPLES:
            names = ", ".join(sorted(list(EXAMPLES) + ["logger"]))
            raise ConfigError("there is no option %s: use %s" % (name, names))
        if not _is_like(value, EXAMPLES[name], name):
            raise ConfigError("%s=%.40r: give a value like %r" % (name, value, EXAMPLES[name]))
    if not hasattr(addresses, "items"):
        raise ConfigError('addresses are a dict by id, such as {1: "192.168.1.11:7101"}')
    if not all([type(number) is int for number in list(addresses) + [node_id]]):
        raise ConfigError("ids are whole numbers, such as int(sys.argv[1])")
    if node_id not in addresses:
        raise ConfigError("the id %d has no address: use one of %s" % (node_id, sorted(addresses)))
    key = key.strip() if isinstance(key, str) else ""
    if len(key) != 2 * KEY_BYTES or key.lower().strip("0123456789abcdef"):
        raise ConfigError("the key is 64 hexadecimal digits, such as os.urandom(32).hex()")
    founders = options.get("founders", addresses)
    if not all([founder in addresses for founder in founders]):
        raise ConfigError("each of the founders needs an address; after a removal pass founders=[]")
    if abs(options.get("clock", {}).get("zone", [0])[0]) > MAX_OFFSET:
        raise ConfigError("the clock's zone is an offset in minutes, such as [60]")
    config: dict = {"id": node_id, "keys": [key], "nodes": _nodes(addresses, founders)}
    config.update(DEFAULTS)
    config.update(options)
    if "clock" in options:
        config["clock"] = dict(options["clock"], start=True)
    return config


def _is_like(value, example, name: str) -> bool:
    if isinstance(example, list):
        if not isinstance(value, (list, tuple)) or len(value) not in LENGTHS.get(
            name, range(1, 255)
        ):
            return False
        examples = example + example[-1:] * len(value)
        return all([_is_like(item, like, name) for item, like in zip(value, examples)])
    if type(value) is not type(example):
        return False
    if isinstance(example, dict) and example:
        return all([key in example and _is_like(value[key], example[key], key) for key in value])
    return type(value) is not int or value > 0 or name == "zone"


def _is_host(host: str) -> bool:
    labels = host.rstrip(".").split(".")
    if all([label.isdigit() for label in labels]):
        return len(labels) <= 4 and max([int(label) for label in labels]) < 256
    return all(labels) and not any([character in host for character in ":/[]@, \t\r\n"])


def _nodes(addresses: dict, founders) -> dict:
    nodes, taken = {}, []
    for node_id, address in addresses.items():
        host, _, digits = address.rpartition(":") if isinstance(address, str) else ("", "", "")
        port = int(digits) if digits.isdigit() else 0
        if not host or not 0 < port < 65536 - CLIENT_PORTS:
            raise ConfigError('node %d: an address is "HOST:PORT", not %r' % (node_id, address))
        if not _is_host(host):
            raise ConfigError("node %d: %r is no IPv4 address and no host name" % (node_id, host))
        for place in (host, port), (host, port + CLIENT_PORTS):
            if place in taken and host != AUTO:
                raise ConfigError("two nodes need port %d of %s: choose others" % (place[1], host))
            taken.append(place)
        entry = {"host": host, "port": port, "client_port": port + CLIENT_PORTS}
        nodes[str(node_id)] = dict(entry, join=node_id not in founders)
    return nodes
