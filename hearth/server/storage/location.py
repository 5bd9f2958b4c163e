"""Makes data unconfirmed when its directory or its PostgreSQL database is in a new place."""

import asyncio
from pathlib import Path

from hearth.core.operator.stamps import BUCKET_TAKEOVER_CURSOR, DOUBT_CURSOR, STAMP_MARKER, Doubt
from hearth.store.data_directory import POSTGRES_ID_FILE, REFUSED_FILE
from hearth.store.database_owner import START_COUNT_FILE
from hearth.store.location import LOCATION_FILE, LocationFile
from hearth.store.messages.backend import STARTS_FILE
from hearth.store.metadata import SqlMetadataStore


async def check_location(
    data: Path, metadata: SqlMetadataStore, wall: float, *, is_node: bool, is_serving: bool
) -> LocationFile | None:
    """Note a doubt in memory if the data has moved. Raises `StorageError`.

    An offline command never saves it, because it may run outside the server's container.
    Return the directory's location, unless it is a cluster node's, which is disposable.
    """
    if is_node:
        for name in LOCATION_FILE, START_COUNT_FILE:
            await asyncio.to_thread((data / name).unlink, missing_ok=True)
    location = await asyncio.to_thread(LocationFile, data, wall)
    changes = await _compare_database(data, metadata)
    is_unconfirmed = await asyncio.to_thread(location.needs_confirmation)
    if location.has_just_moved or (is_unconfirmed and not await metadata.has_doubt()):
        changes[DOUBT_CURSOR] = Doubt.MOVED.value
    if DOUBT_CURSOR in changes:
        changes[BUCKET_TAKEOVER_CURSOR] = 0
        metadata.unsaved_doubt = changes
    elif is_serving and changes:
        await metadata.set_cursors(changes)
    return None if is_node else location


def forget_other_servers(data: Path) -> None:
    """Let data open the keyspace for its confirmation. A running server still keeps it out."""
    for name in STARTS_FILE, REFUSED_FILE:
        (data / name).unlink(missing_ok=True)


async def _compare_database(data: Path, metadata: SqlMetadataStore) -> dict[str, int]:
    """Return the cursors to store if the database is new, or was loaded from a dump."""
    if not await asyncio.to_thread((data / POSTGRES_ID_FILE).exists):
        return {}
    # `hearth move` gives each target its own ID, so a migration raises no doubt.
    id = await asyncio.to_thread((data / POSTGRES_ID_FILE).read_text)
    name = f"{STAMP_MARKER}postgres/{id.strip()}"
    stored = await metadata.cursor(name)
    instance = await metadata.identify_postgres()
    if not stored:
        return {name: instance}
    return {} if stored == instance else {name: instance, DOUBT_CURSOR: Doubt.MOVED.value}
