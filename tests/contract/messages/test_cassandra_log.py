"""What only the log on Cassandra has: takeovers, ambiguous writes, caches and query counts."""

import asyncio
import random
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import closing, suppress
from copy import copy
from functools import partial
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.messages.log import EntryKind, LogEntry, MessageLog, NotLoadedError
from hearth.core.messages.models import Message
from hearth.core.messages.record import decode_record, encode_record
from hearth.core.messages.search.shards import ShardSnapshot
from hearth.core.ports.errors import StorageUnavailableError, StorageUnreachableError
from hearth.net.cluster.channel_heads import channel_head
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.log_reads import handle_log_read
from hearth.store.broker.memory import MemoryBroker
from hearth.store.cassandra import cache, id_index, session, write_ahead, writer
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import read_partitions
from hearth.store.cassandra.log import CassandraLog
from hearth.store.cassandra.session import Statement, unavailable_error
from hearth.store.cassandra.tables import AUTHOR_SHARDS, BUCKET_BITS, TABLES
from hearth.store.cassandra.writer import MAX_BATCH_BYTES
from hearth.util.clock import SystemClock
from tests.support.actions import app as harness
from tests.support.contract.cassandra_log import (
    ANN,
    CHANNEL,
    GUILD,
    OTHER_GUILD,
    entry,
    grants,
    put,
    put_all,
    resolve,
)
from tests.support.harness import WAIT_TIMEOUT_S, reserve_port, wait_until
from tests.support.link.tcp import TcpProxy
from tests.support.memory_log import LogData, MemoryLog, PartitionedMemoryLog
from tests.support.services import cassandra
from tests.support.sizes import SOAK, size
from tests.support.thresholds.lowering import IS_LOWERED

pytestmark = pytest.mark.slow


BATCH, RECORD = "last_batch = ? WHERE", "SET value"
"""Parts of the statements before and after a commit."""

Open = Callable[..., Awaitable[CassandraLog]]


@pytest.fixture
async def open_log(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Open]:
    """Open logs on an empty keyspace. They notice a fence or a recovery only when told to."""
    monkeypatch.setattr(writer, "PROBE_INTERVAL_S", 3600)
    cassandra.reset_keyspace()
    logs: list[CassandraLog] = []

    async def create(*partitions: int, **options: Any) -> CassandraLog:
        logs.append(log := await cassandra.open_log(*partitions, **options))
        log.subscribe(resolve)
        await log.open_aggregate(GUILD)
        return log

    yield create
    for log in logs:
        await log.close()


def post(log: MessageLog, id: int, text: str = "", **more: Any) -> asyncio.Future[Exception | None]:
    return put(log, entry(EntryKind.CREATE, id, text, **more))


async def texts(log: MessageLog | RemoteLog) -> list[str]:
    return [decode_record(record).content for record in reversed(await log.page(CHANNEL, 50))]


async def indexed(log: MessageLog, user_id: int, *, marked: bool = False) -> list[tuple[int, int]]:
    assert log.lookup is not None
    pages = log.lookup.ids_by_user(user_id, 3, marked=marked)
    return [(channel_id, id) async for channel_id, ids in pages for id in ids]


class Freeze:
    """Stops a log before its next write, or after its next read, that contains `part`."""

    def __init__(self, log: CassandraLog, part: str) -> None:
        self.reached, self.thaw = asyncio.Event(), asyncio.Event()
        write, select = log.session.write, log.session.select

        async def pause(*statements: str) -> None:
            if not self.reached.is_set() and any(part in cql for cql in statements):
                self.reached.set()
                await self.thaw.wait()

        async def late_write(*statements: Statement) -> None:
            await pause(*(cql for cql, _ in statements))
            await write(*statements)

        async def late_select(cql: str, *values: Any, kind: str = "read") -> Any:
            rows = await select(cql, *values, kind=kind)
            await pause(cql)
            return rows

        log.session.write, log.session.select = late_write, late_select


def time_out(patch: pytest.MonkeyPatch, log: CassandraLog, part: str) -> None:
    """Fail the requests that contain `part`, although those statements alone take effect."""
    write = log.session.write

    async def failing(*statements: Statement) -> None:
        matching = [statement for statement in statements if part in statement[0]]
        await write(*(matching or statements))
        if matching:
            raise unavailable_error("Timeout.")

    patch.setattr(write_ahead, "RETRY_TIMEOUT_S", 0)
    patch.setattr(log.session, "write", failing)


