"""Runs Home Assistant with its MQTT integration, under Home Assistant's own CPython.

    server.py FOLDER BROKER_HOST BROKER_PORT

It starts as `bootstrap` does, but without the default integrations, which need the frontend and
dozens of packages. Each line of stdin is a request in JSON, and gets a line on stdout.
"""

import asyncio
import json
import logging
import sys

from homeassistant import bootstrap, config_entries, core, core_config, loader
from homeassistant.components.network import util as network
from homeassistant.exceptions import HomeAssistantError
from homeassistant.helpers import device_registry, entity_registry
from homeassistant.setup import async_setup_component


async def start(folder, host, port):
    # It would find its own address by a route to a public one, which the tests' network lacks.
    network.async_get_source_ip = lambda target_ip: host
    hass = core.HomeAssistant(folder)
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await loader.async_get_custom_components(hass)
    assert await bootstrap.async_load_base_functionality(hass)
    for domain in bootstrap.CORE_INTEGRATIONS:
        assert await async_setup_component(hass, domain, {})
    await core_config.async_process_ha_core_config(hass, {})
    assert await async_setup_component(hass, "mqtt", {})
    await hass.async_start()
    if not hass.config_entries.async_entries("mqtt"):
        await add_broker(hass.config_entries.flow, host, port)
    return hass


async def add_broker(flows, host, port):
    """Fill in the form that a user gets from "Add integration"."""
    form = await flows.async_init("mqtt", context={"source": config_entries.SOURCE_USER})
    others = {"set_ca_cert": "off", "set_client_cert": False}
    answers = {"broker": host, "port": port, "other_settings": others}
    result = await flows.async_configure(form["flow_id"], answers)
    assert result["type"] == "create_entry", result


async def entities(hass):
    devices, registered = device_registry.async_get(hass), entity_registry.async_get(hass).entities
    found = {}
    for entity_id in sorted({*registered, *hass.states.async_entity_ids()}):
        state, entry = hass.states.get(entity_id), registered.get(entity_id)
        device = entry and entry.device_id and devices.async_get(entry.device_id)
        found[entity_id] = {
            "state": state and state.state,
            "attributes": dict(state.attributes) if state else {},
            "device": device and device.name,
        }
    return found


async def act(hass, action, data):
    try:
        await hass.services.async_call(*action.split("."), data, blocking=True)
    except HomeAssistantError as e:
        return repr(e)
    return None


async def units(hass, system):
    await hass.config.async_update(unit_system=system)


async def main(folder, host, port):
    logging.basicConfig(level=logging.WARNING, format="%(levelname)s %(name)s: %(message)s")
    hass = await start(folder, host, int(port))
    while line := await asyncio.to_thread(sys.stdin.readline):
        name, *arguments = json.loads(line)
        reply = await {"entities": entities, "act": act, "units": units}[name](hass, *arguments)
        print(json.dumps(reply, default=str), flush=True)
    await hass.async_stop()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
