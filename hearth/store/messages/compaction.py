"""Rebuilds the message log without the remains of deleted and edited messages.

The old file stays the only valid one until a rename, so a crash or a full disk loses nothing.
"""

import asyncio
import os
import shutil
import sys
import threading
from collections.abc import Callable
from pathlib import Path

import lmdb
import msgspec

from hearth.core.ports.errors import StorageOpenError
from hearth.store.messages import journal, rewrite, swap
from hearth.store.messages.salvage import containment
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.tables import LogTables
from hearth.store.messages.writer import LogWriter
from hearth.util import child_process

MAX_FINAL_KEYS = 500
"""Changed rows that may be left for the last step, during which new messages wait."""

MAX_ROUNDS = 50
"""Attempts to catch up with the writer."""

KEYS_PER_LINE = 2_000


async def compact(
    writer: LogWriter, reserve_bytes: int, on_switch: Callable[[LogTables], None]
) -> None:
    """Compact the log of a running writer. `on_switch` gets the new tables on the event loop.

    A process copies all rows, then the rows that have changed meanwhile. Raises `StorageFullError`,
    `StorageOpenError`, OSError, lmdb.Error.
    """
    old = writer.tables
    with old.env.begin() as txn:
        first_row = journal.last_row(txn, old.journal)

    def finish() -> int:
        with rewrite.open_target(stage, old.map_size_bytes) as env:
            rewrite.copy_keys(old.env, env, writer.take_changed())
            # Changes to the few rows outside `by_name` are not tracked.
            untracked = set(rewrite.table_names(old.env)) - old.by_name().keys()
            rewrite.copy_tables(old.env, env, untracked)
            _require_complete(old.env, env)
        _switch(writer, on_switch, old.damaged)
        writer.tombstones.add_compaction(first_row)
        return 0

    try:
        stage = await asyncio.to_thread(_prepare, old, reserve_bytes)
        await writer.track_changes(on=True)
        await _copy(writer, stage, reserve_bytes)
        await writer.run(finish)
    finally:
        await writer.track_changes(on=False)  # After a cancellation, this also waits for `finish`.
        await asyncio.to_thread(swap.remove_stage, old.path)


async def salvage(
    writer: LogWriter,
    originals: Path,
    min_row: int,
    deletions: Deletions,
    on_switch: Callable[[LogTables], None],
) -> None:
    """Like `compact`, for a log with damaged pages. Writes wait, because they could spread damage.

    The old file is kept in `originals`. `min_row` is the furthest cursor of a consumer.
    """
    old = writer.tables
    arguments = os.getpid(), old.path, originals, old.map_size_bytes, min_row
    command = [sys.executable, "-m", containment.__name__, *map(str, arguments)]
    canceled = threading.Event()

    def work() -> int:
        try:
            writer.tombstones.checkpoint()
            containment.write_deletions(originals, deletions)
            _, failure = child_process.run(command, must_stop=canceled.is_set)
            if failure is not None:
                raise StorageOpenError(failure)
            _switch(writer, on_switch, set())
            writer.resume_tombstones()
        finally:
            swap.remove_stage(old.path)
            if writer.tables is old:  # Retries must not fill the disk with copies.
                shutil.rmtree(originals, ignore_errors=True)
        return 0

    try:
        await writer.run(work)
    finally:
        canceled.set()


def _switch(
    writer: LogWriter, on_switch: Callable[[LogTables], object], damaged: set[bytes]
) -> None:
    """Continue with the staged log. This runs in the writer's thread."""
    old = writer.tables
    new = LogTables(old.path / swap.STAGING_DIR, old.map_size_bytes)
    new.path, new.damaged = old.path, damaged
    try:
        swap.swap(old.path)
    except BaseException:
        new.env.close()
        raise
    writer.use_tables(new)
    writer.mailbox.post(on_switch, new)
    swap.flush_swap(old.path)


def _prepare(old: LogTables, reserve_bytes: int) -> Path:
    with old.env.begin() as txn:
        stats = [txn.stat(table) for table in old.by_name().values()]
    used = sum(
        (stat["branch_pages"] + stat["leaf_pages"] + stat["overflow_pages"]) * stat["psize"]
        for stat in stats
    )
    rewrite.require_space(old.path / swap.DATA_FILE, used + reserve_bytes)
    return swap.create_stage(old.path)


async def _copy(writer: LogWriter, stage: Path, reserve_bytes: int) -> None:
    """Copy the log to the staging directory until it has nearly caught up."""
    old = writer.tables
    arguments = old.path, stage, old.map_size_bytes, reserve_bytes
    process = await child_process.start_module(rewrite.__name__, *arguments)

    async def wait_for_ack() -> None:
        assert process.stdout is not None
        if (line := await process.stdout.readline()) != b"\n":
            raise StorageOpenError(line.decode().strip() or "The message copy process has exited.")

    try:
        assert process.stdin is not None
        await wait_for_ack()
        for _ in range(MAX_ROUNDS):
            if len(writer.changed) <= MAX_FINAL_KEYS:
                return
            for _ in range(0, len(writer.changed), KEYS_PER_LINE):
                process.stdin.write(msgspec.json.encode(writer.take_changed(KEYS_PER_LINE)) + b"\n")
                await wait_for_ack()
        raise StorageOpenError("Messages arrive faster than they can be copied.")
    finally:
        await child_process.stop(process)


def _require_complete(old: lmdb.Environment, new: lmdb.Environment) -> None:
    def count(env: lmdb.Environment, name: bytes) -> int:
        table = env.open_db(name, create=False)
        with env.begin() as txn:
            return txn.stat(table)["entries"]

    for name in rewrite.table_names(old):
        if count(old, name) != count(new, name):
            raise StorageOpenError(
                f"The copy of table {name.decode()} differs. Run `hearth admin check`."
            )
