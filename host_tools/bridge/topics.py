"""The topics and ids of one cluster at a broker."""

import re

from host_tools.config.bridge_settings import Entity, Mqtt

ONLINE, OFFLINE = b"online", b"offline"
COMMAND = "set"


def escaped(text: str) -> str:
    """Text as a topic level or an id: `a/b` is `a-2fb`. No two texts give the same.

    The result never has `--`, which therefore separates the parts of an id.
    """
    return re.sub(rb"\W", lambda byte: b"-%02x" % ord(byte[0]), text.encode()).decode()


class Topics:
    def __init__(self, mqtt: Mqtt) -> None:
        self.device = f"raft--{escaped(mqtt.id)}"
        self.base = f"raft/{escaped(mqtt.id)}/"
        self.leader = self.base + "leader"
        self.majority = self.base + "majority"
        self.keys = self.base + "keys"  # ONLINE while entities' states are current
        self.bridges = self.base + "bridge/"  # followed by a bridge's name
        self.settings_device = f"{self.device}--settings"
        self.readings_device = f"{self.device}--readings"
        self.birth = f"{mqtt.discovery_prefix}/status"
        self._devices = f"{mqtt.discovery_prefix}/device/"

    def state(self, entity: Entity) -> str:
        return f"{self.base}{entity.type}/{escaped(entity.key)}"

    def command(self, entity: Entity) -> str:
        return f"{self.state(entity)}/{COMMAND}"

    def is_command(self, topic: str) -> bool:
        """Whether it has that form. A state's topic has a level less, even if its key is `set`."""
        return topic.startswith(self.base) and topic.split("/")[4:] == [COMMAND]

    def node(self, node: int, sensor: str) -> str:
        return f"{self.base}node/{node}/{sensor}"

    def health(self, sensor: str) -> str:
        return f"{self.base}health/{sensor}"

    def job(self, name: str, sensor: str) -> str:
        return f"{self.base}job/{escaped(name)}/{sensor}"

    def job_device(self, name: str) -> str:
        return f"{self.device}--job--{escaped(name)}"

    def is_of_job(self, topic: str) -> bool:
        """Whether it has a job's state or description."""
        return topic.startswith((self.base + "job/", self._devices + self.job_device("")))

    def reading(self, name: str, part: str) -> str:
        return f"{self.base}reading/{escaped(name)}/{part}"

    def is_of_reading(self, topic: str) -> bool:
        return topic.startswith((self.base + "reading/", self.config(self.readings_device)))

    def is_of_setting(self, topic: str) -> bool:
        """Whether it may have a declared setting's state or description."""
        is_state = topic.rpartition("/")[2].startswith(escaped("settings/"))
        return is_state or topic == self.config(self.settings_device)

    def config(self, device: str) -> str:
        return f"{self._devices}{device}/config"

    def is_config(self, topic: str) -> bool:
        """Whether it describes a device of this cluster."""
        own = self._devices + self.device
        return topic.startswith((own + "/", own + "--"))
