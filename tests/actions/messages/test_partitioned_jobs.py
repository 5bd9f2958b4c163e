"""Consumers, search and timers while partitions move between leaders."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
from msgspec.structs import replace

from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.messages import scheduled
from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.messages.files.garbage_collection import collect_blobs, collect_files
from hearth.actions.messages.indexing import lifecycle, steps
from hearth.actions.operator.account_deletion import UserDeleteForm
from hearth.actions.operator.export_contents import write_export
from hearth.actions.operator.purge import purge_users
from hearth.core.cluster.partitions import PARTITIONS, PartitionFilter, partition_of
from hearth.core.errors import INDEX_NOT_READY, MISSING_ACCESS, SHUTTING_DOWN, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.operations import OPERATIONS, SYSTEM, Principal
from hearth.core.serialization import timestamp
from hearth.runtime import jobs, maintenance, outbox
from hearth.runtime.cursors import lagging_cursors, save_cursors
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from hearth.server import scheduler
from hearth.server.jobs import LOG_JOBS
from hearth.server.scheduler import Job, JobScope, start_job
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.imported_guild import EVE, ImportedGuild
from tests.support.actions.messages import say
from tests.support.actions.push import dm
from tests.support.harness import wait_until
from tests.support.memory_log import MemoryLog

PARTITION = partition_of(GUILD)


@pytest.fixture
async def app() -> AsyncIterator[AppHarness]:
    cluster = await AppHarness.build(2)
    yield cluster
    await cluster.close()


async def found(app: AppHarness, word: str, channel_id: int = TEXT) -> list[int]:
    app.clock.seconds += 10
    reply = await app.call("channel_search", ANN, query={"content": word}, channel_id=channel_id)
    assert reply["total_results"] == len(reply["messages"])
    return [int(message["id"]) for (message,) in reply["messages"]]


async def indexed(leader: Runtime) -> int:
    await search.catch_up(leader)
    await lifecycle.maintain_shards(leader, erase=True)
    return await leader.search.count()


async def dm_at(app: AppHarness, leader: Runtime) -> int:
    channel_id = await dm(app, ANN, BOB)
    if not leader.leads(channel_id):
        await app.move(channel_id, leader)
    return channel_id


# Preloading


async def test_a_member_who_is_kicked_while_a_message_loads_cannot_delete_it(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    message_id, preload = await say(app, ANN, "keep"), app.leader.log.preload

    async def slow_preload(*arguments: Any) -> None:
        monkeypatch.undo()
        await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=CAT)
        await preload(*arguments)

    monkeypatch.setattr(app.leader.log, "preload", slow_preload)
    with pytest.raises(ApiError) as caught:
        await app.call("delete_message", CAT, channel_id=TEXT, message_id=message_id)
    assert caught.value.error is MISSING_ACCESS
    assert app.log.get(TEXT, message_id)


# Consumers


async def test_each_message_is_counted_once_across_handovers(app: AppHarness) -> None:
    thread = await app.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT)
    thread_id = int(thread["id"])
    for leader in [*app.leaders] * 2:
        await say(app, ANN, "counted here", thread_id)
        await app.run_job(unread.step)
        await say(app, ANN, "left to the next leader", thread_id)
        await app.move(GUILD, leader)
    await app.run_job(unread.step)
    (count,) = await app.leader.metadata.thread_counts([thread_id])
    assert count.messages == 12


async def test_one_batch_covers_all_partitions_and_idle_ones_cost_no_query(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    for channel_id in (TEXT, await dm_at(app, app.leader)):
        await say(app, ANN, "hello", channel_id)
    assert len(await lagging_cursors(app.leader, unread.NAME)) == 2
    assert await unread.step(app.leader) >= 2
    for leader in app.leaders:
        monkeypatch.setattr(leader, "metadata", None)
        assert await unread.step(leader) == 0
        monkeypatch.undo()


async def test_only_old_consumed_rows_are_trimmed(app: AppHarness) -> None:
    for _ in range(5):
        await say(app, ANN, "hello")
    for row, consumer in enumerate(maintenance.CONSUMERS, 3):
        await save_cursors(app.leader, consumer, {PARTITION: min(row, 5)})
    for _ in range(2):
        assert await app.run_job(maintenance.trim_journal) == 0
    await save_cursors(app.leader, maintenance.CONSUMERS[0], {PARTITION: 5})
    for remaining in ([3, 4, 5], [4, 5], [4, 5]):
        app.clock.seconds += 3600
        await app.run_job(maintenance.trim_journal)
        rows = await app.leader.log.journal(0, 10, partition=PARTITION)
        assert [row.n for row in rows] == remaining


async def test_files_are_kept_until_their_partition_has_counted_them(app: AppHarness) -> None:
    upload = await uploaded_file(app, data=b"notes")
    await app.call("create_message", ANN, {}, uploads=[upload], channel_id=TEXT)
    app.clock.seconds += 2 * 86_400
    assert await app.run_job(collect_files) == 0
    # A scheduled message's files have no row between its delivery and the consumer's next batch.
    (row,) = await app.leader.metadata.unclaimed_files(MAX_ID, 10)
    await app.leader.write([], [row])
    assert await app.run_job(collect_blobs) == 0
    await app.run_job(attachments.step)
    assert await app.run_job(collect_blobs) == 0
    assert await app.leader.blobs.size(row.blob) == len(b"notes")


async def test_a_file_that_is_attached_during_a_collection_survives(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    upload = await uploaded_file(app, data=b"notes")
    leader, steps = app.leader, list[asyncio.Task[int]]()
    unclaimed_files = leader.metadata.unclaimed_files

    async def post_and_list(*_: Any) -> list[StoredFile]:
        monkeypatch.undo()
        await app.call("create_message", ANN, {}, uploads=[upload], channel_id=TEXT)
        rows = await unclaimed_files(MAX_ID, 10)  # A scheduled message's files are old already.
        steps.append(asyncio.create_task(attachments.step(leader)))
        if not leader.messages.consumer_locks[attachments.NAME].locked():
            await steps[0]
        return rows

    monkeypatch.setattr(leader.metadata, "unclaimed_files", post_and_list)
    await collect_files(leader)
    await steps[0]
    assert await leader.metadata.user_file_bytes(ANN) == len(b"notes")


# Exports and purges


async def test_exports_and_purges_read_only_the_users_records(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    ids = [await say(app, author, "hello") for author in (CAT, *[ANN] * 10, CAT)]
    fetch, read = MemoryLog.fetch, list[int]()

    async def counting_fetch(log: MemoryLog, places: list[tuple[int, int]]) -> list[bytes]:
        read.extend(id for _, id in places)
        return await fetch(log, places)

    monkeypatch.setattr(MemoryLog, "fetch", counting_fetch)
    monkeypatch.delattr(MemoryLog, "page")
    await write_export(app.leader_of(CAT), CAT, tmp_path / "export.zip")
    with ZipFile(tmp_path / "export.zip") as archive:
        assert archive.read("messages.jsonl").count(b"hello") == len(read) == 2
    await purge_users(app.coordinator, [CAT])
    assert read == [ids[0], ids[-1]] * 3  # The channel's leader checks the authors again.
    assert [id for id in ids if app.log.get(TEXT, id)] == ids[1:-1]


async def test_a_purge_continues_after_an_outage(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    message_id, failures = await say(app, CAT, "hello"), [ApiError(SHUTTING_DOWN)] * 2
    fetch = app.leader.log.fetch
    (job,) = (job for job in LOG_JOBS if job.name == "outbox")

    async def failing_fetch(places: list[tuple[int, int]]) -> list[bytes]:
        if failures:
            raise failures.pop()
        return await fetch(places)

    monkeypatch.setattr(outbox, "RETRY_DELAY_S", 0.0)
    monkeypatch.setattr(app.leader.log, "fetch", failing_fetch)
    start_job(app.coordinator, replace(job, interval_s=None))
    form = UserDeleteForm(user=str(CAT), purge=True)
    with pytest.raises(ApiError):
        await dispatch_operation(
            app.entry, OPERATIONS["delete_user"], Principal(kind="operator"), {}, form
        )
    await wait_until(lambda: app.log.get(TEXT, message_id) is None)
    assert not failures


async def test_a_claimed_author_is_erased_without_reading_the_guild(app: AppHarness) -> None:
    imported = await ImportedGuild.open(app)
    await imported.write(EVE)
    await imported.steer("assign", BOB)
    await say(app, BOB, "not imported", imported.channel_id)
    assert await imported.writers() == ["bob", "bob"]
    await dispatch_operation(
        app.entry, OPERATIONS["withdraw_claimed"], SYSTEM, {"user_id": BOB, "purge": 1}
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.delattr(MemoryLog, "page")
        await app.run_job(sweep_all)
    assert [message["content"] for message in await imported.read()] == ["not imported"]


async def test_a_failed_ban_sweep_is_retried(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    message_id, failures = await say(app, CAT, "spam"), [ApiError(SHUTTING_DOWN)] * 2
    page = app.leader.log.page

    async def failing_page(*arguments: Any, **options: Any) -> list[bytes]:
        if failures:
            raise failures.pop()
        return await page(*arguments, **options)

    monkeypatch.setattr(outbox, "RETRY_DELAY_S", 0.0)
    monkeypatch.setattr(app.leader.log, "page", failing_page)
    (job,) = (job for job in LOG_JOBS if job.name == "outbox")
    start_job(app.leader, replace(job, interval_s=None))
    body = {"delete_message_seconds": 3600}
    await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=CAT)
    await wait_until(lambda: app.log.get(TEXT, message_id) is None)
    assert not failures


# Search


async def test_a_shard_follows_its_journal_but_omits_other_aggregates(app: AppHarness) -> None:
    assert await search.prepare_search(app.leader, GUILD + PARTITIONS)
    await say(app, ANN, "word")
    assert await indexed(app.leader) == 0
    progress = await app.leader.search.index_of(PARTITION).progress()
    assert progress.cursor == app.leader.log.last_row(partition=PARTITION) > 0


async def test_only_searched_aggregates_are_indexed(app: AppHarness) -> None:
    await say(app, ANN, "word", await dm_at(app, app.leader))
    first = await say(app, ANN, "word")
    assert await app.run_job(indexed) == 0
    assert await found(app, "word") == [first]
    second = await say(app, ANN, "word")
    assert await found(app, "word") == [second, first]
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=first)
    assert await app.run_job(indexed) == 1
    operator = Principal(kind="operator")
    result = await dispatch_operation(app.entry, OPERATIONS["rebuild_search"], operator, {})
    assert (result.value.documents, await app.run_job(indexed)) == (1, 0)
    assert await found(app, "word") == [second]


async def test_a_large_guild_is_indexed_in_the_background(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(steps, "PAGE_SIZE", 2)
    ids = [await say(app, ANN, "word") for _ in range(9)]
    app.take_events()
    await app.expect_error(INDEX_NOT_READY, "guild_search", ANN, guild_id=GUILD)
    for message_id in (ids.pop(0), ids.pop()):
        await app.call("delete_message", ANN, channel_id=TEXT, message_id=message_id)
    ids.append(await say(app, ANN, "word"))
    app.leader.search.shard(PARTITION).progress = None  # As after a restart.
    assert await indexed(app.leader) == len(ids)
    assert await found(app, "word") == ids[::-1]


@pytest.mark.parametrize("meanwhile", ["evicted", "kept", "trimmed"])
async def test_deleted_text_does_not_return_with_its_partition(
    app: AppHarness, meanwhile: str
) -> None:
    former = app.leader
    deleted, edited, kept = [await say(app, ANN, "secret") for _ in range(3)]
    assert len(await found(app, "secret")) == 3
    await app.move(GUILD, app.coordinator)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=deleted)
    await app.call("update_message", ANN, {"content": "other"}, channel_id=TEXT, message_id=edited)
    if meanwhile == "evicted":
        assert await indexed(former) == 0
    elif meanwhile == "trimmed":
        await app.leader.log.trim(MAX_ID, partition=PARTITION)
    await app.move(GUILD, former)
    assert (await found(app, "secret"), await found(app, "other")) == ([kept], [edited])
    assert await indexed(former) == 2


async def test_the_least_recently_searched_aggregate_is_evicted(app: AppHarness) -> None:
    channel_id = await dm_at(app, app.leader)
    private = await say(app, ANN, "word", channel_id)
    assert await found(app, "word", channel_id) == [private]
    app.clock.seconds += 3600
    public = [await say(app, ANN, "word") for _ in range(2)]
    assert await found(app, "word") == public[::-1]
    assert await indexed(app.leader) == 3
    app.leader.settings.search_bytes = 0
    assert await indexed(app.leader) == 2
    assert await found(app, "word", channel_id) == [private]


# Timers


async def schedule(app: AppHarness) -> None:
    body = {
        "channel_id": str(TEXT),
        "content": "later",
        "scheduled_at": timestamp(app.leader.wall_ms()),
    }
    await app.call("schedule_message", ANN, body)


async def test_a_scheduled_message_is_sent_once_if_its_confirmation_is_lost(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await schedule(app)
    write = scheduled.write_message

    async def write_and_fail(*arguments: Any, **options: Any) -> None:
        monkeypatch.undo()
        monkeypatch.setattr(scheduled, "BATCH_SIZE", 1)
        await say(app, CAT, "a whole page in between")
        await write(*arguments, **options)
        raise ApiError(SHUTTING_DOWN)

    monkeypatch.setattr(scheduled, "write_message", write_and_fail)
    await asyncio.gather(*map(scheduled.send_due_messages, app.leaders))
    await app.move(ANN, app.coordinator)
    app.clock.seconds += 3600  # Its nonce has expired.
    await asyncio.gather(*map(scheduled.send_due_messages, app.leaders))
    assert len(await app.log.page(TEXT, 10)) == 2
    assert await app.leader.metadata.scheduled_messages(ANN) == []


async def test_a_former_leaders_late_attempt_posts_nothing(app: AppHarness) -> None:
    await schedule(app)
    claim = await dispatch_operation(
        app.entry, OPERATIONS["claim_scheduled"], SYSTEM, {"user_id": ANN}
    )
    await app.move(ANN, app.coordinator)
    await app.run_job(scheduled.send_due_messages)
    author, params = Principal(kind="user", user_id=ANN), {"channel_id": TEXT}
    await dispatch_operation(
        app.entry, OPERATIONS["post_scheduled"], author, params, claim.value[0]
    )
    assert len(await app.log.page(TEXT, 10)) == 1


async def test_jobs_run_where_their_scope_says(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scheduler, "MIN_RETRY_DELAY_S", 0.0)
    coordinators: list[Runtime] = []
    recovered: list[tuple[Runtime, PartitionFilter]] = []
    failures: list[Exception] = []

    async def coordinate(runtime: Runtime) -> None:
        coordinators.append(runtime)

    async def recover(runtime: Runtime, partitions: PartitionFilter) -> None:
        if failures:
            raise failures.pop()
        recovered.append((runtime, partitions))

    for leader in app.leaders:
        start_job(leader, Job("global", JobScope.COORDINATOR, coordinate))
        start_job(leader, Job("local", JobScope.PARTITIONS, recover=recover))
    await wait_until(lambda: len(recovered) == 3)
    assert recovered == [(leader, {*leader.partitions.epochs}) for leader in app.leaders]
    failures.append(ApiError(SHUTTING_DOWN))
    await app.move(GUILD, app.coordinator)
    await wait_until(lambda: len(recovered) == 4)
    assert (recovered[3], coordinators) == ((app.coordinator, {PARTITION}), [app.coordinator])


async def test_a_handover_ends_only_the_steps_of_its_partition(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(jobs, "RELEASE_TIMEOUT_S", 0.0)
    former, never = app.leader_of(ANN), asyncio.Event()
    leaving, staying = (former.jobs.start(id, never.wait(), name="export") for id in (ANN, CAT))
    await asyncio.sleep(0)
    await app.move(ANN, app.coordinator)
    assert (leaving.done(), staying.done()) == (True, False)
    await former.jobs.run(ANN, never.wait())  # Returns without starting it.
