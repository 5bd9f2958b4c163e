"""Repairs the message log of a stopped server, with what the metadata knows about it."""

import logging
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.ids import created_ms
from hearth.core.imports.claims.models import ERASED
from hearth.core.messages.log import CONSUMERS
from hearth.core.messages.sweeps import (
    MISSED_SWEEP_MARKER,
    SWEEPS_LOST_CURSOR,
    MessageSweep,
    decode_sweep,
)
from hearth.store.data_directory import delete_search_index
from hearth.store.messages.gaps import Gap, LogGaps, read_gaps
from hearth.store.messages.inspection import inspect_log
from hearth.store.messages.salvage.containment import install_salvage, keep_original, stage_salvage
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.salvage.rebuild import SalvageOptions
from hearth.store.messages.swap import remove_stage
from hearth.store.messages.tables import message_key
from hearth.store.repair.identity import try_read
from hearth.store.repair.originals import choose_originals
from hearth.store.repair.preconditions import require_repairable
from hearth.store.repair.report import RepairReport
from hearth.store.sql.database import SqlConnection
from hearth.util.session_files import delete_session_files

logger = logging.getLogger(__name__)

MAX_LISTED_CHANNELS = 10

_MAX_SQL_ID = (1 << 63) - 1


def salvage_messages(data: Path, metadata: str | None, map_size_bytes: int) -> None:
    """Replace a broken log with its readable part. `metadata` is the `storage.metadata` setting."""
    require_repairable(data, metadata, None)
    folder = (data / MESSAGES_FILE).parent
    logger.warning("salvaging the damaged message log path=%s", folder)
    stage_salvage(folder, _add_metadata(SalvageOptions(map_size_bytes), data, metadata))
    keep_original(folder, choose_originals(data))
    delete_session_files(data)
    install_salvage(folder)


def repair_messages(
    data: Path,
    metadata: str | None,
    options: SalvageOptions,
    originals: Path,
    *,
    dry_run: bool,
    progress: Callable[[float], None],
) -> RepairReport:
    """Repair the log of the locked `data`. Raises `StorageOpenError`, `StorageFullError`."""
    file = data / MESSAGES_FILE
    gaps = read_gaps(file)
    is_damaged = inspect_log(file.parent, options.map_size_bytes).is_damaged
    if not (is_damaged or gaps.needs_repair or (gaps.by_table and options.backup)):
        return _describe_gaps(RepairReport(), gaps, data, metadata)
    options = _add_metadata(replace(options, is_repair=True), data, metadata)
    result = stage_salvage(file.parent, options, progress)
    if dry_run:
        remove_stage(file.parent)
    else:
        if is_damaged:
            keep_original(file.parent, originals)
        # The journal doesn't tell the index or resuming clients of these changes.
        delete_search_index(data)
        delete_session_files(data)
        install_salvage(file.parent)
    report = RepairReport([f"Readable messages: {result.messages - result.restored}."])
    if options.backup is not None:
        report.lines.append(f"Messages from the backup: {result.restored}.")
    return _describe_gaps(report, result.gaps, data, metadata)


def _add_metadata(options: SalvageOptions, data: Path, metadata: str | None) -> SalvageOptions:
    return replace(
        options,
        min_row=try_read(data, metadata, _read_furthest_cursor) or 0,
        deletions=read_deletions(data, metadata),
    )


def read_deletions(data: Path, metadata: str | None) -> Deletions:
    """Return what a salvage must not bring back. `metadata` is the `storage.metadata` setting."""
    sweeps = try_read(data, metadata, read_missed_sweeps)
    copied_ids = try_read(data, metadata, _read_copied_ids) if sweeps else None
    return Deletions(
        keys=try_read(data, metadata, _read_erased_keys) or frozenset(),
        authors=try_read(data, metadata, _read_erased_authors) or frozenset(),
        sweeps=sweeps or {},
        copied_ids=copied_ids or frozenset(),
        may_lack_sweeps=sweeps is None or try_read(data, metadata, _has_lost_sweeps) is not False,
        claimers=try_read(data, metadata, _read_claimers) or {},
    )


