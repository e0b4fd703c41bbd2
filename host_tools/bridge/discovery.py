"""Describes a cluster, its nodes and its jobs to Home Assistant, by MQTT device discovery.

No description has a template, so Home Assistant evaluates no key, name or value.
"""

import json
from collections.abc import Iterable, Mapping
from typing import Any

from host_tools.bridge import values
from host_tools.bridge.topics import Topics, escaped
from host_tools.client import Job
from host_tools.client.readings import Reading
from host_tools.client.reports.status import Status
from host_tools.config.bridge_settings import BUTTON, NUMBER, READ_ONLY, SELECT, TEXT, Entity
from host_tools.config.cluster import Cluster, Member
from host_tools.version import version

Config = dict[str, Any]
# Device classes for which Home Assistant refuses the state class "measurement"
UNMEASURED = "energy", "gas", "monetary", "reactive_energy", "volume", "water", "wind_direction"


def _measured(name: str, device_class: str, unit: str) -> Config:
    return {
        "name": name, "device_class": device_class, "unit_of_measurement": unit,
        "state_class": "measurement", "entity_category": "diagnostic",
    }  # fmt: skip


NODE_SENSORS: dict[str, Config] = {
    "role": {"name": "Role"},
    "heap_free": _measured("Free heap", "data_size", "B"),
    "uptime": _measured("Uptime", "duration", "s"),
}
BOARD_SENSORS: dict[str, Config] = NODE_SENSORS | {
    "signal": _measured("Signal", "signal_strength", "dBm"),
    "failures": {"name": "App failures", "entity_category": "diagnostic"},
    "restarts": {"name": "Restarts", "entity_category": "diagnostic"},
}
HEALTH: dict[str, Config] = {
    "problem": {"p": "binary_sensor", "name": "Problem", "device_class": "problem"},
    "text": {"p": "sensor", "name": "Health"},
    "spare": {"p": "sensor", "name": "Spare voters"},
}
JOB_SENSORS: dict[str, Config] = {"holder": {"name": "Holder"}}
SCHEDULE_SENSORS: dict[str, Config] = JOB_SENSORS | {
    "result": {"name": "Result"},
    "runs": {"name": "Runs"},
    "last": {"name": "Last run", "device_class": "timestamp"},
    "next": {"name": "Next run", "device_class": "timestamp"},
}


def configs(
    cluster: Cluster, entities: Iterable[Entity], topics: Topics, presence: str
) -> dict[str, bytes]:
    """Topic -> description, of all devices. presence: the topic of this bridge's availability."""
    own: dict[str, Config] = {
        "leader": {"p": "sensor", "name": "Leader", "state_topic": topics.leader},
        "majority": {"p": "binary_sensor", "name": "Majority", "state_topic": topics.majority},
    }
    for name, config in HEALTH.items():
        own[f"health--{name}"] = {**config, "state_topic": topics.health(name)}
    for entity in entities:
        own[f"{entity.type}--{escaped(entity.key)}"] = _component(entity, topics, presence)
    devices = {topics.device: ({"name": cluster.name, "model": "Raft cluster"}, own)}
    for member in cluster.nodes.values():
        device = {
            "name": f"{cluster.name} node {member.id}",
            "model": member.board or "computer",
            "via_device": topics.device,
        }
        sensors = {
            name: {"p": "sensor", "state_topic": topics.node(member.id, name), **config}
            for name, config in _sensors(member).items()
        }
        devices[f"{topics.device}--node{member.id}"] = device, sensors
    return _encoded(devices, topics, presence)


def job_configs(
    cluster: Cluster, jobs: Iterable[Job], topics: Topics, presence: str
) -> dict[str, bytes]:
    """The same of jobs. Each is a device of its own, since they come and go with deployments."""
    devices = {}
    for job in jobs:
        device = {
            "name": f"{cluster.name} job {job.name}",
            "model": "schedule" if job.is_schedule else "exclusive job",
            "via_device": topics.device,
        }
        sensors = {
            name: {"p": "sensor", "state_topic": topics.job(job.name, name), **config}
            for name, config in job_sensors(job).items()
        }
        devices[topics.job_device(job.name)] = device, sensors
    return _encoded(devices, topics, presence)


