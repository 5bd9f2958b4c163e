"""Sessions outlast a leader that fails between storing a change and publishing it."""

import asyncio
import random
import secrets
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from hearth.actions.messages.dms import get_or_create_dm
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.voice.models import VoiceState
from hearth.net.cluster.bus import failover, leader_bus, publisher, replay
from hearth.net.cluster.bus.records import (
    AGGREGATE,
    Interrupted,
    Replayed,
    aggregate_topic,
    read_back,
)
from hearth.net.cluster.router import Router
from hearth.net.workers import recovery as replica_recovery
from hearth.runtime.aggregate import UNCONFIRMED
from hearth.store.broker.memory import MemoryBroker
from hearth.store.broker.valkey import ValkeyBroker
from hearth.store.cache import connection
from hearth.store.cache.url import parse_valkey_url
from tests.support.actions.ownership import delete_for_good
from tests.support.harness import WAIT_TIMEOUT_S, reserve_port, wait_until
from tests.support.integration.bus import (
    ClusterLeader,
    ClusterWorker,
    InProcessCluster,
    in_process_cluster,
    with_and_without_valkey,
)
from tests.support.integration.followers import INVALID_SESSION, id_of, messages, next_event
from tests.support.integration.gateway import (
    ANN,
    BOB,
    CAT,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    GatewayEnv,
    MemoryClient,
    token_of,
)
from tests.support.services import cassandra
from tests.support.services.valkey import Valkey, address, three_shards
from tests.support.sizes import size

HIDE_ALL = {"body": {"permissions": "0"}, "guild_id": GUILD_ID, "role_id": GUILD_ID}


async def stop_publishing(cluster: InProcessCluster) -> None:
    await cluster.leader.network.flush()
    cluster.leader.broker.blocks_publishing = True


async def stream_of_guild(cluster: InProcessCluster) -> list[type]:
    topic = aggregate_topic(GUILD_ID)
    [last] = await cluster.broker.positions([topic])
    entries = await read_back(cluster.broker, topic, last, 0)
    return [type(record) for entry in entries for record in entry.records]