async def recover(log: CassandraLog) -> None:
    log._writer._request_probe()
    await wait_until(lambda: not log.is_upstream_unavailable())


# Silence


async def test_every_call_to_a_silent_server_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    cassandra.reset_keyspace()
    read, write = "SELECT writer FROM {}.fenced", ("DELETE FROM {}.fenced WHERE writer = ?", [-1])
    monkeypatch.setattr(session, "REQUEST_TIMEOUT_S", 3600)  # The driver's timeout never fires.
    async with TcpProxy(cassandra.port()) as proxy, asyncio.timeout(2 * WAIT_TIMEOUT_S):
        location = replace(cassandra.shared_connection().location, port=proxy.near)
        client = session.CassandraSession(location)
        await client.connect()
        await client.select(read)
        await client.write(write)
        calls = [
            partial(client.select, read),
            partial(client.select, f"{read} LIMIT 1"),  # Not prepared yet.
            partial(client.write, write),
            partial(client.write, write, write),
        ]
        proxy.pause()
        with monkeypatch.context() as patch:
            for name in "REQUEST_TIMEOUT_S", "CONNECT_TIMEOUT_S", "DEADLINE_MARGIN_S":
                patch.setattr(session, name, 0.1)
            long = asyncio.create_task(client.execute_ddl(read, 3600))
            for call in calls:
                with pytest.raises(StorageUnavailableError, match="timed out"):
                    await call()
            late = session.CassandraSession(location)
            patch.setattr(session, "CONNECT_TIMEOUT_S", 3600)  # Now only the driver reads this.
            with pytest.raises(StorageUnreachableError, match="timed out"):
                await late.connect()
        proxy.reconnect()
        await asyncio.gather(long, *(call() for call in calls))
        await wait_until(lambda: not session._closing)
        proxy.pause()
        await client.close()


@pytest.mark.parametrize("step", [BATCH, RECORD])
@pytest.mark.parametrize("fate", ["late", "lost"])
async def test_a_write_during_silence_is_stored_only_if_acknowledged(
    open_log: Open, monkeypatch: pytest.MonkeyPatch, step: str, fate: str
) -> None:
    async with TcpProxy(cassandra.port()) as proxy, asyncio.timeout(2 * WAIT_TIMEOUT_S):
        location = replace(cassandra.shared_connection().location, port=proxy.near)
        log = await CassandraLog.open(location, secrets.randbits(62), [GUILD])
        log.subscribe(resolve)
        await post(log, 1, "before")
        # A write takes its deadline when it starts. This one still allows a second attempt.
        monkeypatch.setattr(write_ahead, "RETRY_TIMEOUT_S", session.REQUEST_TIMEOUT_S + 0.2)
        freeze, unknown = Freeze(log, step), post(log, 2, "during")
        await freeze.reached.wait()
        with monkeypatch.context() as patch:
            patch.setattr(session, "REQUEST_TIMEOUT_S", 0.5)
            patch.setattr(session, "DEADLINE_MARGIN_S", 0)
            patch.setattr(write_ahead, "RETRY_TIMEOUT_S", 0)
            proxy.pause()
            freeze.thaw.set()
            assert (await unknown is None) == (step == RECORD)
        assert log.is_upstream_unavailable()
        if fate == "lost":
            proxy.cut()
        proxy.reconnect()
        monkeypatch.setattr(writer, "PROBE_INTERVAL_S", 0.1)
        await recover(log)
        assert await post(log, 3, "after") is None
        await log.close()
    expected = ["before", "during", "after"] if step == RECORD else ["before", "after"]
    reopened = await open_log(GUILD)
    assert (await texts(reopened), reopened.count()) == (expected, len(expected))


