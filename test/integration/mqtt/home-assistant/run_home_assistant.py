"""Runs Home Assistant's core with its MQTT integration: run_home_assistant.py DIR BROKER_PORT.

DIR holds configuration.yaml and the registries. Each line on standard input is a service call as
JSON. Each line on standard output is JSON too: a snapshot of the states, devices and notifications
after a change, or a warning from Home Assistant's log.
"""

import asyncio
import json
import logging
import sys
from typing import Any

from homeassistant import bootstrap, config, config_entries, core, loader
from homeassistant.components import persistent_notification
from homeassistant.components.mqtt import sensor
from homeassistant.helpers import device_registry, entity_registry
from homeassistant.setup import async_setup_component

POLL_S = 0.05


def emit(**fields: object) -> None:
    print(json.dumps(fields, default=str), flush=True)


class Warnings(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        emit(warning=f"{record.name}: {self.format(record)}")


def stay_on_loopback(event: str, args: tuple[Any, ...]) -> None:
    """An audit hook that refuses every other address."""
    if event == "socket.bind" and args[1] == ("", 0):
        return  # The MQTT client leaves the source address of its connection to the kernel.
    if event in ("socket.bind", "socket.connect", "socket.sendto"):
        target = args[1][0] if isinstance(args[1], tuple) else args[1]
    elif event == "socket.getaddrinfo":
        target = args[0]
    else:
        return
    if target != "127.0.0.1":
        emit(warning=f"refused {event} for {target}")
        raise PermissionError(f"{event} for {target}")


async def start(directory: str, port: int) -> core.HomeAssistant:
    hass = core.HomeAssistant(directory)
    hass.config.skip_pip = True
    loader.async_setup(hass)
    settings = await config.async_hass_config_yaml(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, settings)
    await bootstrap.async_load_base_functionality(hass)
    # MQTT needs these only for its setup dialog. Without them, Home Assistant opens no port.
    hass.config.components.update({"http", "file_upload"})
    for domain in ("homeassistant", "persistent_notification", "mqtt", "automation"):
        if not await async_setup_component(hass, domain, settings):
            raise RuntimeError(f"cannot set up {domain}")
    if not hass.config_entries.async_entries("mqtt"):
        await add_broker(hass, port)
    await hass.async_start()
    return hass


async def add_broker(hass: core.HomeAssistant, port: int) -> None:
    entry = config_entries.ConfigEntry(
        domain="mqtt",
        title="broker",
        data={"broker": "127.0.0.1", "port": port, "protocol": "5"},
        options={},
        source=config_entries.SOURCE_USER,
        version=2,
        minor_version=1,
        unique_id=None,
        discovery_keys={},
        subentries_data=None,
    )
    await hass.config_entries.async_add(entry)


async def check_keys(call: core.ServiceCall) -> None:
    """Discovery ignores unknown keys, whereas the schema for YAML rejects them."""
    for component in call.data["components"]:
        sensor.PLATFORM_SCHEMA_MODERN({k: v for k, v in component.items() if k != "platform"})
    call.hass.states.async_set("trial.checked", str(len(call.data["components"])))


def snapshot(hass: core.HomeAssistant, notifications: list[str]) -> dict[str, object]:
    entities = entity_registry.async_get(hass)
    devices = {
        device.name: sorted(
            entry.entity_id
            for entry in entity_registry.async_entries_for_device(entities, device.id)
        )
        for entry in hass.config_entries.async_entries("mqtt")
        for device in device_registry.async_entries_for_config_entry(
            device_registry.async_get(hass), entry.entry_id
        )
    }
    states = {state.entity_id: state.state for state in hass.states.async_all()}
    return {"states": states, "devices": devices, "notifications": list(notifications)}


async def report(hass: core.HomeAssistant) -> None:
    notifications: list[str] = []

    def on_notification(_update: object, changed: dict[str, dict[str, Any]]) -> None:
        notifications.extend(each["message"] for each in changed.values())

    persistent_notification.async_register_callback(hass, on_notification)
    previous = None
    while True:
        current = snapshot(hass, notifications)
        if current != previous:
            emit(snapshot=current)
        previous = current
        await asyncio.sleep(POLL_S)


async def main(directory: str, port: int) -> None:
    hass = await start(directory, port)
    hass.services.async_register("trial", "check_keys", check_keys)
    reporter = asyncio.create_task(report(hass))
    while line := await asyncio.to_thread(sys.stdin.readline):
        call = json.loads(line)
        await hass.services.async_call(call["domain"], call["service"], call["data"], blocking=True)
    reporter.cancel()
    await hass.async_stop()


if __name__ == "__main__":
    logging.basicConfig(level=logging.WARNING, handlers=[Warnings()], format="%(message)s")
    sys.addaudithook(stay_on_loopback)
    asyncio.run(main(sys.argv[1], int(sys.argv[2])))