@with_and_without_valkey
async def test_a_new_leader_announces_stored_messages_once(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    first, second = await worker.say("one"), await worker.say("two")
    old = cluster.leader
    old.broker.blocks_publishing = True  # The checkpoint is still behind these two.
    await old.call("update_message", ANN, {"content": "1"}, channel_id=TEXT, message_id=first)
    await old.call("delete_message", ANN, channel_id=TEXT, message_id=second)
    await old.say("three")
    for _ in range(2):
        await cluster.fail_over()
    await worker.say("four")
    await worker.verify()
    assert [text for _, text in messages(bob)] == ["one", "two", "1", None, "three", "four"]
    if cluster.broker is not None:
        stream = await stream_of_guild(cluster)
        assert (stream.count(Replayed), stream.count(Interrupted)) == (3, 0)


@with_and_without_valkey
@pytest.mark.parametrize("lost", ["permission", "pin", "rows"])
async def test_sessions_identify_again_if_events_cannot_be_replayed(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    lost: str,
) -> None:
    message = await worker.say("public")
    await next_event(bob, "MESSAGE_CREATE")
    await stop_publishing(cluster)
    if lost == "permission":
        await cluster.leader.call("update_guild_role", ANN, **HIDE_ALL)
    elif lost == "pin":
        await cluster.leader.call("create_pin", ANN, channel_id=TEXT, message_id=message)
        cluster.messages.outlines.clear()  # They have expired.
    else:
        monkeypatch.setattr(replay, "MAX_ROWS", 0)
    await cluster.leader.say("secret")
    await (await cluster.fail_over()).say("secret")
    await worker.verify()
    assert not messages(bob)
    assert INVALID_SESSION in bob.ops()
    if cluster.broker is not None and lost != "pin":
        assert Interrupted in await stream_of_guild(cluster)


@with_and_without_valkey
async def test_lost_revocations_and_joins_are_found(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    ann, cat = await worker.log_in(ANN), await worker.log_in(CAT)
    await stop_publishing(cluster)
    await cluster.leader.runtime.save([], delete=[token_of(BOB)])
    await get_or_create_dm(cluster.leader.runtime, ANN, BOB)
    await cluster.leader.runtime.save(
        [
            Guild(id=3000, name="New", owner_id=CAT),
            Member(guild_id=3000, user_id=CAT, joined_at_ms=1),
        ],
        aggregate_id=3000,
    )
    await cluster.fail_over()
    await worker.verify()
    assert INVALID_SESSION in ann.ops()
    assert INVALID_SESSION in cat.ops()
    bob.take()
    assert bob.code == 4004


@pytest.mark.parametrize("use", ["read", "read of a deleted guild", "login"])
async def test_nothing_uses_an_unconfirmed_replica(
    cluster: InProcessCluster, worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch, use: str
) -> None:
    monkeypatch.setattr(failover, "BACKLOG_DELAY_S", 1000.0)
    replica, unpublished = await worker.runtime.load_aggregate(GUILD_ID), cluster.env.call
    if use == "read":
        await unpublished("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    elif use == "login":
        await unpublished("update_guild", ANN, {"name": "Other"}, guild_id=GUILD_ID)
    else:
        await delete_for_good(cluster.env.runtime, GUILD_ID)
    await cluster.fail_over()
    assert replica.version == UNCONFIRMED
    if use == "login":
        assert "Other" in str((await worker.log_in(BOB)).told[0][2]["guilds"])
        return
    for _ in range(2):  # Only the second read finds a connection to the leader.
        with pytest.raises(ApiError) as refused:
            await worker.call("list_guild_roles", BOB, guild_id=GUILD_ID)
        assert refused.value.error.status in (403, 404)


@pytest.mark.parametrize("differs", [False, True])
async def test_versions_with_other_fields_compare_snapshots(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    differs: bool,
) -> None:
    monkeypatch.setattr(leader_bus, "fingerprint_format", lambda: b"other")
    if differs:
        await cluster.env.call("update_guild_role", ANN, **HIDE_ALL)
    worker.broker.cut()
    new = await cluster.fail_over()
    await new.call("update_guild", ANN, {"name": "Other"}, guild_id=GUILD_ID)
    await new.say("one")
    await worker.verify()
    assert messages(bob) == ([] if differs else [("CREATE", "one")])
    assert (INVALID_SESSION in bob.ops()) == differs


async def test_voice_states_expire_only_in_a_partition_that_moved(
    cluster: InProcessCluster, worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(replica_recovery, "VOICE_GRACE_S", 0.0)
    guilds = [await worker.runtime.load_aggregate(id) for id in (GUILD_ID, OTHER_GUILD_ID)]
    for id in GUILD_ID, OTHER_GUILD_ID:
        runtime = cluster.leader_of(id).runtime
        state = VoiceState(
            home_id=id,
            user_id=ANN,
            channel_id=id + 1,
            session_id="",
            session="",
            endpoint="",
            joined_at_ms=1,
        )
        runtime.publish(runtime.aggregates[id], [state])
    await worker.catch_up()
    assert all(guild.snapshot.voice_states for guild in guilds)
    await cluster.hand_over()
    await wait_until(lambda: not guilds[0].snapshot.voice_states)
    assert guilds[1].snapshot.voice_states

    # A leave that is still on its way to the worker is not offered to the next leader.
    worker.broker.muted = {AGGREGATE}
    runtime.publish(runtime.aggregates[OTHER_GUILD_ID], delete=[state])
    await cluster.leader_of(OTHER_GUILD_ID).network.flush()
    assert await worker.client.sync_calls({partition_of(OTHER_GUILD_ID)}) == []


@pytest.mark.parametrize("cluster", ["hosted"], indirect=True)
async def test_sessions_outlast_a_fingerprint_that_is_lost_with_its_leader(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(failover, "BACKLOG_DELAY_S", 1000.0)
    await worker.catch_up()
    worker.broker.cut()
    await cluster.fail_over()
    answered, settle = asyncio.Event(), Router.settle
    monkeypatch.setattr(Router, "settle", lambda *args: answered.set() or settle(*args))
    replica = worker.runtime.aggregates[GUILD_ID]
    confirming = asyncio.ensure_future(worker.runtime.confirm_replica(replica))
    await answered.wait()
    await cluster.fail_over()
    await worker.catch_up()
    await confirming
    await worker.say("one")
    await worker.catch_up()
    assert (messages(bob), INVALID_SESSION in bob.ops()) == ([("CREATE", "one")], False)


async def test_a_publisher_without_progress_is_unhealthy(
    cluster: InProcessCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader, thaw, publish = cluster.leader, asyncio.Event(), cluster.leader.broker.publish

    async def hang(*args: object) -> object:
        await thaw.wait()
        return await publish(*args)

    monkeypatch.setattr(leader.broker, "publish", hang)
    monkeypatch.setattr(publisher, "STALL_TIMEOUT_S", 0)
    await leader.runtime.load_aggregate(GUILD_ID)
    await wait_until(leader.network.is_broker_unavailable)
    thaw.set()
    await leader.network.flush()
    assert not leader.network.is_broker_unavailable()


async def run_random_faults(cluster: InProcessCluster, seed: int) -> None:
    """Ann is in two guilds, and Bob in one of them. Each has a worker."""
    rng, workers = random.Random(seed), [await cluster.add_worker() for _ in range(2)]
    ann, bob = await workers[0].log_in(ANN), await workers[1].log_in(BOB)
    dm = id_of(await workers[0].call("create_dm", ANN, {"recipient_id": str(BOB)}))
    aggregates = {TEXT: GUILD_ID, OTHER_GUILD_ID + 1: OTHER_GUILD_ID, dm: dm}
    sent = {channel_id: ["first"] for channel_id in aggregates}
    for channel_id in aggregates:
        await workers[0].say("first", channel_id)
    for worker in workers:
        await worker.catch_up()
    for number in range(30):
        channel_id, worker, luck = rng.choice([*aggregates]), rng.choice(workers), rng.random()
        leader = cluster.leader_of(aggregates[channel_id])
        leader.broker.blocks_publishing = luck < 0.1
        leader.broker.lost_replies = int(rng.random() < 0.1)
        sent[channel_id].append(str(number))
        await leader.say(str(number), channel_id)
        if luck < 0.15:
            await cluster.fail_over(leader)
        elif luck < 0.25 and cluster.broker is not None:
            await cluster.hand_over(aggregates[channel_id])
        elif luck < 0.4:
            worker.broker.cut()
        elif luck < 0.6:
            await worker.catch_up()
        elif luck < 0.75 and isinstance(cluster.broker, MemoryBroker):
            cluster.broker.clear()
            for each in workers:
                await each.verify()
    for worker in workers:
        await worker.verify()
    for reader, channel_ids in (ann, aggregates), (bob, (TEXT, dm)):
        assert INVALID_SESSION not in reader.ops()
        received: dict[int, list[str]] = {}
        for _, name, message in reader.told:
            if name == "MESSAGE_CREATE":
                received.setdefault(int(message["channel_id"]), []).append(message["content"])
        assert received == {channel_id: sent[channel_id] for channel_id in channel_ids}


@with_and_without_valkey
@pytest.mark.parametrize("seed", range(size(1, 100)))
async def test_random_faults_lose_and_double_nothing(cluster: InProcessCluster, seed: int) -> None:
    await run_random_faults(cluster, seed)


async def fail_over_shard(
    stack: AsyncExitStack, folder: Path, shards: list[Valkey], port: int
) -> None:
    """Give the shard at a port a replica, and promote that after killing the primary."""
    [old], bus_port = [each for each in shards if each.port == port], reserve_port()
    new = stack.enter_context(
        Valkey(folder, "--cluster-enabled", "yes", "--cluster-port", bus_port)
    )
    for shard in shards:
        shard.ask("CLUSTER", "MEET", "127.0.0.1", new.port, bus_port)
    await wait_until(lambda: "cluster_state:ok" in str(new.ask("CLUSTER", "INFO")))
    new.ask("CLUSTER", "REPLICATE", old.ask("CLUSTER", "MYID"))
    await wait_until(lambda: new.ask("INFO")["master_link_status"] == "up")
    old.kill()
    new.ask("CLUSTER", "FAILOVER", "TAKEOVER")


@pytest.mark.parametrize("loss", ["flush", "promotion", "switchover", "shard"])
async def test_faults_and_a_loss_in_valkey(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, loss: str
) -> None:
    monkeypatch.setattr(connection, "REQUEST_TIMEOUT_S", WAIT_TIMEOUT_S)
    async with AsyncExitStack() as stack:
        if loss == "shard":
            servers = stack.enter_context(three_shards(tmp_path))
        else:
            primary = stack.enter_context(Valkey(tmp_path))
            servers = [primary, stack.enter_context(primary.replica())]
        key = secrets.token_bytes(32)
        broker = ValkeyBroker(parse_valkey_url(address(*(each.port for each in servers))), key)
        stack.push_async_callback(broker.close)
        cluster = await stack.enter_async_context(in_process_cluster(gateway_env, tmp_path, broker))
        await run_random_faults(cluster, seed=1)
        bob, expected = await cluster.workers[0].log_in(BOB), ["again"]
        if loss == "promotion":
            servers[1].ask("REPLICAOF", "NO", "ONE")
            cluster.workers[0].broker.cut()
            expected.insert(0, "not replicated")
            await cluster.workers[1].say("not replicated")
            servers[0].kill()
        elif loss == "switchover":  # The old primary keeps its subscribers.
            servers[1].ask("REPLICAOF", "NO", "ONE")
            servers[0].ask("REPLICAOF", "127.0.0.1", servers[1].port)
        elif loss == "shard":
            host = await broker._client.host_of(broker._keys.stream(aggregate_topic(GUILD_ID)))
            await fail_over_shard(stack, tmp_path, servers, host.port)
        else:
            servers[0].ask("FLUSHALL")
        await cluster.workers[1].say("again")
        await cluster.workers[0].catch_up()
        assert [text for _, text in messages(bob)] == expected
        assert [len(each.gateway.sessions) for each in cluster.workers] == [2, 1]


async def test_messages_are_replayed_from_cassandra(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def open_log(cluster: InProcessCluster, leader: ClusterLeader) -> object:
        log = await cassandra.open_log()
        cluster.stack.push_async_callback(log.close)
        return log

    cassandra.reset_keyspace()
    monkeypatch.setattr(InProcessCluster, "open_log", open_log)
    async with AsyncExitStack() as stack:
        cluster = InProcessCluster(gateway_env, tmp_path, MemoryBroker(gateway_env.clock), stack)
        partitions = {*map(partition_of, (0, GUILD_ID, ANN, BOB))}
        await cluster.assign(await cluster.add_leader(), partitions, is_clean=True)
        worker = await cluster.add_worker()
        bob = await worker.log_in(BOB)
        await test_a_new_leader_announces_stored_messages_once(cluster, worker, bob)
