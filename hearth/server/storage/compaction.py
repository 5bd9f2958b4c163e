"""Compacts all data files, on demand and on a schedule. SECURITY.md states the guarantee."""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path

import lmdb

from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.messages.consumers import attachments, search
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.messages.copy_sync import sync_stale
from hearth.actions.messages.files.garbage_collection import collect_blobs
from hearth.actions.messages.indexing.lifecycle import maintain_shards
from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.actions.operator.account_deletion import finish_deletions
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.operator.character_erasure import erase_characters
from hearth.actions.webhooks import crossposts
from hearth.config import Config
from hearth.core.backups.local import LOCAL_BACKUPS_DIR
from hearth.core.errors import ApiError
from hearth.core.messages.erasure.ports import CompactionResult
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.runtime.maintenance import finish_purges
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.server.upgrades.snapshot_expiry import expire_snapshot
from hearth.store.backups import swap
from hearth.store.imports.import_folder import IMPORT_FOLDER_NAME
from hearth.store.repair.originals import ORIGINALS_DIR
from hearth.store.suspicion import report_suspicion
from hearth.store.transfer import state
from hearth.store.upgrades import snapshot

logger = logging.getLogger(__name__)

ALERT_KEY = "compaction"

MARKER_FILE = "compacted"
"""File in the data directory whose modification time is that of the last full compaction."""

POLL_INTERVAL_S = 3600.0

EXPECTED_ERRORS = ApiError, StorageError, StorageOpenError, OSError, lmdb.Error, sqlite3.Error

CompactFile = Callable[[int], Awaitable[None]]
"""Compacts one file. The argument is the disk space to keep free, in bytes."""


class DataCompactor:
    """Implements the `Compactor` port for these files of the data directory."""

    def __init__(self, config: Config, runtime: Runtime, files: dict[str, CompactFile]) -> None:
        self._config, self._runtime, self._files = config, runtime, files
        self._data = config.server.data

    async def run(
        self, *, delete_snapshot: bool = False, delete_backups: bool = False
    ) -> CompactionResult:
        """See the port. A file that fails does not stop the others."""
        runtime, started = self._runtime, time.monotonic()
        failures: list[str] = []

        async def attempt(subject: str, work: Awaitable[object]) -> None:
            try:
                await work
            except EXPECTED_ERRORS as error:
                failures.append(f"{subject}: {error}")
                if isinstance(error, StorageOpenError | lmdb.Error):
                    report_suspicion(f"The compaction of {subject} has failed.")

        await attempt(
            snapshot.SNAPSHOT_DIR, asyncio.to_thread(self._drop_snapshot, delete_snapshot)
        )
        await attempt("pending deletions", finish_pending(runtime))
        async with runtime.files.gc_lock:  # A backup keeps old pages alive for as long as it reads.
            before = self._size()
            for name, compact in self._files.items():
                await attempt(name, compact(self._config.storage.reserve_bytes))
        if (local := runtime.backups.local) is not None:
            # This comes last, so that every later backup is made from the compacted files.
            await attempt(
                LOCAL_BACKUPS_DIR, local.delete_all() if delete_backups else local.prune()
            )
        result = CompactionResult(
            before_bytes=before,
            after_bytes=self._size(),
            failures=failures,
            copies=self._find_other_copies(),
        )
        if failures:
            text = f"Deleted text is still in the data files. {failures[0]}"
            remedy = "Fix the cause, then run `hearth admin compact`."
            await raise_alert(runtime, ALERT_KEY, text, remedy, node=runtime.alerts.node)
        else:
            mark_done(self._data)
            await clear_alert(runtime, ALERT_KEY, node=runtime.alerts.node)
            seconds = time.monotonic() - started
            logger.info("data compacted bytes=%d seconds=%.2f", result.after_bytes, seconds)
        return result

    def _drop_snapshot(self, now: bool) -> None:
        if now:
            snapshot.discard(self._data, snapshot.SNAPSHOT_DIR)
        expire_snapshot(self._config, self._runtime.expiry_clock.wall())

    def _size(self) -> int:
        patterns = (f"{name}{suffix}" for name in self._files for suffix in ("", "-wal"))
        paths = (path for pattern in patterns for path in self._data.glob(pattern))
        return sum(path.stat().st_size for path in paths if path.exists())

    def _find_other_copies(self) -> list[str]:
        data, storage = self._data.absolute(), self._config.storage
        names = (
            snapshot.SNAPSHOT_DIR,
            swap.STAGING_DIR,
            state.PRE_TRANSFER_DIR,
            state.TRANSFER_DIR,
            "exports",
            IMPORT_FOLDER_NAME,
            ORIGINALS_DIR,
            LOCAL_BACKUPS_DIR,
        )
        folders = [*(data / name for name in names), *swap.list_replaced(data)]
        elsewhere = {
            "PostgreSQL": storage.metadata,
            "Cassandra": storage.messages,
            "nodes that are not running": self._config.cluster.address,
        }
        return [
            *(str(folder) for folder in folders if any(map(Path.is_file, folder.rglob("*")))),
            *(name for name, address in elsewhere.items() if address),
        ]


async def finish_pending(runtime: Runtime) -> None:
    """Complete the deletions that are still queued for background jobs of this leader."""
    if runtime.partitions.coordinating.is_set():
        await finish_deletions(runtime)
        await erase_characters(runtime)
    await sweep_all(runtime)
    await erase_expired(runtime)
    await finish_purges(runtime)
    await sync_stale(runtime)
    for consumer in (crossposts, attachments):
        await drain(runtime, consumer.NAME, consumer.derive)
    await maintain_shards(runtime, erase=True)
    await search.catch_up(runtime)
    await search.prune_deleted_channels(runtime)
    await collect_blobs(runtime)


def is_due(config: Config, wall: float) -> bool:
    """Return whether the schedule asks for a compaction before its next poll."""
    if not config.storage.compact_hours:
        return False
    try:
        age_s = wall - (config.server.data / MARKER_FILE).stat().st_mtime
    except FileNotFoundError:
        return True
    return not 0 <= age_s < config.storage.compact_hours * 3600 - POLL_INTERVAL_S / 2


def mark_done(data: Path) -> None:
    """Restart the schedule's interval."""
    with suppress(OSError):
        (data / MARKER_FILE).touch(0o600)


async def run_compaction_schedule(config: Config, compact: Callable[[], Awaitable[object]]) -> None:
    """Call `compact` whenever it is due, until canceled. A failure is retried at the next poll."""

    async def compact_if_due() -> None:
        try:
            if is_due(config, time.time()):
                await compact()
        except EXPECTED_ERRORS as error:
            logger.warning("data not compacted reason=%s", error)

    backoff = Backoff(POLL_INTERVAL_S, POLL_INTERVAL_S)
    await supervise(
        "compaction", compact_if_due, POLL_INTERVAL_S, delay_s=POLL_INTERVAL_S, backoff=backoff
    )
