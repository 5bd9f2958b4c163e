"""Keeps this process's configuration in sync with the settings saved in the console."""

import asyncio
import logging
import secrets
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import msgspec

from hearth.config import Config
from hearth.config.stored_settings import (
    EDITABLE_SETTINGS,
    RESTART_REQUIRED,
    WRITE_ONLY_SETTINGS,
    apply_stored,
    find_redirected_secrets,
    get_locked_settings,
    get_setting,
    get_setting_field,
)
from hearth.core.commits import Commit
from hearth.core.encryption import NONCE_BYTES
from hearth.core.errors import ApiError, invalid_form
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import parse_data_uri
from hearth.core.operator.maintenance import SettingInfo, SettingList, StoredSettings
from hearth.core.operator.stored_settings import decrypt_settings, encrypt_settings
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime
from hearth.server.operator.identity import build_identity, load_icon
from hearth.server.runtime_settings import build_runtime_settings
from hearth.util.urls import may_contain_secret

logger = logging.getLogger(__name__)

RETRY_DELAY_S = 5.0
"""Delay after a failed read of the stored settings or the icon."""

_LIVE_FIELDS = (
    "name", "scale", "registration", "application_creators", "applications_per_person",
    "sticker_packs", "discovery", "media", "answer_s", "keep_deleted_s", "guests_check_voice",
    "gif_provider", "direct_gifs", "limits", "identity", "icon", "public_archive", "guild_creators",
    "guest_links",
    "encrypted_dms",
)  # fmt: skip
"""The runtime settings that change without a restart."""

_REPOSITORY_ENTRIES = {"backups", "files", "lost+found"}
"""The entries that an existing backup directory may contain."""

ChangeHook = Callable[[Config, Config], None]
"""Called with the settings before and after a change."""


def get_live_settings(runtime: Runtime) -> "LiveSettings":
    """Return the settings of a runtime that the server has opened."""
    assert isinstance(runtime.operator.settings, LiveSettings)
    return runtime.operator.settings


