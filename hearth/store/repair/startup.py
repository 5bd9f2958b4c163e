"""Keeps a start from opening a message log that would crash it."""

import os
import shutil
from contextlib import closing
from pathlib import Path

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.store.messages.pages import PageFile
from hearth.store.messages.scan import LogScan
from hearth.store.suspicion import is_suspected, report_suspicion

DOWNLOAD_DIR = "repair.download"
"""Holds a decrypted backup while a repair runs."""

WORK_DIR = "metadata.repair"

READY_FILE = "report.json"
"""Exists in `WORK_DIR` once the new file is complete."""

UNSEEN_REPORT_FILE = "repair.report"
"""Holds the result of a metadata repair until the command has printed it."""


def delete_download(data: Path) -> None:
    """Delete the backup that a killed repair has left, and a half-built file with its rows."""
    shutil.rmtree(data / DOWNLOAD_DIR, ignore_errors=True)
    if not os.path.exists(data / WORK_DIR / READY_FILE):
        shutil.rmtree(data / WORK_DIR, ignore_errors=True)


def delete_unseen_report(data: Path) -> None:
    """Keep the next repair from repeating the last one's result."""
    (data / UNSEEN_REPORT_FILE).unlink(missing_ok=True)


def contain_damage(data: Path, metadata: str | None, map_size_bytes: int) -> None:
    """Salvage the log of the locked `data` if it is broken.

    Only a suspicion makes this read the whole file. Raises `StorageOpenError`, `StorageFullError`.
    """
    with closing(PageFile(data / MESSAGES_FILE)) as file:
        if not file.metas:  # The log is new, or not one that we should touch unasked.
            return
        scan = LogScan(file)
        if is_suspected(data) or not scan.probe():
            scan.run()
    if scan.is_broken:
        from hearth.store.repair.messages import salvage_messages  # Few starts need it.

        report_suspicion("The message log has damaged pages.")
        salvage_messages(data, metadata, map_size_bytes)
