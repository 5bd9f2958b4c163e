"""Looks for newer versions each day, and installs one when an operator asks for it."""

import asyncio
import logging
import os
import shutil
from pathlib import Path

from hearth import __version__
from hearth.actions.operator.alerts import clear_alert, raise_alert, settle_alerts
from hearth.config import Config
from hearth.core.models.maintenance import Finding, UpdatesState
from hearth.core.ports.failures import Unusable
from hearth.core.versions import rank
from hearth.core.wire import timestamp
from hearth.net.outside.addresses import Outside
from hearth.net.outside.releases import NoAnswer, Route, download, newest_version
from hearth.server.installation import executable, how_to_upgrade, release_key, release_url
from hearth.server.own_commands import run_command
from hearth.server.recovery import way_back
from hearth.server.stored_settings import LiveSettings
from hearth.server.upgrades import DAY_S, available, expire_snapshot
from hearth.store.free_space import free_bytes
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.metadata import known_schema
from hearth.world.world import World

logger = logging.getLogger(__name__)

ALERT, OFFER = "update", "update-off"

DOWNLOADS = "release.part"
"""Folder of the data directory that has a release until it is installed.

Each start deletes it, so its name must be none that operators give their own folders.
"""

INSTALL_S = 900.0
"""Time for `hearth upgrade` to verify and try a program, and to restart the server."""

ROOM_BYTES = 256 << 20
"""Free space beyond the reserve that a download needs."""

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def route_of(config: Config) -> Route:
    """Return the way to the page of releases."""
    outside = config.outside
    if "updates.url" not in config.source.stored:
        return outside.proxy
    return Outside(outside.allowed_hosts, proxy=outside.proxy)


async def offer_checks(world: World, url: str | None) -> None:
    """Offer update checks at `url` by an alert that stays dismissed. None withdraws the offer."""
    await settle_alerts(world)
    if url is None:
        await clear_alert(world, OFFER)
    elif world.alerts.loaded and OFFER not in world.alerts.known:
        text = "Update checks are off, so you will not hear about security fixes."
        await raise_alert(world, OFFER, text, f"Turn them on, or set url in [updates] to {url}")


class Releases:
    """The newest release, as far as this server has heard of one."""

    def __init__(self, live: LiveSettings, world: World) -> None:
        self._live, self._world = live, world
        self._data = live.config.server.data
        self._newer: str | None = None
        self._failure: str | None = None
        self._looked_at: str | None = None
        self._previous: asyncio.Task[tuple[str | None, bool]] | None = None
        self._turn = asyncio.Lock()
        live.hooks.append(self._follow)

    async def keep(self) -> None:
        """Do the daily work until cancelled."""
        await asyncio.to_thread(shutil.rmtree, self._data / DOWNLOADS, ignore_errors=True)
        while True:
            try:
                wall = self._world.clock.wall()
                await asyncio.to_thread(expire_snapshot, self._live.config, wall)
                await self.look()
            except Exception:
                logger.exception("daily work for updates failed")
            await asyncio.sleep(DAY_S)

    async def look(self) -> list[Finding]:
        """Read the page of releases, and raise or clear the alert."""
        async with self._turn:
            config, world = self._live.config, self._world
            await offer_checks(world, None if config.updates.url else release_url())
            url, self._looked_at = config.updates.url, timestamp(world.wall_ms())
            try:
                newest = __version__ if url is None else await newest_version(url, route_of(config))
            except NoAnswer as error:
                logger.warning("newest version unknown reason=%s", error)
                self._failure = str(error)
                return [Finding("versions", "trouble", str(error), "Correct the address.")]
            self._failure, self._newer = None, newest if rank(newest) > rank(__version__) else None
            if self._newer is None:
                await clear_alert(world, ALERT)
            else:
                await raise_alert(world, ALERT, available(newest), how_to_upgrade())
            return []

    async def state(self) -> UpdatesState:
        """Return what the last look found, and whether a rollback is possible."""
        config = self._live.config
        if self._previous is None:  # This reads two programs, so it is done once.
            look = asyncio.to_thread(lambda: (_previous(), _can_roll_back(config)))
            self._previous = self._world.tasks.start(look, name="previous")
        (version, can_roll_back), until = await asyncio.shield(self._previous), None
        since = None
        upgrade = await asyncio.to_thread(snapshot.last_upgrade, self._data)
        if version is None and upgrade is not None and upgrade.after == known_schema():
            version, since = upgrade.version, timestamp(int(upgrade.wall * 1000))
            until = timestamp(int((upgrade.wall + config.updates.snapshot_days * DAY_S) * 1000))
        return UpdatesState(
            looks=config.updates.url is not None,
            suggested_url=release_url(),
            looked_at=self._looked_at,
            failure=self._failure,
            newer=self._newer,
            can_install=_can_install(config),
            steps=how_to_upgrade(),
            rollback_version=version,
            rollback_until=until,
            rollback_since=since,
            can_roll_back=can_roll_back and version is not None,
        )

    async def install(self) -> list[Finding]:
        """Download the newer release, and let `hearth upgrade` verify it and restart the server."""
        config, folder = self._live.config, self._data.absolute() / DOWNLOADS
        if not _can_install(config):
            return [_trouble("This server cannot replace its own program.", how_to_upgrade())]
        if self._newer is None or config.updates.url is None:
            return [_trouble("No newer version is known.", "Look for one first.")]
        if free_bytes(self._data) < config.storage.reserve_bytes + ROOM_BYTES:
            return [_trouble("The disk has no room for the download.", "Free some space.")]
        machine = os.uname().machine
        file = folder / f"hearth-{self._newer}-linux-{_ARCHITECTURES.get(machine, machine)}"
        try:
            await asyncio.to_thread(folder.mkdir, 0o700, exist_ok=True)
            for each in (Path(f"{file}.minisig"), file):
                await download(config.updates.url, route_of(config), each)
            done = await run_command(
                config, "upgrade", str(file), within_s=INSTALL_S, outlives=True
            )
        except (NoAnswer, OSError) as error:
            return [_trouble(str(error), "Try again later.")]
        finally:
            await asyncio.to_thread(shutil.rmtree, folder, ignore_errors=True)
        # After a success, this process does not get here.
        return [_trouble(done.error or done.output.decode(errors="replace"))]

    def _follow(self, before: Config, now: Config) -> None:
        if before.updates.url != now.updates.url:
            self._newer = None
            self._world.tasks.start(self.look(), name="updates")


def _can_install(config: Config) -> bool:
    """Return whether the server is one executable that may replace itself by a signed one."""
    program = executable()
    return (
        program is not None
        and config.cluster.address is None
        and (config.updates.public_key or release_key()) is not None
        and os.access(program.resolve().parent, os.W_OK)
    )


def _can_roll_back(config: Config) -> bool:
    try:
        way_back(config)
    except Unusable:
        return False
    return True


def _previous() -> str | None:
    """Return the version of the kept executable, if it can open the data as they are."""
    from hearth.store.upgrades.program import Program

    previous = None if (path := executable()) is None else Program(path).previous()
    return previous.version if previous is not None and known_schema() <= previous.schema else None


def _trouble(text: str, todo: str = "") -> Finding:
    return Finding("versions", "trouble", text, todo)
