"""Exports of a user's own data (discord-userdoccers, "Harvest"), and of whole guilds."""

import math
from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.serialization import timestamp

QUEUED, RUNNING, FAILED, COMPLETED = range(4)
"""The values of `Harvest.status`. They are stored, so never change them. RUNNING is not stored."""

EXPORT_TTL_MS = 7 * 24 * 3_600_000
"""How long an export file is kept."""


class Harvest(Struct, frozen=True, gc=False, kw_only=True):
    """The last export that a user requested. `id` is the name of its file."""

    user_id: int
    id: int
    created_at_ms: int
    status: int = QUEUED
    completed_at_ms: int | None = None


class HarvestMetadata(Struct, frozen=True, gc=False, kw_only=True):
    """Progress data that clients expect."""

    user_is_staff: bool = False
    sla_email_sent: bool = False
    bypass_cooldown: bool = False
    is_provisional: bool = False


class HarvestObject(Struct, gc=False, kw_only=True):
    """An export as its owner sees it. `download_url` is a path, once the file is ready."""

    harvest_id: str
    user_id: str
    status: int
    created_at: str
    updated_at: str
    completed_at: str | None
    expires_at: str
    download_url: str | None
    polled_at: None = None
    backends: dict[str, str] = {}
    shadow_run: bool = False
    harvest_metadata: HarvestMetadata = HarvestMetadata()


def harvest_object(harvest: Harvest) -> HarvestObject:
    """Return an export as its owner sees it."""
    done = harvest.completed_at_ms
    is_ready = harvest.status == COMPLETED
    return HarvestObject(
        harvest_id=str(harvest.id),
        user_id=str(harvest.user_id),
        status=harvest.status,
        created_at=timestamp(harvest.created_at_ms),
        updated_at=timestamp(done or harvest.created_at_ms),
        completed_at=None if done is None else timestamp(done),
        expires_at=timestamp(harvest.created_at_ms + EXPORT_TTL_MS),
        download_url=f"/api/v10/users/@me/harvest/{harvest.id}/download" if is_ready else None,
    )


# Guild exports


class GuildExport(Struct, frozen=True, gc=False, kw_only=True):
    """The last export that the owner of a guild requested. `id` is the name of its file."""

    guild_id: int
    id: int
    created_at_ms: int
    status: int = QUEUED
    messages: int = 0
    files: int = 0
    size_bytes: int | None = None


class ExportProgress(Struct, gc=False):
    """The messages and files that a running export has written, and their totals once known."""

    messages: int = 0
    all_messages: int = 0
    files: int = 0
    all_files: int = 0

    @property
    def fraction(self) -> float:
        """Return a number from 0 to 1. Messages are the first half, and files the second."""
        if self.all_files:
            return 0.5 + 0.5 * self.files / self.all_files
        return 0.5 * min(self.messages / max(self.all_messages, 1), 1)


class GuildExportCreate(Struct, kw_only=True):
    """Body of create_guild_export: the caller's password, or a proof in its place."""

    password: Annotated[str, Meta(max_length=1024)] | None = None


class GuildExportObject(Struct, gc=False, kw_only=True):
    """An export of a guild. `download_url` is a signed path that expires soon."""

    id: str
    status: Literal["running", "failed", "completed"]
    created_at: str
    expires_at: str
    messages: int
    files: int
    progress: float
    size_bytes: int | None
    download_url: str | None
    wait_s: int
    """Time until the next export is possible."""


def guild_export_object(
    export: GuildExport, progress: ExportProgress, url: str | None, wait_s: float
) -> GuildExportObject:
    """Return an export as the owner of its guild sees it."""
    done = export.status == COMPLETED
    return GuildExportObject(
        id=str(export.id),
        status="completed" if done else "failed" if export.status == FAILED else "running",
        created_at=timestamp(export.created_at_ms),
        expires_at=timestamp(export.created_at_ms + EXPORT_TTL_MS),
        messages=export.messages if done else progress.messages,
        files=export.files if done else progress.files,
        progress=1.0 if done else round(progress.fraction, 3),
        size_bytes=export.size_bytes,
        download_url=url,
        wait_s=math.ceil(wait_s),
    )
