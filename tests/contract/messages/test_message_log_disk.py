"""The message log on disk: restarts, damage, full disks, and work in the background."""

import asyncio
import os
import stat
import struct
import subprocess
import sys
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import lmdb
import msgspec
import pytest

from hearth.core.messages.log import EntryKind, EntryNotFoundError
from hearth.core.ports.errors import StorageFullError
from hearth.store.messages import journal, writer
from hearth.store.messages.tables import UnknownLogFormatError
from tests.support.contract.message_log import TEN_MINUTES_S, Rig, message, pair, tamper


@pytest.fixture
async def disk(tmp_path: Path) -> AsyncIterator[Rig]:
    rig = Rig(tmp_path / "log")
    yield rig
    await rig.log.close()


async def test_closing_waits_for_a_running_read(disk: Rig):
    await asyncio.gather(*(disk.create(channel, 1) for channel in range(3000)))
    looking = asyncio.create_task(disk.log.channels())
    await asyncio.sleep(0)
    await disk.log.close()
    assert await looking == list(range(3000))


async def test_the_greatest_id_is_known_after_trimming_the_journal(disk: Rig):
    for channel, id in ((1, 10), (2, 20), (3, 30)):
        await disk.create(channel, id)
    await disk.delete(3, 30)
    assert disk.log.max_id() == 30
    await disk.log.trim(4)  # the last row stays, and creates no message
    log = await disk.reopen()
    assert log.max_id() == 20
    await disk.create(1, 40)
    await disk.delete(1, 40)
    assert log.max_id() == 40


async def test_the_greatest_id_need_not_be_in_the_last_journal_row(
    disk: Rig, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(journal, "_TAIL_ENTRIES", 3)
    for id in (10, 20, 40, 30, 35):  # message 40 was written at the same time as the later ones
        await disk.create(1, id)
    assert disk.log.max_id() == 40
    for _ in range(5):
        await disk.update(1, 20)
    assert disk.log.max_id() == 35  # 40 is further back than simultaneous writes can be


async def test_messages_survive_a_restart(disk: Rig):
    for channel in (1, 2):
        for id in (10, 20):
            await disk.create(channel, id, message(channel, id), nonce=b"%d-%d" % (channel, id))
    await disk.delete(1, 20)
    log = await disk.reopen()
    assert log.get(2, 10) == message(2, 10)
    assert log.last_id(1) == 10
    assert log.max_id() == 20
    assert log.find_nonce(b"2-20", disk.now_ms()) == 20
    disk.now_s += TEN_MINUTES_S
    assert log.find_nonce(b"2-20", disk.now_ms()) is None
    await disk.create(1, 30, message(1, 30))
    assert [row.n for row in await log.journal(0, 50)] == [1, 2, 3, 4, 5, 6]
    assert await log.check() == []


async def test_last_message_ids_are_rebuilt_after_an_older_version_wrote(disk: Rig):
    for channel, id in ((1, 10), (2, 20), (2, 30), (3, 30)):
        await disk.create(channel, id, message(channel, id))
    await disk.log.close()
    assert disk.path is not None
    # Write as an earlier version does, which does not know the table of last message IDs.
    tamper(disk.path, b"messages", lambda txn: txn.put(pair(1, 40), message(1, 40)))
    tamper(disk.path, b"messages", lambda txn: txn.delete(pair(2, 30)))
    tamper(disk.path, b"messages", lambda txn: txn.delete(pair(3, 30)))
    row = bytes([1]) + msgspec.msgpack.encode([(0, 1, 40), (2, 2, 30), (2, 3, 30)])
    tamper(disk.path, b"journal", lambda txn: txn.put(struct.pack(">Q", 5), row))
    log = disk.open()
    assert [log.last_id(channel) for channel in (1, 2, 3)] == [40, 20, None]
    assert await log.channels() == [1, 2]
    assert await log.check() == []


async def test_an_older_result_does_not_hide_a_newer_change(disk: Rig):
    for id in range(1, 50):
        created = disk.create(1, id, b"old")
        # Block the event loop until the first change is on disk and its result is queued.
        while disk.log.last_id(1) != id:
            pass
        edited = disk.update(1, id, b"new")
        await created
        assert disk.log.get(1, id) == b"new"
        await edited


async def test_linked_entries_fail_together(disk: Rig):
    first = disk.put(EntryKind.CREATE, 1, 1, b"x", has_next=True)
    errors = await asyncio.gather(first, disk.create(1, 2, nonce=b"n" * 9999), disk.create(1, 3))
    assert ([*map(bool, errors)], disk.log.count()) == ([True, True, False], 1)


async def test_an_invalid_entry_does_not_affect_its_batch(disk: Rig):
    # LMDB rejects keys above 511 bytes. The transaction fails, and each entry is tried alone.
    futures = [
        disk.create(1, 1),
        disk.create(1, 2, nonce=b"x" * 600),
        disk.update(1, 2),
        disk.create(1, 3, nonce=b"ok"),
    ]
    first, second, third, fourth = await asyncio.gather(*futures)
    assert (first, fourth) == (None, None)
    assert isinstance(second, lmdb.BadValsizeError)
    assert isinstance(third, EntryNotFoundError)
    assert disk.log.get(1, 2) is None
    assert await disk.log.page(1, 50) == [b"new", b"new"]
    assert disk.log.find_nonce(b"ok", disk.now_ms()) == 3
    rows = await disk.log.journal(0, 50)
    assert [entry for row in rows for entry in row.entries] == [(0, 1, 1), (0, 1, 3)]


async def test_a_full_database_rejects_only_entries_that_do_not_fit(
    disk: Rig, caplog: pytest.LogCaptureFixture
):
    await disk.reopen(map_size_bytes=1 << 18)
    big, small = b"x" * (1 << 20), b"x" * 100
    outcomes = await asyncio.gather(
        disk.create(1, 1, small), disk.create(1, 2, big), disk.create(1, 3, small)
    )
    assert [type(error) for error in outcomes] == [type(None), StorageFullError, type(None)]
    stored = {1, 3}
    for id in range(4, 1000):
        error = await disk.create(1, id, b"x" * 2000)
        if error is not None:
            assert isinstance(error, StorageFullError)
            break
        stored.add(id)
    assert 5 < len(stored) < 900
    assert disk.log.rejection_reason() == "map_size_bytes reached"
    text = "The message log has reached storage.map_size_bytes = 262144."
    assert [text in line for line in caplog.messages if "message refused" in line] == [True]
    assert text in str(error)
    assert isinstance(await disk.create(1, 1000, big), StorageFullError)
    assert disk.log.get(1, 1000) is None
    log = await disk.reopen()
    assert len(await log.page(1, 1000)) == len(stored)
    assert await disk.create(1, 2, big) is None
    assert log.rejection_reason() is None
    rows = await log.journal(0, 1000)
    assert [row.n for row in rows] == list(range(1, len(rows) + 1))
    assert {id for row in rows for _, _, id in row.entries} == stored | {2}


def test_the_error_names_the_setting_if_the_log_cannot_be_mapped(tmp_path: Path):
    script = (
        "import resource; resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30));"
        "from pathlib import Path; from hearth.store.messages.tables import LogTables;"
        f"LogTables(Path({str(tmp_path)!r}), 1 << 40, sync=True)"
    )
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True)
    last = done.stderr.splitlines()[-1]
    assert "StorageOpenError: The message log cannot be opened" in last
    assert "map_size_bytes = 1099511627776" in last
    assert "ulimit -v" in last


