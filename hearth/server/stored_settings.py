"""Keeps the settings of this process equal to those that operators have stored in the console."""

import asyncio
import logging
import secrets
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import msgspec

from hearth.config import Config
from hearth.config.adjustable import (
    ADJUSTABLE,
    AT_START,
    SECRETS,
    field_of,
    fixed_in,
    redirected,
    value_of,
    with_stored,
)
from hearth.core.commits import Commit
from hearth.core.errors import Refused, invalid_form
from hearth.core.models.maintenance import SettingShown, SettingsShown, StoredSettings
from hearth.core.seal import NONCE_BYTES
from hearth.core.sealed_settings import sealed, values_in
from hearth.server.world_settings import settings_of
from hearth.world.world import World

logger = logging.getLogger(__name__)

RETRY_S = 5.0
"""Pause after the stored settings could not be read."""

_OF_WORLD = (
    "name", "scale", "registration", "application_creators", "applications_per_person",
    "sticker_packs", "discovery", "media", "answer_s", "keep_deleted_s", "guests_check_voice",
)  # fmt: skip
"""The fields of `Settings` that follow a change at once."""

_OF_A_PLACE = {"backups", "files", "lost+found"}
"""Names that a folder for backups may have in it."""

Hook = Callable[[Config, Config], None]
"""Called with the settings before and after a change."""


def live_settings(world: World) -> "LiveSettings":
    """Return the settings of a world that the server has opened."""
    assert isinstance(world.server_settings, LiveSettings)
    return world.server_settings


class LiveSettings:
    """The port `ServerSettings`. `base` are the settings of the file and the environment."""

    def __init__(self, base: Config, world: World) -> None:
        self._base, self._world = base, world
        self.config = base
        """The settings as they are now."""
        self.at_start = base
        """The settings with which this process has started."""
        self.hooks: list[Hook] = []
        self._stored: dict[str, Any] = {}
        self._faults: dict[str, str] = {}
        self._revision = 0
        self._turn = asyncio.Lock()

    @classmethod
    async def open(cls, base: Config, world: World) -> "LiveSettings":
        """Give the world its stored settings, and follow their changes."""
        live = cls(base, world)
        world.bus.subscribe(live._hear)
        await live._read()
        live.at_start = live.config
        world.settings.push_contact = settings_of(live.config, b"").push_contact
        return live

    async def catch_up(self) -> None:
        """Apply a change that a worker has missed while it had no owner."""
        while True:
            try:
                return await self._read()
            except Refused:  # The database is away.
                await asyncio.sleep(RETRY_S)

    async def _read(self) -> None:
        if (row := await self._world.directory.stored_settings()) is not None:
            self._apply(row)

    def waiting(self) -> list[str]:
        """Return the settings whose change needs a restart."""
        now, first = self.config, self.at_start
        return [name for name in AT_START if value_of(now, name) != value_of(first, name)]

    def show(self) -> SettingsShown:
        fixed, shown = fixed_in(self._base), dict[str, SettingShown]()
        for name in ADJUSTABLE:
            value = value_of(self.config, name)
            # An address in the file can have a token in it.
            secret = name in SECRETS or (name == "updates.url" and name in fixed)
            shown[name] = SettingShown(
                value=value is not None if secret else msgspec.to_builtins(value, enc_hook=str),
                default=field_of(name).default,
                secret=secret,
                fixed=name in fixed,
                stored=name in self._stored,
                at_start=name in AT_START,
                fault=self._faults.get(name),
            )
        return SettingsShown(shown)

    async def change(self, values: Mapping[str, Any]) -> None:
        async with self._turn:
            stored = {**self._stored, **values}
            stored = {name: value for name, value in stored.items() if value is not None}
            if faults := await asyncio.to_thread(self._faults_of, values, stored):
                raise invalid_form(
                    *((("values", name), "SETTING_INVALID", text) for name, text in faults.items())
                )
            key, nonce = self._world.settings.key, secrets.token_bytes(NONCE_BYTES)
            content = sealed(key, stored, nonce)
            row = StoredSettings(id=1, revision=self._revision + 1, content=content)
            # Shielded: if the caller disappears, memory must still follow the disk.
            await asyncio.shield(self._world.save([row]))

    def _faults_of(self, values: Mapping[str, Any], stored: Mapping[str, Any]) -> dict[str, str]:
        """Return the reason for each setting that keeps a change from being stored."""
        after, found = with_stored(self._base, stored)
        given = {name for name, value in values.items() if value is not None}
        # An earlier fault must not prevent other changes.
        faults = {k: text for k, text in found.items() if k in given or k not in self._faults}
        for name in given - set(ADJUSTABLE):
            faults[name] = "The console cannot change this setting."
        for name in given & fixed_in(self._base):
            faults[name] = "The settings file or the environment decides this setting."
        if not faults:
            for name in redirected(self.config, after, values):
                faults[name] = "Enter this again, because the place that gets it has changed."
        if not faults and after.backups != self.config.backups:
            faults = _backup_faults(self.config, after)
        return faults

    def _hear(self, commit: Commit) -> None:
        if not commit.home:
            for noun in commit.save:
                if isinstance(noun, StoredSettings):
                    self._apply(noun)

    def _apply(self, row: StoredSettings) -> None:
        if row.revision <= self._revision:
            return
        before, settings = self.config, self._world.settings
        if (stored := values_in(settings.key, row.content)) is None:
            logger.warning("settings of the console are damaged and not used")
        self._revision, self._stored = row.revision, stored or {}
        self.config, self._faults = with_stored(self._base, self._stored)
        for name, text in self._faults.items():
            logger.warning("setting of the console not used name=%s reason=%s", name, text)
        fresh = settings_of(self.config, settings.key)
        for name in _OF_WORLD:
            setattr(settings, name, getattr(fresh, name))
        for hook in self.hooks:
            try:
                hook(before, self.config)
            except Exception:
                logger.exception("setting not applied")


def _backup_faults(before: Config, after: Config) -> dict[str, str]:
    """Return what is wrong with a new key or a new folder for backups."""
    from hearth.store.vault.age import require_public_keys  # It loads the cipher.
    from hearth.store.vault.failures import VaultFailed

    try:
        require_public_keys(after.backups.public_keys)
    except VaultFailed:
        return {"backups.public_keys": "The key has a typing error. Copy it again."}
    place = after.backups.place or ""
    if not place.startswith("/") or place == before.backups.place:
        return {}
    fault = _folder_fault(Path(place), after.server.data)
    return {} if fault is None else {"backups.place": fault}


def _folder_fault(folder: Path, data: Path) -> str | None:
    """Return why the console cannot choose a folder: it must not touch other files."""
    try:
        folder = folder.resolve()
        if folder.is_relative_to(data.resolve()):
            return "Choose a folder outside of the data directory, best on another disk."
        if not folder.exists():
            if folder.parent.is_dir():
                return None
            return "The folder above this one does not exist. Check that the disk is mounted."
        names = {each.name for each in folder.iterdir()} - {"lost+found"}
        if not names or (names <= _OF_A_PLACE and (folder / "backups/owner.json").exists()):
            return None
    except (OSError, RuntimeError, ValueError):
        return "Hearth cannot open this folder. Choose one that its user may write to."
    return "This folder has other files. Choose an empty folder or a new one."
