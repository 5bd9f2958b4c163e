"""Builds a new metadata file from a damaged one and a backup."""

import shutil
from collections.abc import Callable, Collection
from contextlib import closing
from pathlib import Path

from hearth.store.backups.carry_over import pause_bridges
from hearth.store.repair.metadata.consistency import restore_consistency
from hearth.store.repair.metadata.dependents import DEPENDENT_LOCKS, has_unsure_bridge, list_unsure
from hearth.store.repair.metadata.draft import Draft
from hearth.store.repair.metadata.fill import fill_gaps
from hearth.store.repair.metadata.locks import LOCKS, apply_locks
from hearth.store.repair.metadata.notices import leave_notices, report_advice, report_tables
from hearth.store.repair.metadata.pages import write_image
from hearth.store.repair.metadata.policies import POLICIES
from hearth.store.repair.metadata.salvage import find_version, salvage, upgrade
from hearth.store.repair.report import RepairReport
from hearth.store.sql.migrate import load_migrations

# The cursors hold the time at which members' consent to the bridge expired.
_BRIDGE_TABLES = [name for name in POLICIES if name.startswith(("bridge", "import", "cursors"))]


def rebuild(
    damaged: Path | None,
    backup: Path | None,
    target: Path,
    report_path: Path,
    progress: Callable[[float], None],
    *,
    purged_ids: Collection[int],
    keep_uncertain: bool | None,
) -> RepairReport:
    """Write the file `target`, using its directory for temporary files. See also `fill_gaps`."""
    report = RepairReport()
    tables = RepairReport()  # These lines need no action, so they come last.
    image = target.with_name("image.db")
    image.touch(0o600)
    may_be_stale = damaged is not None and write_image(damaged, image)
    if may_be_stale:
        report.add_loss(
            "The metadata's write-ahead log is damaged, so a few of the last changes may be undone."
            " Check recent bans, deletions and changes to permissions or passwords."
        )
    if backup is not None and find_version(backup) < len(load_migrations()):
        backup = shutil.copyfile(backup, target.with_name("backup.db"))
        upgrade(backup)
    target.touch(0o600)
    upgrade(target, find_version(image))
    with closing(Draft(target, backup)) as draft:
        salvage(image, draft, lambda share: progress(0.9 * share), may_be_stale=may_be_stale)
        if upgrade(target):
            report.lines.append(
                "The repair also upgrades the metadata, without a snapshot for `hearth rollback`."
            )
        draft.sql.execute("BEGIN")
        draft.find("main.sqlite_schema", {})  # Makes this connection reload the schema.
        fill_gaps(draft, purged_ids, keep_uncertain)
        restore_consistency(draft)
        list_unsure(draft)
        locks = apply_locks(draft, (*LOCKS, *DEPENDENT_LOCKS))
        restore_consistency(draft)
        for lock in locks:
            report.add_loss(lock.text)
        report_advice(draft, report)
        report_tables(draft, tables)
        leave_notices(draft, locks, str(report_path))
        draft.sql.execute("COMMIT")
        affects_bridge = has_unsure_bridge(draft) or any(
            draft.outcomes[name] or draft.has_gaps(name) for name in _BRIDGE_TABLES
        )
    if affects_bridge:
        for line in pause_bridges(target):
            report.add_loss(line)
    report.extend(tables)
    return report
