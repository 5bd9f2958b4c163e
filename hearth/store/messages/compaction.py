"""Rebuilds the message log without the remains of deleted and edited messages.

The old file stays the only valid one until a rename, so a crash or a full disk loses nothing.
"""

import asyncio
import os
import sys
from asyncio.subprocess import PIPE
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import lmdb
import msgspec

from hearth.core.ports.failures import Unusable
from hearth.store.messages import rewrite, swap
from hearth.store.messages.tables import Tables
from hearth.store.messages.writer import Writer

MAX_FINAL_KEYS = 500
"""Changed rows that may be left for the last step, during which new messages wait."""

MAX_ROUNDS = 50
"""Attempts to catch up with the writer."""

KEYS_PER_LINE = 2_000


async def compact(writer: Writer, reserve_bytes: int, switched: Callable[[Tables], None]) -> None:
    """Compact the log of a running writer. `switched` gets the new tables on the event loop.

    A process copies all rows, then the rows that have changed meanwhile. Raises `StorageFull`,
    `Unusable`, OSError, lmdb.Error.
    """
    loop, old = asyncio.get_running_loop(), writer.tables

    def finish() -> int:
        with rewrite.open_target(stage, old.map_size_bytes) as env:
            rewrite.copy_keys(old.env, env, writer.take_changed())
            # The few rows outside `named` are written without being tracked.
            untracked = set(rewrite.table_names(old.env)) - old.named().keys()
            rewrite.copy_tables(old.env, env, untracked)
            _require_complete(old.env, env)
        new = Tables(stage, old.map_size_bytes)
        new.path, new.damaged = old.path, old.damaged
        try:
            swap.swap(old.path)
        except BaseException:
            new.env.close()
            raise
        writer.use(new)
        loop.call_soon_threadsafe(switched, new)
        swap.flush_swap(old.path)
        return 0

    try:
        stage = await asyncio.to_thread(_prepare, old, reserve_bytes)
        await writer.track_changes(on=True)
        await _copy(writer, stage, reserve_bytes)
        await writer.run(finish)
    finally:
        await writer.track_changes(on=False)  # After a cancellation, this also waits for `finish`.
        await asyncio.to_thread(swap.remove_stage, old.path)


def compact_idle(old: Tables, reserve_bytes: int, before_batch: Callable[[], None]) -> None:
    """Compact a log that nobody writes to. Afterwards, close it and open it again."""
    try:
        with rewrite.open_target(_prepare(old, reserve_bytes), old.map_size_bytes) as new:
            rewrite.copy_tables(old.env, new, rewrite.table_names(old.env), before_batch)
            _require_complete(old.env, new)
        swap.swap(old.path)
        swap.flush_swap(old.path)
    finally:
        swap.remove_stage(old.path)


def _prepare(old: Tables, reserve_bytes: int) -> Path:
    with old.env.begin() as txn:
        stats = [txn.stat(table) for table in old.named().values()]
    used = sum(
        (stat["branch_pages"] + stat["leaf_pages"] + stat["overflow_pages"]) * stat["psize"]
        for stat in stats
    )
    rewrite.require_space(old.path / swap.DATA, used + reserve_bytes)
    return swap.create_stage(old.path)


async def _copy(writer: Writer, stage: Path, reserve_bytes: int) -> None:
    """Fill the stage, and return once few changes are missing there."""
    old = writer.tables
    arguments = os.getpid(), old.path, stage, old.map_size_bytes, reserve_bytes
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", rewrite.__name__, *map(str, arguments), stdin=PIPE, stdout=PIPE
    )

    async def confirmed() -> None:
        assert process.stdout is not None
        if (line := await process.stdout.readline()) != b"\n":
            raise Unusable(line.decode().strip() or "The process that copies messages has ended.")

    try:
        assert process.stdin is not None
        await confirmed()
        for _ in range(MAX_ROUNDS):
            if len(writer.changed) <= MAX_FINAL_KEYS:
                return
            for _ in range(0, len(writer.changed), KEYS_PER_LINE):
                process.stdin.write(msgspec.json.encode(writer.take_changed(KEYS_PER_LINE)) + b"\n")
                await confirmed()
        raise Unusable("Messages arrive faster than they can be copied.")
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.communicate()


def _require_complete(old: lmdb.Environment, new: lmdb.Environment) -> None:
    def count(env: lmdb.Environment, name: bytes) -> int:
        table = env.open_db(name, create=False)
        with env.begin() as txn:
            return txn.stat(table)["entries"]

    for name in rewrite.table_names(old):
        if count(old, name) != count(new, name):
            raise Unusable(f"The copy of table {name.decode()} differs. Run `hearth admin check`.")
