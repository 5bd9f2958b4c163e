"""`hearth admin repair`. The stores' modules are imported locally, because they take a second."""

import os
import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

import click

from hearth.commands.admin.client import AdminClient, admin_command
from hearth.commands.admin.stored_settings import load_stored_settings
from hearth.commands.config import report_errors
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.progress import ProgressLine
from hearth.config import Config
from hearth.core.backups.local import is_local
from hearth.store.lock import AlreadyRunningError, lock_directory

if TYPE_CHECKING:
    from hearth.store.repair.report import RepairReport

EXIT_LOSSES = 3


@click.command()
@click.option(
    "--key",
    type=click.File("rb"),
    metavar="FILE",
    help="Fill gaps from an encrypted backup. FILE has the private key; - is standard input.",
)
@click.option(
    "--backup",
    metavar="BACKUP",
    help="A backup's name, or the directory of a plain one. Default: the newest good one.",
)
@click.option("--place", metavar="PLACE", help="Backup destination. Default: backups.place.")
@click.option(
    "--keep-uncertain/--drop-uncertain",
    default=None,
    help="Whether to use copies of data that may have been deleted since. Default: stop.",
)
@click.option(
    "--without-backup", is_flag=True, help="Accept losses although the server has backups."
)
@click.option("--dry-run", is_flag=True, help="Show the result, and change nothing.")
@admin_command
def repair(
    operator: AdminClient,
    key: BinaryIO | None,
    backup: str | None,
    place: str | None,
    keep_uncertain: bool | None,
    without_backup: bool,
    dry_run: bool,
) -> None:
    """Keep what is readable of damaged data, and fill the gaps from a backup.

    Stop the server first. Without --key or --backup, this uses a local backup. Exits with 3 if
    something stays lost.
    """
    from hearth.commands.local_backups import choose_repair_source
    from hearth.commands.repair_backup import fetch_backup
    from hearth.store.backups.local import get_local_path
    from hearth.store.repair.originals import ORIGINALS_DIR, choose_originals, has_originals
    from hearth.store.repair.startup import DOWNLOAD_DIR, delete_download, delete_unseen_report

    if place is not None and key is None:
        raise click.UsageError("--place needs --key.")
    config = operator.config
    data = config.server.data
    originals = choose_originals(data)
    progress = ProgressLine()
    folder = None if backup is None else Path(backup)
    earlier = None
    is_unspecified = key is None and backup is None and not without_backup
    with report_errors(config), preserve_ownership(data), ExitStack() as stack:
        stack.callback(os.close, _lock(data))
        stack.callback(progress.clear)
        # The download is decrypted, and has what users have deleted since.
        stack.callback(delete_download, data)
        if key is not None:
            folder = data / DOWNLOAD_DIR
            on_progress = partial(progress, "Backup")
            backup, earlier = fetch_backup(
                operator, folder, key=key, name=backup, place=place, progress=on_progress
            )
        else:
            if is_unspecified:
                backup = choose_repair_source(config)
            if backup is not None and is_local(backup) and not os.path.exists(backup):
                folder = get_local_path(data, backup)
        run = partial(_repair, config, folder, originals, progress, keep_uncertain)
        # A later repair can't fill gaps in the metadata, so the key must not be an afterthought.
        has_unused_backups = is_unspecified and load_stored_settings(config).backups.place
        if has_unused_backups and not (dry_run or run(dry_run=True).is_whole):
            accept = "--without-backup" if backup is None else f"--backup {backup}"
            raise click.ClickException(
                "Your backups may have what the damage has cost. Add --key FILE with your backup"
                f" key, or {accept} to accept the loss. Nothing was changed."
            )
        report = run(dry_run=dry_run)
    if earlier is not None and report.lacks_content:
        report.lines.append(
            f"Some messages were lost before this backup. To get them, add: --backup {earlier}"
        )
    # An automatic salvage or an earlier repair may have left originals too.
    kept = str(data / ORIGINALS_DIR) if has_originals(data) else None
    value = {
        "whole": report.is_whole,
        "report": [*report.lines, *report.details],
        "backup": backup,
        "originals": str(originals) if originals.exists() else kept,
    }
    operator.show(value, *report.lines, *_conclude(report, backup, kept, dry_run=dry_run))
    if not dry_run:
        delete_unseen_report(data)
    if not report.is_whole:
        sys.exit(EXIT_LOSSES)


def _lock(data: Path) -> int:
    try:
        return lock_directory(data)
    except AlreadyRunningError as error:
        raise click.ClickException(f"{error} Stop it, and run this command again.") from None


def _repair(
    config: Config,
    backup: Path | None,
    originals: Path,
    progress: ProgressLine,
    keep_uncertain: bool | None,
    *,
    dry_run: bool,
) -> "RepairReport":
    """Repair each store. The metadata comes first, because it knows what the others should have."""
    from hearth.commands.repair_backup import open_files_bucket
    from hearth.core.backups.manifest import MESSAGES_FILE
    from hearth.store.messages.salvage.rebuild import SalvageOptions
    from hearth.store.repair.files import repair_files
    from hearth.store.repair.messages import repair_messages
    from hearth.store.repair.metadata import repair_metadata
    from hearth.store.repair.preconditions import require_repairable, require_usable_backup
    from hearth.store.repair.storage_ids import repair_storage_ids
    from hearth.store.suspicion import request_check
    from hearth.store.transfer.state import get_storage_layout, require_no_transfer

    data, storage = config.server.data, config.storage
    require_no_transfer(data, get_storage_layout(storage))
    report = repair_storage_ids(data, storage.metadata, storage.messages, dry_run=dry_run)
    require_repairable(data, storage.metadata, storage.messages)
    if backup is not None:
        require_usable_backup(data, backup, storage.metadata)
    if not dry_run:
        request_check(data, "A repair has run.")  # That check updates the alert.
    if storage.metadata is None:
        step = partial(progress, "Metadata")
        report.extend(
            repair_metadata(
                data,
                backup,
                originals,
                dry_run=dry_run,
                progress=step,
                keep_uncertain=keep_uncertain,
            )
        )
    if storage.messages is None:
        step = partial(progress, "Messages")
        source = None if backup is None else backup / MESSAGES_FILE
        options = SalvageOptions(
            storage.map_size_bytes, backup=source, keep_uncertain=keep_uncertain
        )
        report.extend(
            repair_messages(
                data, storage.metadata, options, originals, dry_run=dry_run, progress=step
            )
        )
    files = repair_files(
        data,
        backup,
        originals,
        dry_run=dry_run,
        progress=partial(progress, "Files"),
        metadata=storage.metadata,
        bucket=open_files_bucket(config),
    )
    report.extend(files)
    return report


def _conclude(
    report: "RepairReport", backup: str | None, originals: str | None, *, dry_run: bool
) -> list[str]:
    cleanup: list[str] = []
    if originals is not None:
        cleanup.append(
            f"The damaged originals are in {originals}. When Hearth runs again and all looks right,"
            " delete that directory, and run `hearth admin alert clear damage`."
        )
    if not report.lines:
        return ["Nothing is damaged.", *cleanup]
    lines: list[str] = []
    if backup is not None:
        lines.append(f"Backup used: {backup}")
    if report.is_whole:
        lines.append("Nothing is lost.")
    elif backup is None and report.lacks_content:
        lines.append(
            "A backup may have the lost messages or files. Before it expires, repair again with"
            " --key FILE, or with --backup DIRECTORY for a plain one."
        )
    if dry_run:
        return [*lines, "This was a dry run, so nothing was changed."]
    return [*lines, "The repair is complete. You can start Hearth.", *cleanup]
