"""Message logs on each backend."""

import asyncio
import struct
from collections.abc import Callable
from itertools import product
from pathlib import Path
from typing import Any, Self

import lmdb

from hearth.core.messages.log import EntryKind, LogEntry, MessageLog
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.store.messages.log import LmdbLog
from tests.support.memory_log import MemoryLog
from tests.support.services import cassandra

TEN_MINUTES_S = 600


class Rig:
    """A log with its reported results and a stopped clock."""

    def __init__(self, path: Path | None) -> None:
        self.path = path
        self.now_s = 1_764_000_000.0
        self.batches: list[list[tuple[LogEntry, Exception | None]]] = []
        self.watch: Callable[[LogEntry], object] = lambda entry: None
        self.log: MessageLog = self.open()

    def open(self, **options: Any) -> MessageLog:
        if self.path is None:
            self.log = MemoryLog(self.committed, wall=lambda: self.now_s)
        else:
            options = {"map_size_bytes": 1 << 30, "reserve_bytes": 0} | options
            self.log = LmdbLog(self.path, self.committed, wall=lambda: self.now_s, **options)
        return self.log

    @classmethod
    async def start(cls, store: str, folder: Path) -> Self:
        """Return a rig for `memory`, `lmdb` or `cassandra`, with small IDs and nonces preloaded."""
        rig = cls(folder / "log" if store == "lmdb" else None)
        if store == "cassandra":
            cassandra.reset_keyspace()
            rig.log = await cassandra.open_log(0, wall=lambda: rig.now_s)
            rig.log.subscribe(rig.committed)
        await rig.log.open_aggregate(0, range(10))
        await rig.log.preload(0, product(range(10), range(1, 10)))
        for nonce in (b"n", b"first", b"second", b"other"):
            await rig.log.preload_nonce(0, nonce)
        return rig

    async def reopen(self, **options: Any) -> MessageLog:
        await self.log.close()
        return self.open(**options)

    def committed(self, outcome: Any) -> None:
        self.batches.append(list(outcome))
        for entry, error in outcome:
            self.watch(entry)
            entry.context.set_result(error)

    def put(
        self,
        kind: EntryKind,
        channel: int,
        id: int,
        value: bytes | None,
        nonce: bytes | None = None,
        **fields: Any,
    ) -> asyncio.Future[Exception | None]:
        """Queue a change. Return a future with the error, or None."""
        future: asyncio.Future[Exception | None] = asyncio.get_running_loop().create_future()
        self.log.put(LogEntry(kind, channel, id, value, nonce, future, **fields))
        return future

    def create(self, channel: int, id: int, value: bytes = b"new", nonce: bytes | None = None):
        return self.put(EntryKind.CREATE, channel, id, value, nonce)

    def update(self, channel: int, id: int, value: bytes = b"edited"):
        return self.put(EntryKind.UPDATE, channel, id, value)

    def delete(self, channel: int, id: int):
        return self.put(EntryKind.DELETE, channel, id, None)

    def now_ms(self) -> int:
        return int(self.now_s * 1000)


def message(channel: int, id: int) -> bytes:
    """Return a record that `decode_record` can read."""
    return encode_record(Message(id=id, channel_id=channel, author_id=1, type=0, content="hi"))


def tamper(path: Path, table: bytes, change: Callable[[Any], object]) -> None:
    """Change a table of the database file directly."""
    with (
        lmdb.open(str(path), max_dbs=8, map_size=1 << 30) as env,
        env.begin(db=env.open_db(table), write=True) as txn,
    ):
        change(txn)


def pair(channel: int, id: int) -> bytes:
    return struct.pack(">QQ", channel, id)
