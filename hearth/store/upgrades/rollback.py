"""Puts the snapshot in the place of the data, and keeps the present data beside it.

`prepare` changes no store, and ends by one rename. From then on no server starts until `switch`
and `finish` are done. Both can be repeated.

Other nodes of a cluster do not see that rename. With Cassandra, the rollback is therefore decided
one step later, when it leaves the keyspace.
"""

import logging
import os
import secrets
import sqlite3
import time
from contextlib import suppress
from pathlib import Path

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.ports.backups import BLOBS, KEY, MANIFEST, MESSAGES, METADATA, Manifest
from hearth.core.ports.failures import StorageFull, Unusable
from hearth.store.carrying import at_rest, carry_deletions
from hearth.store.copying import Copier, flush, part_of
from hearth.store.file_move import is_moving
from hearth.store.message_place import known_id
from hearth.store.moving_state import write
from hearth.store.upgrades.changes import Changed, find_changes
from hearth.store.upgrades.keyspace import Keyspace
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from hearth.store.upgrades.nodes import Nodes
from hearth.store.upgrades.snapshot import (
    FOLDER,
    KEPT,
    REPORT,
    ROLLBACK,
    SNAPSHOT,
    UNFINISHED,
    Upgrade,
    discard,
    forget_derived,
    last_upgrade,
    note_version,
    staged,
    tidy,
)
from hearth.store.upgrades.still_backup import back_up, bucket_of, copy_verified, link_blobs

logger = logging.getLogger(__name__)

_BACKUP = "Restore a backup from before the upgrade instead."
_CLUSTER = "The data belong to a cluster. Name the settings of this node with --config."


class Rollback(Struct, frozen=True):
    """A rollback of `upgrade`. `kept` names the folder with the data that it has replaced.

    `changes` is what was written between both, or None if damage prevented the comparison.
    `keyspace` is the next ID of the keyspace, if there is one, and `of_cluster` tells whether
    other nodes must learn it. `objections_lost` is true if damage kept newer deletions out.
    """

    upgrade: Upgrade
    kept: str
    changes: list[Changed] | None
    keyspace: str = ""
    of_cluster: bool = False
    objections_lost: bool = False


class Stores(Struct, frozen=True):
    """The stores of a server. `nodes` are those of its cluster."""

    metadata: StoredMetadata
    keyspace: Keyspace | None
    nodes: Nodes | None


def interrupted(stores: Stores) -> Rollback | None:
    """Return the rollback that was decided and is not finished. Drop one that was not decided."""
    data = stores.metadata.data
    if not (data / ROLLBACK / REPORT).exists():
        return None
    rollback = msgspec.json.decode((data / ROLLBACK / REPORT).read_bytes(), type=Rollback)
    if stores.keyspace is not None and stores.keyspace.id() == rollback.upgrade.keyspace:
        _drop(data)  # Other nodes can have written since.
        return None
    if rollback.of_cluster and stores.nodes is None:
        raise Unusable(_CLUSTER)
    return rollback


def _drop(data: Path) -> None:
    discard(data, ROLLBACK)
    tidy(data)


def way_back(stores: Stores) -> Upgrade:
    """Return the upgrade that can be undone. Raises `Unusable` with the reason if there is none."""
    metadata = stores.metadata
    data, schema = metadata.data, metadata.schema()
    upgrade = last_upgrade(data)
    if stores.nodes is not None:
        stores.nodes.require_snapshot()
    elif stores.keyspace is not None and stores.keyspace.has_nodes():
        raise Unusable(_CLUSTER)
    if upgrade is None:
        raise Unusable(
            f"There is no snapshot in {data}, so there is nothing to roll back. If the last upgrade"
            " is too long ago or made no snapshot, restore a backup from before it."
        )
    if schema == upgrade.before:
        raise Unusable("The data still have their earlier form. Start the earlier version.")
    if schema != upgrade.after:
        raise Unusable(f"The data were upgraded again without a snapshot. {_BACKUP}")
    places = metadata.id(), bucket_of(data), known_id(data)
    if places != (upgrade.database, upgrade.bucket, upgrade.keyspace) or is_moving(data):
        raise Unusable(
            "The data were moved to other places since the upgrade. Restore the snapshot instead:"
            f" hearth admin restore {data / SNAPSHOT} --data NEW"
        )
    if metadata.address is not None and not schema <= known_schema():
        raise Unusable("A newer version has changed the database. Roll back with that version.")
    return upgrade


def prepare(stores: Stores, upgrade: Upgrade, reserve_bytes: int) -> Rollback:
    """Keep the present data, and decide the rollback.

    A failure leaves the data as they were. Raises `StorageFull`, `Unusable`, OSError.
    """
    metadata, keyspace, nodes = stores.metadata, stores.keyspace, stores.nodes
    epoch = None if nodes is None else nodes.require_stopped()
    if keyspace is not None:
        keyspace.catch_up(metadata, epoch)
    rollback = _keep(stores, upgrade, reserve_bytes)
    if nodes is not None:
        try:
            nodes.require_stopped(since=epoch)
        except Unusable:
            _drop(metadata.data)
            raise
    if keyspace is not None:
        keyspace.leave()
    return rollback


