"""A message log with a random history, a backup from its middle, and what both should hold."""

import asyncio
import random
from dataclasses import dataclass
from pathlib import Path

import lmdb

from hearth.core.ids import first_id
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.store.messages.log import LmdbLog

MAP_BYTES = 1 << 26
FIRST_ID = first_id(1_760_000_000_000)
CHANNELS = [FIRST_ID - n for n in (4, 3, 2, 1)]
TABLES = b"messages", b"pins", b"marks", b"tallies"

Contents = dict[bytes, dict[bytes, bytes]]


@dataclass
class UsedLog:
    folder: Path
    backup: Path
    contents: Contents
    backed_up: Contents


def read_contents(folder: Path) -> Contents:
    with lmdb.open(str(folder), readonly=True, lock=False, max_dbs=16) as env, env.begin() as txn:
        return {name: dict(txn.cursor(env.open_db(name, txn=txn)).iternext()) for name in TABLES}


def open_log(folder: Path) -> LmdbLog:
    return LmdbLog(folder, map_size_bytes=MAP_BYTES, reserve_bytes=0, sync=False)


async def commit(log: LmdbLog, entry: LogEntry) -> None:
    log.put(entry)
    await log.between_commits(lambda: 0)


def create_used_log(root: Path, seed: int, steps: int = 900) -> UsedLog:
    folder, backup = root / "messages", root / "backup" / "data.mdb"
    backup.parent.mkdir(parents=True)
    asyncio.run(_use(folder, backup, random.Random(seed), steps))
    return UsedLog(folder, backup, read_contents(folder), read_contents(backup.parent))


async def _use(folder: Path, backup: Path, rng: random.Random, steps: int) -> None:
    log = open_log(folder)
    keys: list[tuple[int, int]] = []
    for step in range(steps):
        kind = rng.choices(list(EntryKind), [50, 6, 6, 28, 8, 1, 3, 3, 0, 0])[0]
        if kind is EntryKind.CREATE or not keys:
            kind = EntryKind.CREATE
            keys.append((rng.choice(CHANNELS), FIRST_ID + (step << 22)))
            key = keys[-1]
        else:
            key = rng.choice(keys if kind <= EntryKind.DELETE else keys[::12])
        name = rng.choice([b"rup", b"rdown"])
        entry = LogEntry(kind, *key, name=name, user_id=rng.randrange(1, 5), at_ms=step)
        if kind <= EntryKind.UPDATE:
            text = f"text {step} " * rng.choice([*range(1, 40), 500])
            message = Message(
                id=key[1],
                channel_id=key[0],
                author_id=entry.user_id,
                type=0,
                content=text,
                edited_at_ms=step if kind is EntryKind.UPDATE else None,
            )
            entry.value = encode_record(message)
            entry.nonce = rng.randbytes(16)
        await commit(log, entry)
        if step == steps * 2 // 3:
            snapshot = log.snapshot()
            with backup.open("wb") as file:
                snapshot.copy(file.fileno())
            snapshot.close()
        if step == steps - 20:
            await log.purge(CHANNELS[1])
            keys = [key for key in keys if key[0] != CHANNELS[1]]
    await log.close()
