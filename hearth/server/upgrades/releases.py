"""Checks for updates daily, and installs one at an operator's request."""

import asyncio
import logging
import os
import shutil
import sqlite3
from pathlib import Path

from hearth import __version__
from hearth.actions.operator.alerts import clear_alert, flush_alerts, raise_alert
from hearth.config import Config
from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.operator.maintenance import TaskFinding, UpdatesState
from hearth.core.operator.upgrade_notes import find_notes, get_data_format
from hearth.core.operator.versions import version_key
from hearth.core.ports.errors import (
    StorageOpenError,
)
from hearth.core.serialization import timestamp
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.releases import (
    PolicyOrProxy,
    ReleaseFetchError,
    download_release,
    fetch_latest_version,
)
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.server.backups.recovery import find_rollback_target
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.operator.subcommands import run_command
from hearth.server.upgrades.installation import (
    get_executable,
    release_key,
    release_url,
    upgrade_instructions,
)
from hearth.server.upgrades.snapshot_expiry import DAY_S, expire_snapshot
from hearth.store.backups.carry_over import immutable_uri
from hearth.store.backups.choices import find_unsupported
from hearth.store.free_space import free_bytes
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.metadata import known_schema
from hearth.util.source_commit import COMMIT

logger = logging.getLogger(__name__)

UPDATE_ALERT, OPT_IN_ALERT = "update", "update-off"

DOWNLOAD_DIR = "release.part"
"""Holds a downloaded release until it is installed.

Startup deletes this directory, so its name must not clash with an operator's own.
"""

INSTALL_TIMEOUT_S = 900.0
"""Time for `hearth upgrade` to verify and try a program, and to restart the server."""

MIN_FREE_BYTES = 256 << 20
"""Free space beyond the reserve that a download needs."""

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def get_release_route(config: Config) -> PolicyOrProxy:
    """Return the proxy or the outbound policy for update requests."""
    outside = config.outside
    if "updates.url" not in config.source.stored:
        return outside.proxy
    return OutboundPolicy(outside.allowed_hosts, proxy=outside.proxy)


def format_update_notice(version: str) -> str:
    """Return the sentence that announces a newer version."""
    return f"Hearth {version} is available. This server has version {__version__}."


async def offer_checks(runtime: Runtime, url: str | None) -> None:
    """Offer update checks at `url` by an alert that stays dismissed. None withdraws the offer."""
    await flush_alerts(runtime)
    if url is None:
        await clear_alert(runtime, OPT_IN_ALERT)
    elif runtime.alerts.loaded and OPT_IN_ALERT not in runtime.alerts.by_key:
        text = "Update checks are off, so you will not hear about security fixes."
        await raise_alert(runtime, OPT_IN_ALERT, text, f"Turn them on, or set updates.url to {url}")


async def clear_outdated_notice(runtime: Runtime) -> None:
    """Clear an update alert that another version has raised, without asking for releases."""
    for alert in runtime.alerts.active():
        if alert.key == UPDATE_ALERT and not alert.text.endswith(f" {__version__}."):
            await clear_alert(runtime, UPDATE_ALERT)