def _keep(stores: Stores, upgrade: Upgrade, reserve_bytes: int) -> Rollback:
    """Verify the snapshot, back up the present data, and compare both."""
    metadata, wall = stores.metadata, time.time()
    data = metadata.data
    snapshot, part = data / SNAPSHOT, data / UNFINISHED / "new"
    tidy(data)
    try:
        copier = Copier(data, reserve_bytes=reserve_bytes)
        _stage(metadata, copier)
        back_up(metadata, part / "kept", wall, reserve_bytes)
        newer = at_rest(part / "kept" / METADATA)
        older = staged(data)[METADATA]
        if metadata.address is not None:
            older = part / METADATA
            copy_verified(copier, snapshot / METADATA, older)
        is_lost = carry_deletions(newer, older, (data / KEY).read_bytes()) is None
        try:
            scratch = data / UNFINISHED / METADATA
            changes = find_changes(snapshot, part / "kept", upgrade.after, copier, scratch)
        except (sqlite3.DatabaseError, lmdb.Error) as error:
            logger.warning("changes since the upgrade not found reason=%s", error)
            changes = None
        # Files that nothing refers to do no harm, so this step needs no way back.
        link_blobs(copier, snapshot / BLOBS, data / BLOBS)
        keyspace = upgrade.keyspace and secrets.token_hex(16)
        kept = _free_name(data, wall)
        rollback = Rollback(upgrade, kept, changes, keyspace, stores.nodes is not None, is_lost)
        for folder in (part, part / "kept"):
            write(folder / REPORT, msgspec.json.encode(rollback, order="sorted"))
        os.sync()
        part.rename(data / ROLLBACK)
    except BaseException as error:
        if not (data / ROLLBACK).exists():
            tidy(data)
        if isinstance(error, StorageFull):
            raise StorageFull(f"Nothing was rolled back. {error}") from error
        raise
    flush(data / FOLDER)
    return rollback


def _stage(metadata: StoredMetadata, copier: Copier) -> None:
    """Copy the stores of the snapshot beside the present ones. Raises `Unusable` for damage."""
    snapshot = metadata.data / SNAPSHOT
    try:
        files = msgspec.json.decode((snapshot / MANIFEST).read_bytes(), type=Manifest).files
        for name, target in staged(metadata.data).items():
            if name == METADATA and metadata.address is not None:
                found = part_of(snapshot / name)
            else:
                found = copy_verified(copier, snapshot / name, target)
                # Root's copy must belong to the server, also on another disk or after a kill.
                present = (metadata.data / name).stat()
                with suppress(PermissionError):
                    os.chown(target, present.st_uid, present.st_gid, follow_symlinks=False)
            if found != files.get(name):
                raise Unusable(f"{snapshot / name} is damaged, and nothing was changed. {_BACKUP}")
    except (FileNotFoundError, msgspec.DecodeError) as error:
        raise Unusable(f"{snapshot} is damaged, and nothing was changed. {_BACKUP}") from error


def _free_name(data: Path, wall: float) -> str:
    while True:
        name = f"{FOLDER}/{KEPT}{time.strftime('%Y-%m-%d-%H%M%S', time.gmtime(wall))}"
        if not (data / name).exists():
            return name
        wall += 1


def switch(stores: Stores, rollback: Rollback) -> None:
    """Replace the stores.

    The metadata come last. Until then, earlier versions refuse the data as too new, even those
    that know nothing of rollbacks.
    """
    metadata, upgrade = stores.metadata, rollback.upgrade
    data = metadata.data
    if (data / ROLLBACK / "kept").exists():
        (data / ROLLBACK / "kept").rename(data / rollback.kept)
        flush(data / FOLDER)
    if metadata.schema() == upgrade.before:
        return
    forget_derived(data)
    note_version(data, upgrade.version)
    flush(data)
    _replace(data, MESSAGES)
    if stores.keyspace is not None:
        stores.keyspace.refill(rollback.keyspace)
    if metadata.address is None:
        metadata.settle()
        _replace(data, METADATA)
    else:
        later = data / rollback.kept / METADATA
        also = _nothing if stores.nodes is None else stores.nodes.tell
        older = data / ROLLBACK / METADATA
        if not older.exists():  # An earlier version has prepared this rollback.
            older = data / SNAPSHOT / METADATA
        metadata.put_back(older, upgrade.before, later, also)


def _nothing(connection: object) -> None:
    pass


def _replace(data: Path, name: str) -> None:
    ready = staged(data)[name]
    if ready.exists():
        ready.replace((data / name).resolve())
        flush(ready.parent)


def finish(data: Path) -> None:
    """Let servers start again. The snapshot is deleted, because it has become the data."""
    discard(data, SNAPSHOT)
    discard(data, ROLLBACK)
    tidy(data)
