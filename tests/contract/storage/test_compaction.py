"""Compaction removes deleted bytes from each kind of data file, and loses nothing."""

import asyncio
import random
import sqlite3
import threading
from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path

import pytest
import uvloop

from hearth.core.ports.errors import StorageFullError, StorageOpenError
from hearth.store.messages import compaction, swap
from hearth.store.messages.log import LmdbLog
from hearth.store.sql.sqlite import SqliteEngine
from tests.support.contract.leftovers import SECRET, files_with
from tests.support.contract.message_log import Rig


async def compact(rig: Rig, reserve_bytes: int = 0) -> None:
    assert isinstance(rig.log, LmdbLog)
    await rig.log.compact(reserve_bytes)


@pytest.fixture
async def disk(tmp_path: Path) -> AsyncIterator[Rig]:
    rig = Rig(tmp_path / "log")
    await rig.create(1, 1, b"kept")
    yield rig
    assert await rig.create(1, 2, b"later") is None
    assert await (await rig.reopen()).page(1, 9) == [b"later", b"kept"]
    await rig.log.close()
    assert not [*tmp_path.rglob("*compacting")]  # noqa: ASYNC240


async def test_deleted_bytes_leave_free_pages_and_the_tails_of_live_ones(disk: Rig, tmp_path: Path):
    await asyncio.gather(*(disk.create(2, id, SECRET * 5 * id) for id in range(1, 200)))
    await asyncio.gather(*(disk.delete(2, id) for id in range(1, 200, 2)))
    await asyncio.gather(*(disk.update(2, id, b"x" * 2100) for id in range(2, 200, 2)))
    assert files_with(tmp_path) == ["data.mdb"]
    await compact(disk)
    await asyncio.gather(*(disk.create(2, id, b"x" * 2100) for id in range(200, 301)))
    assert files_with(tmp_path) == []
    assert await disk.log.page(2, 999) == [b"x" * 2100] * 200


async def test_changes_during_a_compaction_arrive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(compaction, "KEYS_PER_LINE", compaction.MAX_FINAL_KEYS // 2)
    rig, rng = Rig(tmp_path / "log"), random.Random(1)
    ids = range(1, 4 * compaction.MAX_FINAL_KEYS)
    expected = {id: rng.randbytes(600) for id in ids}
    await asyncio.gather(*(rig.create(1, id, value) for id, value in expected.items()))
    for _ in range(2):
        running = asyncio.create_task(compact(rig))
        while not running.done():
            changes = []
            for id in rng.sample(ids, 20):
                if id in expected and rng.random() < 0.3:
                    del expected[id]
                    changes.append(rig.delete(1, id))
                else:
                    change = rig.update if id in expected else rig.create
                    expected[id] = rng.randbytes(600)
                    changes.append(change(1, id, expected[id]))
            assert not any(await asyncio.gather(*changes))
            assert await rig.log.page(1, 1, after=0) == [expected[min(expected)]]
        await running
    log = await rig.reopen()
    assert await log.page(1, len(ids)) == [expected[id] for id in sorted(expected, reverse=True)]
    assert len(await log.journal(0, 1 << 20)) == len(rig.batches)
    await rig.log.close()


def test_a_busy_event_loop_reads_the_new_file_before_it_reports_a_later_message(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    reached, resumed, written = threading.Event(), threading.Event(), threading.Event()
    swap_now, seen = swap.swap, []

    def swap_later(path: Path) -> None:
        reached.set()
        resumed.wait(30)
        swap_now(path)

    async def run() -> None:
        rig = Rig(tmp_path / "log")
        rig.watch = lambda entry: seen.append(rig.log.get(1, entry.id))
        running = asyncio.create_task(compact(rig))
        await asyncio.to_thread(reached.wait, 30)
        created = rig.create(1, 1, b"new")
        job = asyncio.create_task(rig.log.between_commits(written.set))
        await asyncio.sleep(0)
        resumed.set()
        written.wait(30)  # Blocks the event loop.
        await asyncio.gather(running, created, job)
        await rig.log.close()

    monkeypatch.setattr(swap, "swap", swap_later)
    uvloop.run(run())  # The server's loop reads pipes before it runs a thread's callbacks.
    assert seen == [b"new"]


async def test_a_full_disk_changes_nothing(disk: Rig):
    with pytest.raises(StorageFullError, match="too little space"):
        await compact(disk, 1 << 60)


async def test_a_move_keeps_the_file_that_it_reads(disk: Rig, tmp_path: Path):
    with (
        swap.lock_log_files(tmp_path / "log"),
        pytest.raises(StorageOpenError, match="hearth move"),
    ):
        await compact(disk)


async def test_closing_cancels_a_compaction(disk: Rig, tmp_path: Path):
    running = asyncio.create_task(compact(disk))
    while not (tmp_path / "log" / swap.STAGING_DIR / swap.DATA_FILE).is_symlink():  # noqa: ASYNC110
        await asyncio.sleep(0)
    await disk.reopen()
    await asyncio.wait([running])
    assert running.cancelled()


async def test_a_linked_data_file_stays_on_its_disk(disk: Rig, tmp_path: Path):
    await disk.create(2, 1, SECRET)
    await disk.delete(2, 1)
    link = tmp_path / "log" / swap.DATA_FILE
    link.symlink_to(link.rename(tmp_path / "elsewhere"))
    await compact(disk)
    assert link.is_symlink()
    assert files_with(tmp_path) == []


def test_sqlite_loses_rows_that_were_deleted_without_overwriting(tmp_path: Path):
    path = tmp_path / "old.db"
    with closing(sqlite3.connect(path)) as old, old:
        old.executescript("PRAGMA secure_delete = OFF; CREATE TABLE t (text BLOB)")
        old.executemany("INSERT INTO t VALUES (?)", [(SECRET,), (b"kept",)] * 500)
        old.execute("DELETE FROM t WHERE text = ?", (SECRET,))
    with closing(SqliteEngine(path).connect(write=True)) as connection:
        with pytest.raises(StorageFullError):
            connection.compact(1 << 60, lambda: False)
        assert files_with(tmp_path) == ["old.db"]
        connection.compact(0, lambda: False)
        assert files_with(tmp_path) == []
        assert connection.all("SELECT text FROM t") == [(b"kept",)] * 500
        assert connection.one("PRAGMA journal_mode") == ("wal",)


def test_sqlite_keeps_its_rows_if_somebody_deletes_the_copy(tmp_path: Path):
    def clean_up() -> bool:
        (tmp_path / "a.db.compacting").unlink(missing_ok=True)
        return False

    rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 300000)"
    with closing(SqliteEngine(tmp_path / "a.db").connect(write=True)) as connection:
        connection.execute(f"CREATE TABLE t AS {rows} SELECT i FROM n")
        with pytest.raises(sqlite3.OperationalError):
            connection.compact(0, clean_up)
        assert connection.one("SELECT count(*) FROM t") == (300_000,)
