"""Replaces a damaged metadata file with a rebuilt one, in steps that survive a kill."""

import os
import shutil
import sqlite3
from collections.abc import Callable, Generator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import msgspec

from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups.carry_over import immutable_uri, readonly_uri
from hearth.store.data_directory import POSTGRES_ID_FILE, has_messages
from hearth.store.filesystem import make_private_dirs, read_or_empty
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.store.messages.salvage.history import read_purged_channels
from hearth.store.metadata.damage import find_damage
from hearth.store.repair.metadata.rebuild import rebuild
from hearth.store.repair.originals import set_aside
from hearth.store.repair.report import RepairReport
from hearth.store.repair.startup import READY_FILE, UNSEEN_REPORT_FILE, WORK_DIR
from hearth.store.sql.integrity import READ_ERRORS
from hearth.store.sql.sqlite import SqliteEngine
from hearth.store.sql.wal import read_wal, wal_path
from hearth.util.atomic_write import fsync_dir, write_atomically
from hearth.util.scratch import delete_abandoned_scratch, scratch_directory
from hearth.util.session_files import delete_session_files

REPORT_FILE = "metadata-report.txt"
"""The report's copy among the originals, which the alerts point to."""


_SPACE_FACTOR = 3
"""The readable copy, the new file and the notes can each be as large as the original."""


def repair_metadata(
    data: Path,
    backup: Path | None,
    originals: Path,
    *,
    dry_run: bool,
    progress: Callable[[float], None],
    keep_uncertain: bool | None = None,
) -> RepairReport:
    """Repair the SQLite metadata of `data`, and fill its gaps from the plain `backup`.

    The caller has locked `data`, except for a dry run. The damaged files move to `originals`.
    `progress` receives values up to 1. Raises `StorageOpenError`, `StorageFullError`, OSError.
    """
    path = data / METADATA_FILE
    work = data / WORK_DIR
    earlier = None if backup is None else backup / METADATA_FILE
    if (work / READY_FILE).exists() and (work / METADATA_FILE).exists() and not _size(path):
        report = msgspec.json.decode((work / READY_FILE).read_bytes(), type=RepairReport)
        if not dry_run:
            _install(data, originals, report)
        progress(1.0)
        return report
    if not dry_run:
        delete_abandoned_scratch(data)
        for leftover in data.glob(f"{WORK_DIR}*"):
            shutil.rmtree(leftover)
    is_damaged = _is_damaged(data)
    # A repair without a backup turns a missing file into an empty one.
    is_blank = not is_damaged and earlier is not None and _has_lost_all_users(path, earlier)
    report = _read_unseen_report(data)
    if is_damaged or is_blank:
        needed = _SPACE_FACTOR * max(_size(path) + _size(wal_path(path)), _size(earlier or path))
        if free_bytes(data) < needed:
            raise disk_full_error(data, needed)
        with _workspace(data, dry_run=dry_run) as target:
            source = None if is_blank else path
            report = rebuild(
                source,
                earlier,
                target,
                originals / REPORT_FILE,
                progress,
                purged_ids=read_purged_channels((data / MESSAGES_FILE).parent),
                keep_uncertain=keep_uncertain,
            )
            if problems := find_damage(target):
                raise StorageOpenError(
                    f"{path} cannot be repaired, and is unchanged. Restore a backup. {problems[0]}"
                )
        _summarize(report, has_backup=backup is not None, dry_run=dry_run)
        if not dry_run:
            with target.open("rb") as file:
                os.fsync(file.fileno())
            write_atomically(work / READY_FILE, msgspec.json.encode(report))
            _install(data, originals, report)
    progress(1.0)
    return report


def _read_unseen_report(data: Path) -> RepairReport:
    """Return the result of an interrupted run. The new file doesn't show what that run lost."""
    try:
        return msgspec.json.decode(read_or_empty(data / UNSEEN_REPORT_FILE), type=RepairReport)
    except msgspec.DecodeError:
        return RepairReport()


def _is_damaged(data: Path) -> bool:
    path = data / METADATA_FILE
    if (data / POSTGRES_ID_FILE).exists():
        return False
    if not _size(path):
        return has_messages(data)
    return read_wal(path).is_damaged or bool(find_damage(path))


def _has_lost_all_users(path: Path, backup: Path) -> bool:
    def has_users(file: Path) -> bool:
        uri = readonly_uri(file) if wal_path(file).exists() else immutable_uri(file)
        with closing(sqlite3.connect(uri, uri=True)) as sql:
            return bool(sql.execute("SELECT 1 FROM users LIMIT 1").fetchall())

    return _size(path) > 0 and not has_users(path) and has_users(backup)


@contextmanager
def _workspace(data: Path, *, dry_run: bool) -> Generator[Path]:
    """Yield the path of the new file. Its directory stays only after a real, successful run."""
    path = data / METADATA_FILE
    with ExitStack() as cleanup:
        work = cleanup.enter_context(scratch_directory(data)) if dry_run else data / WORK_DIR
        make_private_dirs(work)
        cleanup.callback(shutil.rmtree, work, ignore_errors=True)
        if dry_run and _size(path) and wal_path(path).exists():
            # An open read keeps a running server from reusing its WAL during the copy.
            with suppress(*READ_ERRORS):
                sql = cleanup.enter_context(closing(sqlite3.connect(readonly_uri(path), uri=True)))
                sql.execute("BEGIN")
                sql.execute("PRAGMA schema_version").fetchall()
        try:
            yield work / METADATA_FILE
        except sqlite3.Error as error:
            raise SqliteEngine(work / METADATA_FILE).translate_error(error) from None
        if not dry_run:
            cleanup.pop_all()


def _summarize(report: RepairReport, *, has_backup: bool, dry_run: bool) -> None:
    verb = "can be rebuilt" if dry_run else "was rebuilt"
    ending = "with this result:" if report.lines else "without any loss."
    report.lines.insert(0, f"The damaged or missing {METADATA_FILE} {verb}, {ending}")
    if dry_run:  # It writes no report file.
        report.lines += report.details
        report.details = []
    elif report.details:
        report.lines.append(f"For details, see {REPORT_FILE} among the damaged originals.")
    if dry_run and not (report.is_whole or has_backup):
        report.lines.append(
            "If you have a backup, use it now. A later repair cannot fill gaps in the metadata."
        )


def _install(data: Path, originals: Path, report: RepairReport) -> None:
    path = data / METADATA_FILE
    make_private_dirs(originals)
    text = "\n".join([*report.lines, *report.details, ""])
    write_atomically(originals / REPORT_FILE, text.encode())
    write_atomically(data / UNSEEN_REPORT_FILE, msgspec.json.encode(report))
    delete_session_files(data)  # Their clients would keep what the repair has changed.
    # The file goes first. Without its WAL, it would look intact and be outdated.
    for suffix in ("", "-wal", "-shm"):
        set_aside(Path(f"{path}{suffix}"), originals / f"{METADATA_FILE}{suffix}")
        fsync_dir(data)
    (data / WORK_DIR / METADATA_FILE).rename(path)
    fsync_dir(data)
    shutil.rmtree(data / WORK_DIR)


def _size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0