class LiveSettings:
    """Implements `ServerSettings`. `base` comes from the config file and the environment."""

    def __init__(self, base: Config, runtime: Runtime) -> None:
        self._base, self._runtime = base, runtime
        self.config = base
        """The current configuration."""
        self.initial = base
        """The configuration at startup."""
        self.hooks: list[ChangeHook] = []
        self._stored: dict[str, Any] = {}
        self._errors: dict[str, str] = {}
        self._revision = 0
        self._lock = asyncio.Lock()

    @classmethod
    async def open(cls, base: Config, runtime: Runtime) -> "LiveSettings":
        """Load the stored settings, and subscribe to their changes."""
        live = cls(base, runtime)
        runtime.bus.subscribe(live._on_commit)
        await live._read()
        live.initial = live.config
        runtime.settings.push_contact = build_runtime_settings(live.config, b"").push_contact
        if base.server.icon is not None and runtime.settings.icon is None:
            runtime.tasks.start(live._retry_icon(), name="icon")
        return live

    async def _retry_icon(self) -> None:
        """Load the icon file once the operator has fixed it."""
        settings = self._runtime.settings

        async def load() -> None:
            if (icon := await asyncio.to_thread(load_icon, self.config.server)) is not None:
                settings.icon = icon
                settings.identity = build_identity(self.config.server)

        await supervise(
            "icon", load, RETRY_DELAY_S, delay_s=RETRY_DELAY_S, until=lambda: bool(settings.icon)
        )

    async def catch_up(self) -> None:
        """Apply a change that a worker has missed while it had no leader."""
        while True:
            try:
                return await self._read()
            except ApiError:  # The database is unavailable.
                await asyncio.sleep(RETRY_DELAY_S)

    async def _read(self) -> None:
        if (row := await self._runtime.metadata.stored_settings()) is not None:
            self._apply(row)

    def pending_restart(self) -> list[str]:
        """Return the settings whose change needs a restart."""
        now, first = self.config, self.initial
        return [
            name for name in RESTART_REQUIRED if get_setting(now, name) != get_setting(first, name)
        ]

    def show(self) -> SettingList:
        fixed, settings = get_locked_settings(self._base), dict[str, SettingInfo]()
        for name in EDITABLE_SETTINGS:
            value = get_setting(self.config, name)
            # A URL from the config file can have a token anywhere, even in its path.
            is_private_url = name == "updates.url" and (name in fixed or may_contain_secret(value))
            secret = name in WRITE_ONLY_SETTINGS or is_private_url
            settings[name] = SettingInfo(
                value=value is not None if secret else msgspec.to_builtins(value, enc_hook=str),
                default=get_setting_field(name).default,
                secret=secret,
                fixed=name in fixed,
                stored=name in self._stored,
                at_start=name in RESTART_REQUIRED,
                fault=self._errors.get(name),
            )
        return SettingList(settings)

    async def change(self, values: Mapping[str, Any]) -> None:
        async with self._lock:
            stored = {**self._stored, **values}
            stored = {name: value for name, value in stored.items() if value is not None}
            errors = await asyncio.to_thread(self._validate, values, stored)
            if errors := errors or await self._validate_icon(values.get("server.icon_data")):
                raise invalid_form(
                    *((("values", name), "SETTING_INVALID", text) for name, text in errors.items())
                )
            key, nonce = self._runtime.settings.key, secrets.token_bytes(NONCE_BYTES)
            content = encrypt_settings(key, stored, nonce)
            row = StoredSettings(id=1, revision=self._revision + 1, content=content)
            # Shielded: if the caller disappears, memory must still follow the disk.
            await asyncio.shield(self._runtime.save([row]))

    def _validate(self, values: Mapping[str, Any], stored: Mapping[str, Any]) -> dict[str, str]:
        """Return an error message for each invalid setting."""
        after, applied = apply_stored(self._base, stored)
        submitted = {name for name, value in values.items() if value is not None}
        # An earlier fault must not prevent other changes.
        errors = {k: text for k, text in applied.items() if k in submitted or k not in self._errors}
        for name in submitted - set(EDITABLE_SETTINGS):
            errors[name] = "The console cannot change this setting."
        for name in submitted & get_locked_settings(self._base):
            errors[name] = "This setting is controlled by the config file or the environment."
        if not errors:
            for name in find_redirected_secrets(self.config, after, values):
                errors[name] = "Enter this again, because the server that receives it has changed."
        if not errors and after.backups != self.config.backups:
            errors = _validate_backups(self.config, after)
        return errors

    async def _validate_icon(self, uri: str | None) -> dict[str, str]:
        if uri is not None:
            try:
                await self._runtime.images.render_icon(parse_data_uri(uri) or b"", 64, None)
            except InvalidImageError as error:
                return {"server.icon_data": str(error)}
        return {}

    def _on_commit(self, commit: Commit) -> None:
        if not commit.aggregate_id:
            for entity in commit.save:
                if isinstance(entity, StoredSettings):
                    self._apply(entity)

    def _apply(self, row: StoredSettings) -> None:
        if row.revision <= self._revision:
            return
        before, settings = self.config, self._runtime.settings
        if (stored := decrypt_settings(settings.key, row.content)) is None:
            logger.warning("console settings are damaged and ignored")
        self._revision, self._stored = row.revision, stored or {}
        self.config, self._errors = apply_stored(self._base, self._stored)
        for name, text in self._errors.items():
            logger.warning("console setting ignored name=%s reason=%s", name, text)
        fresh = build_runtime_settings(self.config, settings.key)
        for name in _LIVE_FIELDS:
            setattr(settings, name, getattr(fresh, name))
        if before.limits != self.config.limits:
            self._runtime.messages.limits_changed.set()
        for hook in self.hooks:
            try:
                hook(before, self.config)
            except Exception:
                logger.exception("setting not applied")


def _validate_backups(before: Config, after: Config) -> dict[str, str]:
    """Return what is wrong with a new key or a new folder for backups."""
    from hearth.store.backups.age import require_public_keys
    from hearth.store.backups.errors import RepositoryError

    keys = after.backups.public_keys
    for number, key in enumerate(keys, 1):
        try:
            require_public_keys([key])
        except RepositoryError:
            subject = f"Key {number}" if len(keys) > 1 else "The key"
            return {"backups.public_keys": f"{subject} has a typo. Copy it again."}
    destination = after.backups.place or ""
    if not destination.startswith("/") or destination == before.backups.place:
        return {}
    fault = _validate_folder(Path(destination), after.server.data)
    return {} if fault is None else {"backups.place": fault}


def _validate_folder(folder: Path, data: Path) -> str | None:
    """Return why the console cannot choose a folder: it must not touch other files."""
    try:
        folder = folder.resolve()
        if folder.is_relative_to(data.resolve()):
            return "Choose a folder outside the data directory, preferably on another disk."
        if not folder.exists():
            if folder.parent.is_dir():
                return None
            return "The parent folder does not exist. Check that the disk is mounted."
        names = {entry.name for entry in folder.iterdir()} - {"lost+found"}
        if not names or (names <= _REPOSITORY_ENTRIES and (folder / "backups/owner.json").exists()):
            return None
    except (OSError, RuntimeError, ValueError):
        return "Hearth cannot open this folder. Choose one that its user can write to."
    return "This folder contains other files. Choose an empty folder or a new one."
