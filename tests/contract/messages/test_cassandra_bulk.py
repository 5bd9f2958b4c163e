"""Loads, exports, online backups and the format migration of a real keyspace."""

import asyncio
import os
import random
import shutil
import time
from collections import Counter
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from hearth.core.messages.log import CONSUMERS, EntryKind, LogEntry, MessageLog
from hearth.core.messages.models import Attachment, Message, MessageReference
from hearth.core.messages.record import add_checksum, decode_record, encode_record
from hearth.core.operator.stamps import Stamp
from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups import keyspace as backup
from hearth.store.cassandra import heartbeat, stamp, writer
from hearth.store.cassandra.bulk import export, load, log_file, scan
from hearth.store.cassandra.bulk.content import MismatchError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch
from hearth.store.cassandra.legacy import schema
from hearth.store.cassandra.legacy.replica import open_replica
from hearth.store.cassandra.log import CassandraLog
from hearth.store.cassandra.stored import StoredKeyspace
from hearth.store.cassandra.tables import BUCKET_BITS, EPOCH_BITS, Write
from hearth.store.cassandra.url import parse_cassandra_url
from hearth.store.data_directory import CASSANDRA_ID_FILE
from hearth.store.filesystem import FileCopier
from hearth.store.messages.log import LmdbLog
from hearth.store.messages.tables import message_key
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.database import SqlConnection
from hearth.store.transfer.messages import MessageTransfer
from hearth.store.upgrades.metadata import open_writable
from tests.support.memory_metadata import new_database
from tests.support.services import cassandra, first_keyspace
from tests.support.sizes import size

pytestmark = pytest.mark.slow

MAP_BYTES, ANN = 1 << 30, 7

AGGREGATES = {10: 1, 11: 1, 20: 2, 30: 30}
"""Two guilds and a DM by channel. Their IDs are also their partitions."""

IDS = [n << (BUCKET_BITS - 5) for n in range(1, 80)]
"""Message IDs that span several buckets and blocks."""


@pytest.fixture
def sql(tmp_path: Path) -> Iterator[SqlConnection]:
    (tmp_path / "metadata.db").write_bytes(new_database())
    with open_writable(tmp_path / "metadata.db") as connection:
        for id, aggregate_id in AGGREGATES.items():
            insert = (
                "INSERT INTO channels (id, guild_id, type, name) VALUES (?, nullif(?, ?), 0, '')"
            )
            connection.execute(insert, (id, aggregate_id, id))
        yield connection


@pytest.fixture
def keyspace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> StoredKeyspace:
    monkeypatch.setattr(log_file, "BATCH_MESSAGES", 130)
    monkeypatch.setattr(scan, "_PAGE_BLOCKS", 1)
    return StoredKeyspace(tmp_path, cassandra.reset_keyspace(), MAP_BYTES)


def resolve(outcome: Iterable[tuple[LogEntry, Exception | None]]) -> None:
    for item, error in outcome:
        assert isinstance(item.context, asyncio.Future)
        item.context.set_result(error)


@asynccontextmanager
async def opened(data: Path | None = None, *aggregates: int) -> AsyncGenerator[Any]:
    """Open the log of a data directory, or else the keyspace."""
    aggregates = aggregates or (*AGGREGATES.values(),)
    if data is None:
        log = await cassandra.open_log(*aggregates)
        for aggregate_id in aggregates:
            await log.open_aggregate(aggregate_id)
    else:
        log = LmdbLog(data / "messages", map_size_bytes=MAP_BYTES, sync=False)
    log.subscribe(resolve)
    try:
        yield log
    finally:
        await log.close()


def record(channel: int, id: int, text: str, **more: Any) -> bytes:
    return encode_record(
        Message(id=id, channel_id=channel, author_id=ANN, type=0, content=text, **more)
    )


async def commit(log: MessageLog, *entries: LogEntry) -> None:
    futures = [asyncio.get_running_loop().create_future() for _ in entries]
    for entry, future in zip(entries, futures, strict=True):
        entry.context, entry.aggregate_id = future, AGGREGATES[entry.channel_id]
        log.put(entry)
    await asyncio.gather(*futures)


