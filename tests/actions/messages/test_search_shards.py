"""A partition's search index moves with it, without its deleted text."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import search
from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S, collect_blobs
from hearth.actions.messages.indexing import documents, lifecycle, snapshots, steps
from hearth.actions.messages.indexing.lifecycle import maintain_shards
from hearth.actions.messages.search import clear_search_index
from hearth.core.cluster.partitions import partition_of
from hearth.core.ids import MAX_ID
from hearth.core.messages.log import CONSUMERS
from hearth.core.messages.search.index import IndexedAggregate, IndexProgress, SearchDocument
from hearth.core.ports.errors import StorageUnavailableError
from hearth.runtime.cursors import save_cursors
from hearth.runtime.maintenance import MIN_JOURNAL_AGE_S, check_stores, trim_journal
from hearth.runtime.runtime import Runtime
from hearth.server.storage.compaction import finish_pending
from hearth.store.search import download, shards
from hearth.store.search.fts import FtsIndex
from tests.support.actions.app import ANN, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.messages import say

PARTITION = partition_of(GUILD)


@pytest.fixture
async def app(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[AppHarness]:
    """A cluster in which the guild's index has a snapshot."""
    monkeypatch.setattr(lifecycle, "MIN_SNAPSHOT_DOCUMENTS", 3)
    monkeypatch.setattr(shards, "PART_BYTES", 20_000)
    for module in snapshots, download:
        monkeypatch.setattr(module, "FRAME_BYTES", 5_000)
    monkeypatch.setattr(search, "OPEN_TIMEOUT_S", 60)
    cluster = await AppHarness.build(2)
    for _ in range(5):
        await say(cluster, ANN, "old")
    await say(cluster, ANN, "zyzzyva", HIDDEN)
    assert len(await found(cluster, "old")) == 5
    await maintain_shards(cluster.leader)
    assert len(snapshot(cluster).blobs) > 1
    yield cluster
    await cluster.close()


@pytest.fixture
def tokenized(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    texts, build = [], documents.build_document

    def record(message, *arguments, **options):
        texts.append(message.content)
        return build(message, *arguments, **options)

    monkeypatch.setattr(documents, "build_document", record)
    return texts


async def found(app: AppHarness, word: str) -> list[int]:
    app.clock.seconds += 10
    reply = await app.call("guild_search", ANN, query={"content": word}, guild_id=GUILD)
    assert reply["total_results"] == len(reply["messages"])
    return [int(message["id"]) for (message,) in reply["messages"]]


def snapshot(app: AppHarness):
    return app.cluster.data.snapshots[PARTITION]


def on_disk(leader: Runtime) -> bytes:
    return b"".join(path.read_bytes() for path in leader.search.files._path.glob("*"))


async def test_each_leader_indexes_only_what_is_new(app: AppHarness, tokenized: list[str]):
    first, (deleted, edited, *kept) = app.leader, await found(app, "old")
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=deleted)
    await app.move(GUILD, app.coordinator)
    await app.call("update_message", ANN, {"content": "new"}, channel_id=TEXT, message_id=edited)
    late = await say(app, ANN, "new")
    for consumer in CONSUMERS:
        row = app.leader.log.last_row(partition=PARTITION)
        await save_cursors(app.leader, consumer, {PARTITION: row})
    await trim_journal(app.leader)
    app.clock.seconds += MIN_JOURNAL_AGE_S + 2 * BLOB_GRACE_S
    assert await trim_journal(app.leader) == 5
    assert await app.run_job(collect_blobs) == 0
    for successor in first, app.leaders[1], first:
        assert (await found(app, "old"), await found(app, "new")) == (kept, [late, edited])
        assert tokenized == ["new", "new"]
        assert await check_stores(app.leader) == []
        tokenized.clear()
        await app.move(GUILD, successor)


@pytest.mark.parametrize("trigger", ["compaction", "time", "full bucket"])
@pytest.mark.parametrize("removal", ["delete", "edit", "purge"])
async def test_no_copy_keeps_removed_text(app: AppHarness, removal: str, trigger: str):
    first, blobs, old = app.leader, app.leader.blobs, snapshot(app)
    (id,) = await found(app, "zyzzyva")
    assert b"zyzzyva" in on_disk(first)
    assert b"zyzzyva" not in b"".join(blobs._values.values())
    await app.move(GUILD, app.coordinator)  # Nobody searches there.
    if removal == "purge":
        await first.metadata.commit([], [(await first.metadata.guild(GUILD)).channels[HIDDEN]])
    elif removal == "edit":
        await app.call("update_message", ANN, {"content": "x"}, channel_id=HIDDEN, message_id=id)
    else:
        await app.call("delete_message", ANN, channel_id=HIDDEN, message_id=id)
    blobs.full = trigger == "full bucket"
    if trigger == "time":
        await app.run_job(maintain_shards)
        app.clock.seconds += lifecycle.MAX_SNAPSHOT_AGE_MS / 1000
    await app.run_job(maintain_shards if trigger == "time" else finish_pending)
    assert not on_disk(first)
    assert blobs._values.keys().isdisjoint(old.blobs)
    assert (snapshot(app) is None) == blobs.full
    await app.move(GUILD, first)
    assert len(await found(app, "old")) == 5
    assert b"zyzzyva" not in on_disk(first)