class UpdateChecker:
    """Tracks the latest known release."""

    def __init__(self, live: LiveSettings, runtime: Runtime) -> None:
        self._live, self._runtime = live, runtime
        self._data = live.config.server.data
        self._schema = known_schema()  # An upgrade may replace the files before the restart.
        self._newer: str | None = None
        self._failure: str | None = None
        self._checked_at: str | None = None
        self._previous: asyncio.Task[tuple[str | None, bool]] | None = None
        self._lock = asyncio.Lock()
        live.hooks.append(self._on_change)

    async def run(self) -> None:
        """Do the daily work until canceled."""
        await asyncio.to_thread(shutil.rmtree, self._data / DOWNLOAD_DIR, ignore_errors=True)

        async def maintain() -> None:
            wall = self._runtime.expiry_clock.wall()
            await asyncio.to_thread(expire_snapshot, self._live.config, wall)
            await self.check()

        # Operators have agreed to one request a day.
        await supervise("updates", maintain, DAY_S, backoff=Backoff(DAY_S, DAY_S))

    async def check(self) -> list[TaskFinding]:
        """Read the page of releases, and raise or clear the alert."""
        async with self._lock:
            config, runtime = self._live.config, self._runtime
            await offer_checks(runtime, None if config.updates.url else release_url())
            url, self._checked_at = config.updates.url, timestamp(runtime.wall_ms())
            try:
                newest = (
                    __version__
                    if url is None
                    else await fetch_latest_version(url, get_release_route(config))
                )
            except ReleaseFetchError as error:
                logger.warning("update check failed reason=%s", error)
                self._failure = str(error)
                await clear_outdated_notice(runtime)
                return [TaskFinding("versions", "trouble", str(error), "Correct the URL.")]
            self._failure, self._newer = (
                None,
                newest if version_key(newest) > version_key(__version__) else None,
            )
            if self._newer is None:
                await clear_alert(runtime, UPDATE_ALERT)
            else:
                await raise_alert(
                    runtime, UPDATE_ALERT, format_update_notice(newest), upgrade_instructions()
                )
            return []

    async def state(self) -> UpdatesState:
        """Return the result of the last check, and whether a rollback is possible."""
        config = self._live.config
        if self._previous is None:  # This hashes two executables, so do it only once.
            inspect = asyncio.to_thread(lambda: (_previous_version(), _can_roll_back(config)))
            self._previous = self._runtime.tasks.start(inspect, name="previous")
        (version, can_roll_back), until = await asyncio.shield(self._previous), None
        since = None
        unsupported: list[str] = []
        upgrade = await asyncio.to_thread(snapshot.read_last_upgrade, self._data)
        notes = [] if upgrade is None else find_notes(get_data_format(upgrade.before))
        if version is None and upgrade is not None and upgrade.after == self._schema:
            if obstacle := snapshot.find_rollback_obstacle(self._data, upgrade):
                notes.append(obstacle)
            else:
                version, since = upgrade.version, timestamp(int(upgrade.wall * 1000))
                until = timestamp(int((upgrade.wall + config.updates.snapshot_days * DAY_S) * 1000))
                unsupported = await asyncio.to_thread(_find_unsupported, self._data)
        return UpdatesState(
            looks=config.updates.url is not None,
            suggested_url=release_url(),
            looked_at=self._checked_at,
            failure=self._failure,
            newer=self._newer,
            can_install=_can_install(config),
            steps=upgrade_instructions(),
            rollback_version=version,
            rollback_until=until,
            rollback_since=since,
            can_roll_back=can_roll_back and version is not None,
            rollback_unsupported=unsupported,
            commit=COMMIT,
            data_format=get_data_format(self._schema),
            notes=notes,
        )

    async def install(self) -> list[TaskFinding]:
        """Download the newer release, and let `hearth upgrade` verify it and restart the server."""
        config, folder = self._live.config, self._data.absolute() / DOWNLOAD_DIR
        if not _can_install(config):
            return [
                _error_finding(
                    "This server cannot replace its own executable.", upgrade_instructions()
                )
            ]
        if self._newer is None or config.updates.url is None:
            return [_error_finding("No newer version is known.", "Check for updates first.")]
        if free_bytes(self._data) < config.storage.reserve_bytes + MIN_FREE_BYTES:
            return [
                _error_finding(
                    "There is not enough disk space for the download.", "Free up some space."
                )
            ]
        machine = os.uname().machine
        file = folder / f"hearth-{self._newer}-linux-{_ARCHITECTURES.get(machine, machine)}"
        try:
            await asyncio.to_thread(folder.mkdir, 0o700, exist_ok=True)
            for path in (Path(f"{file}.minisig"), file):
                await download_release(config.updates.url, get_release_route(config), path)
            result = await run_command(
                config, "upgrade", str(file), timeout_s=INSTALL_TIMEOUT_S, detached=True
            )
        except (ReleaseFetchError, OSError) as error:
            return [_error_finding(str(error), "Try again later.")]
        finally:
            await asyncio.to_thread(shutil.rmtree, folder, ignore_errors=True)
        # After a success, this process does not get here.
        return [_error_finding(result.error or result.output.decode(errors="replace"))]

    def _on_change(self, before: Config, after: Config) -> None:
        if before.updates.url != after.updates.url:
            self._newer = None
            self._runtime.tasks.start(self.check(), name="updates")


def _can_install(config: Config) -> bool:
    """Return whether the server is one executable that may replace itself by a signed one."""
    program = get_executable()
    return (
        program is not None
        and config.cluster.address is None
        and (config.updates.public_key or release_key()) is not None
        and os.access(program.resolve().parent, os.W_OK)
    )


def _can_roll_back(config: Config) -> bool:
    try:
        find_rollback_target(config)
    except StorageOpenError:
        return False
    return True


def _find_unsupported(data: Path) -> list[str]:
    try:
        return find_unsupported(immutable_uri(data / snapshot.SNAPSHOT_DIR / METADATA_FILE))
    except sqlite3.DatabaseError:  # The snapshot is gone or damaged, so a rollback fails anyway.
        return []


def _previous_version() -> str | None:
    """Return the version of the kept executable, if it can open the data as they are."""
    from hearth.store.upgrades.executable import Executable

    previous = None if (path := get_executable()) is None else Executable(path).previous()
    return previous.version if previous is not None and known_schema() <= previous.schema else None


def _error_finding(text: str, todo: str = "") -> TaskFinding:
    return TaskFinding("versions", "trouble", text, todo)