def setting_configs(
    cluster: Cluster, entities: Iterable[Entity], topics: Topics, presence: str
) -> dict[str, bytes]:
    """The same of declared settings: one device, if there are any."""
    device = {"name": f"{cluster.name} settings", "model": "settings", "via_device": topics.device}
    parts = {f"{e.type}--{escaped(e.key)}": _component(e, topics, presence) for e in entities}
    return _encoded({topics.settings_device: (device, parts)} if parts else {}, topics, presence)


def reading_configs(
    cluster: Cluster, readings: Iterable[Reading], topics: Topics, presence: str
) -> dict[str, bytes]:
    """The same of declared readings. Each is available only while its value is current."""
    device = {"name": f"{cluster.name} readings", "model": "readings", "via_device": topics.device}
    parts: dict[str, Config] = {}
    for one in readings:
        words, unit = one.name.replace("_", " "), one.fields["unit"]
        parts[escaped(one.name)] = {
            "p": "sensor",
            "name": words[0].upper() + words[1:],
            "state_topic": topics.reading(one.name, "value"),
            "state_class": "measurement",
            "availability": [{"topic": presence}, {"topic": topics.reading(one.name, "current")}],
            "availability_mode": "all",
        } | ({"unit_of_measurement": unit} if unit else {})
    return _encoded({topics.readings_device: (device, parts)} if parts else {}, topics, presence)


def job_sensors(job: Job) -> dict[str, Config]:
    return SCHEDULE_SENSORS if job.is_schedule else JOB_SENSORS


def _encoded(
    devices: Mapping[str, tuple[Config, dict[str, Config]]], topics: Topics, presence: str
) -> dict[str, bytes]:
    origin = {"name": "raftctl", "sw_version": version()}
    return {
        topics.config(id_): json.dumps(
            {
                "dev": {"identifiers": [id_], **device},
                "o": origin,
                "availability": [{"topic": presence}],
                "cmps": {name: {"unique_id": f"{id_}--{name}", **c} for name, c in parts.items()},
            }
        ).encode()
        for id_, (device, parts) in devices.items()
    }


def with_removals(old: bytes, new: bytes) -> bytes | None:
    """The description to send between these two; None if `new` has all components of `old`.

    Home Assistant keeps a component that is merely left out. One with only a platform is removed.
    """
    config = json.loads(new)
    try:
        components = json.loads(old)["cmps"].items()
        removed = {name: {"p": c["p"]} for name, c in components if name not in config["cmps"]}
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        return None  # no bridge wrote it
    config["cmps"] |= removed
    return json.dumps(config).encode() if removed else None


def node_states(member: Member, status: Status | None) -> dict[str, bytes]:
    """Sensor -> payload. status: whole or short; None if the node doesn't reply."""
    found: dict[str, Any] = {"role": "offline"}
    if status and status.is_short:
        found = {"role": status.role if status.has_role else "busy"}
    elif status:
        found = {**status.fields, "uptime": status.uptime_ms // 1000, "signal": status.rssi}
    return {
        name: values.UNKNOWN if found.get(name) is None else str(found[name]).encode()
        for name in _sensors(member)
    }


def _sensors(member: Member) -> dict[str, Config]:
    return BOARD_SENSORS if member.mac else NODE_SENSORS


def _component(entity: Entity, topics: Topics, presence: str) -> Config:
    config: Config = {
        "p": entity.type,
        "name": entity.name,
        "state_topic": topics.state(entity),
        "availability": [{"topic": presence}, {"topic": topics.keys}],
        "availability_mode": "all",
    }
    if entity.type == BUTTON:
        del config["state_topic"]
        config["command_topic"] = topics.command(entity)
    elif entity.type not in READ_ONLY:
        config |= {"command_topic": topics.command(entity), "optimistic": False}
    elif entity.state_class:
        config["state_class"] = entity.state_class
    elif entity.unit and entity.device_class not in UNMEASURED:
        config["state_class"] = "measurement"
    if entity.unit:
        config["unit_of_measurement"] = entity.unit
    if entity.device_class:
        config["device_class"] = entity.device_class
    if entity.type == NUMBER:
        config |= {"min": entity.min, "max": entity.max, "step": entity.step}
    elif entity.type == SELECT:
        config["options"] = entity.options
    elif entity.type == TEXT:
        config["max"] = max(entity.max, len(values.UNKNOWN_TEXT))
    return config