async def test_a_writer_without_progress_is_unhealthy(
    open_log: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    def health() -> tuple[str | None, bool, bool]:
        return log.rejection_reason(), log.is_upstream_unavailable(), bool(log.problem())

    log = await open_log(GUILD)
    freeze, posted = Freeze(log, BATCH), post(log, 1)
    await freeze.reached.wait()
    busy = health()
    monkeypatch.setattr(writer, "STALL_TIMEOUT_S", 0)
    stalled = health()
    freeze.thaw.set()
    await posted
    assert stalled == ("log stalled", True, True)
    assert busy == health() == (None, False, False)


# Takeovers


@pytest.mark.parametrize("has_fence", [True, False])
async def test_only_the_fence_saves_acknowledged_messages(
    open_log: Open, monkeypatch: pytest.MonkeyPatch, has_fence: bool
) -> None:
    if not has_fence:
        monkeypatch.setattr(write_ahead, "check_fence", lambda *_: asyncio.sleep(0))
    fenced = asyncio.Event()
    old = await open_log(GUILD, on_fenced=fenced.set)
    await post(old, 1, "first")
    freeze, late = Freeze(old, BATCH), post(old, 2, "late")
    await freeze.reached.wait()
    await post(await open_log(GUILD), 3, "next")
    freeze.thaw.set()
    is_acknowledged = await late is None
    assert await texts(await open_log(GUILD)) == ["first", "next"]
    assert (is_acknowledged, fenced.is_set()) == (not has_fence, has_fence)


async def test_a_late_batch_never_appears_after_an_idle_leader(open_log: Open) -> None:
    old = await open_log(GUILD)
    await open_log(GUILD)
    assert isinstance(await post(old, 1, "late"), StorageUnavailableError)
    assert await texts(await open_log(GUILD)) == []


async def test_a_nonce_is_ruled_out_only_above_those_that_are_not_in_memory(
    open_log: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cache, "MAX_RECENT_NONCES", 1)
    old, later = await open_log(GUILD), await open_log(OTHER_GUILD)
    await post(old, 1, nonce=b"first")
    assert (old.may_have_nonce(b"first", 0), old.may_have_nonce(b"new", 0)) == (True, False)
    await post(old, 2, nonce=b"second")
    assert (old.may_have_nonce(b"first", 0), old.may_have_nonce(b"new", 1)) == (True, False)
    new = await open_log(GUILD)
    await later.open_partitions(grants(GUILD))
    for log in new, later:
        assert (log.may_have_nonce(b"second", 1), log.may_have_nonce(b"new", 2)) == (True, False)


async def test_a_takeover_completes_the_last_batch(open_log: Open) -> None:
    old = await open_log(GUILD, OTHER_GUILD)
    freeze = Freeze(old, RECORD)
    posts = post(old, 1, "old", nonce=b"n"), post(old, 2, channel=11, aggregate_id=OTHER_GUILD)
    await freeze.reached.wait()
    new, other = await open_log(GUILD), await open_log(OTHER_GUILD)
    await new.preload_nonce(GUILD, b"n")
    assert (await texts(new), new.find_nonce(b"n", 0), new.max_id()) == (["old"], 1, 1)
    assert (await other.channels(), await other.count_all()) == ([11], 2)
    await put(new, entry(EntryKind.UPDATE, 1, "edited"))
    freeze.thaw.set()
    assert await asyncio.gather(*posts) == [None, None]
    assert await texts(other) == ["edited"]
    assert await other.last_rows() == {GUILD: 2, OTHER_GUILD: 1}


@pytest.mark.parametrize("step", ["FROM {}.partitions", "INTO {}.fenced", "SET writer", RECORD])
async def test_a_frozen_takeover_does_not_harm_the_next_one(open_log: Open, step: str) -> None:
    await post(await open_log(GUILD), 1, "first")
    slow, new = await open_log(), await open_log()
    freeze, opening = Freeze(slow, step), asyncio.create_task(slow.open_partitions(grants(GUILD)))
    await freeze.reached.wait()
    await new.fence(slow._wal._writer)
    await new.open_partitions(grants(GUILD))
    await put(new, entry(EntryKind.UPDATE, 1, "edited"))
    freeze.thaw.set()
    with suppress(StorageUnavailableError):
        await opening
        assert await post(slow, 2, "stale") is not None
    assert await post(new, 3, "next") is None
    assert await texts(await open_log(GUILD)) == ["edited", "next"]


@pytest.mark.low_thresholds(heavy=True)
async def test_a_purged_channel_can_return_under_a_leader_with_older_timestamps(
    open_log: Open,
) -> None:
    behind, _, ahead = await open_log(OTHER_GUILD), await open_log(GUILD), await open_log(GUILD)
    await post(ahead, 1, "first import")
    assert isinstance(await post(behind, 2, aggregate_id=OTHER_GUILD), RuntimeError)
    assert (await behind.purge(CHANNEL), await ahead.purge(CHANNEL)) == (0, 1)
    await post(behind, 1, "second import", aggregate_id=OTHER_GUILD)
    assert await texts(ahead) == ["second import"]


# Timeouts


async def test_a_refused_batch_is_erased_even_if_it_was_stored(open_log: Open) -> None:
    log = await open_log(GUILD)
    await post(log, 1, "kept")
    with pytest.MonkeyPatch.context() as patch:
        time_out(patch, log, BATCH)
        assert isinstance(await post(log, 2, "refused"), StorageUnavailableError)
        with pytest.raises(StorageUnavailableError):
            post(log, 3)
        assert await texts(log) == ["kept"]
    await recover(log)
    new = await open_log(GUILD)
    assert (await texts(new), new.last_row(partition=GUILD)) == (["kept"], 1)


async def test_a_new_dm_stays_open_without_a_query(open_log: Open) -> None:
    log, dm_id = await open_log(GUILD), GUILD + PARTITIONS
    assert await post(log, 1) is None  # An empty partition never needs a query.
    log.session.queries.clear()
    log.open_new_dm(dm_id)
    await log.open_aggregate(dm_id, [dm_id])
    assert not log.session.queries
    assert log.channel_version(dm_id)
    assert log.last_id(dm_id) is None


async def test_a_committed_batch_is_acknowledged_and_completed_later(open_log: Open) -> None:
    log = await open_log(GUILD, cache_bytes=0)
    with pytest.MonkeyPatch.context() as patch:
        time_out(patch, log, RECORD)
        assert await post(log, 1, "half applied") is None
        with pytest.raises(StorageUnavailableError):
            await texts(log)
    await recover(log)
    assert await texts(log) == await texts(await open_log()) == ["half applied"]


@pytest.mark.parametrize("then", ["release", "purge", "close"])
async def test_a_slow_channel_delays_only_itself(open_log: Open, then: str) -> None:
    log = await open_log(GUILD, OTHER_GUILD)
    log._writer.max_load_wait_s = 0
    freeze, created = Freeze(log, "WRITETIME(used)"), post(log, 1)
    await freeze.reached.wait()
    edits = [put(log, entry(EntryKind.UPDATE, 1, text)) for text in ("second", "third")]
    log.close_aggregate(GUILD)
    log._writer._request_probe()
    await log.close_partitions([OTHER_GUILD])
    neighbor = post(log, 2, channel=11)
    work = {"release": lambda: log.close_partitions([GUILD]), "purge": lambda: log.purge(CHANNEL)}
    job = asyncio.create_task(work.get(then, log.close)())
    assert await neighbor is None
    assert not any(future.done() for future in (created, *edits, job))
    assert log.channel_version(CHANNEL)
    freeze.thaw.set()
    assert await asyncio.gather(created, *edits) == [None] * 3
    await job
    assert await texts(await open_log(GUILD)) == ([] if then == "purge" else ["third"])


@pytest.mark.parametrize("trouble", ["slow", "deferred", "failed"])
async def test_a_move_is_never_split(
    open_log: Open, monkeypatch: pytest.MonkeyPatch, trouble: str
) -> None:
    log = await open_log(GUILD)
    assert await post(log, 1, "text") is None
    log._writer.max_load_wait_s = 0
    load, reached, thaw = log._writer._load, asyncio.Event(), asyncio.Event()

    async def load_late(entries: list[LogEntry]) -> object:
        if entries[0].channel_id != CHANNEL:
            reached.set()
            await thaw.wait()
            if trouble == "failed":
                return unavailable_error("Timeout.")
        return await load(entries)

    monkeypatch.setattr(log._writer, "_load", load_late)
    if trouble == "deferred":
        post(log, 2, channel=11)
        await wait_until(lambda: bool(log._writer._deferred))
    added = put(log, entry(EntryKind.RESTORE, 1, "text", channel=11, has_next=True))
    deleted = put(log, entry(EntryKind.DELETE, 1))
    await reached.wait()
    assert not (await asyncio.wait([added, deleted], timeout=0.2))[0]
    thaw.set()
    await asyncio.gather(added, deleted)
    found = await log.fetch([(CHANNEL, 1), (11, 1)])
    expected_id = CHANNEL if trouble == "failed" else 11
    assert [decode_record(record).channel_id for record in found] == [expected_id]


async def test_partitions_are_read_by_key_if_a_scan_fails(
    open_log: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = await open_log(GUILD)
    assert await post(log, 1) is None
    select = log.session.select

    async def select_by_key(cql: str, *values: Any, **options: Any) -> Any:
        if " WHERE " not in cql:
            raise unavailable_error("It is not responding.")
        return await select(cql, *values, **options)

    monkeypatch.setattr(log.session, "select", select_by_key)
    rows = await read_partitions(log.session)
    assert (len(rows), rows[GUILD].checkpoint.count) == (PARTITIONS, 1)


def test_a_write_needs_a_quorum() -> None:
    """The driver has separate defaults for batches."""
    location = replace(cassandra.shared_connection().location, keyspace=f"t{secrets.token_hex(6)}")
    with closing(CassandraConnection(location)) as connection:
        connection.execute_ddl(
            "CREATE KEYSPACE {} WITH replication ="
            " {{'class': 'NetworkTopologyStrategy', 'datacenter1': 3}}"
        )
        try:
            connection.execute_ddl("CREATE TABLE {}.numbers (n int PRIMARY KEY)")
            for count in (1, 2):
                inserts = [("INSERT INTO {}.numbers (n) VALUES (?)", (n,)) for n in range(count)]
                with pytest.raises(StorageUnavailableError):
                    connection.run(connection.session.write(*inserts), 30)
        finally:
            connection.execute_ddl("DROP KEYSPACE {}")


# Reads


@pytest.mark.parametrize("seed", range(size(1, 30)))
@pytest.mark.low_thresholds(heavy=True)
async def test_random_changes_and_handovers_match_the_memory_log(
    open_log: Open, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    monkeypatch.setattr(id_index, "MAX_BLOCK_IDS", 3)
    rng, model = random.Random(seed), PartitionedMemoryLog(LogData(), [GUILD])
    model.subscribe(resolve)
    await model.open_aggregate(GUILD)
    log, other = await open_log(GUILD), await open_log(cache_bytes=3000)
    other._writer.max_load_wait_s = 0
    ids = [n << (BUCKET_BITS - 2) for n in range(1, 60)]

    async def read(source: MessageLog, id: int, limit: int) -> list[object]:
        await source.load_heads([CHANNEL])
        return [
            source.last_id(CHANNEL),
            await source.page(CHANNEL, limit, before=id),
            await source.page(CHANNEL, limit, after=id),
            await source.page(CHANNEL, limit),
            await source.page_around(CHANNEL, id, limit - 1),
            await source.page(CHANNEL, limit, before=1 << 80),
            await source.count_after(CHANNEL, -5, 100),
            await source.load_marks(CHANNEL, ids, 1),
            await source.mark_users(CHANNEL, id, b"ra", 0, 9),
            await source.journal(limit, 5, partition=GUILD),
        ]

    for step in range(40):
        kinds = rng.choice([[EntryKind.CREATE], [EntryKind.DELETE], [*EntryKind], [EntryKind.MARK]])
        some = ids[rng.randrange(len(ids)) :][: rng.choice([2, 10, 60])]
        changes = [
            entry(
                kind,
                rng.choice(some),
                str(step),
                reply_to=rng.choice([0, rng.choice(ids)]),
                name=name,
                user_id=rng.randint(1, 2),
                limit=3,
            )
            for kind in rng.choices(kinds, k=rng.choice([1, 10, 60]))
            for name in [rng.choice([b"ra", b"rb", b"v1"])]
        ]
        expected = await asyncio.gather(*(put(model, copy(change)) for change in changes))
        args = rng.choice(ids), rng.choice([1, 5, 30])
        _, *errors = await asyncio.gather(read(log, *args), *(put(log, each) for each in changes))
        assert [*map(type, errors)] == [*map(type, expected)]
        if rng.random() < 0.2:
            await log.close_partitions([GUILD])
            log, other = other, log
            await log.open_partitions(grants(GUILD))
            await log.open_aggregate(GUILD)
        actual, modeled = await read(log, *args), await read(model, *args)
        assert actual == await read(other, *args), step
        if IS_LOWERED:  # Smaller batches make more journal rows.
            del actual[-1], modeled[-1]
        assert actual == modeled, step
        assert log.count() == model.count()
    assert min(log.cache_bytes(), other.cache_bytes()) <= 3000
    assert await indexed(other, 1, marked=True) == await indexed(model, 1, marked=True)
    assert await other.fetch(await indexed(other, ANN)) == await model.fetch(
        await indexed(model, ANN)
    )


async def test_large_messages_are_written_in_several_batches(open_log: Open) -> None:
    log = await open_log(GUILD)
    await post(log, 1)
    large = [str(digit) * (MAX_BATCH_BYTES // 4) for digit in range(6)]
    await put_all(log, (entry(EntryKind.CREATE, id, text) for id, text in enumerate(large, 2)))
    assert [len(row.entries) for row in await log.journal(1, 5, partition=GUILD)] == [4, 2]
    assert sorted(large) == sorted(text for text in await texts(await open_log()) if text in large)


@pytest.mark.low_thresholds(heavy=True)
async def test_messages_are_found_by_author_and_by_id(open_log: Open) -> None:
    def by_bob(kind: EntryKind, channel: int, id: int) -> LogEntry:
        message = Message(id=id, channel_id=channel, author_id=bob, type=0, content="")
        return replace(entry(kind, id, "", channel), value=encode_record(message))

    log, other = await open_log(GUILD), await open_log()
    bob, neighbor, late = ANN + 1, CHANNEL + AUTHOR_SHARDS, 9 << BUCKET_BITS
    await put_all(log, (entry(EntryKind.CREATE, id) for id in range(1, 300)))
    claimed, *posted = places = [(CHANNEL, 5), *((neighbor, id) for id in (301, 302, 303, late))]
    await put_all(log, [by_bob(EntryKind.UPDATE, *claimed)])
    await put_all(log, (by_bob(EntryKind.IMPORT, *place) for place in posted))
    other.session.queries.clear()
    assert await indexed(other, bob) == places
    if not IS_LOWERED:
        assert other.session.queries["read"] == 4  # The list of buckets, and three pages.
    assert await other.lookup.ids_in_other_channels([*range(302), late], CHANNEL) == {301, late}

    await log.purge(neighbor)
    assert not await other.lookup.ids_in_other_channels([301, late], CHANNEL)
    await other.lookup.forget_author(bob)
    assert await indexed(other, bob) == [claimed]
    await put_all(log, [by_bob(EntryKind.RESTORE, neighbor, 302)])
    assert await indexed(other, bob) == [claimed, (neighbor, 302)]


async def test_expired_messages_leave_the_indexes(open_log: Open) -> None:
    log, ids = await open_log(GUILD), [1, 2, 3, 4, 9 << BUCKET_BITS, 10 << BUCKET_BITS]
    await put_all(log, (entry(EntryKind.CREATE, id) for id in ids))
    await put_all(log, (entry(EntryKind.MARK, id, name=b"r1", user_id=7) for id in (2, 3)))
    messages = [*map(decode_record, await log.page(CHANNEL, 9, before=ids[-1]))]
    async with log.lookup.expiring(GUILD, messages):
        await put_all(log, (entry(EntryKind.DELETE, id) for id in ids[:-1] if id != 3))
    await put_all(log, [entry(EntryKind.RESTORE, 1)])
    locations = await log.session.select("SELECT channel_id, id FROM {}.locations")
    assert await indexed(log, ANN) == sorted(locations) == [(CHANNEL, i) for i in (1, 3, ids[-1])]
    assert await indexed(log, 7, marked=True) == [(CHANNEL, 3)]
    assert [await log.lookup.aggregate_id_of(id) for id in (CHANNEL, 999)] == [GUILD, None]


@pytest.mark.low_thresholds(heavy=True)
async def test_search_snapshots_are_replaced_and_deleted(open_log: Open) -> None:
    lookup, previous = (await open_log(GUILD)).lookup, None
    for cursor in 9, 1, 0, 5:
        snapshot = ShardSnapshot(cursor, 2, 3, 4, b"salt", [b"hash"]) if cursor else None
        assert await lookup.swap_search_snapshot(500, snapshot) == previous
        assert await lookup.search_snapshots(range(600)) == ({500: snapshot} if cursor else {})
        previous = snapshot


@pytest.mark.low_thresholds(heavy=True)
async def test_a_fetch_does_not_see_a_deletion_that_then_fails(
    open_log: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = await open_log(GUILD)
    await post(log, 1)
    with monkeypatch.context() as patch:
        time_out(patch, log, BATCH)
        deletion = put(log, entry(EntryKind.DELETE, 1))
        with pytest.raises(StorageUnavailableError):
            await log.fetch([(CHANNEL, 1)])
        assert await deletion is not None
    await recover(log)
    assert await log.fetch([(CHANNEL, 1)])
    put(log, entry(EntryKind.DELETE, 1))
    assert not await log.fetch([(CHANNEL, 1)])


async def test_a_slow_read_does_not_undo_a_deletion(open_log: Open) -> None:
    await put_all(await open_log(GUILD), [entry(EntryKind.CREATE, id) for id in (1, 2, 3)])
    log = await open_log(GUILD)
    with pytest.raises(NotLoadedError):
        log.get(CHANNEL, 1)
    freeze = Freeze(log, "FROM {}.messages")
    loading = asyncio.create_task(log.preload(GUILD, [(CHANNEL, 1), (CHANNEL, 2)]))
    await freeze.reached.wait()
    await put(log, entry(EntryKind.DELETE, 1))
    freeze.thaw.set()
    await loading
    assert (log.get(CHANNEL, 1), await log.fetch([(CHANNEL, 1)])) == (None, [])
    assert log.get(CHANNEL, 2) is not None


async def test_a_slow_read_does_not_hide_a_restored_message(open_log: Open) -> None:
    log = await open_log(GUILD)
    await post(log, 3)
    assert await log.fetch([(CHANNEL, 1)]) == []
    freeze = Freeze(log, "FROM {}.messages")
    loading = asyncio.create_task(log.fetch([(CHANNEL, 2)]))
    await freeze.reached.wait()
    await put_all(log, (entry(EntryKind.RESTORE, id) for id in (1, 2)))
    freeze.thaw.set()
    await loading
    assert len(await texts(log)) == 3


@pytest.fixture
async def app() -> AsyncIterator[harness.AppHarness]:
    app = await harness.AppHarness.build(1)
    yield app
    await app.close()


@pytest.mark.timeout(600)
@pytest.mark.parametrize("shape", ["votes", "sparse", "deleted", "thinned"])
async def test_a_cold_page_needs_at_most_four_queries(
    open_log: Open, app: harness.AppHarness, shape: str
) -> None:
    log, model, deletions = await open_log(GUILD), MemoryLog(), size(3_000, 150_000)
    channel, reader = harness.TEXT, harness.BOB
    step = {"sparse": 5 << BUCKET_BITS, "thinned": deletions // 240}.get(shape, 2)
    ids = [n * step + (deletions if shape == "deleted" and n > 180 else 0) for n in range(1, 241)]
    gone = {*range(1, ids[-1])} - {*ids} if shape in ("deleted", "thinned") else set[int]()
    # The newer half replies to the older one, and once to a missing message.
    targets = dict(zip(ids[120:], ids, strict=False)) | {ids[200]: 1}
    voters = range(2, size(1_000, 50_000) + 2 if shape == "votes" else 3)
    change, fire = partial(entry, channel=channel), "r🔥".encode()
    model.subscribe(resolve)
    for each in (log, model):
        posts = sorted({*ids, *gone})
        await put_all(
            each, (change(EntryKind.CREATE, i, reply_to=targets.get(i, 0)) for i in posts)
        )
        await put_all(each, (change(EntryKind.DELETE, id) for id in sorted(gone)))
        await put_all(
            each, (change(EntryKind.MARK, ids[195], name=b"v1", user_id=i) for i in voters)
        )
        await put_all(each, (change(EntryKind.MARK, id, name=fire, user_id=reader) for id in ids))

    async def get(source: object, where: dict[str, int], readers: int = 1) -> list[Any]:
        query = {name: str(value) for name, value in where.items()}
        call = partial(app.call, "list_messages", reader, query=query, channel_id=channel)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(app.entry, "log", source)
            return await asyncio.gather(*(call() for _ in range(readers)))

    worker = RemoteLog(lambda _id, _kind, data: handle_log_read(log, data))
    for where, length, max_queries in (
        ({"limit": 100}, 100, 3),
        ({"before": ids[200]}, 50, 3),
        ({"after": ids[130], "limit": 100}, 100, 4),
        ({"around": ids[180], "limit": 100}, 101, 4),
        ({"around": ids[179] + 1}, 50, 4),
        ({"around": ids[-1]}, 26, 3),
    ):
        [expected] = await get(model, where)
        assert len(expected) == length
        assert expected[0]["referenced_message"]["reactions"][0]["me"]
        for source in (log, worker):
            await log.close_partitions([GUILD])  # This invalidates the cache.
            await log.open_partitions(grants(GUILD))
            await log.open_aggregate(GUILD)
            worker.update_heads([channel_head(log, channel)])
            log.session.queries.clear()
            assert await get(source, where, readers=2) == [expected] * 2
            assert 3 <= log.session.queries.pop("read") <= max_queries, where
            assert await get(source, where) == [expected]
            assert not log.session.queries, where
    marks = [await each.load_marks(channel, ids, voters[-1]) for each in (log, model)]
    assert marks[0] == marks[1]
    if SOAK:  # `reset_keyspace` can't scan this many tombstones.
        cassandra.shared_connection().execute_ddl("TRUNCATE {}.messages")


async def test_partitions_share_requests(open_log: Open) -> None:
    log = await open_log(*range(PARTITIONS))
    assert log.session.queries.total() <= 44
    for id in (1, 2):
        log.session.queries.clear()
        await put_all(log, (entry(EntryKind.CREATE, id, "", n, aggregate_id=n) for n in range(100)))
    assert (log.session.queries["read"], log.session.queries["fence"]) == (0, 1)
    assert log.session.queries["write"] <= 66
    warnings = (cassandra.FOLDER / "node" / "system.log").read_text().splitlines()
    assert not [line for line in warnings if log.location.keyspace in line and "Batch" in line]


async def test_canceled_reads_leave_the_session_usable(open_log: Open) -> None:
    log = await open_log(GUILD)
    reads = [asyncio.create_task(indexed(log, n)) for n in range(size(1_000, 20_000))]
    await reads[200]
    for read in reads:
        read.cancel()
    assert await post(log, 1) is None
    assert await indexed(log, ANN) == [(CHANNEL, 1)]


@pytest.mark.parametrize("how", ["edit", "delete", "same batch", "purge"])
async def test_no_table_keeps_removed_text(open_log: Open, how: str) -> None:
    async def tables_with_text() -> set[str]:
        rows = {table: await log.session.select(f"SELECT * FROM {{}}.{table}") for table in TABLES}
        return {table for table in TABLES if "forget-this" in repr(rows[table])}

    log = await open_log(GUILD)
    posted = post(log, 1, "forget-this", nonce=b"n")
    if how != "same batch":
        await posted
        assert await tables_with_text() == {"messages", "partitions"}
    if how == "purge":
        await log.purge(CHANNEL)
    else:
        await put(log, entry(EntryKind.UPDATE if how == "edit" else EntryKind.DELETE, 1))
    assert await tables_with_text() == set()


@pytest.mark.low_thresholds(heavy=True)
async def test_a_corrupt_record_is_reported_and_skipped(open_log: Open) -> None:
    log = await open_log(GUILD, cache_bytes=0)
    await put_all(log, (entry(EntryKind.CREATE, id) for id in (1, 2, 3)))
    cassandra.shared_connection().all(
        "UPDATE {}.messages USING TIMESTAMP ? SET value = 0x020000000000"
        " WHERE channel_id = ? AND bucket = 0 AND id = 2 AND item = 0x",
        (log._wal.next_timestamp(), CHANNEL),
    )
    assert [decode_record(record).id for record in await log.page(CHANNEL, 2)] == [3, 1]
    assert await log.page_around(CHANNEL, 3, 1) == await log.page(CHANNEL, 2)
    assert log.damaged() == [(CHANNEL, 2)]
    assert await put(log, entry(EntryKind.DELETE, 2)) is None
    assert log.damaged() == []


async def test_workers_share_the_newest_page_until_it_changes(open_log: Open) -> None:
    log, broker = await open_log(GUILD), MemoryBroker(SystemClock())
    asked: list[int] = []

    async def read(aggregate_id: int, kind: FrameKind, data: bytes) -> bytes:
        asked.append(aggregate_id)
        return await handle_log_read(log, data)

    workers = [RemoteLog(read, lambda _: asyncio.sleep(0, GUILD), broker) for _ in range(3)]
    for kind, requests in (
        (EntryKind.CREATE, 1),
        (EntryKind.UPDATE, 1),
        (EntryKind.MARK, 4),  # Only the leader knows which marks are the reader's.
        (EntryKind.UNMARK, 1),
    ):
        await put_all(log, [entry(kind, 1, kind.name, name=b"ra", user_id=ANN)])
        asked.clear()
        for worker in workers:
            worker.update_heads([channel_head(log, CHANNEL)])
            assert await texts(worker) == await texts(log)
            marks = await worker.load_marks(CHANNEL, [1], ANN)
            assert marks == await log.load_marks(CHANNEL, [1], ANN)
        assert asked == [GUILD] * requests


async def test_the_driver_keeps_reconnecting_without_backing_off() -> None:
    async with TcpProxy(cassandra.port()) as proxy:
        location = replace(cassandra.shared_connection().location, port=proxy.near)
        await (client := session.CassandraSession(location)).connect()
        proxy.far, proxy.accepted = reserve_port(), 0
        proxy.cut()
        proxy.reconnect()
        try:  # With the driver's default policy, these attempts would take a minute.
            await asyncio.wait_for(wait_until(lambda: proxy.accepted >= 10), WAIT_TIMEOUT_S)
        finally:
            await client.close()
