"""The alert that stays until a backup has left the disk of the data directory."""

import asyncio

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config.sections import BackupsConfig
from hearth.core.backups.local import OFFSITE_ALERT
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime
from hearth.server.backups.schedule import (
    DISABLED_ALERT,
    POLL_INTERVAL_S,
    find_due_time,
    is_offsite,
)
from hearth.server.operator.stored_settings import LiveSettings


async def watch_offsite_backups(live: LiveSettings, runtime: Runtime) -> None:
    """Keep the alert current until canceled."""

    async def check() -> None:
        await check_offsite_backups(live, runtime)

    await supervise("offsite-alert", check, POLL_INTERVAL_S, delay_s=POLL_INTERVAL_S)


async def check_offsite_backups(live: LiveSettings, runtime: Runtime) -> None:
    """Raise or clear the alert. A new server gets it after its first night."""
    config = live.config
    active = {alert.key for alert in runtime.alerts.active()}
    state = None if runtime.backups.schedule is None else runtime.backups.schedule.state()
    is_covered = config.backups.external or DISABLED_ALERT in active  # That alert says more.
    if not is_covered and state is not None:
        if state.running:
            return
        if state.kept:
            is_covered = await asyncio.to_thread(is_offsite, config)
    if is_covered:
        if OFFSITE_ALERT in active:
            await clear_alert(runtime, OFFSITE_ALERT)
    elif await find_due_time(runtime, config.backups.at or BackupsConfig().at) is not None:
        text = "No backup has left this server's disk. If the disk fails, everything is lost."
        if config.storage.metadata or config.storage.messages:
            text = "No backup has left this server, and its storage engines allow no local ones."
        remedy = (
            "Set up a destination on another disk or machine, under Backups in the console. If you"
            " back up this server in another way, run `hearth backups external`."
        )
        await raise_alert(runtime, OFFSITE_ALERT, text, remedy)
