"""Startup checks, the snapshot that precedes a migration, and the migration of a keyspace."""

import asyncio
import logging
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec

from hearth.config import Config
from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.operator.upgrade_notes import find_notes, get_data_format
from hearth.core.ports.errors import (
    DatabaseUnavailableError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.server.upgrades.snapshot_expiry import DAY_S
from hearth.store.data_directory import has_data
from hearth.store.metadata.backends import open_metadata
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.cluster import SNAPSHOT_NOTE, SnapshotHolder, decode_holder
from hearth.store.upgrades.keyspace import get_keyspace
from hearth.store.upgrades.metadata import StoredMetadata

if TYPE_CHECKING:
    from hearth.server.cluster.agent import NodeAgent

logger = logging.getLogger(__name__)


def require_expected_data(config: Config) -> None:
    """Raise `StorageOpenError` if `expect_data` is set and the data directory is empty."""
    data = config.server.data
    if config.server.expect_data and config.cluster.address is None and not has_data(data):
        raise StorageOpenError(
            f"There is no data in {data.absolute()}, but server.expect_data is set. Mount the disk"
            " or volume with the data, or restore a backup. To create a new server, remove this"
            " setting."
        )


async def prepare_migration(config: Config, wall: float, agent: "NodeAgent | None") -> float:
    """Take a snapshot if the data is outdated, and migrate its keyspace. The caller holds the lock.

    Return the Unix time until which some node of the cluster keeps a snapshot, or 0. Raises
    `StorageError`, `StorageOpenError`, `StorageUnreachableError`, OSError.
    """
    data = config.server.data
    metadata = StoredMetadata(data, config.storage.metadata, agent and agent.leadership)
    migrates = await asyncio.to_thread(_take_snapshot, config, metadata, wall)
    keep_until = 0.0 if agent is None else await _note_snapshot(config, wall, agent, migrates)
    keyspace = get_keyspace(data, config.storage.messages, config.storage.map_size_bytes)
    if keyspace is not None and await asyncio.to_thread(keyspace.needs_upgrade):
        # SQL comes first, because that is what keeps earlier versions out.
        await (await open_metadata(data, metadata.address, metadata.fence)).close()

        def upgrade() -> None:
            with metadata.edit() as sql:
                keyspace.upgrade(sql)

        await asyncio.to_thread(upgrade)
    return keep_until


async def _note_snapshot(config: Config, wall: float, agent: "NodeAgent", migrates: bool) -> float:
    """Tell the other nodes of a new snapshot. Return when the cluster's snapshot expires."""
    try:
        if migrates:
            note = msgspec.json.encode(SnapshotHolder(agent.name, wall))
            await agent.write_note(SNAPSHOT_NOTE, note if config.updates.snapshot else b"")
        holder = decode_holder(await agent.read_note(SNAPSHOT_NOTE))
    except DatabaseUnavailableError as error:
        raise StorageUnreachableError(str(error), "metadata") from error
    return 0.0 if holder is None else holder.wall + config.updates.snapshot_days * DAY_S


def _take_snapshot(config: Config, metadata: StoredMetadata, wall: float) -> bool:
    """Take the snapshot if it is needed and enabled. Return whether a migration is pending."""
    data, storage = config.server.data, config.storage
    snapshot.require_no_rollback(data)
    snapshot.clean_up(data)
    migrates = snapshot.will_migrate(metadata)
    if migrates:
        for note in find_notes(get_data_format(metadata.schema())):
            logger.warning("upgrade note: %s", note)
    if migrates and config.updates.snapshot:
        if (keyspace := get_keyspace(data, storage.messages, storage.map_size_bytes)) is not None:
            with metadata.connect(claim=True):
                keyspace.fence(is_node=metadata.fence is not None)
        snapshot.take_snapshot(metadata, wall, storage.reserve_bytes, keyspace)
    return migrates


def preflight_upgrade(config: Config) -> None:
    """Raise `StorageError` if there is no space for the pre-migration snapshot."""
    metadata = StoredMetadata(config.server.data, config.storage.metadata)
    with suppress(StorageUnreachableError):  # A start waits for the database.
        # Nodes that cannot lead have neither file, and make no snapshot.
        leads = any((metadata.data / name).exists() for name in (MESSAGES_FILE, "search.db"))
        if config.updates.snapshot and leads and snapshot.will_migrate(metadata):
            snapshot.require_space(metadata, config.storage.reserve_bytes)
