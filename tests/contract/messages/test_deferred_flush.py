"""Deferred log entries wait for an urgent one, and share its flush to disk."""

import asyncio
import threading
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.messages.log import EntryExistsError, EntryKind, LogEntry
from hearth.store.messages import writer
from tests.support.contract.message_log import Rig


@pytest.fixture
async def rig(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Rig]:
    """Return a log whose patient entries would wait for longer than any test."""
    monkeypatch.setattr(writer, "_LINGER_S", 3600)
    rig = Rig(tmp_path / "log")
    yield rig
    await rig.log.close()


async def patient(rig: Rig, id: int, value: object = b"old") -> asyncio.Future[Exception | None]:
    """Queue a patient entry, and give the writer the chance to take it."""
    future = asyncio.get_running_loop().create_future()
    rig.log.put(LogEntry(EntryKind.IMPORT, 1, id, value, context=future, low_priority=True))
    await rig.log.journal(0, 1)
    return future


async def test_patient_entries_are_stored_with_the_next_post(rig: Rig):
    waiting = [await patient(rig, id) for id in (1, 2, 2, 3)]
    assert (rig.log.last_row(), rig.batches) == (0, [])
    assert await rig.create(2, 9) is None
    assert [type(item.result()) for item in waiting] == [
        type(None),
        type(None),
        EntryExistsError,
        type(None),
    ]
    (row,) = await rig.log.journal(0, 10)
    assert [id for _, _, id in row.entries] == [1, 2, 3, 9]
    assert rig.batches[0][-1][0].row == row.n


async def test_patient_entries_do_not_wait_for_ever(rig: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.undo()
    assert await (await patient(rig, 1)) is None
    assert rig.log.last_id(1) == 1


async def test_a_full_transaction_waits_no_longer(rig: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer, "MAX_BATCH_SIZE", 2)
    first, second = await patient(rig, 1), await patient(rig, 2)
    assert await asyncio.gather(first, second) == [None, None]


async def test_other_work_of_the_writer_comes_after_patient_entries(rig: Rig):
    await patient(rig, 1)
    assert await rig.log.purge(1) == 1
    await patient(rig, 2)
    assert await (await rig.reopen()).page(1, 10) == [b"old"]


async def test_a_broken_patient_entry_loses_no_other(rig: Rig):
    first, broken, last = [await patient(rig, *item) for item in ((1,), (2, "no bytes"), (3,))]
    assert await rig.create(2, 9) is None
    assert (first.result(), last.result()) == (None, None)
    assert isinstance(broken.result(), TypeError)
    assert rig.log.count() == 3


async def test_hurrying_ends_the_rest_after_a_batch(rig: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer, "_COMMIT_DELAY_FACTOR", 1e9)
    monkeypatch.setattr(writer, "_MAX_COMMIT_DELAY_S", 60)
    queued = threading.Event()
    held = asyncio.create_task(rig.log.between_commits(queued.wait))
    await asyncio.sleep(0)
    batch = rig.create(2, 7), rig.create(2, 8)
    queued.set()
    await asyncio.gather(held, *batch)
    post = rig.create(2, 9)
    assert not (await asyncio.wait([post], timeout=0.05))[0]
    rig.log.flush_soon()
    assert await asyncio.wait_for(post, 30) is None
