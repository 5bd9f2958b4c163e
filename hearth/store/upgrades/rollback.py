"""Replaces the data with the pre-upgrade snapshot, and keeps a backup of the current data.

`prepare` changes no store, and commits the rollback with a single rename. From then on, no server
starts until `switch` and `finish` are done. Both are idempotent.

Other cluster nodes cannot see that rename, so with Cassandra the rollback commits one step later,
when it releases the keyspace.
"""

import logging
import os
import secrets
import sqlite3
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.backups.manifest import (
    BLOBS_DIR,
    KEY_FILE,
    MANIFEST_FILE,
    MESSAGES_FILE,
    METADATA_FILE,
    BackupManifest,
)
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.store.backups.carry_over import (
    carry_deletions,
    carry_refresh_tokens,
    carry_stamps,
    immutable_uri,
    pause_bridges,
    postpone_retention,
    unpublish_channels,
)
from hearth.store.backups.choices import keep_choices, record_gap
from hearth.store.backups.damage import find_damaged_stores
from hearth.store.backups.edits import keep_edits
from hearth.store.backups.offline import (
    copy_verified,
    create_offline_backup,
    get_bucket_url,
    link_blobs,
)
from hearth.store.backups.restrictions import keep_restrictions
from hearth.store.database_owner import require_own_database
from hearth.store.filesystem import FileCopier, digest_file, read_or_empty
from hearth.store.messages.backend import read_keyspace_id
from hearth.store.transfer.file_state import is_transferring
from hearth.store.upgrades.changes import ChangeCount, find_changes
from hearth.store.upgrades.cluster import ClusterRollback
from hearth.store.upgrades.metadata import StoredMetadata, known_schema, open_writable
from hearth.store.upgrades.snapshot import (
    REPORT_FILE,
    ROLLBACK_DIR,
    ROLLED_BACK_PREFIX,
    SCRATCH_DIR,
    SNAPSHOT_DIR,
    UPGRADES_DIR,
    UpgradeRecord,
    clean_up,
    delete_derived_data,
    discard,
    find_rollback_obstacle,
    read_last_upgrade,
    staging_paths,
    write_data_version,
)
from hearth.util.atomic_write import fsync_dir, write_atomically

if TYPE_CHECKING:
    from hearth.store.cassandra.stored import StoredKeyspace

logger = logging.getLogger(__name__)

_RESTORE_HINT = "Restore a backup from before the upgrade instead."
_CLUSTER_HINT = "The data belongs to a cluster. Pass this node's config file with --config."


class RollbackPlan(Struct, frozen=True):
    """A rollback of `upgrade`. `kept` names the folder with the data that it has replaced.

    `changes` is what was written between both, or None if damage prevented the comparison.
    `keyspace` is the next ID of the keyspace, if there is one, and `of_cluster` tells whether
    other nodes must learn it. `objections_lost` is true if damage kept newer deletions out.
    """

    upgrade: UpgradeRecord
    kept: str
    changes: list[ChangeCount] | None
    keyspace: str = ""
    of_cluster: bool = False
    objections_lost: bool = False
    retention: list[str] = []
    """Notices about later decisions and restored rules, in lines."""


class RollbackStores(Struct, frozen=True):
    """The stores of a server. `nodes` are those of its cluster."""

    metadata: StoredMetadata
    keyspace: "StoredKeyspace | None"
    nodes: ClusterRollback | None


def _read_plan(folder: Path) -> RollbackPlan:
    for path in (folder / REPORT_FILE, folder / "kept" / REPORT_FILE):
        with suppress(ValueError):
            return msgspec.json.decode(read_or_empty(path), type=RollbackPlan)
    raise StorageOpenError(f"{folder / REPORT_FILE} is damaged. {_RESTORE_HINT}")


def find_interrupted(stores: RollbackStores) -> RollbackPlan | None:
    """Return a committed but unfinished rollback. Discard an uncommitted one."""
    data = stores.metadata.data
    if not (data / ROLLBACK_DIR / REPORT_FILE).exists():
        return None
    rollback = _read_plan(data / ROLLBACK_DIR)
    if stores.keyspace is not None and stores.keyspace.id() == rollback.upgrade.keyspace:
        _abandon(data)  # Other nodes can have written since.
        return None
    if rollback.of_cluster and stores.nodes is None:
        raise StorageOpenError(_CLUSTER_HINT)
    return rollback


def _abandon(data: Path) -> None:
    discard(data, ROLLBACK_DIR)
    clean_up(data)


