"""Makes the snapshot before a migration, and deletes it in time."""

import asyncio
import logging
import time
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec

from hearth import __version__
from hearth.config import Config
from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.ports.errors import (
    DatabaseUnavailableError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.store.data_directory import has_data
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.cluster import SNAPSHOT_NOTE, SnapshotHolder, decode_holder
from hearth.store.upgrades.keyspace import get_keyspace
from hearth.store.upgrades.metadata import StoredMetadata

if TYPE_CHECKING:
    from hearth.server.cluster.agent import NodeAgent

logger = logging.getLogger(__name__)

DAY_S = 86_400.0


def require_expected_data(config: Config) -> None:
    """Raise `StorageOpenError` if the settings forbid a new server, and the data directory is
    empty.
    """
    data = config.server.data
    if config.server.expect_data and config.cluster.address is None and not has_data(data):
        raise StorageOpenError(
            f"There is no data in {data.absolute()}, but expect_data in section [server] is set."
            " Mount the disk or volume with the data, or restore a backup. To create a new server,"
            " remove this setting."
        )


async def prepare_migration(config: Config, wall: float, agent: "NodeAgent | None") -> float:
    """Make a snapshot if opening the data will change their form. The caller holds their lock.

    Return the Unix time until which a node of the cluster of `agent` has a snapshot, or 0. Raises
    `StorageFullError`, `StorageOpenError`, `StorageUnreachableError`, OSError.
    """
    data = config.server.data
    metadata = StoredMetadata(data, config.storage.metadata, agent and agent.leadership)
    migrates = await asyncio.to_thread(_take_snapshot, config, metadata, wall)
    if agent is None:
        return 0.0
    try:
        if migrates:
            note = msgspec.json.encode(SnapshotHolder(agent.name, wall))
            await agent.write_note(SNAPSHOT_NOTE, note if config.updates.snapshot else b"")
        holder = decode_holder(await agent.read_note(SNAPSHOT_NOTE))
    except DatabaseUnavailableError as error:
        raise StorageUnreachableError(str(error), "metadata") from error
    return 0.0 if holder is None else holder.wall + config.updates.snapshot_days * DAY_S


def _take_snapshot(config: Config, metadata: StoredMetadata, wall: float) -> bool:
    """Make the snapshot if one is needed and wanted. Return whether the data will change form."""
    data, storage = config.server.data, config.storage
    snapshot.require_no_rollback(data)
    snapshot.clean_up(data)
    migrates = snapshot.will_migrate(metadata)
    if migrates and config.updates.snapshot:
        if (keyspace := get_keyspace(data, storage.messages, storage.map_size_bytes)) is not None:
            keyspace.catch_up(metadata, None if metadata.fence is None else metadata.fence.epoch)
        snapshot.take_snapshot(metadata, wall, storage.reserve_bytes)
    return migrates


def preflight_upgrade(config: Config) -> None:
    """Raise `StorageFullError` if this version could not start for want of room for its
    snapshot.
    """
    metadata = StoredMetadata(config.server.data, config.storage.metadata)
    with suppress(StorageUnreachableError):  # A start waits for the database.
        # Nodes that cannot become the owner have no copy of the messages, and make no snapshot.
        has_log = (config.server.data / MESSAGES_FILE).exists()
        if config.updates.snapshot and has_log and snapshot.will_migrate(metadata):
            snapshot.require_space(metadata, config.storage.reserve_bytes)


async def run_snapshot_expiry(config: Config) -> None:
    """Delete the snapshot in time on a node that is not the owner, until cancelled."""
    while True:
        work = asyncio.create_task(asyncio.to_thread(expire_snapshot, config, time.time()))
        try:
            await asyncio.shield(work)
        except OSError as error:
            logger.warning("snapshot not deleted reason=%s", error)
        finally:
            await asyncio.wait([work])  # A takeover writes its snapshot into the same folder.
        await asyncio.sleep(DAY_S)


def expire_snapshot(config: Config, wall: float) -> None:
    """Delete an old snapshot: it has messages and accounts that people have deleted since."""
    data = config.server.data
    snapshot.clean_up(
        data
    )  # A node that was killed during its snapshot may never be the owner again.
    upgrade = snapshot.read_last_upgrade(data)
    created_at = 0.0 if upgrade is None else upgrade.wall
    if (
        data / snapshot.SNAPSHOT_DIR
    ).exists() and wall > created_at + config.updates.snapshot_days * DAY_S:
        snapshot.discard(data, snapshot.SNAPSHOT_DIR)
        snapshot.clean_up(data)
        logger.info("snapshot deleted days=%d", config.updates.snapshot_days)


def format_update_notice(version: str) -> str:
    """Return the sentence that announces a newer version."""
    return f"Hearth {version} is available. This server has version {__version__}."
