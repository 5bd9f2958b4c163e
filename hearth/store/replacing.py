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
import time
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.backups import BLOBS, KEY, MESSAGES, METADATA
from hearth.store.carrying import carry_deletions, carry_log, in_use, shared_key
from hearth.store.copying import flush, flush_disk, folders
from hearth.store.moving_state import write
from hearth.store.upgrades.snapshot import FOLDER, KEPT, SNAPSHOT, forget_derived
from hearth.store.whole import ORDER, RESTORING

logger = logging.getLogger(__name__)

STAGE, LAST = "restore.new", "restore.json"

_MOUNTS = Path("/proc/self/mountinfo")
_REPLACED = "replaced-"
_OLD = "old"
"""Folder in `RESTORING` that exists until all present stores have left."""

_STORES = (METADATA, f"{METADATA}-wal", f"{METADATA}-shm", str(Path(MESSAGES).parent), BLOBS, KEY)


class Returned(Struct, frozen=True):
    """The deleted `accounts` that older data have. `authors` is true if they have erased ones."""

    accounts: list[int] = []
    authors: bool = False


class Order(Struct, frozen=True, kw_only=True):
    """A restore of `backup`, or a rollback to `version`, that an operator has confirmed.

    `entry` is its line in the operator log. `returned` comes back with it, and `earlier` has come
    back with the orders before it. Other versions read its file: only add fields, with defaults.
    """

    entry: OperatorEntry
    backup: str = ""
    version: str = ""
    kept: str = ""
    new_place: bool = False
    """Whether the restored data have a place for backups, and the present ones have none."""
    with_data: bool = False
    """Whether a rollback replaces the data too."""
    returned: Returned = Returned()
    earlier: Returned = Returned()
    log_lost: bool = False
    settings_lost: bool = False
    """Whether a rollback has brought older settings of backups back."""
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


def note_abandoned(data: Path) -> None:
    """Note as failed the order that an earlier process has neither carried out nor refused."""
    order, last = order_in(data / STAGE / ORDER), order_in(data / LAST)
    if order is None or (last is not None and last.entry.id == order.entry.id):
        return
    if not (order.kept and (data / order.kept).exists()):  # A swap ends with its order here too.
        failure = "The server was stopped or killed before it could begin. Nothing was changed."
        save(data / LAST, replace(order, failure=failure))


def unmovable(data: Path) -> Path | None:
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
    for each in (data / name for name in (*_STORES, MESSAGES, FOLDER)):
        if each.is_symlink() or str(each) in mounts:
            return each
        # On an overlay, a file can have another device than its folder.
        with suppress(FileNotFoundError):
            if (each.is_dir() or not mounts) and each.stat().st_dev != data.stat().st_dev:
                return each
    return None


def kept_folders(data: Path) -> list[Path]:
    """Return the folders with data that restores and rollbacks have set aside."""
    return sorted(each for name in (_REPLACED, KEPT) for each in (data / FOLDER).glob(f"{name}*"))


def rolled_back(data: Path, wall: float = 0) -> list[Path]:
    """Return the metadata that rollbacks have set aside since a Unix time, the newest last."""
    found = (data / FOLDER).glob(f"{KEPT}*/{METADATA}")
    return sorted(each for each in found if each.parent.name >= KEPT + _moment(wall))


def _moment(wall: float) -> str:
    return time.strftime("%Y-%m-%d-%H%M%S", time.gmtime(wall))


def free_name(data: Path, wall: float) -> str:
    """Return the folder for the data that a restore replaces at the Unix time `wall`."""
    name = f"{FOLDER}/{_REPLACED}{_moment(wall)}"
    return free_name(data, wall + 1) if (data / name).exists() else name


def decide(data: Path, order: Order) -> None:
    """Decide the swap by one rename. The caller holds the lock. A failure changes no store."""
    for name in (METADATA, MESSAGES, BLOBS, KEY):
        (data / STAGE / name).stat()  # Somebody may have deleted the stage while it waited.
    stores = in_use(data / METADATA), data / STAGE / METADATA
    # A restore must not erase what operators have done.
    noted = replace(order, log_lost=not carry_log(*stores))
    # The marks of objections mean nothing under another key.
    key = shared_key(data, data / STAGE)
    if key is not None and carry_deletions(*stores, key) is None:
        noted = replace(noted, returned=replace(order.returned, authors=True))
    if noted != order:
        save(data / STAGE / ORDER, noted)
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