def find_revertible_upgrade(stores: RollbackStores) -> UpgradeRecord:
    """Return the upgrade that can be undone.

    Raises `StorageOpenError` with the reason if there is none.
    """
    metadata = stores.metadata
    data, schema = metadata.data, metadata.schema()
    upgrade = read_last_upgrade(data)
    if stores.nodes is not None:
        stores.nodes.require_snapshot()
    elif stores.keyspace is not None and stores.keyspace.has_nodes():
        raise StorageOpenError(_CLUSTER_HINT)
    if upgrade is None:
        raise StorageOpenError(
            f"There is no snapshot in {data}, so there is nothing to roll back. If the last"
            " upgrade was too long ago or made no snapshot, restore a backup from before it."
        )
    if schema == upgrade.before:
        raise StorageOpenError("The data has not been migrated. Start the earlier version.")
    if schema != upgrade.after:
        raise StorageOpenError(f"The data was upgraded again without a snapshot. {_RESTORE_HINT}")
    if obstacle := find_rollback_obstacle(data, upgrade):
        raise StorageOpenError(obstacle)
    backends = metadata.id(), get_bucket_url(data), read_keyspace_id(data)
    if backends != (upgrade.database, upgrade.bucket, upgrade.keyspace) or is_transferring(data):
        raise StorageOpenError(
            "The data has been moved to other backends since the upgrade. Restore the snapshot"
            f" instead: hearth admin restore {data / SNAPSHOT_DIR} --data NEW"
        )
    if metadata.address is not None and not schema <= known_schema():
        raise StorageOpenError(
            "A newer version has changed the database. Roll back with that version."
        )
    return upgrade


def prepare(
    stores: RollbackStores,
    upgrade: UpgradeRecord,
    reserve_bytes: int,
    confirm: Callable[[RollbackPlan], None],
) -> RollbackPlan:
    """Back up the current data, and commit to the rollback unless `confirm` raises.

    A failure leaves the data unchanged. Raises `StorageError`, `StorageOpenError` or OSError.
    """
    metadata, keyspace, nodes = stores.metadata, stores.keyspace, stores.nodes
    require_own_database(metadata)
    epoch = None if nodes is None else nodes.require_stopped()
    if keyspace is not None:
        with metadata.connect(claim=True) as sql:
            keyspace.require_current(sql)
            keyspace.fence()
    rollback = _back_up_and_plan(stores, upgrade, reserve_bytes, confirm)
    if nodes is not None:
        try:
            nodes.require_stopped(since=epoch)
        except StorageOpenError:
            _abandon(metadata.data)
            raise
    if keyspace is not None:
        keyspace.release()
    return rollback


def _back_up_and_plan(
    stores: RollbackStores,
    upgrade: UpgradeRecord,
    reserve_bytes: int,
    confirm: Callable[[RollbackPlan], None],
) -> RollbackPlan:
    """Verify the snapshot, back up the current data, and compare both."""
    metadata, wall = stores.metadata, time.time()
    data = metadata.data
    snapshot, work_dir = data / SNAPSHOT_DIR, data / SCRATCH_DIR / "new"
    clean_up(data)
    try:
        copier = FileCopier(data, reserve_bytes=reserve_bytes)
        _stage(metadata, copier)
        damaged = find_damaged_stores(snapshot)
        kept = create_offline_backup(
            metadata, work_dir / "kept", wall, reserve_bytes, stores.keyspace
        )
        newer = immutable_uri(work_dir / "kept" / METADATA_FILE)
        older = staging_paths(data)[METADATA_FILE]
        if metadata.address is not None:
            older = work_dir / METADATA_FILE
            copy_verified(copier, snapshot / METADATA_FILE, older)
        key = (data / KEY_FILE).read_bytes()
        is_lost = carry_deletions(newer, older, key) is None
        log = None if MESSAGES_FILE in damaged else staging_paths(data)[MESSAGES_FILE]
        choices = [f"{name} was already damaged before the upgrade." for name in damaged]
        choices += keep_restrictions(older, newer, key, is_rollback=True)
        choices += keep_choices(older, log, [newer], expects_newer=True)
        choices += keep_edits(older, log, work_dir / "kept", newer)
        choices += carry_refresh_tokens(older, newer)
        carry_stamps(newer, older)
        retention = postpone_retention(older, newer) + unpublish_channels(older, newer)
        retention = choices + retention + pause_bridges(older)
        try:
            if MESSAGES_FILE in (*damaged, *kept.damaged_stores):  # LMDB would abort.
                raise lmdb.CorruptedError("the message log is damaged")
            scratch = data / SCRATCH_DIR / METADATA_FILE
            changes = find_changes(snapshot, work_dir / "kept", upgrade.after, copier, scratch)
        except (sqlite3.DatabaseError, lmdb.Error) as error:
            logger.warning("could not list changes since the upgrade reason=%s", error)
            changes = None
        keyspace = upgrade.keyspace and secrets.token_hex(16)
        backup_name = _unused_name(data, wall)
        rollback = RollbackPlan(
            upgrade, backup_name, changes, keyspace, stores.nodes is not None, is_lost, retention
        )
        confirm(rollback)
        # Unreferenced files are harmless, so this step needs no undo.
        link_blobs(copier, snapshot / BLOBS_DIR, data / BLOBS_DIR)
        for folder in (work_dir, work_dir / "kept"):
            write_atomically(folder / REPORT_FILE, msgspec.json.encode(rollback, order="sorted"))
        os.sync()
        work_dir.rename(data / ROLLBACK_DIR)
    except BaseException as error:
        if not (data / ROLLBACK_DIR).exists():
            clean_up(data)
        if isinstance(error, StorageError):
            raise StorageError(f"Nothing was rolled back. {error}", error.reason) from error
        raise
    fsync_dir(data / UPGRADES_DIR)
    return rollback