async def test_a_nearly_full_disk_accepts_only_deletes(disk: Rig, monkeypatch: pytest.MonkeyPatch):
    await disk.create(1, 1)
    monkeypatch.setattr(writer, "_DISK_CHECK_INTERVAL_S", 0.005)
    found = SimpleNamespace(f_bavail=10, f_frsize=4096)
    monkeypatch.setattr(os, "statvfs", lambda path: found)
    await disk.reopen(reserve_bytes=50_000)
    with pytest.raises(StorageFullError, match="too little space"):
        disk.create(1, 2)
    assert disk.log.get(1, 2) is None
    with pytest.raises(StorageFullError):
        disk.update(1, 1)
    assert await disk.delete(1, 1) is None
    # There is room again. The writer must notice although no change can be queued.
    found.f_bavail = 20
    async with asyncio.timeout(20):
        while True:
            try:
                future = disk.create(1, 2)
            except StorageFullError:
                await asyncio.sleep(0.002)
            else:
                break
    assert await future is None

    # If the free space cannot be read, the disk counts as full.
    def gone(path: object) -> object:
        raise OSError("gone")

    monkeypatch.setattr(os, "statvfs", gone)
    for id in range(3, 10_000):
        try:
            await disk.create(1, id)
        except StorageFullError:
            break
        await asyncio.sleep(0.002)
    else:
        pytest.fail("the reserve was not seen")


async def test_expired_nonces_are_deleted_in_batches(disk: Rig):
    async def add(first: int, count: int, letter: bytes) -> None:
        await asyncio.gather(
            *(
                disk.create(1, id, b"", nonce=letter + struct.pack(">Q", id))
                for id in range(first, first + count)
            )
        )

    # Expired nonces come after valid ones here. The cleanup must not stop at the valid ones.
    await add(1, 1000, b"b")
    disk.now_s += TEN_MINUTES_S
    for turn in range(10):
        await add(1001 + turn * 100, 100, b"a")
        disk.now_s += 1
    await disk.log.close()
    with (
        lmdb.open(str(disk.path), max_dbs=8, readonly=True) as env,
        env.begin(db=env.open_db(b"nonces", create=False)) as txn,
    ):
        assert 1000 <= txn.stat(env.open_db(b"nonces", txn=txn, create=False))["entries"] < 1300


