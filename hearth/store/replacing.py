"""Puts restored stores in the place of the present ones, which move into a folder.

    restore.new              the restored stores and the order; the next start deletes it
    restore.part             the same folder once the swap is decided; the next start completes it
    restore.json             the last order, and how it ended
    upgrades/replaced-TIME   the data directory from before a restore

The swap only renames, so it needs no space, and works with damaged data too.
"""

import logging
import re
import shutil
import sqlite3
import time
from contextlib import closing, suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.models.accounts import DELETED
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.backups import BLOBS, KEY, MESSAGES, METADATA
from hearth.store.copying import flush, flush_disk, folders
from hearth.store.moving_state import write
from hearth.store.upgrades.snapshot import FOLDER, KEPT, SNAPSHOT, forget_derived
from hearth.store.whole import ORDER, RESTORING

logger = logging.getLogger(__name__)

STAGE, LAST = "restore.new", "restore.json"

_REPLACED = "replaced-"
_OLD = "old"
"""Folder in `RESTORING` that exists until all present stores have left."""

_STORES = (METADATA, f"{METADATA}-wal", f"{METADATA}-shm", str(Path(MESSAGES).parent), BLOBS, KEY)


class Order(Struct, frozen=True, kw_only=True):
    """A restore of `backup`, or a rollback to `version`, that an operator has confirmed.

    `entry` is its line in the operator log. `returned` are deleted accounts that the backup has.
    """

    entry: OperatorEntry
    backup: str = ""
    version: str = ""
    kept: str = ""
    returned: list[int] = []
    failure: str = ""


def order_in(path: Path) -> Order | None:
    """Return the order in a file, or None if there is none."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=Order)
    except (FileNotFoundError, msgspec.DecodeError):
        return None


def save(path: Path, order: Order) -> None:
    """Write an order durably."""
    folders(path.parent)
    write(path, msgspec.json.encode(order))


def drop(data: Path) -> None:
    """Delete the stage. Its order goes first, so that nobody swaps in a part of the stores."""
    with suppress(FileNotFoundError):
        (data / STAGE / ORDER).unlink()
        flush(data / STAGE)
    shutil.rmtree(data / STAGE, ignore_errors=True)


def unmovable(data: Path) -> Path | None:
    """Return a store that no rename can move, because it is a link or a mount."""
    data = data.resolve()
    lines = Path("/proc/self/mountinfo").read_text(errors="surrogateescape").splitlines()
    mounts = {
        re.sub(r"\\([0-7]{3})", lambda found: chr(int(found[1], 8)), line.split(" ")[4])
        for line in lines
    }
    paths = (data / name for name in (*_STORES, MESSAGES, FOLDER))
    return next((each for each in paths if each.is_symlink() or str(each) in mounts), None)


def kept_folders(data: Path) -> list[Path]:
    """Return the folders with data that restores and rollbacks have set aside."""
    return sorted(each for name in (_REPLACED, KEPT) for each in (data / FOLDER).glob(f"{name}*"))


def free_name(data: Path, wall: float) -> str:
    """Return the folder for the data that a restore replaces at the Unix time `wall`."""
    name = f"{FOLDER}/{_REPLACED}{time.strftime('%Y-%m-%d-%H%M%S', time.gmtime(wall))}"
    return free_name(data, wall + 1) if (data / name).exists() else name


def returning(data: Path) -> list[int]:
    """Return the accounts of the stage that are deleted in the present data, if those can tell."""
    text = (
        "SELECT id FROM present.accounts JOIN main.users ON id = user_id WHERE disabled = ?1"
        " AND id NOT IN (SELECT user_id FROM main.accounts WHERE disabled = ?1)"
    )
    try:
        with closing(_joined(data)) as sql:
            return [id for (id,) in sql.execute(text, (DELETED,))]
    except sqlite3.DatabaseError as error:
        logger.warning("deleted accounts not compared reason=%s", error)
        return []


def _joined(data: Path) -> sqlite3.Connection:
    """Open the metadata of the stage, with the present ones as `present`, which are only read."""
    data = data.absolute()
    sql = sqlite3.connect(f"{(data / STAGE / METADATA).as_uri()}?mode=rw", uri=True)
    try:
        sql.execute("ATTACH ? AS present", (f"{(data / METADATA).as_uri()}?mode=ro",))
    except BaseException:
        sql.close()
        raise
    return sql


def _carry_log(data: Path) -> None:
    """Copy the operator log into the stage: a restore must not erase what operators have done."""
    text = """
        INSERT OR IGNORE INTO main.operator_log
            (id, at_ms, uid, action, target_id, person_id, summary, refused)
        SELECT id, at_ms, uid, action, target_id, person_id, summary || coalesce(
            (SELECT ' (by ' || username || ', whose account the backup lacks)' FROM present.users u
             WHERE u.id = person_id AND u.id NOT IN (SELECT id FROM main.users)), ''), refused
        FROM present.operator_log"""
    try:
        with closing(_joined(data)) as sql, sql:
            sql.execute(text)
    except sqlite3.DatabaseError as error:  # Damage may be the reason for the restore.
        logger.warning("operator log not carried over reason=%s", error)


def decide(data: Path) -> None:
    """Decide the swap by one rename. The caller holds the lock. A failure changes no store."""
    for name in (METADATA, MESSAGES, BLOBS, KEY):
        (data / STAGE / name).stat()  # Somebody may have deleted the stage while it waited.
    _carry_log(data)
    folders(data / STAGE / _OLD / FOLDER)
    flush_disk(data)
    (data / STAGE).rename(data / RESTORING)
    flush(data)


def swap(data: Path) -> None:
    """Complete a swap that was decided. The caller holds the lock. This can be repeated."""
    stage = data / RESTORING
    if (order := order_in(stage / ORDER)) is None:
        return
    if (stage / _OLD).exists():
        # The snapshot of the last upgrade belongs to the old data.
        _move((*_STORES, SNAPSHOT), data, stage / _OLD)
        folders(data / FOLDER)
        (stage / _OLD).rename(data / order.kept)
        flush_disk(data)
    forget_derived(data)
    _move(_STORES, stage, data)
    (data / LAST).unlink(missing_ok=True)
    with suppress(OSError):  # A full disk must not keep the server from starting.
        save(data / LAST, order)
    drop(data)
    stage.rename(data / STAGE)
    flush(data)
    drop(data)
    logger.info("backup restored name=%s kept=%s", order.backup, order.kept)


def _move(names: tuple[str, ...], source: Path, target: Path) -> None:
    for name in names:
        if (source / name).exists():
            (source / name).rename(target / name)
    flush_disk(target)
