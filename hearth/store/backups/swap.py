"""Swaps restored stores in, and sets the current ones aside.

    restore.new              the restored stores and the plan; the next start deletes it
    restore.part             the same, once the swap is committed; the next start completes it
    restore.json             the last plan and its outcome
    upgrades/replaced-TIME   the data directory from before a restore

The swap only renames, so it needs no space, and works with damaged data too.
"""

import logging
import re
import shutil
import time
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.backups.manifest import BLOBS_DIR, KEY_FILE, MESSAGES_FILE, METADATA_FILE
from hearth.core.operator.models import OperatorLogEntry
from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups.carry_over import (
    carry_deletions,
    carry_operator_log,
    carry_refresh_tokens,
    carry_stamps,
    get_shared_key,
    mark_as_restored,
    pause_bridges,
    postpone_retention,
    readonly_uri,
    unpublish_channels,
)
from hearth.store.backups.choices import find_fork, keep_choices, keep_revocations, record_gap
from hearth.store.backups.edits import keep_edits
from hearth.store.backups.restrictions import keep_restrictions
from hearth.store.data_directory import PLAN_FILE, RESTORE_DIR
from hearth.store.filesystem import make_private_dirs, read_or_empty, sync_filesystem
from hearth.store.upgrades.snapshot import (
    ROLLED_BACK_PREFIX,
    SNAPSHOT_DIR,
    UPGRADES_DIR,
    delete_derived_data,
)
from hearth.util.atomic_write import fsync_dir, write_atomically

logger = logging.getLogger(__name__)

STAGING_DIR, LAST_RESULT_FILE = "restore.new", "restore.json"

_MOUNTS = Path("/proc/self/mountinfo")
_REPLACED_PREFIX = "replaced-"
_OLD_DIR = "old"
"""Exists in `RESTORE_DIR` until all current stores have been moved aside."""

_STORES = (
    METADATA_FILE,
    f"{METADATA_FILE}-wal",
    f"{METADATA_FILE}-shm",
    str(Path(MESSAGES_FILE).parent),
    BLOBS_DIR,
    KEY_FILE,
)


class RevivedData(Struct, frozen=True):
    """Deleted `accounts` that older data would revive, and whether it has erased `authors`."""

    accounts: list[int] = []
    authors: bool = False


class RecoveryPlan(Struct, frozen=True, kw_only=True):
    """A confirmed restore of `backup`, or rollback to `version`.

    `entry` is its operator log entry. `returned` is what it revives, and `earlier` what previous
    recoveries revived. Other versions read this file, so only add fields, with defaults.
    """

    entry: OperatorLogEntry
    backup: str = ""
    version: str = ""
    kept: str = ""
    new_place: bool = False
    """Whether the restored data has a backup destination and the current data has none."""
    with_data: bool = False
    """Whether a rollback replaces the data too."""
    returned: RevivedData = RevivedData()
    earlier: RevivedData = RevivedData()
    log_lost: bool = False
    settings_lost: bool = False
    """Whether a rollback has brought older settings of backups back."""
    failure: str = ""
    made_at: float = 0
    """The Unix time of the backup."""


def read_plan(path: Path) -> RecoveryPlan | None:
    """Return the plan in a file, or None if there is none."""
    try:
        return msgspec.json.decode(read_or_empty(path), type=RecoveryPlan)
    except ValueError:
        return None


def save_plan(path: Path, plan: RecoveryPlan) -> None:
    """Write a plan durably."""
    make_private_dirs(path.parent)
    write_atomically(path, msgspec.json.encode(plan))


def discard_staged(data: Path) -> None:
    """Delete the staged data. The plan goes first, so that partial data is never swapped in."""
    with suppress(FileNotFoundError):
        (data / STAGING_DIR / PLAN_FILE).unlink()
        fsync_dir(data / STAGING_DIR)
    shutil.rmtree(data / STAGING_DIR, ignore_errors=True)


def record_abandoned(data: Path) -> None:
    """Record a failure for a plan that a previous process neither applied nor rejected."""
    plan, last = read_plan(data / STAGING_DIR / PLAN_FILE), read_plan(data / LAST_RESULT_FILE)
    if plan is None or (last is not None and last.entry.id == plan.entry.id):
        return
    if not (plan.kept and (data / plan.kept).exists()):  # A swap ends with its order here too.
        failure = "The server was stopped or killed before it could begin. Nothing was changed."
        save_plan(data / LAST_RESULT_FILE, replace(plan, failure=failure))


def find_unmovable(data: Path) -> Path | None:
    """Return a store that no rename can move, because it is a link or a mount."""
    data = data.resolve()
    try:
        lines = _MOUNTS.read_text(errors="surrogateescape").splitlines()
    except OSError:
        lines = []
    mounts = {
        re.sub(r"\\([0-7]{3})", lambda found: chr(int(found[1], 8)), line.split(" ")[4])
        for line in lines
    }
    for path in (data / name for name in (*_STORES, MESSAGES_FILE, UPGRADES_DIR)):
        if path.is_symlink() or str(path) in mounts:
            return path
        # On an overlay, a file can have another device than its folder.
        with suppress(FileNotFoundError):
            if (path.is_dir() or not mounts) and path.stat().st_dev != data.stat().st_dev:
                return path
    return None