def read_missed_sweeps(sql: SqlConnection) -> dict[int, list[MessageSweep]]:
    """Return each channel's sweeps that have passed over a gap, and were not undone."""
    undone = {row[0] for row in sql.all("SELECT id FROM moderator_actions WHERE undone = 1")}
    query = "SELECT consumer, n FROM cursors WHERE consumer LIKE ?"
    sweeps: dict[int, list[MessageSweep]] = {}
    for name, newest in sql.all(query, [f"{MISSED_SWEEP_MARKER}%"]):
        sweep = decode_sweep(int(name.removeprefix(MISSED_SWEEP_MARKER)), newest)
        if sweep.action_id not in undone:
            sweeps.setdefault(sweep.channel_id, []).append(sweep)
    return sweeps


def _has_lost_sweeps(sql: SqlConnection) -> bool:
    return sql.one("SELECT 1 FROM cursors WHERE consumer = ?", [SWEEPS_LOST_CURSOR]) is not None


def _read_copied_ids(sql: SqlConnection) -> frozenset[int]:
    return frozenset(row[0] for row in sql.all("SELECT source_id FROM copies"))


def _read_claimers(sql: SqlConnection) -> dict[int, int | None]:
    query = "SELECT a.id, c.user_id FROM imported_authors a LEFT JOIN claims c ON author_id = a.id"
    return {row[0]: row[1] for row in sql.all(query)}


def _read_furthest_cursor(sql: SqlConnection) -> int:
    rows = (sql.one("SELECT n FROM cursors WHERE consumer = ?", [name]) for name in CONSUMERS)
    return max((row[0] for row in rows if row is not None), default=0)


def _read_erased_keys(sql: SqlConnection) -> frozenset[bytes]:
    rows = sql.all("SELECT channel_id, id FROM erased_messages")
    return frozenset(message_key.pack(*row) for row in rows)


def _read_erased_authors(sql: SqlConnection) -> frozenset[int]:
    """Return the purged users. A purge leaves no tombstone for a message that is in a gap."""
    rows = sql.all(
        "SELECT user_id FROM erasures WHERE state = ?"
        " UNION SELECT id FROM imported_authors WHERE state = ?",
        [ERASED, ERASED],
    )
    return frozenset(row[0] for row in rows)


def _describe_gaps(
    report: RepairReport, gaps: LogGaps, data: Path, metadata: str | None
) -> RepairReport:
    names = try_read(data, metadata, partial(_read_channel_names, gaps.messages)) or {}
    for gap in gaps.messages:
        report.add_loss(_describe_gap(gap, names))
    if gaps.by_table.keys() - {b"messages"}:
        report.add_loss("Some reactions, poll votes or pins may be lost.")
    report.lacks_content = not report.is_whole
    return report


def _describe_gap(gap: Gap, names: dict[int, str]) -> str:
    first_channel, last_channel = gap.first()[0], gap.last()[0]
    if first_channel == last_channel:
        place = names.get(first_channel, f"channel {first_channel}")
        first, last = gap.ids_in(first_channel) or (gap.min_id, gap.max_id)
    else:
        inside = [name for id, name in names.items() if gap.ids_in(id)]
        place = " or ".join(inside) if 0 < len(inside) <= MAX_LISTED_CHANNELS else "many channels"
        first, last = gap.min_id, gap.max_id
    period = f"until {_format_time(last)}"
    if first == last:
        return f"Lost message {first} in {place}, written {_format_time(first)}."
    if first > 1:
        period = f"from {_format_time(first)} to {_format_time(last)}"
    if gap.count:
        return f"Lost {gap.count} messages in {place}, written {period}."
    return f"Messages may be lost in {place}, written {period}."


def _read_channel_names(gaps: list[Gap], sql: SqlConnection) -> dict[int, str]:
    names: dict[int, str] = {}
    for gap in gaps:
        bounds = [min(end[0], _MAX_SQL_ID) for end in (gap.first(), gap.last())]
        for id, name in sql.all("SELECT id, name FROM channels WHERE id BETWEEN ? AND ?", bounds):
            names[id] = f"#{name} ({id})" if name else f"the DM {id}"
    return names


def _format_time(id: int) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(created_ms(id) // 1000))
