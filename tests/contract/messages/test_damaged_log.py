"""Damaged message logs: every read detects damage, `check` reports it, and users never see it."""

import asyncio
import gzip
import logging
import struct
from collections.abc import AsyncIterator, Callable, Sequence
from pathlib import Path
from typing import Any

import lmdb
import pytest

from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import decode_record, encode_record
from hearth.store.messages.log import LmdbLog
from tests.support.paths import GOLDEN_FORMATS

CHANNEL = 5
FIRST = 1_310_000_000_000_000_001


class Disk:
    """A log whose file a test can change directly."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.log = self.open()

    def open(self) -> LmdbLog:
        self.log = LmdbLog(
            self.path,
            self.committed,
            map_size_bytes=1 << 24,
            reserve_bytes=0,
        )
        return self.log

    def committed(self, outcome: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        for entry, error in outcome:
            note: Any = entry.context
            note.set_result(error)

    async def put(self, kind: EntryKind, id: int, value: bytes | None = None) -> Exception | None:
        note: asyncio.Future[Exception | None] = asyncio.get_running_loop().create_future()
        self.log.put(LogEntry(kind, CHANNEL, id, value, context=note))
        return await note

    async def change(self, work: Callable[[Any], object], table: bytes = b"messages") -> LmdbLog:
        """Close the log, change one of its tables, and open it again."""
        await self.log.close()
        with (
            lmdb.open(str(self.path), max_dbs=16, map_size=1 << 24) as env,
            env.begin(db=env.open_db(table), write=True) as txn,
        ):
            work(txn)
        return self.open()


@pytest.fixture
async def disk(tmp_path: Path) -> AsyncIterator[Disk]:
    """Create a log with messages 1 to 9 in one channel."""
    disk = Disk(tmp_path / "log")
    for id in range(1, 10):
        assert await disk.put(EntryKind.CREATE, id, record(id)) is None
    yield disk
    await disk.log.close()


def record(id: int, author: int = 7) -> bytes:
    return encode_record(
        Message(id=id, channel_id=CHANNEL, author_id=author, type=0, content=f"no {id}")
    )


def key(id: int, channel: int = CHANNEL) -> bytes:
    return struct.pack(">QQ", channel, id)


def flip(id: int, at: int) -> Callable[[Any], object]:
    """Change one byte of a stored message."""

    def work(txn: Any) -> None:
        stored = bytearray(txn.get(key(id)))
        stored[at] ^= 0x10
        txn.put(key(id), bytes(stored))

    return work


def swap(txn: Any) -> None:
    """Swap the stored data of two messages."""
    three, four = txn.get(key(3)), txn.get(key(4))
    txn.put(key(3), four)
    txn.put(key(4), three)


def old(id: int, of: int) -> Callable[[Any], object]:
    """Store a message without a checksum, as older versions did, under another message's key."""
    return lambda txn: txn.put(key(id), record(of))


DAMAGE: list[tuple[Callable[[Any], object], list[int]]] = [
    *((flip(4, at), [4]) for at in range(len(record(4)) + 5)),
    (swap, [3, 4]),
    (old(4, of=5), [4]),
    (lambda txn: txn.put(key(4), b""), [4]),
    (lambda txn: txn.put(key(4), b"\x02\x00"), [4]),
    (lambda txn: txn.put(key(4), record(4)[:-1]), [4]),
]


@pytest.mark.parametrize(("work", "gone"), DAMAGE)
async def test_a_damaged_message_hides_no_other_message(
    disk: Disk, work: Any, gone: list[int], caplog: pytest.LogCaptureFixture
) -> None:
    log = await disk.change(work)
    left = [id for id in range(1, 10) if id not in gone]
    with caplog.at_level(logging.ERROR):
        for _ in range(2):
            assert [decode_record(item).id for item in await log.page(CHANNEL, 50)] == left[::-1]
            assert [log.get(CHANNEL, id) for id in gone] == [None] * len(gone)
    # A full page means that there are more messages, even if some of the page are damaged.
    assert [decode_record(item).id for item in await log.page(CHANNEL, 5, after=1)] == left[1:6][
        ::-1
    ]
    assert [decode_record(item).id for item in await log.page(CHANNEL, 5, before=9)] == left[
        -2:-7:-1
    ]
    received = [line for line in caplog.messages if line.startswith("damaged message")]
    assert sorted(line.split(" reason")[0] for line in received) == [
        f"damaged message channel={CHANNEL} id={id}" for id in gone
    ]
    faults = await log.check()
    assert [fault.split(" cannot")[0] for fault in faults] == [
        f"Message {id} of channel {CHANNEL}" for id in gone
    ]


async def test_a_damaged_message_can_be_deleted(disk: Disk) -> None:
    log = await disk.change(flip(4, 9))
    assert log.get(CHANNEL, 4) is None
    assert await disk.put(EntryKind.DELETE, 4) is None
    assert await log.check() == []


async def test_a_damaged_journal_row_is_skipped(
    disk: Disk, caplog: pytest.LogCaptureFixture
) -> None:
    log = await disk.change(lambda txn: txn.put(struct.pack(">Q", 3), b"\x01\x91"), b"journal")
    rows = await log.journal(1, 3)
    assert [(row.n, len(row.entries)) for row in rows] == [(2, 1), (3, 0), (4, 1)]
    assert "damaged journal row n=3" in caplog.text
    assert log.max_id() == 9


async def test_logs_of_earlier_versions_can_be_read(tmp_path: Path) -> None:
    """The log was written by commit 6742cc8, when records had no checksums."""
    (tmp_path / "log").mkdir()
    stored = gzip.decompress((GOLDEN_FORMATS / "log-6742cc8.mdb.gz").read_bytes())
    (tmp_path / "log" / "data.mdb").write_bytes(stored)
    disk = Disk(tmp_path / "log")
    try:
        log = disk.log
        assert await log.check() == []
        messages = [decode_record(item) for item in await log.page(CHANNEL, 50)]
        assert [
            (message.id - FIRST, message.author_id, message.content) for message in messages
        ] == [
            (3, 104, "hello 4 世界"),
            (2, 103, "hello 3 世界"),
            (1, 102, "edited"),
            (0, 101, "hello 1 世界"),
        ]
        assert len(await log.page(1_300_000_000_000_000_002, 50)) == 5
        assert await log.pins(CHANNEL) == [(1_764_000_000_001, FIRST + 2)]
        assert [row.n for row in await log.journal(0, 50)] == list(range(1, 15))
        # Old and new records can be in one log.
        assert await disk.put(EntryKind.UPDATE, FIRST, record(FIRST)) is None
        assert log.get(CHANNEL, FIRST) == record(FIRST)
        assert await log.check() == []
    finally:
        await disk.log.close()


async def test_a_read_of_several_records_skips_a_damaged_one(disk: Disk) -> None:
    log = await disk.change(flip(2, -1))
    assert log.get_many([(CHANNEL, id) for id in (1, 2, 3)]) == [record(1), record(3)]
    assert log.damaged() == [(CHANNEL, 2)]


async def test_a_read_of_the_journal_stops_after_enough_entries(disk: Disk) -> None:
    assert [row.n for row in await disk.log.journal(1, 100, entries=2)] == [2, 3, 4]
