"""Tests for every `MessageLog`: on LMDB, in memory, and in Cassandra."""

import asyncio
import contextlib
import tempfile
import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hearth.core.messages.log import (
    STEP_NONCE_PREFIX,
    EntryExistsError,
    EntryKind,
    EntryNotFoundError,
    LogEntry,
)
from hearth.core.ports.errors import StorageFullError
from hearth.store.cassandra import writer as cassandra_writer
from hearth.store.messages import journal_cache, reader, writer
from tests.support.contract.message_log import TEN_MINUTES_S, Rig, message
from tests.support.memory_log import MemoryLog


@pytest.fixture(params=["memory", "lmdb", "cassandra"])
async def rig(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[Rig]:
    rig = await Rig.start(request.param, tmp_path)
    yield rig
    await rig.log.close()


# Tests of every log


async def test_an_empty_log_returns_no_messages(rig: Rig):
    log = rig.log
    assert log.get(1, 2) is None
    assert log.last_id(1) is None
    assert await log.page(1, 50) == []
    assert await log.page(1, 50, before=9) == []
    assert await log.page(1, 50, after=0) == []
    assert log.find_nonce(b"n", rig.now_ms()) is None
    assert await log.journal(0, 10) == []
    assert await log.purge(1) == 0
    assert await log.channels() == []
    assert log.count() == 0
    assert log.max_id() == 0
    assert await log.check() == []


async def test_a_message_is_created_edited_and_deleted(rig: Rig):
    assert await rig.create(1, 2, b"a") is None
    assert (rig.log.get(1, 2), rig.log.last_id(1)) == (b"a", 2)
    assert await rig.update(1, 2, b"b") is None
    assert await rig.log.page(1, 50) == [b"b"]
    assert rig.log.count() == 1
    assert await rig.delete(1, 2) is None
    assert rig.log.count() == 0
    assert (rig.log.get(1, 2), rig.log.last_id(1)) == (None, None)
    rows = await rig.log.journal(0, 10)
    assert [(row.n, row.entries) for row in rows] == [
        (1, ((0, 1, 2),)),
        (2, ((1, 1, 2),)),
        (3, ((2, 1, 2),)),
    ]


async def test_a_value_can_be_empty(rig: Rig):
    await rig.create(1, 2, b"")
    assert rig.log.get(1, 2) == b""
    assert await rig.update(1, 2, b"x") is None


async def test_an_invalid_change_fails_without_affecting_others(rig: Rig):
    done = [
        rig.update(1, 1),
        rig.create(1, 2),
        rig.create(1, 2, b"other"),
        rig.delete(1, 3),
        rig.update(1, 2),
    ]
    errors = [type(error) for error in await asyncio.gather(*done)]
    assert errors == [
        EntryNotFoundError,
        type(None),
        EntryExistsError,
        EntryNotFoundError,
        type(None),
    ]
    assert rig.log.get(1, 2) == b"edited"
    rows = await rig.log.journal(0, 10)
    assert [entry for row in rows for entry in row.entries] == [(0, 1, 2), (1, 1, 2)]
    before = len(rows)
    assert isinstance(await rig.delete(1, 9), EntryNotFoundError)
    assert len(await rig.log.journal(0, 10)) == before


async def test_a_rejected_message_does_not_store_its_nonce(rig: Rig):
    await rig.create(1, 2, nonce=b"first")
    assert isinstance(await rig.create(1, 2, nonce=b"second"), EntryExistsError)
    assert rig.log.find_nonce(b"first", rig.now_ms()) == 2
    assert rig.log.find_nonce(b"second", rig.now_ms()) is None


async def test_results_are_reported_in_order(rig: Rig):
    futures = []
    for id in range(1, 400):
        futures.append(rig.create(id % 7, id))
        if id % 50 == 0:
            await futures[-1]
    await asyncio.gather(*futures)
    assert [entry.id for batch in rig.batches for entry, _ in batch] == list(range(1, 400))


async def test_only_some_changes_take_a_value(rig: Rig):
    for kind, value in (
        (EntryKind.CREATE, None),
        (EntryKind.UPDATE, None),
        (EntryKind.DELETE, b"x"),
    ):
        with pytest.raises(ValueError, match="has no value"):
            rig.put(kind, 1, 2, value)
    assert rig.log.get(1, 2) is None


async def test_reads_include_queued_changes(rig: Rig):
    first = rig.create(1, 2, b"a")
    assert rig.log.get(1, 2) == b"a"
    second = rig.update(1, 2, b"b")
    assert rig.log.get(1, 2) == b"b"
    third = rig.delete(1, 2)
    assert rig.log.get(1, 2) is None
    assert [await first, await second, await third] == [None, None, None]
    assert rig.log.get(1, 2) is None


async def test_a_deleted_message_is_restored_once(rig: Rig):
    for id in (2, 3):
        await rig.create(1, id, message(1, id))
    await rig.delete(1, 3)
    assert await rig.put(EntryKind.RESTORE, 1, 3, message(1, 3)) is None
    assert isinstance(await rig.put(EntryKind.RESTORE, 1, 3, b"other"), EntryExistsError)
    assert (rig.log.get(1, 3), rig.log.last_id(1)) == (message(1, 3), 3)
    assert (await rig.log.journal(3, 10))[-1].entries == ((EntryKind.RESTORE, 1, 3),)
    assert await rig.log.check() == []


async def test_an_edit_after_a_delete_fails(rig: Rig):
    await rig.create(1, 2)
    deleted = rig.delete(1, 2)
    assert rig.log.get(1, 2) is None
    edited = rig.update(1, 2)
    assert await deleted is None
    assert isinstance(await edited, EntryNotFoundError)
    assert rig.log.get(1, 2) is None


async def test_reads_return_the_newest_queued_value(rig: Rig):
    seen: list[bytes | None] = []
    last = rig.create(1, 2, b"0")
    rig.watch = lambda entry: seen.append(rig.log.get(1, 2))
    for count in range(1, 60):
        last = rig.update(1, 2, b"%d" % count)
        await asyncio.sleep(0)
        assert rig.log.get(1, 2) == b"%d" % count
    await last
    assert rig.log.get(1, 2) == b"59"
    assert len(seen) == 60
    assert [int(value or b"-1") for value in seen] == sorted(int(value or b"-1") for value in seen)


async def test_a_change_is_readable_when_its_result_is_reported(rig: Rig):
    seen: list[object] = []

    def watch(entry: LogEntry) -> None:
        seen.append((rig.log.get(1, 2), rig.log.last_id(1), rig.log.find_nonce(b"n", rig.now_ms())))
        with contextlib.suppress(StopIteration):
            rig.log.page(1, 50).send(None)
            raise AssertionError("the newest page waits for something")

    rig.watch = watch
    await rig.create(1, 2, b"a", nonce=b"n")
    assert seen == [(b"a", 2, 2)]


async def test_changes_can_be_queued_while_a_result_is_reported(rig: Rig):
    again: list[asyncio.Future[Exception | None]] = []
    rig.watch = lambda entry: (
        again.append(rig.update(1, 2)) if entry.kind is EntryKind.CREATE else None
    )
    await rig.create(1, 2)
    assert await again[0] is None
    assert rig.log.get(1, 2) == b"edited"


@pytest.mark.parametrize(
    ("limit", "where", "ids"),
    [
        (3, {}, [50, 40, 30]),
        (50, {}, [50, 40, 30, 20, 10]),
        (0, {}, []),
        (-1, {}, []),
        (2, {"before": 40}, [30, 20]),
        (2, {"before": 41}, [40, 30]),
        (9, {"before": 10}, []),
        (9, {"before": 0}, []),
        (2, {"before": 1 << 63}, [50, 40]),
        (2, {"before": 1 << 80}, [50, 40]),
        (2, {"after": 20}, [40, 30]),
        (2, {"after": 19}, [30, 20]),
        (9, {"after": 50}, []),
        (2, {"after": 0}, [20, 10]),
        (2, {"after": -5}, [20, 10]),
        (9, {"after": (1 << 64) - 1}, []),
    ],
)
@pytest.mark.parametrize("neighbours", [True, False])
@pytest.mark.parametrize("rig", ["memory", "lmdb"], indirect=True)
async def test_messages_are_read_in_pages(
    rig: Rig, limit: int, where: dict[str, int], ids: list[int], neighbours: bool
):
    for id in (10, 30, 20, 50, 40):
        rig.create(5, id, b"%d" % id)
    if neighbours:
        for channel in (4, 6, 0, (1 << 63) - 1):
            for id in (1, 25, (1 << 63) - 1):
                rig.create(channel, id, b"no")
    await rig.create(7, 1)
    assert [int(value) for value in await rig.log.page(5, limit, **where)] == ids
    assert rig.log.last_id(5) == 50


async def test_messages_after_another_are_counted(rig: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(reader, "COUNT_BATCH_SIZE", 4)
    await asyncio.gather(*(rig.create(5, id) for id in range(1, 21)), rig.create(6, 1))
    for gone in (2, 11, 20):
        await rig.delete(5, gone)
    counts = {after: await rig.log.count_after(5, after, 100) for after in (0, 1, 10, 19, 2**64)}
    assert counts == {0: 17, 1: 16, 10: 8, 19: 0, 2**64: 0}
    assert [await rig.log.count_after(5, 0, limit) for limit in (0, 3, 4, 8, 17)] == [
        0,
        3,
        4,
        8,
        17,
    ]
    assert await rig.log.count_after(4, 0, 100) == 0


@pytest.mark.low_thresholds(heavy=True)
async def test_a_page_cannot_have_both_before_and_after(rig: Rig):
    with pytest.raises(ValueError, match="not both"):
        await rig.log.page(1, 2, before=3, after=1)


async def test_a_nonce_is_stored_for_ten_minutes(rig: Rig):
    queued = rig.create(1, 2, nonce=b"n")
    assert rig.log.find_nonce(b"n", rig.now_ms()) is None
    await queued
    assert rig.log.find_nonce(b"n", rig.now_ms()) == 2
    assert rig.log.find_nonce(b"other", rig.now_ms()) is None
    rig.now_s += TEN_MINUTES_S - 0.001
    assert rig.log.find_nonce(b"n", rig.now_ms()) == 2
    rig.now_s += 0.001
    assert rig.log.find_nonce(b"n", rig.now_ms()) is None
    await rig.create(1, 3, nonce=b"n")
    assert rig.log.find_nonce(b"n", rig.now_ms()) == 3


async def test_the_nonce_of_a_step_lasts_longer(rig: Rig):
    await rig.create(1, 2, nonce=STEP_NONCE_PREFIX)
    await rig.log.preload_nonce(0, STEP_NONCE_PREFIX)
    assert rig.log.find_nonce(STEP_NONCE_PREFIX, rig.now_ms() + 86_400_000) == 2
    if rig.log.is_partitioned:
        query = "SELECT TTL(id) FROM {}.nonces WHERE nonce = ?"
        assert (await rig.log._select(query, STEP_NONCE_PREFIX))[0][0] > 86_400


@pytest.mark.parametrize("is_lingering", [False, True])
async def test_linked_entries_share_a_transaction(rig: Rig, monkeypatch, is_lingering: bool):
    for module in writer, cassandra_writer:
        monkeypatch.setattr(module, "MAX_BATCH_SIZE", 2)
    futures = [rig.put(EntryKind.CREATE, 1, 2, b"x", low_priority=is_lingering)]
    for user_id in 1, 2, 3:
        time.sleep(0.005)  # noqa: ASYNC251 - the writer's thread gets ahead
        mark = {"name": b"v1", "user_id": user_id, "has_next": user_id < 3}
        futures.append(rig.put(EntryKind.MARK, 1, 2, None, **mark))
    await asyncio.gather(*futures)
    assert (await rig.log.journal(0, 9))[-1].entries[-3:] == ((EntryKind.MARK, 1, 2),) * 3


async def test_the_journal_can_be_read_from_a_position(rig: Rig):
    for id in range(1, 6):
        await rig.create(1, id)
    assert [row.n for row in await rig.log.journal(0, 2)] == [1, 2]
    assert [row.n for row in await rig.log.journal(2, 50)] == [3, 4, 5]
    assert await rig.log.journal(5, 50) == []
    assert await rig.log.journal(0, 0) == []
    assert (await rig.log.journal(2, 1))[0].entries == ((0, 1, 3),)


async def test_trimming_the_journal_keeps_its_last_row(rig: Rig):
    for id in range(1, 6):
        await rig.create(1, id)
    assert await rig.log.trim(-7) == 0
    assert await rig.log.trim(3) == 2
    assert await rig.log.trim(3) == 0
    assert [row.n for row in await rig.log.journal(0, 50)] == [3, 4, 5]
    assert [row.n for row in await rig.log.journal(3, 1)] == [4]
    assert await rig.log.trim(50) == 2
    assert rig.log.last_row() == 5
    await rig.create(1, 6)
    assert [row.n for row in await rig.log.journal(0, 50)] == [5, 6]
    assert not [output for output in await rig.log.check() if "ournal" in output]


async def test_channels_and_the_greatest_id_are_reported(rig: Rig):
    for channel, id in ((9, 5), (3, 8), (3, 2), (4, 7)):
        rig.create(channel, id)
    await rig.create(0, 1)
    assert await rig.log.channels() == [0, 3, 4, 9]
    assert rig.log.max_id() == 8
    await rig.delete(3, 8)
    await rig.delete(9, 5)
    assert await rig.log.channels() == [0, 3, 4]
    assert rig.log.max_id() == 8
    await rig.log.purge(4)
    assert rig.log.max_id() == 8


async def test_a_purge_deletes_one_channel(rig: Rig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer, "DELETE_BATCH_SIZE", 10)
    for channel in (4, 5, 6):
        for id in range(1, 26):
            rig.create(channel, id, message(channel, id))
    assert await rig.log.purge(5) == 25
    assert await rig.log.channels() == [4, 6]
    assert rig.log.get(5, 1) is None
    assert await rig.log.page(5, 50) == []
    assert len(await rig.log.page(4, 50)) == len(await rig.log.page(6, 50)) == 25
    assert await rig.log.purge(5) == 0
    assert await rig.log.check() == []


async def test_closing_saves_queued_changes(rig: Rig):
    future = rig.create(1, 2)
    await rig.log.close()
    assert future.result() is None
    await rig.log.close()
    with pytest.raises(RuntimeError, match="closed"):
        rig.create(1, 3)


async def test_check_finds_a_record_under_a_wrong_key(rig: Rig):
    rig.create(1, 2, message(1, 2))
    rig.create(1, 3, message(1, 4))
    await rig.create(1, 5, b"\x07rubbish")
    output = await rig.log.check()
    assert len(output) == 2
    assert output[0] == "Message 3 of channel 1 says it is 4 of channel 1."
    assert "Message 5 of channel 1 cannot be read: " in output[1]


async def test_the_log_in_memory_can_simulate_a_full_disk():
    rig = Rig(None)
    await rig.create(1, 2)
    assert isinstance(rig.log, MemoryLog)
    rig.log.full = True
    with pytest.raises(StorageFullError):
        rig.create(1, 3)
    assert await rig.delete(1, 2) is None


# Random sequences of changes and reads, compared with plain dicts

Op = tuple[str, int, int, int]
OPS = st.lists(
    st.tuples(
        st.sampled_from(
            ["create", "create", "create", "update", "delete", "settle", "purge", "reopen"]
        ),
        st.integers(1, 3),
        st.integers(1, 6),
        st.integers(0, 9),
    ),
    max_size=60,
)


async def play(rig: Rig, ops: list[Op]) -> None:
    """Run `ops` on the log and on a model, and compare the results."""
    model: dict[tuple[int, int], bytes] = {}
    queued: dict[tuple[int, int], bytes | None] = {}
    waiting: list[tuple[asyncio.Future[Exception | None], type[Exception] | None]] = []
    journal: list[tuple[int, int, int]] = []

    async def settle() -> None:
        for future, error in waiting:
            got = await future
            assert (got and type(got)) == error
        waiting.clear()
        queued.clear()

    for count, (what, channel, id, at) in enumerate([*ops, ("settle", 1, 1, 0)]):
        key = (channel, id)
        if what in ("create", "update", "delete"):
            kind = EntryKind[what.upper()]
            value = None if kind is EntryKind.DELETE else b"%d" % count
            error: type[Exception] | None = None
            if kind is EntryKind.CREATE and key in model:
                error = EntryExistsError
            elif kind is not EntryKind.CREATE and key not in model:
                error = EntryNotFoundError
            else:
                journal.append((int(kind), channel, id))
                if value is None:
                    del model[key]
                else:
                    model[key] = value
            queued[key] = value
            waiting.append((rig.put(kind, channel, id, value), error))
            assert rig.log.get(channel, id) == value
            continue
        if what == "purge":
            gone = [other for other in model if other[0] == channel]
            assert await rig.log.purge(channel) == len(gone)
            for other in gone:
                del model[other]
        elif what == "reopen" and rig.path is not None:
            await rig.reopen()
        await settle()
        for one in (1, 2, 3):
            ids = sorted(other for in_channel, other in model if in_channel == one)
            assert rig.log.last_id(one) == (ids[-1] if ids else None)
            assert await rig.log.page(one, 4) == [model[one, other] for other in ids[-4:][::-1]]
            below = [other for other in ids if other < at][-4:][::-1]
            assert await rig.log.page(one, 4, before=at) == [model[one, other] for other in below]
            above = [other for other in ids if other > at][:4][::-1]
            assert await rig.log.page(one, 4, after=at) == [model[one, other] for other in above]
            for other in range(1, 7):
                assert rig.log.get(one, other) == model.get((one, other))
        assert await rig.log.channels() == sorted({in_channel for in_channel, _ in model})
        created = [other for kind, _, other in journal if kind == EntryKind.CREATE]
        assert rig.log.max_id() == max(created, default=0)
    rows = await rig.log.journal(0, 1000)
    assert [row.n for row in rows] == list(range(1, len(rows) + 1))
    assert [entry for row in rows for entry in row.entries] == journal
    assert [output for output in await rig.log.check() if "cannot be read" not in output] == []


@pytest.mark.parametrize("store", ["memory", "lmdb"])
@settings(max_examples=50, deadline=None)
@given(ops=OPS)
def test_random_changes_give_the_same_result_as_a_dict(store: str, ops: list[Op]):
    async def run() -> None:
        with tempfile.TemporaryDirectory() as folder:
            rig = Rig(None if store == "memory" else Path(folder) / "log")
            try:
                await play(rig, ops)
            finally:
                await rig.log.close()

    asyncio.run(run())


async def test_several_records_are_read_at_once(rig: Rig) -> None:
    await asyncio.gather(rig.create(1, 1, b"a"), rig.create(2, 2, b"b"), rig.create(1, 3, b"c"))
    places = [(2, 2), (1, 2), (1, 3), (9, 9), (1, 1)]
    assert rig.log.get_many(places) == [b"b", b"c", b"a"]
    assert rig.log.get_many([]) == []
    queued = rig.update(2, 2), rig.delete(1, 3)
    assert rig.log.get_many(places) == [b"edited", b"a"]
    await asyncio.gather(*queued)
    assert rig.log.get_many([(2, 2), (1, 1)]) == [b"edited", b"a"]
    assert rig.log.get_many([(1, 3), (1, 1)]) == [b"a"]
    assert await rig.create(1, 1, b"again") is not None
    assert rig.log.get_many([(1, 1)]) == [b"a"]
    await rig.log.purge(1)
    assert rig.log.get_many([(1, 1)]) == []


async def test_recent_rows_are_those_of_the_disk(rig: Rig) -> None:
    """Reads with a limit of entries come from memory if they can, and the others never do."""

    async def compare() -> None:
        whole = await rig.log.journal(0, 1000)
        for after in range(whole[-1].n + 2):
            expected = [row for row in whole if row.n > after]
            assert await rig.log.journal(after, 1000, 1_000_000) == expected
            assert await rig.log.journal(after, 2, 1_000_000) == expected[:2]
            if not isinstance(rig.log, MemoryLog):
                assert await rig.log.journal(after, 1000, 0) == expected[:1]

    await asyncio.gather(rig.create(1, 1), rig.create(1, 1), rig.update(1, 9), rig.create(1, 2))
    await rig.update(1, 9)
    await asyncio.gather(rig.delete(1, 1), rig.delete(1, 1))
    await compare()
    await asyncio.gather(*(rig.create(2, id) for id in range(1, journal_cache.MAX_ENTRIES + 2)))
    await rig.create(1, 3)
    await compare()
    assert rig.log.get_many([(1, 2), (1, 3)]) == [b"new", b"new"]
    await rig.log.trim(rig.log.last_row())
    await compare()