async def churn(log: MessageLog, seed: int, channels: Sequence[int] = (*AGGREGATES,)) -> None:
    """Make every kind of change, in a few transactions."""
    chance = random.Random(seed)

    def change() -> LogEntry:
        kind = chance.choice([*list(EntryKind)[:8], *[EntryKind.MARK] * 4])
        key = chance.choice(channels), chance.choice([*IDS[:3], *IDS[-3:]])
        value = record(*key, f"{chance.random()}") if kind <= EntryKind.UPDATE else None
        name, user_id = chance.choice([b"rb", b"raa", b"v1"]), chance.randrange(1, 4)
        return LogEntry(kind, *key, value, name=name, user_id=user_id, at_ms=5, label=name)

    for _ in range(3):
        await commit(log, *(change() for _ in range(12 * len(channels))))


async def populate(data: Path) -> None:
    async with opened(data) as log:
        keys = [(channel, id) for channel in AGGREGATES for id in IDS]
        replies = {key: MessageReference(key[0], IDS[5]) for key in keys[::4]}
        records = {key: record(*key, "first", reference=replies.get(key)) for key in keys}
        await commit(log, *(LogEntry(EntryKind.CREATE, *key, records[key]) for key in keys))
        await churn(log, 0)


async def view(log: MessageLog) -> list[Any]:
    """Return everything that users can read."""
    assert await log.check() == []
    seen: list[Any] = [log.count()]
    for channel in AGGREGATES:
        page, marks = await log.page(channel, 100), await log.load_marks(channel, IDS, 1)
        if log.lookup is not None:
            ids = [decode_record(stored).id for stored in page]
            assert await log.lookup.ids_in_other_channels(ids, 0) == {*ids}
            own = [id for id, found in marks.items() if any(t.mine for t in found.tallies)]
            for user_id, marked, expected in ((ANN, False, ids), (1, True, own)):
                pages = log.lookup.ids_by_user(user_id, 100, marked=marked)
                assert {*expected} <= {
                    id async for at, some in pages if at == channel for id in some
                }
        seen += page, marks, log.last_id(channel), await log.pins(channel)
        for id, found in sorted(marks.items()):
            seen += [await log.mark_users(channel, id, t.name, 0, 9) for t in found.tallies]
    return seen


async def backlog(log: MessageLog, sql: SqlConnection, consumer: str) -> Counter[Any]:
    """Return the journal entries that a consumer has yet to read."""
    cursors: dict[Any, Any] = {row[0]: row[1] for row in sql.all("SELECT consumer, n FROM cursors")}
    entries = Counter[Any]()
    for partition in log.journals():
        name = consumer if isinstance(log, LmdbLog) else f"{consumer}/{partition}"
        for row in await log.journal(cursors.get(name, 0), 1_000, partition=partition):
            entries.update(row.entries)
    return entries


def set_cursors(sql: SqlConnection, cursors: dict[str, int]) -> None:
    for row in cursors.items():
        sql.execute("INSERT OR REPLACE INTO cursors (consumer, n) VALUES (?, ?)", row)


class Crash(BaseException):
    """Stands in for a kill. The code under test has no handler that writes."""


def crash(*args: object) -> None:
    raise Crash


def crashes(work: Callable[[], object], step: int) -> bool:
    """Abort `work` after its Nth round of requests. Return whether it got that far."""
    run, steps = CassandraConnection.run, count(1)

    def counted(*args: Any) -> Any:
        result = run(*args)
        if next(steps) == step:
            raise Crash
        return result

    with pytest.MonkeyPatch.context() as patch, suppress(Crash):
        patch.setattr(CassandraConnection, "run", counted)
        work()
        return False
    return True


def query(cql: str, *values: Any) -> list[Any]:
    return cassandra.shared_connection().all(cql, values)


