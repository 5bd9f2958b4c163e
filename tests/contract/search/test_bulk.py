"""Large changes of the search index, which another process writes, and older index files."""

import asyncio
import os
import signal
import sqlite3
import time
from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from hearth.core.messages.search.index import IndexProgress, Phrase, SearchCriteria, SearchDocument
from hearth.store.search import bulk, fts
from hearth.store.search.fts import FtsIndex
from hearth.util.priority import cpu_idle_s
from tests.support.contract.leftovers import writers

KEYED_BY_ID = (
    "DROP TABLE documents",
    "CREATE TABLE documents (id INTEGER PRIMARY KEY, channel_id INTEGER NOT NULL,"
    " tags TEXT NOT NULL, words TEXT NOT NULL) STRICT",
)
"""Makes the tables those of commit 2f5ea710 and earlier."""


@pytest.fixture
async def index(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FtsIndex]:
    monkeypatch.setattr(bulk, "STEP_TIMEOUT_S", 100)  # Other tests leave little spare time.
    index = await FtsIndex.open(tmp_path / "search.db")
    yield index
    assert await index.check() == []
    await index.close()


def said(words: str, *ids: int) -> list[SearchDocument]:
    return [SearchDocument(id, 1, "g1 c1", words) for id in ids]


async def found(index: FtsIndex, word: str, *, by_relevance: bool = False) -> list[int]:
    wanted = SearchCriteria(
        homes=[1], channels=[1], phrases=[Phrase((word,))], by_relevance=by_relevance
    )
    return [id for _, id in (await index.find(wanted)).found]


async def test_bulks_and_small_changes_take_turns(index: FtsIndex, tmp_path: Path):
    await index.put(said("old", 5, 3, 1), [], IndexProgress(1, True), bulk=True)
    assert await found(index, "old") == [5, 3, 1]
    await index.put(said("new", 3, 4), [], IndexProgress(2, True))
    await index.put(said("new", 2), [5], IndexProgress(3, True), bulk=True)
    assert (await found(index, "old"), await found(index, "new")) == ([1], [4, 3, 2])
    assert (await index.progress(), await index.count()) == (IndexProgress(3, True), 4)
    (writer,) = writers(tmp_path)
    assert os.sched_getscheduler(writer) == os.SCHED_IDLE
    await index.clear()
    several_frames = [*said("new", *range(10, 2 * bulk.FRAME_DOCUMENTS + 10)), *said("old", 7)]
    await index.put(several_frames, [], IndexProgress(4), bulk=True)
    assert await found(index, "old") == [7]
    assert writer not in writers(tmp_path), "it would write to the deleted file"
    assert await index.count() == len(several_frames)


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP])
async def test_the_server_writes_what_the_process_does_not(
    index: FtsIndex, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, number: int
):
    await index.put(said("old", 1), [], IndexProgress(1, True), bulk=True)
    monkeypatch.setattr(bulk, "STEP_TIMEOUT_S", 0.1)
    os.kill(*writers(tmp_path), number)
    await index.put(said("old", 2), [], IndexProgress(2, True), bulk=True)
    assert (await found(index, "old"), writers(tmp_path)) == ([2, 1], [])


async def test_a_process_is_tried_again_later_and_with_spare_time(
    index: FtsIndex, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    ahead_s = 0.0
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + ahead_s)
    monkeypatch.setattr(bulk, "time", clock)
    monkeypatch.setattr(bulk, "sync_filesystem", lambda _: None)  # Other tests write much.

    async def has_process(after_s: float, *, patience_s: float = 100) -> bool:
        nonlocal ahead_s
        ahead_s += after_s
        monkeypatch.setattr(bulk, "STEP_TIMEOUT_S", patience_s)
        await index.put(said("old", 1), [], IndexProgress(1, True), bulk=True)
        await index.put([], [], IndexProgress(1, True))
        return bool(writers(tmp_path))

    first_s = 1000.0
    monkeypatch.setattr(bulk, "INITIAL_BACKOFF_S", first_s)
    monkeypatch.setattr(bulk, "MIN_IDLE_CPU", -1)
    assert not await has_process(0, patience_s=0)
    assert not await has_process(first_s, patience_s=0)
    assert not await has_process(first_s)
    assert await has_process(first_s)
    assert not await has_process(first_s, patience_s=0)
    with monkeypatch.context() as full:
        full.setattr(bulk, "MIN_IDLE_CPU", 10_000)
        assert not await has_process(first_s)
    assert await has_process(0)