@pytest.mark.parametrize("fault", ["lost", "damaged", "outage", "restored", "trimmed", "rebuild"])
async def test_without_a_usable_snapshot_the_log_is_indexed(
    app: AppHarness, tokenized: list[str], fault: str
):
    def fail(hash: bytes):
        raise StorageUnavailableError("The bucket is down.", "files away", 1.0)

    blobs, journal = app.leader.blobs, app.cluster.data.journals[PARTITION]
    await app.move(GUILD, app.coordinator)
    if fault == "lost":
        await blobs.delete(snapshot(app).blobs[-1], float("inf"))
    elif fault == "damaged":
        blobs._values[snapshot(app).blobs[-1]] += b"x"
    elif fault == "outage":
        blobs.read = fail
    elif fault == "restored":
        journal[-1] = replace(journal[-1], entries=journal[0].entries)
    elif fault == "trimmed":
        await say(app, ANN, "new")
        await app.leader.log.trim(MAX_ID, partition=PARTITION)
    else:
        await clear_search_index(app.leader)
    assert len(await found(app, "old")) == tokenized.count("old") == 5
    await maintain_shards(app.leader)
    assert blobs._values.keys() == {*snapshot(app).blobs}


async def test_a_snapshot_that_does_not_fit_is_dropped_unread(app: AppHarness):
    await app.move(GUILD, app.coordinator)
    app.leader.search.files._reserve_bytes = 1 << 60
    app.leader.blobs.read = lambda hash: pytest.fail("the download would fill the disk")
    for _ in range(2):
        await maintain_shards(app.leader)
        app.clock.seconds += lifecycle.MOVE_GRACE_S
    assert (snapshot(app), app.leader.blobs._values) == (None, {})


async def test_a_file_that_is_damaged_while_closed_is_rebuilt(app: AppHarness):
    index = app.leader.search.index_of(PARTITION)
    await index.suspend()
    index._path.write_bytes(b"no database" * 1000)
    assert len(await found(app, "old")) == 5


async def test_a_backlog_does_not_stop_searches(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("hearth.actions.messages.consumers.journal.MAX_BATCH_ROWS", 1)
    for _ in range(search.INLINE_STEPS + 1):
        await say(app, ANN, "new")
    assert len(await found(app, "new")) == search.INLINE_STEPS


async def test_a_failed_eviction_is_finished(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(steps, "PAGE_SIZE", 4)
    index = app.leader.search.index_of(PARTITION)
    evict, app.leader.settings.search_bytes = index.evict, 0
    app.clock.seconds += lifecycle.MIN_IDLE_MS / 1000

    async def evict_and_fail(*arguments):
        await evict(*arguments)
        raise OSError("interrupted")

    index.evict = evict_and_fail
    with pytest.raises(OSError, match="interrupted"):
        await maintain_shards(app.leader)
    index.evict = evict
    assert len(await found(app, "old")) == 5
    app.clock.seconds += lifecycle.MIN_IDLE_MS / 1000
    for _ in range(2):
        await maintain_shards(app.leader)
    assert (snapshot(app), on_disk(app.leader), app.leader.blobs._values) == (None, b"", {})


@pytest.mark.low_thresholds
async def test_a_single_file_is_split_and_few_stay_open(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(shards, "MAX_OPEN_FILES", 1)
    monkeypatch.setattr(shards, "SPLIT_PAGE_SIZE", 2)
    legacy = await FtsIndex.open(tmp_path / "search.db")
    entries = [IndexedAggregate(id, IndexProgress(10 + id, built=True)) for id in (1, 2, 3)]
    stored = [SearchDocument(id, 7, f"g{id % 3 + 1}", "word") for id in range(9)]
    await legacy.put(stored, (), IndexProgress(), entries)
    directory = shards.ShardDirectory(tmp_path / "search", legacy)
    await directory.upgrade()
    for entry in entries:
        index = directory.get(partition_of(entry.id))
        assert await index.documents(entry.id, -1, 9) == stored[entry.id - 1 :: 3]
        assert await index.aggregates() == [entry]
        assert (await index.progress()).cursor == entry.progress.cursor
    assert (await legacy.count(), sum(bool(i._database) for i in directory._indexes.values())) == (
        0,
        1,
    )
    await directory.close()
    await legacy.close()