def _stage(metadata: StoredMetadata, copier: FileCopier) -> None:
    """Stage the snapshot's stores next to the live ones.

    Raises `StorageOpenError` if they are corrupt.
    """
    snapshot = metadata.data / SNAPSHOT_DIR
    try:
        files = msgspec.json.decode(
            read_or_empty(snapshot / MANIFEST_FILE), type=BackupManifest
        ).files
        for name, target in staging_paths(metadata.data).items():
            if name == METADATA_FILE and metadata.address is not None:
                actual = digest_file(snapshot / name)
            else:
                live = metadata.data / name
                owner = (live if live.exists() else metadata.data).stat()
                created = [target] if target.parent.exists() else [target, target.parent]
                target.parent.mkdir(mode=0o700, exist_ok=True)
                actual = copy_verified(copier, snapshot / name, target)
                # Root's copy must belong to the server, also on another disk or after a kill.
                with suppress(PermissionError):
                    for path in created:
                        os.chown(path, owner.st_uid, owner.st_gid, follow_symlinks=False)
            if actual != files.get(name):
                raise StorageOpenError(
                    f"{snapshot / name} is damaged, and nothing was changed. {_RESTORE_HINT}"
                )
    except (FileNotFoundError, ValueError) as error:
        raise StorageOpenError(
            f"{snapshot} is damaged, and nothing was changed. {_RESTORE_HINT}"
        ) from error


def _unused_name(data: Path, wall: float) -> str:
    while True:
        timestamp = time.strftime("%Y-%m-%d-%H%M%S", time.gmtime(wall))
        name = f"{UPGRADES_DIR}/{ROLLED_BACK_PREFIX}{timestamp}"
        if not (data / name).exists():
            return name
        wall += 1


def switch(stores: RollbackStores, rollback: RollbackPlan) -> None:
    """Replace the stores.

    The metadata comes last. Until then, earlier versions reject the data as too new, even those
    that know nothing of rollbacks.
    """
    metadata, upgrade = stores.metadata, rollback.upgrade
    data = metadata.data
    if (data / ROLLBACK_DIR / "kept").exists():
        (data / ROLLBACK_DIR / "kept").rename(data / rollback.kept)
        fsync_dir(data / UPGRADES_DIR)
    if metadata.schema() == upgrade.before:
        return
    delete_derived_data(data)
    write_data_version(data, upgrade.version)
    record_gap(data, upgrade.wall)
    fsync_dir(data)
    _replace(data, MESSAGES_FILE)
    older = data / ROLLBACK_DIR / METADATA_FILE
    if metadata.address is None:
        older = staging_paths(data)[METADATA_FILE]
    if stores.keyspace is not None:
        with open_writable(older) as sql:
            stores.keyspace.refill(rollback.keyspace, sql)
    if metadata.address is None:
        metadata.checkpoint_wal()
        _replace(data, METADATA_FILE)
    else:
        later = data / rollback.kept / METADATA_FILE
        before_commit = _noop if stores.nodes is None else stores.nodes.publish_identity
        metadata.roll_back(older, upgrade.before, later, before_commit)


def _noop(connection: object) -> None:
    pass


def _replace(data: Path, name: str) -> None:
    ready = staging_paths(data)[name]
    if ready.exists():
        ready.replace((data / name).resolve())
        fsync_dir(ready.parent)


def finish(data: Path) -> None:
    """Let servers start again. The snapshot is deleted, because it has become the data."""
    discard(data, SNAPSHOT_DIR)
    discard(data, ROLLBACK_DIR)
    clean_up(data)
