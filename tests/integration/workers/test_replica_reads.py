"""Workers answer reads from their replicas, and give the same answers as the leader."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.errors import MISSING_ACCESS, ApiError
from hearth.core.fingerprints import STORED_TABLES
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import Recipient
from hearth.core.operations import OPERATIONS
from hearth.core.threads.models import ThreadCount
from hearth.runtime import replica_demand
from hearth.runtime.runtime import IDLE_TTL_S
from hearth.store.messages.log import LmdbLog
from hearth.store.messages.reader import ReadOnlyLog
from hearth.store.messages.tables import message_key
from tests.support.harness import wait_until
from tests.support.integration.followers import (
    Follower,
    InProcessMachine,
    in_process_machine,
    next_event,
)
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT, GatewayEnv
from tests.support.integration.replica_reads import data, ran_in_owner, read
from tests.support.services import postgres


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessMachine]:
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


@pytest.fixture
async def worker(group: InProcessMachine) -> Follower:
    created = await group.follower()
    await created.runtime.load_aggregate(GUILD_ID)
    return created


def test_only_reads_run_anywhere() -> None:
    kinds = {
        (operation.method, operation.commits)
        for operation in OPERATIONS.values()
        if operation.anywhere
    }
    assert kinds == {("GET", False)}


async def test_a_read_waits_for_changes_that_are_on_their_way(
    group: InProcessMachine, worker: Follower
) -> None:
    transport = worker.line._connection._transport
    assert transport is not None
    transport.pause_reading()
    await group.gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    reading = asyncio.ensure_future(read(worker.runtime, "list_guild_roles", guild_id=GUILD_ID))
    await wait_until(lambda: reading.done() or bool(worker.line._connection._pending))
    transport.resume_reading()
    with pytest.raises(ApiError) as caught:
        await reading
    assert caught.value.error is MISSING_ACCESS
    assert caught.value.rate_limit is not None


async def test_all_workers_share_one_limit(group: InProcessMachine, worker: Follower) -> None:
    other = await group.follower(2)
    limits = [(await read(item.runtime)).limit for item in (worker, other, worker)]
    assert [limit.limit - limit.remaining for limit in limits if limit] == [1, 2, 3]


async def test_reads_of_members_bring_a_replica(group: InProcessMachine) -> None:
    runtime = (await group.follower()).runtime
    for _ in range(2 * replica_demand.REPLICATE_AFTER_READS):
        with pytest.raises(ApiError):
            await read(runtime, who=999)
    for _ in range(replica_demand.REPLICATE_AFTER_READS - 1):
        await read(runtime)
    runtime.evict_idle(lambda key: False)  # Rare reads do not add up.
    for _ in range(replica_demand.REPLICATE_AFTER_READS):
        assert GUILD_ID not in runtime.aggregates
        assert ran_in_owner(await read(runtime))
    await wait_until(lambda: GUILD_ID in runtime.aggregates)
    assert not ran_in_owner(await read(runtime))


async def test_a_leader_of_another_version_runs_reads_itself(group: InProcessMachine) -> None:
    await group.replace_leader(migrations=2)
    worker = await group.follower(migrations=1)
    await worker.runtime.load_aggregate(GUILD_ID)
    assert ran_in_owner(await read(worker.runtime))


def test_each_part_of_a_snapshot_is_compared_with_a_new_leader() -> None:
    in_memory = {"presences", "voice_states", "voice_channels", "stages", "calls", "joined", "n"}
    in_other_ways = {"guild", "users", "threads", "archived", "summary", "is_partial", "counts"}
    in_other_ways |= {"guests"}  # They are among the members.
    assert set(Snapshot.__struct_fields__) == {*STORED_TABLES, *in_memory, *in_other_ways}


async def test_a_replica_does_not_outlast_a_change_that_it_missed(
    group: InProcessMachine, worker: Follower
) -> None:
    await worker.cut()
    rule = {"name": "r", "event_type": 1, "trigger_type": 1, "actions": [{"type": 1}]}
    rule["trigger_metadata"] = {"keyword_filter": ["x"]}
    await group.gateway_env.call("create_auto_moderation_rule", ANN, rule, guild_id=GUILD_ID)
    await group.replace_leader()
    await worker.reconnect()
    await worker.line.wait_synced()
    rules = await read(worker.runtime, "list_auto_moderation_rules", ANN, guild_id=GUILD_ID)
    assert [item["name"] for item in data(rules)] == ["r"]


async def test_a_replica_takes_the_counters_of_threads_from_a_new_leader(
    group: InProcessMachine, worker: Follower
) -> None:
    do, first = group.gateway_env.call, await group.say("one")
    await do("create_thread_from_message", ANN, {"name": "t"}, channel_id=TEXT, message_id=first)
    await read(worker.runtime)
    copy = worker.runtime.aggregates[GUILD_ID]
    await worker.cut()
    await group.runtime.save(
        [ThreadCount(thread_id=first, messages=7, sent=7)], aggregate_id=GUILD_ID
    )
    await group.replace_leader()
    await worker.reconnect()
    await worker.line.wait_synced()
    assert worker.runtime.aggregates[GUILD_ID] is copy
    page = await read(worker.runtime)
    assert (ran_in_owner(page), data(page)[0]["thread"]["message_count"]) == (False, 7)


async def test_the_leader_reads_for_a_worker_without_its_database(
    group: InProcessMachine, worker: Follower
) -> None:
    await group.gateway_env.call("ban_user_from_guild", ANN, {}, guild_id=GUILD_ID, user_id=BOB)
    before = await read(worker.runtime, "list_guild_bans", ANN, guild_id=GUILD_ID)
    database = await asyncio.to_thread(postgres.PostgresServer)
    group.stack.callback(database.delete)
    worker.runtime.metadata = await postgres.open_store(database.create())
    group.stack.push_async_callback(worker.runtime.metadata.close)
    await asyncio.to_thread(database.stop, "immediate")
    after = await read(worker.runtime, "list_guild_bans", ANN, guild_id=GUILD_ID)
    assert (ran_in_owner(before), ran_in_owner(after)) == (False, True)
    assert data(after) == data(before) != []


async def test_a_replica_for_reads_stays_for_a_member_who_joins_later(
    group: InProcessMachine,
) -> None:
    chat = Channel(id=5000, guild_id=None, type=ChannelType.GROUP_DM, name="g", owner_id=ANN)
    ann, bob = (Recipient(channel_id=chat.id, user_id=i, joined_at_ms=1) for i in (ANN, BOB))
    await group.runtime.save([chat, ann], aggregate_id=chat.id)
    worker = await group.follower()
    client = await worker.connect(BOB)
    for _ in range(replica_demand.REPLICATE_AFTER_READS):
        await read(worker.runtime, who=ANN, channel_id=chat.id)
    await wait_until(lambda: chat.id in worker.runtime.aggregates)
    aggregate = await group.runtime.load_aggregate(chat.id)
    async with aggregate.call_state.lock:
        await group.runtime.commit(aggregate, save=[bob])
    await group.say("first", chat.id)
    await next_event(client, "MESSAGE_CREATE")
    group.gateway_env.clock.seconds += IDLE_TTL_S + 1
    worker.runtime.evict_idle(worker.gateway.is_in_use)
    await group.say("later", chat.id)
    assert (await next_event(client, "MESSAGE_CREATE"))["content"] == "later"


async def test_the_leader_learns_of_damage_that_a_worker_finds(
    group: InProcessMachine, tmp_path: Path
) -> None:
    damaged = await group.say("one")
    await group.log.close()  # It has the message in its cache.
    group.open_log()
    await group.replace_leader()
    log, worker = group.runtime.log, await group.follower()
    assert isinstance(log, LmdbLog)
    with log._tables.env.begin(write=True) as txn:
        txn.put(message_key.pack(TEXT, damaged), b"noise", db=log._tables.messages)
    # One process cannot open a log twice.
    folder = shutil.copytree(tmp_path / "log", tmp_path / "same")
    copy = ReadOnlyLog(folder, 1 << 26, worker.line.report_damaged)
    group.stack.push_async_callback(copy.close)
    assert log.damaged() == []
    assert await copy.page(TEXT, 50, before=damaged + 1) == []
    await wait_until(lambda: log.damaged() == [(TEXT, damaged)])
    log._tables.damaged.clear()
    await group.replace_leader()
    await worker.reconnect()
    await wait_until(lambda: group.runtime.log.damaged() == [(TEXT, damaged)])
