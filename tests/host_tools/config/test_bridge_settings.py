"""[mqtt] and [[entity]] in cluster.toml, and [mqtt] in secrets.toml."""

import re
import textwrap

import pytest
from click.testing import CliRunner

from host_tools import manual
from host_tools.cli import main
from host_tools.config import bridge_settings, cluster, edit, secrets_file
from host_tools.config.bridge_settings import Entity, Mqtt
from host_tools.config.cluster import ClusterFileError, Member
from host_tools.config.secrets_file import Login, SecretsError
from host_tools.ops.deploy import plan
from tests.boards import deployed

MQTT = '[mqtt]\nhost = "localhost"\n'
ENTITY = '[[entity]]\nkey = "k"\n'
SWITCH = ENTITY + 'type = "switch"\n'
NUMBER = ENTITY + 'type = "number"\n'
SELECT = ENTITY + 'type = "select"\n'
LOGIN = '[mqtt]\nusername = "raft"\npassword = "hunter22"\n'


@pytest.fixture
def file(tmp_path):
    return deployed.cluster(tmp_path, 3, {}).path


def append(file, text):
    file.write_text(f"{file.read_text('utf-8')}\n{text}", "utf-8")
    return file


def test_defaults(file):
    with pytest.raises(ClusterFileError, match="names no broker"):
        bridge_settings.load(file)

    found = bridge_settings.load(append(file, MQTT + 'ca_file = "ca.pem"\n' + SWITCH))

    ca_file = file.with_name("ca.pem")
    assert found.mqtt == Mqtt("localhost", 8883, True, ca_file, "home", "homeassistant", 60, 60)
    assert found.entities == (Entity("k", "switch", "k"),)


def test_the_example_of_the_manual_is_valid(file):
    page = manual.markdown("page", "home-assistant")
    example = re.search(r"^    \[mqtt\]\n(    .*\n|\n)+", page, re.M)[0]

    assert bridge_settings.load(append(file, textwrap.dedent(example))).entities


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("[mqtt]", "host is missing"),
        ('[mqtt]\nhost = "broker"', "tls is missing: write `tls = true`, or `tls = false` to send"),
        ('[mqtt]\nhost = "127.0.0.1.example"', "tls is missing"),
        ('[mqtt]\nhost = "192.168.1.5"\nport = 1883', "tls is missing"),
        ('[mqtt]\nhost = "mqtt://raft:hunter22@broker"', "a name or an address alone"),
        ('[mqtt]\nhost = "broker:1883"', "use `port`"),
        ('[mqtt]\nhost = "a..b"', "a name or an address alone"),
        (LOGIN, r"move it to \[mqtt\] in secrets.toml"),
        (MQTT + 'tls = false\nca_file = "ca.pem"', "no effect"),
        (MQTT + 'discovery_prefix = "ha/#"', "must be a topic"),
        (MQTT + "status_s = 1", "from 5 to"),
        ('[entity]\nkey = "k"', r"write \[\[entity\]\]"),
        (ENTITY, "type is missing.*switch, number"),
        (ENTITY + 'type = "light"', "must be one of switch"),
        (SWITCH + 'unit = "%"', "unit is not known here"),
        (SWITCH * 2, "number 2: key is 'k' like that of another switch"),
        (SWITCH.replace('"k"', f'"{"é" * 33}"'), "66 bytes: shorten it to 64"),
        (SWITCH.replace('"k"', '"raftctl/bridge"'), "own lock"),
        (NUMBER, "min is missing"),
        (NUMBER + "min = 1\nmax = 1", "must be above min"),
        (NUMBER + "min = 0\nmax = nan", "must be a number"),
        (NUMBER + 'min = "0"\nmax = 1', "must be a number"),
        (NUMBER + "min = 0\nmax = 1\nstep = 0", "at least 0.001"),
        (NUMBER + "min = 0\nmax = 0.5", "set a smaller one"),
        (SELECT, "must be a list of strings"),
        (SELECT + "options = [1]", "give strings"),
        (SELECT + 'options = ["a", "a"]', "twice"),
        (SELECT + 'options = ["None"]', "can't show"),
        (ENTITY + 'type = "sensor"\nstate_class = "sum"', "one of measurement"),
        (ENTITY + 'type = "text"\nmax = 256', "from 1 to 255"),
    ],
)
def test_a_mistake_gets_its_section_and_a_remedy(file, text, advice):
    with pytest.raises(ClusterFileError, match=rf"cluster.toml: (\[|the file).*{advice}") as raised:
        bridge_settings.load(append(file, text))
    assert cluster.load(file).nodes, "nodes and other commands don't mind"
    assert "hunter22" not in str(raised.value)


@pytest.mark.usefixtures("unlinked")
def test_boards_get_none_of_it(file):
    def config():
        described = cluster.load(file)
        secrets = secrets_file.load(secrets_file.path_beside(file))
        return plan.config_of(
            described, described.nodes[1], deployed.kind_of(described, 1), secrets
        )

    before = config()
    append(file, MQTT + SWITCH)
    append(secrets_file.path_beside(file), LOGIN)

    assert config() == before


def test_changes_of_members_keep_the_entities(file):
    before = bridge_settings.load(append(file, MQTT + SWITCH))

    edit.add_node(file, Member(4, "127.0.0.1", 7104, 7204))
    edit.remove_node(file, 3)

    assert bridge_settings.load(file) == before
    assert list(cluster.load(file).nodes) == [1, 2, 4]


def test_the_login_outlives_a_new_key_and_is_in_no_credential(file):
    secrets = append(secrets_file.path_beside(file), LOGIN)
    for words in ["key", "rotate"], ["credential", "other", "--role", "read", "--micropython"]:
        result = CliRunner().invoke(main, [*words, "--cluster", str(file)])
        assert result.exit_code == 0, result.output

    found = secrets_file.load(secrets)
    assert len(found.keys) == 2 and found.mqtt == Login("raft", "hunter22")
    copies = [copy.read_text() for copy in file.parent.glob("credentials/other/*")]
    assert len(copies) == 3 and "hunter22" not in str(copies) + repr(found)


def test_a_password_that_is_no_string_is_not_shown(file):
    secrets = append(secrets_file.path_beside(file), LOGIN.replace('"hunter22"', "86420975"))

    with pytest.raises(SecretsError, match="put it between quotes") as raised:
        secrets_file.load(secrets)
    assert "86420975" not in str(raised.value)