def list_replaced(data: Path) -> list[Path]:
    """Return the folders with data that restores and rollbacks have set aside."""
    return sorted(
        path
        for name in (_REPLACED_PREFIX, ROLLED_BACK_PREFIX)
        for path in (data / UPGRADES_DIR).glob(f"{name}*")
    )


def list_rolled_back(data: Path, wall: float = 0) -> list[Path]:
    """Return the metadata that rollbacks have set aside since a Unix time, the newest last."""
    paths = (data / UPGRADES_DIR).glob(f"{ROLLED_BACK_PREFIX}*/{METADATA_FILE}")
    return sorted(
        path for path in paths if path.parent.name >= ROLLED_BACK_PREFIX + _format_time(wall)
    )


def _format_time(wall: float) -> str:
    return time.strftime("%Y-%m-%d-%H%M%S", time.gmtime(wall))


def unused_name(data: Path, wall: float) -> str:
    """Return the folder for the data that a restore replaces at the Unix time `wall`."""
    name = f"{UPGRADES_DIR}/{_REPLACED_PREFIX}{_format_time(wall)}"
    return unused_name(data, wall + 1) if (data / name).exists() else name


def commit(data: Path, plan: RecoveryPlan) -> None:
    """Commit to the swap with one rename. The caller holds the lock. Failure changes no store."""
    for name in (METADATA_FILE, MESSAGES_FILE, BLOBS_DIR, KEY_FILE):
        (data / STAGING_DIR / name).stat()  # Someone may have deleted the stage while it waited.
    stores = readonly_uri(data / METADATA_FILE), data / STAGING_DIR / METADATA_FILE
    # A restore must not erase what operators have done.
    updated = replace(plan, log_lost=not carry_operator_log(*stores))
    # The marks of objections mean nothing under another key.
    key = get_shared_key(data, data / STAGING_DIR)
    if key is not None and carry_deletions(*stores, key) is None:
        updated = replace(updated, returned=replace(plan.returned, authors=True))
    if key is not None:  # Otherwise, the confirmation has said that nothing is kept.
        fork = find_fork(data, plan.made_at)
        log = data / STAGING_DIR / MESSAGES_FILE
        keep_restrictions(stores[1], stores[0], key, continues=fork is None)
        keep_choices(stores[1], log, [stores[0]] if fork is None else [], expects_newer=True)
        if fork is not None:
            keep_revocations(stores[1], log, stores[0], fork)
        keep_edits(stores[1], log, data, stores[0])
    carry_refresh_tokens(stores[1], *([] if key is None else [stores[0]]))
    postpone_retention(stores[1], *([] if key is None else [stores[0]]))
    carry_stamps(*stores)
    if key is None:  # This is another server's backup.
        mark_as_restored(stores[1])
    pause_bridges(stores[1])
    unpublish_channels(stores[1], *([] if key is None else [stores[0]]))
    if updated != plan:
        save_plan(data / STAGING_DIR / PLAN_FILE, updated)
    make_private_dirs(data / STAGING_DIR / _OLD_DIR / UPGRADES_DIR)
    sync_filesystem(data)
    (data / STAGING_DIR).rename(data / RESTORE_DIR)
    fsync_dir(data)


def finish(data: Path) -> None:
    """Complete a committed swap. The caller holds the lock. Idempotent."""
    stage = data / RESTORE_DIR
    if (plan := read_plan(stage / PLAN_FILE)) is None:
        if (stage / PLAN_FILE).exists():
            raise StorageOpenError(
                f"{stage / PLAN_FILE} is damaged, so the interrupted restore cannot continue."
                " Restore the backup into an empty directory with `hearth backups restore`."
            )
        return
    if (stage / _OLD_DIR).exists():
        # The snapshot of the last upgrade belongs to the old data.
        _move((*_STORES, SNAPSHOT_DIR), data, stage / _OLD_DIR)
        make_private_dirs(data / UPGRADES_DIR)
        (stage / _OLD_DIR).rename(data / plan.kept)
        sync_filesystem(data)
    delete_derived_data(data)
    _move(_STORES, stage, data)
    record_gap(data, plan.made_at)
    (data / LAST_RESULT_FILE).unlink(missing_ok=True)
    with suppress(OSError):  # A full disk must not keep the server from starting.
        save_plan(data / LAST_RESULT_FILE, plan)
    discard_staged(data)
    stage.rename(data / STAGING_DIR)
    fsync_dir(data)
    discard_staged(data)
    logger.info("backup restored name=%s kept=%s", plan.backup, plan.kept)


def _move(names: tuple[str, ...], source: Path, target: Path) -> None:
    for name in names:
        if (source / name).exists():
            (source / name).rename(target / name)
    sync_filesystem(target)