async def test_a_pause_of_the_machine_does_not_end_the_process(
    index: FtsIndex, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    await index.put(said("old", 1), [], IndexProgress(1, True), bulk=True)
    await index.put([], [], IndexProgress(1, True))
    (writer,) = writers(tmp_path)

    def pause() -> None:
        time.sleep(0.6)
        monkeypatch.setattr(bulk, "STEP_TIMEOUT_S", 100)
        asyncio.get_running_loop().call_later(0.01, os.kill, writer, signal.SIGCONT)

    monkeypatch.setattr(bulk, "STEP_TIMEOUT_S", 0.5)
    os.kill(writer, signal.SIGSTOP)
    asyncio.get_running_loop().call_later(0.05, pause)
    await index.put(said("old", 2), [], IndexProgress(2, True), bulk=True)
    assert (await found(index, "old"), writers(tmp_path)) == ([2, 1], [writer])


@pytest.mark.slow
async def test_a_cancelled_bulk_is_not_taken_for_the_next(index: FtsIndex):
    await index.put(said("old", 1), [], IndexProgress(1, True), bulk=True)
    await index.put([], [], IndexProgress(1, True))
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0.001):
            await index.put(said("lost", *range(10, 20_000)), [], IndexProgress(2, True), bulk=True)
    await index.put(said("old", 2), [], IndexProgress(3, True), bulk=True)
    assert (await found(index, "old"), await index.progress()) == ([2, 1], IndexProgress(3, True))


def test_a_stall_of_the_disk_causes_no_long_rest(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    stalled_s, rests = 0.0, list[float]()

    def stall(_: int) -> None:
        nonlocal stalled_s
        stalled_s += bulk.STEP_TIMEOUT_S / 2

    def now() -> float:
        return stalled_s + time.monotonic()

    monkeypatch.setattr(bulk, "time", SimpleNamespace(monotonic=now, sleep=rests.append))
    monkeypatch.setattr(bulk, "WRITE_SLICE_S", -1)  # Even a fast disk gets a rest.
    monkeypatch.setattr(os, "fdatasync", stall)
    (path := tmp_path / "file").write_bytes(b"one piece")
    with path.open("r+b") as file:
        bulk._flush_slowly(file.fileno(), file.fileno())
    (rest_s,) = rests
    assert 0 < rest_s < bulk.STEP_TIMEOUT_S / 10


async def test_an_id_that_comes_twice_is_indexed_once(index: FtsIndex):
    await index.put([*said("first", 1), *said("second", 1)], [], IndexProgress(1, True))
    assert (await found(index, "first"), await found(index, "second")) == ([], [1])
    assert await index.count() == 1


async def test_a_result_is_looked_up_by_its_id_alone(index: FtsIndex, tmp_path: Path):
    statement = fts._SEARCH_SQL.format(order="DESC", by="id DESC", size="0")
    values = ["a", 0, 9, "[1]", 9, -1, 0, 9, 0]
    with closing(sqlite3.connect(tmp_path / "search.db")) as connection:
        plan = connection.execute(f"EXPLAIN QUERY PLAN {statement}", values)
        assert any("COVERING INDEX documents_by_id (id=?)" in step[-1] for step in plan.fetchall())


async def test_an_index_with_rows_in_the_order_of_ids_goes_on(tmp_path: Path):
    path = tmp_path / "search.db"
    await (await FtsIndex.open(path)).close()
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript(";".join(KEYED_BY_ID))
    index = await FtsIndex.open(path)
    await index.put([*said("a word", 2, 3), *said("word", 1)], [], IndexProgress(1, True))
    await index.put(said("other", 2), [], IndexProgress(2, True))
    assert await found(index, "word") == [3, 1]
    assert await found(index, "word", by_relevance=True) == [1, 3]
    assert await index.check() == []
    await index.close()


def test_a_busy_core_has_no_idle_time():
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    try:
        before, until = cpu_idle_s(), time.monotonic() + 0.3
        while time.monotonic() < until:
            pass
        assert before > 0
        assert cpu_idle_s() - before < 0.2
    finally:
        os.sched_setaffinity(0, cores)
