"""Compacts all data files, on demand and on a schedule. SECURITY.md states the guarantee."""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path

import lmdb

from hearth.actions.imports.moving import sweep_all
from hearth.actions.messages.collection import collect_blobs
from hearth.actions.messages.consumers import attachments, search
from hearth.actions.messages.consumers.follow import drain
from hearth.actions.messages.copy_sync import sync_stale
from hearth.actions.moderation.expiry import erase_expired
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.operator.departures import finish_deletions
from hearth.actions.webhooks import crossposts
from hearth.config import Config
from hearth.core.errors import Refused
from hearth.core.ports.compaction import Compacted
from hearth.core.ports.failures import StorageFull, Unusable
from hearth.server.upgrades import expire_snapshot
from hearth.store import moving_state, replacing
from hearth.store.upgrades import snapshot
from hearth.world.upkeep import finish_purges
from hearth.world.world import World

logger = logging.getLogger(__name__)

ALERT = "compaction"

MARKER = "compacted"
"""File in the data directory whose modification time is that of the last full compaction."""

POLL_INTERVAL_S = 3600.0

FAILURES = Refused, StorageFull, Unusable, OSError, lmdb.Error, sqlite3.Error

CompactFile = Callable[[int], Awaitable[None]]
"""Compacts one file, and leaves so many bytes of its disk free."""


class DataCompactor:
    """Implements the `Compactor` port for these files of the data directory."""

    def __init__(self, config: Config, world: World, files: dict[str, CompactFile]) -> None:
        self._config, self._world, self._files = config, world, files
        self._data = config.server.data

    async def run(self, *, delete_snapshot: bool = False) -> Compacted:
        """See the port. A file that fails does not stop the others."""
        world, started = self._world, time.monotonic()
        failures: list[str] = []

        async def attempt(subject: str, work: Awaitable[object]) -> None:
            try:
                await work
            except FAILURES as error:
                failures.append(f"{subject}: {error}")

        await attempt(snapshot.SNAPSHOT, asyncio.to_thread(self._drop_snapshot, delete_snapshot))
        await attempt("pending deletions", finish_pending(world))
        async with world.collecting:  # A backup keeps old pages alive for as long as it reads.
            before = self._size()
            for name, compact in self._files.items():
                await attempt(name, compact(self._config.storage.reserve_bytes))
        done = Compacted(
            before_bytes=before, after_bytes=self._size(), failures=failures, copies=self._copies()
        )
        if failures:
            text = f"Deleted text is still in the data files. {failures[0]}"
            await raise_alert(world, ALERT, text, "Fix the cause, then run `hearth admin compact`.")
        else:
            mark_done(self._data)
            await clear_alert(world, ALERT)
            seconds = time.monotonic() - started
            logger.info("data compacted bytes=%d seconds=%.2f", done.after_bytes, seconds)
        return done

    def _drop_snapshot(self, now: bool) -> None:
        if now:
            snapshot.discard(self._data, snapshot.SNAPSHOT)
        expire_snapshot(self._config, self._world.clock.wall())

    def _size(self) -> int:
        paths = (self._data / f"{name}{suffix}" for name in self._files for suffix in ("", "-wal"))
        return sum(path.stat().st_size for path in paths if path.exists())

    def _copies(self) -> list[str]:
        data, storage = self._data.absolute(), self._config.storage
        names = snapshot.SNAPSHOT, replacing.STAGE, moving_state.BEFORE, moving_state.PART
        folders = [*(data / name for name in (*names, "exports")), *replacing.kept_folders(data)]
        elsewhere = {
            "PostgreSQL": storage.metadata,
            "Cassandra": storage.messages,
            "other nodes, until their own compaction": self._config.cluster.address,
        }
        return [
            *(str(folder) for folder in folders if any(folder.glob("*"))),
            *(name for name, address in elsewhere.items() if address),
        ]


async def finish_pending(world: World) -> None:
    """Do now what background jobs still have to delete."""
    await finish_deletions(world)
    await sweep_all(world)
    await erase_expired(world)
    await finish_purges(world)
    await sync_stale(world)
    for consumer in (crossposts, attachments):
        await drain(world, consumer.NAME, consumer.derive)
    await search.catch_up(world)
    await search.tidy(world)
    await collect_blobs(world)


def is_due(config: Config, wall: float) -> bool:
    """Return whether the schedule asks for a compaction before its next poll."""
    if not config.storage.compact_hours:
        return False
    try:
        age_s = wall - (config.server.data / MARKER).stat().st_mtime
    except FileNotFoundError:
        return True
    return not 0 <= age_s < config.storage.compact_hours * 3600 - POLL_INTERVAL_S / 2


def mark_done(data: Path) -> None:
    """Restart the schedule's interval."""
    with suppress(OSError):
        (data / MARKER).touch(0o600)


async def run_schedule(config: Config, compact: Callable[[], Awaitable[object]]) -> None:
    """Call `compact` whenever it is due, until cancelled. A failure is retried at the next poll."""
    while True:
        await asyncio.sleep(POLL_INTERVAL_S)
        try:
            if is_due(config, time.time()):
                await compact()
        except Exception as error:
            is_known = isinstance(error, FAILURES)
            logger.warning("data not compacted reason=%s", error, exc_info=not is_known)
