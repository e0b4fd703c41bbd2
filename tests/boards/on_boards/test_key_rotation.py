"""A new key, and somebody with the old key who records every datagram."""

import struct
from dataclasses import replace

import pytest

from host_tools.config import keys, secrets_file
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from host_tools.ops.membership import key_rotation
from raft.wire import access, cipher, messages, seal
from tests.boards import deployed
from tests.boards.board import several
from tests.boards.clients import Site, section
from tests.boards.greenhouse import START_MS
from tests.boards.several_boards import CHIP, Desk
from tests.support.portable.keys import SECRET

pytestmark = pytest.mark.slow

NODE, CLIENT = 1, 11
LONG_BYTES = 400  # Only a request with a part of a file is longer.


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path, section(CLIENT, '{ name = "watcher", competes = false }')) as site:
        site.run(3 * START_MS)
        yield site


class Thief:
    """Has the old key. jammed: the numbers of the keys whose long requests get lost."""

    def __init__(self, site):
        stolen = [SECRET, *keys.of_client(site.described, CLIENT)]
        self._keys = seal.keys_of(stolen, site.described.name)
        self._send, site.world.send = site.world.send, self._record
        self._recorded = []
        self.jammed = ()

    def _record(self, data, sender, to):
        self._recorded.append(bytes(data))
        if len(data) < LONG_BYTES or struct.unpack_from("<H", data, 4)[0] not in self.jammed:
            self._send(data, sender, to)

    def knows(self, secret):
        """Whether either half is in a datagram, as that is or as the old key reveals it."""
        texts = [*self._recorded]
        for key in self._keys:
            reveals = access.credential(key, access.OWNER, access.ADMIN).ciphers()[1]
            hidden = (d[messages.REQUEST_BYTES : -access.TRAILER_BYTES] for d in self._recorded)
            texts += [cipher.reveal(reveals, one) or b"" for one in hidden]
        half = len(secret) // 2
        return any(part.encode() in b"".join(texts) for part in (secret[:half], secret[half:]))


def secrets_of(site):
    own = secrets_file.load(secrets_file.path_beside(site.described.path))
    return replace(deployed.SECRETS, keys=own.keys)


def deploy(site, board, secrets, **options):
    """Over the network. Returns the board's problem."""
    rollout = Rollout(site.described, secrets, Options(**options), lambda *step: None)
    return site.do(lambda: rollout.run([board], []))[0].problem


def update_nodes_by_cable(site):
    for node in site.described.nodes:
        site.boards[node].power_off()
        deployed.deploy(site.described, node, site.described.path.with_name(f"node-{node}.flash"))
        site.boards[node].power_on()
    site.run(3 * START_MS)


@pytest.mark.parametrize("board", [NODE, CLIENT])
def test_the_old_key_reveals_the_new_one_only_if_the_owner_allows_it(site, board, monkeypatch):
    thief = Thief(site)
    key_rotation.begin(site.described)
    secrets = secrets_of(site)
    monkeypatch.setattr(deployed, "SECRETS", secrets)
    if board == CLIENT:
        update_nodes_by_cable(site)
    config = deployed.config(site.described, board)
    news = [
        secrets.keys[0],
        config["keys"][0],
        *filter(None, [config.get("credential", {}).get("key")]),
    ]

    assert "plug it in" in deploy(site, board, secrets, force=True)
    assert not any(map(thief.knows, news))

    assert deploy(site, board, secrets, is_old_key_secret=True) == ""
    assert all(map(thief.knows, news[1:]))


def test_a_lost_file_is_not_repeated_under_the_old_key(site, monkeypatch):
    # given nodes that have got both keys by cable
    thief = Thief(site)
    key_rotation.begin(site.described)
    secrets = secrets_of(site)
    monkeypatch.setattr(deployed, "SECRETS", secrets)
    update_nodes_by_cable(site)

    # when files under the new key get lost, then the update fails, and gives nothing away
    thief.jammed = keys.numbers(site.described)[:1]
    assert "goes on with what it has" in deploy(site, NODE, secrets)
    thief.jammed = ()

    # and the rest of the rotation needs no cable
    key_rotation.finish(site.described)
    assert deploy(site, NODE, secrets_of(site)) == ""
    assert not thief.knows(secrets.keys[0])


def test_after_a_theft_the_boards_get_the_new_key_alone_and_keep_their_values(tmp_path):
    with several(tmp_path, 2, CHIP) as boards:
        desk = Desk(tmp_path, boards)
        desk.init()
        desk.up()
        desk.told("put", "lamp", "on")

        desk.told("key rotate")
        assert "raftctl deploy --at-once" in desk.told("key finish", "--force")
        desk.told("deploy", "--at-once", *desk.ports)

        assert desk.told("get", "lamp") == "on\n"
        assert "as all nodes do" in desk.told("key show")