@pytest.mark.low_thresholds(heavy=True)
async def test_an_interrupted_load_follows_its_changing_source_and_comes_back(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace
) -> None:
    await populate(tmp_path)
    for step in range(12, 60, size(9, 1)):
        async with opened(tmp_path) as log:
            await churn(log, step)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(StoredKeyspace, "_save_id", crash)
            crashes(lambda: keyspace.move_from_disk(sql), step)
    async with opened(tmp_path) as log:
        await log.purge(11)
        await commit(log, LogEntry(EntryKind.CREATE, 10, 1, record(10, 1, "once"), b"nonce"))
        set_cursors(sql, {name: log.last_row() - 2 * n for n, name in enumerate(CONSUMERS)})
        expected, unread = await view(log), [await backlog(log, sql, name) for name in CONSUMERS]
    there = keyspace.move_from_disk(sql)
    assert not (tmp_path / "messages").exists()
    assert len(query("SELECT id FROM {}.messages")) == there.messages == expected[0]

    async with opened() as log:
        assert await view(log) == expected
        assert [await backlog(log, sql, name) for name in CONSUMERS] == unread
        await log.preload_nonce(1, b"nonce")
        assert log.find_nonce(b"nonce", int(time.time() * 1000)) == 1
        # No single order of the rows suits both of these consumers.
        set_cursors(sql, {"unread/1": 2, "attachments/1": 5, "unread/2": 5, "attachments/2": 2})
        unread = [await backlog(log, sql, name) for name in CONSUMERS]
    assert keyspace.move_to_disk(sql, 0) == there
    async with opened(tmp_path) as log:
        assert await view(log) == expected
        merged = [await backlog(log, sql, name) for name in CONSUMERS]
    assert all(before <= after for before, after in zip(unread, merged, strict=True))
    assert {entry[:2] for entry in merged[0] - unread[0]} == {(EntryKind.DELETE, 11)}


async def test_a_move_between_keyspaces_keeps_the_cursors_valid_for_both(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace
) -> None:
    shared, address = cassandra.shared_connection(), f"{cassandra.address()}x"
    await populate(tmp_path)
    keyspace.move_from_disk(sql)
    (tmp_path / "move.part/new").mkdir(parents=True)
    transfer = MessageTransfer(
        tmp_path,
        cassandra.address(),
        address,
        lambda *_: None,
        map_size_bytes=MAP_BYTES,
        reserve_bytes=0,
    )
    replication = "{{'class': 'SimpleStrategy', 'replication_factor': 1}}"
    shared.execute_ddl("CREATE KEYSPACE {}x WITH replication = " + replication)
    async with AsyncExitStack() as stack:
        stack.callback(shared.execute_ddl, "DROP KEYSPACE {}x")
        async with opened() as log:
            await asyncio.to_thread(transfer.sync, {})
            await churn(log, 1)
            await log.trim(3, partition=1)
            set_cursors(sql, {"unread/1": 4})
            expected = await view(log), await backlog(log, sql, "unread")
        transfer.complete(sql)
        for url in (cassandra.address(), address):
            log = await CassandraLog.open(parse_cassandra_url(url), time.time_ns(), [1, 2, 30])
            stack.push_async_callback(log.close)
            await log.load_heads(AGGREGATES)
            assert (await view(log), await backlog(log, sql, "unread")) == expected


async def test_a_copy_of_the_data_leaves_the_keyspace_to_the_newer_data(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace
) -> None:
    def transfer(data: Path, source: str | None, target: str | None) -> MessageTransfer:
        return MessageTransfer(
            data, source, target, lambda *_: None, map_size_bytes=MAP_BYTES, reserve_bytes=0
        )

    await populate(tmp_path)
    keyspace.move_from_disk(sql)
    staged = tmp_path / "snapshot/move.part/new"  # From the middle of a move to this keyspace.
    staged.mkdir(parents=True)
    shutil.copy(tmp_path / CASSANDRA_ID_FILE, staged)
    async with opened() as log:
        await stamp.KeyspaceStamp(log.session).write_stamp(Stamp(5, 5))
        with pytest.raises(StorageOpenError, match="confirm-data"):
            keyspace.move_to_disk(sql, 0)
        with pytest.raises(StorageOpenError, match="confirm-data"):
            transfer(tmp_path, cassandra.address(), None).complete(sql)
        with pytest.raises(StorageOpenError, match="another server"):
            transfer(tmp_path / "snapshot", None, cassandra.address()).sync({})
        await commit(log, LogEntry(EntryKind.CREATE, 10, 1, record(10, 1, "not fenced")))
        assert log.last_id(10) is not None
    set_cursors(sql, {"stamp/keyspace/5": 5})
    assert keyspace.move_to_disk(sql, 0).messages