async def test_an_interrupted_purge_continues(disk: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer, "DELETE_BATCH_SIZE", 10)
    await asyncio.gather(*(disk.create(5, id, message(5, id)) for id in range(1, 101)))
    task = asyncio.create_task(disk.log.purge(5))
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    await disk.create(6, 1, message(6, 1))
    left = len(await disk.log.page(5, 1000))
    assert left == 90
    assert await disk.log.check() == []
    log = await disk.reopen()
    assert await log.purge(5) == left
    assert await log.channels() == [6]
    assert await log.check() == []


async def test_a_failed_job_does_not_stop_the_writer(disk: Rig, monkeypatch: pytest.MonkeyPatch):
    await disk.create(5, 1)
    with monkeypatch.context() as patch:
        patch.setattr(writer, "DELETE_BATCH_SIZE", None)
        with pytest.raises(TypeError):
            await disk.log.purge(5)
    assert await disk.log.purge(5) == 1


@pytest.mark.parametrize(
    ("table", "change", "says"),
    [
        (
            b"messages",
            lambda txn: txn.delete(pair(1, 1)),
            "Message 1 of channel 1 is lost, but the journal has it.",
        ),
        (
            b"messages",
            lambda txn: txn.put(pair(1, 3), message(1, 3)),
            "Message 3 of channel 1 exists, but the journal deleted it.\nChannel 1 ends with"
            " message 3, but its table says 2.",
        ),
        (
            b"messages",
            lambda txn: txn.put(pair(1, 1), b"\x09"),
            "Message 1 of channel 1 cannot be read: message record version 9 is unknown; "
            "this Hearth reads 1.",
        ),
        (b"messages", lambda txn: txn.put(b"\x01", b""), "The key 01 belongs to no message."),
        (
            b"journal",
            lambda txn: txn.delete(struct.pack(">Q", 2)),
            "The journal skips from row 1 to row 3.",
        ),
        (
            b"journal",
            lambda txn: txn.put(struct.pack(">Q", 1), b"\x02"),
            "Journal row 1 cannot be read: its version 02 is unknown.",
        ),
        (
            b"newest",
            lambda txn: txn.put(struct.pack(">Q", 1), struct.pack(">Q", 9)),
            "Channel 1 ends with message 2, but its table says 9.",
        ),
        # Missing rows at the start are normal. A gap is an error.
        (b"journal", lambda txn: txn.delete(struct.pack(">Q", 1)), None),
    ],
)
async def test_check_finds(
    disk: Rig, table: bytes, change: Callable[[Any], object], says: str | None
):
    for id in (1, 2, 3):
        await disk.create(1, id, message(1, id))
    await disk.delete(1, 3)
    await disk.log.close()
    assert disk.path is not None
    tamper(disk.path, table, change)
    log = disk.open()
    assert "\n".join(await log.check()) == (says or "")


async def test_check_reads_only_the_end_of_the_journal(disk: Rig):
    for id in (1, 2):
        await disk.create(1, id, message(1, id))
    await disk.log.close()
    assert disk.path is not None
    tamper(disk.path, b"messages", lambda txn: txn.delete(pair(1, 1)))
    log = disk.open()
    assert await log.check(tail_rows=1) == []
    assert len(await log.check(tail_rows=2)) == 1


async def test_a_log_of_a_newer_version_is_rejected(disk: Rig):
    await disk.log.close()
    assert disk.path is not None
    tamper(disk.path, b"meta", lambda txn: txn.put(b"format", b"2"))
    with pytest.raises(UnknownLogFormatError, match="format 2"):
        disk.open()
    tamper(disk.path, b"meta", lambda txn: txn.put(b"format", b"1"))
    disk.open()


async def test_only_the_owner_can_read_the_files(disk: Rig):
    assert disk.path is not None
    for file in (disk.path, *disk.path.iterdir()):
        assert stat.S_IMODE(file.stat().st_mode) & 0o077 == 0


async def test_an_idle_writer_cleans_up(disk: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer, "_READER_CHECK_INTERVAL_S", 0.001)
    monkeypatch.setattr(writer, "_DISK_CHECK_INTERVAL_S", 0.0)
    await disk.reopen(reserve_bytes=1 << 20)
    requested = 0
    seen = asyncio.Event()
    loop = asyncio.get_running_loop()

    def statvfs(path: object) -> object:
        nonlocal requested
        requested += 1
        if requested == 3:
            loop.call_soon_threadsafe(seen.set)
        return SimpleNamespace(f_bavail=1 << 20, f_frsize=4096)

    monkeypatch.setattr(os, "statvfs", statvfs)
    await seen.wait()
    assert await disk.create(1, 1) is None