async def test_a_copy_fences_only_a_server_whose_heartbeat_has_stopped(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fence_during_heartbeats(*, is_node: bool) -> None:
        await original.send()
        fencing = asyncio.create_task(asyncio.to_thread(keyspace.fence, is_node=is_node))
        while not fencing.done():
            await original.send()
            await asyncio.sleep(0.1)
        await fencing

    await populate(tmp_path)
    keyspace.move_from_disk(sql)
    async with opened() as log:
        original = log.create_heartbeat(tmp_path.parent, cluster=1)
        with pytest.raises(StorageOpenError, match="may be a copy"):
            await fence_during_heartbeats(is_node=False)
        await original.clear()  # The original restarts.
        with pytest.raises(StorageOpenError, match="may be a copy"):
            keyspace.move_to_disk(sql, 0)
        (tmp_path / heartbeat.REFUSED_FILE).unlink()
        await fence_during_heartbeats(is_node=True)
    names = "SELECT name FROM {}.server"
    assert "heartbeat" in repr(cassandra.shared_connection().all(names))
    monkeypatch.setattr(heartbeat, "WATCH_S", 0.1)
    keyspace.fence()
    assert "heartbeat" not in repr(cassandra.shared_connection().all(names))


async def test_an_unconfirmed_node_joins_only_its_own_cluster(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace
) -> None:
    def start(only_cluster: int) -> None:
        heartbeat.require_no_other_server(
            cassandra.shared_connection(), tmp_path, is_node=True, only_cluster=only_cluster
        )

    await populate(tmp_path)
    keyspace.move_from_disk(sql)
    async with opened() as log:
        node = log.create_heartbeat(tmp_path.parent, cluster=1)
        await node.send()
        for cluster in 0, 1:
            await asyncio.to_thread(start, cluster)
        refused = asyncio.create_task(asyncio.to_thread(start, 2))
        while not refused.done():
            await node.send()
            await asyncio.sleep(0.1)
        await node.clear()
        with pytest.raises(StorageOpenError, match="may be a copy"):
            await refused
        await asyncio.to_thread(start, 2)  # The other nodes have stopped.


async def test_a_stamp_replaces_one_from_a_clock_that_was_ahead(
    keyspace: StoredKeyspace, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with opened() as log:
        store = stamp.KeyspaceStamp(log.session)
        await store.write_stamp(Stamp(9, 9))
        monkeypatch.setattr(stamp, "time", SimpleNamespace(time_ns=lambda: 1000))
        stamp.clear_stamp(cassandra.shared_connection())
        assert await store.read_stamp() is None
        for value in 2, 1:
            await store.write_stamp(Stamp(value, value))
            assert await store.read_stamp() == Stamp(value, value)


def use_first_format(data: Path) -> None:
    """Turn the log of `data` into the replica of a keyspace in the first format."""
    connection = cassandra.shared_connection()
    first_keyspace.fill_keyspace(connection, data / "messages", "server", MAP_BYTES)
    (data / CASSANDRA_ID_FILE).write_text("server\n")


def append_changes(n: int, at: int, changes: schema.Changes) -> None:
    """Commit a transaction of the first format without applying it to `messages`."""
    query(schema.INSERT_CHANGES, 0, n, at, first_keyspace.encode_changes(changes), 0, at)


def stored(id: int, text: str) -> dict[tuple[int, bytes], bytes]:
    key = message_key.pack(10, id)
    return {(schema.MESSAGES, key): add_checksum(key, record(10, id, text))}


@pytest.mark.parametrize("replica", ["stale", "missing", "diverged", "ahead", "corrupt"])
@pytest.mark.low_thresholds(heavy=True)
async def test_the_first_format_is_migrated_from_any_replica(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace, replica: str
) -> None:
    await populate(tmp_path)
    model = tmp_path / "model"
    shutil.copytree(tmp_path / "messages", model / "messages")
    use_first_format(tmp_path)
    n, at = max(query("SELECT n, at FROM {}.changes WHERE part = 0"))
    edited, deleted = IDS[10:12]
    async with opened(model) as log:
        set_cursors(sql, {"unread": (last_row := log.last_row()) - 1})
        await commit(log, LogEntry(EntryKind.UPDATE, 10, edited, record(10, edited, "edited")))
        await commit(log, LogEntry(EntryKind.DELETE, 10, deleted))
        expected, unread = await view(log), await backlog(log, sql, "unread")
        rows = await log.journal(last_row, 2)
    changes = {
        **stored(edited, "edited"),
        (schema.MESSAGES, message_key.pack(10, deleted)): None,
        **{
            (schema.JOURNAL, r.n.to_bytes(8)): b"\1" + msgspec.msgpack.encode(r.entries)
            for r in rows
        },
    }

    if replica in ("diverged", "ahead"):
        append_changes(n + 1, at + 1, changes if replica == "ahead" else stored(1, "unconfirmed"))
        keyspace.fence()
    at = begin_epoch(cassandra.shared_connection()) << EPOCH_BITS
    if replica == "ahead":  # Cassandra loses the transaction in a power failure.
        query("DELETE FROM {}.changes USING TIMESTAMP ? WHERE part = 0 AND n = ?", at, n + 1)
        schema.write_changes(cassandra.shared_connection(), [(stored(edited, "first"), at)])
    else:
        query(schema.DELETE_MESSAGE, at, 10, 0, 1)  # Only a replica can have an unconfirmed row.
        append_changes(n + 1, at, changes)
    begin_epoch(cassandra.shared_connection(), n + 2)
    append_changes(n + 2, at + 1, stored(2, "from a fenced leader"))
    if replica == "missing":
        shutil.rmtree(tmp_path / "messages")
    if replica == "corrupt":
        with open_replica(tmp_path / "messages", MAP_BYTES) as env:
            table = env.open_db(b"messages")
            with env.begin(write=True) as txn:
                txn.put(message_key.pack(10, IDS[20]), b"\2flipped bits", db=table)
    (tmp_path / "search.db").touch()

    for step in count(8, size(7, 1)) if replica == "stale" else [0]:
        if not crashes(lambda: keyspace.upgrade(sql), step):
            break
        if step % 3 == 0:  # A node without a replica continues.
            for name in ("messages", "messages.ledger"):
                shutil.rmtree(tmp_path / name, ignore_errors=True)

    assert not keyspace.needs_upgrade()
    assert not {"messages", "messages.ledger", "search.db"} & {*os.listdir(tmp_path)}
    assert {item for (item,) in query("SELECT item FROM {}.messages")} <= {b"", None}
    assert (10, deleted) not in query("SELECT channel_id, id FROM {}.messages")
    tables = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?"
    assert ("changes",) not in query(tables, cassandra.shared_connection().location.keyspace)
    async with opened() as log, opened(model) as reference:
        assert await view(log) == expected
        assert await backlog(log, sql, "unread") == unread
        # New writes must outrank the timestamps of the old ones.
        await asyncio.gather(churn(log, 1), churn(reference, 1))
        expected = await view(reference)
    async with opened() as log:
        assert await view(log) == expected


async def test_a_migration_that_would_lose_something_keeps_the_first_format(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace, monkeypatch: pytest.MonkeyPatch
) -> None:
    await populate(tmp_path)
    use_first_format(tmp_path)
    write_all = load.write_all
    for lost in (Write.MARK, Write.BLOCK, Write.PINS):

        def lossy(connection: Any, mutations: Any, lost: Write = lost) -> None:
            write_all(connection, (item for item in mutations if item[0] is not lost))

        monkeypatch.setattr(load, "write_all", lossy)
        with pytest.raises(MismatchError):
            keyspace.upgrade(sql)
    append_changes(99, begin_epoch(cassandra.shared_connection()) << EPOCH_BITS, {})
    with pytest.raises(StorageOpenError, match="is missing from"):
        keyspace.upgrade(sql)
    assert keyspace.has_first_format()
    assert (tmp_path / "messages/data.mdb").exists()


async def test_a_backup_has_one_moment_although_two_leaders_write(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace, monkeypatch: pytest.MonkeyPatch
) -> None:
    await populate(tmp_path)
    keyspace.move_from_disk(sql)
    monkeypatch.setattr(writer, "CHECKPOINT_INTERVAL_S", 0)
    loop, target, seeds = asyncio.get_running_loop(), tmp_path / "backup", [1, 2, 3]
    file = Attachment(id=1, filename="a", size=1, content_type="text/plain", blob=bytes(32))
    late_edit = record(10, 1, "edited", attachments=(file,))

    def after(module: Any, name: str, work: Callable[[], Any]) -> None:
        original = getattr(module, name)

        def hooked(*args: Any) -> Any:
            result = original(*args)
            asyncio.run_coroutine_threadsafe(work(), loop).result()
            return result

        monkeypatch.setattr(module, name, hooked)

    async def during_scan() -> None:
        if seeds:
            seed = seeds.pop()
            await asyncio.gather(churn(first, seed, [10]), churn(second, seed, [20, 30]))

    async def before_pause() -> None:
        if first.last_id(11):
            seeds.clear()
            sql.execute("DELETE FROM channels WHERE id = 11")
            await first.purge(11)
            set_cursors(sql, {f"unread/{n}": second.last_row(partition=n) for n in (2, 30)})
            set_cursors(sql, {"unread/1": first.last_row(partition=1)})
            await commit(
                first, *(LogEntry(EntryKind.CREATE, 10, n, record(10, n, "")) for n in (1, 2))
            )

    async def after_pause() -> None:
        await commit(
            first,
            LogEntry(EntryKind.UPDATE, 10, 1, late_edit),
            LogEntry(EntryKind.DELETE, 10, 2),
            LogEntry(EntryKind.CREATE, 10, 3, record(10, 3, "too late")),
        )

    after(export, "read_messages", during_scan)
    after(export.KeyspaceExport, "catch_up", before_pause)
    after(backup, "wait_until_settled", after_pause)
    metadata = await SqlMetadataStore.open(tmp_path / "metadata.db")
    async with opened(None, 1) as first, opened(None, 2, 30) as second:
        with closing(backup.KeyspaceSnapshot(metadata, first.location, MAP_BYTES)) as snapshot:
            await asyncio.to_thread(snapshot.copy, FileCopier(tmp_path), target)
        await commit(first, LogEntry(EntryKind.DELETE, 10, 3))
    await metadata.close()

    assert snapshot.recent_blobs == {file.blob}
    async with opened(target) as copy, opened() as log:
        assert await view(copy) == await view(log)
        with open_writable(target / "metadata.db") as copied:
            unread = await backlog(copy, copied, "unread")
    assert sorted((kind, id) for kind, channel, id in unread.elements() if channel != 11) == [
        (EntryKind.CREATE, 1),
        (EntryKind.CREATE, 2),
        (EntryKind.UPDATE, 1),
        (EntryKind.DELETE, 2),
    ]


async def test_a_load_indexes_reply_targets(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace
) -> None:
    await populate(tmp_path)
    keyspace.move_from_disk(sql)
    async with opened() as log:
        await log.page(10, 10)
        assert decode_record(log.get(10, IDS[5])).id == IDS[5]  # It raises unless it is cached.


async def test_lost_rows_are_reported_by_a_check_and_stay_visible_in_an_export(
    tmp_path: Path, sql: SqlConnection, keyspace: StoredKeyspace
) -> None:
    async with opened(tmp_path) as log:
        for id in (1, 2):
            await commit(log, LogEntry(EntryKind.CREATE, 10, id, record(10, id, "text")))
        await commit(log, LogEntry(EntryKind.MARK, 10, 2, name=b"rb", user_id=ANN))
        await commit(log, LogEntry(EntryKind.CREATE, 11, 3, record(11, 3, "text")))
    keyspace.move_from_disk(sql)
    at = begin_epoch(cassandra.shared_connection()) << EPOCH_BITS
    for table, key in {
        "messages": "channel_id = 10 AND bucket = 0 AND id = 1",
        "marks": "channel_id = 10 AND id = 2",
        "journal": "part = 1 AND segment = 0 AND n = 2",
        "locations": "slot = 0 AND id = 2",
        "authored": f"user_id = {ANN} AND is_mark = false AND shard = 10 AND bucket = 0",
        "authors": f"user_id = {ANN} AND is_mark = false AND shard = 11 AND bucket = 0",
    }.items():
        query(f"DELETE FROM {{}}.{table} USING TIMESTAMP ? WHERE {key}", at)
    async with opened() as log:
        assert await log.check() == [
            "Journal row 2 of partition 1 cannot be read.",
            "Message 1 of channel 10 is lost, but its channel lists it.",
            "Message 2 of channel 10 has 0 marks b'rb', but its tally says 1.",
            "Message 2 of channel 10 is missing from its author's index.",
            "Message 2 of channel 10 is missing from the index of message IDs.",
            "Message 3 of channel 11 is missing from its author's index.",
        ]
    there = keyspace.move_to_disk(sql, 0)
    async with opened(tmp_path) as log:
        assert (len(await log.check()), log.damaged()) == (1, [(10, 1)])
    assert keyspace.move_from_disk(sql) == there
