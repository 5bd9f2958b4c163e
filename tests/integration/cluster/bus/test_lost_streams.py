"""Sessions outlast a broker that loses its streams, and get each event once."""

import time

import pytest
from msgspec.structs import replace

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.ports.broker import Position
from hearth.net.cluster.bus import recovery, repair, replay
from hearth.net.cluster.bus.records import AGGREGATE, BROADCAST, USER, aggregate_topic, user_topic
from tests.support.harness import wait_until
from tests.support.integration.bus import ClusterWorker, InProcessCluster
from tests.support.integration.followers import INVALID_SESSION, id_of, messages
from tests.support.integration.gateway import ANN, BOB, CAT, GUILD_ID, TEXT, MemoryClient


def events(client: MemoryClient) -> list[str]:
    """Return the events of the bus, sorted, because topics are not ordered among each other."""
    client.take()
    local = "READY", "PRESENCE_UPDATE", "SESSIONS_REPLACE"
    return sorted(f"{name} {d.get('content')}" for _, name, d in client.told if name not in local)


@pytest.mark.parametrize("kind", [AGGREGATE, USER, BROADCAST.kind, "all"])
async def test_leaders_resend_every_kind_of_topic(
    cluster: InProcessCluster, worker: ClusterWorker, kind: str
) -> None:
    other = await cluster.add_worker()
    dm = id_of(await other.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    bob, cat, witness = await worker.log_in(BOB), await worker.log_in(CAT), await other.log_in(BOB)
    await worker.catch_up()
    worker.broker.cut()
    await other.call("ack_message", BOB, channel_id=TEXT, message_id=await other.say("one"))
    await other.say("private", dm)
    await cluster.hand_over()
    await other.call("update_guild", ANN, {"name": "Other"}, guild_id=GUILD_ID)
    await other.call("update_my_user", BOB, {"global_name": "Robert"})
    await other.call("logout", CAT)
    await other.catch_up()
    for topic in [each for each in cluster.broker._streams if kind in (each.kind, "all")]:
        del cluster.broker._streams[topic]
    await other.say("two")
    for each in worker, other:
        await each.catch_up()
        assert each.client.subscriber.losses == 0
    assert events(bob) == events(witness)
    assert {"MESSAGE_ACK None", "GUILD_UPDATE None", "MESSAGE_CREATE two"} <= {*events(bob)}
    cat.take()
    assert (cat.code, worker.runtime.user(BOB).global_name) == (4004, "Robert")


async def test_a_batch_that_reaches_both_primaries_is_delivered_once(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    message_id, leader = await worker.say("one"), cluster.leader
    leader.broker.lost_replies = 1 << 30
    await leader.call("ack_message", BOB, channel_id=TEXT, message_id=message_id)
    await wait_until(lambda: "MESSAGE_ACK None" in events(bob))
    cluster.broker.clear()
    leader.broker.lost_replies = 0
    await worker.catch_up()
    assert worker.client.position(user_topic(BOB)).offset == 1
    assert events(bob) == ["MESSAGE_ACK None", "MESSAGE_CREATE one"]


@pytest.mark.parametrize("returns", [True, False])
async def test_a_leader_still_publishes_to_the_replaced_primary(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    returns: bool,
) -> None:
    await worker.catch_up()
    leader, topic = cluster.leader, aggregate_topic(GUILD_ID)
    leader.broker.inner = type(cluster.broker)(cluster.env.clock)
    leader.broker.inner.load(cluster.broker.dump())
    del cluster.broker._streams[topic]
    worker.client.subscriber._on_entry(topic, Position(1, 1), b"")
    silences = worker.client.subscriber.repair.__self__._silences
    await wait_until(lambda: silences)
    await leader.say("astray")
    await leader.network.flush()
    if returns:
        leader.broker.inner = cluster.broker
    else:
        first, last = silences[leader.id]
        silences[leader.id] = first - 2 * repair.MAX_SILENCE_S, last
    await wait_until(lambda: events(bob) or INVALID_SESSION in bob.ops())
    assert events(bob) == ["MESSAGE_CREATE astray"] * returns


@pytest.mark.parametrize("is_commit_lost", [False, True])
async def test_a_leader_dies_with_the_broker(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient, is_commit_lost: bool
) -> None:
    await worker.catch_up()
    worker.broker.cut()
    await cluster.leader.say("lost")
    if is_commit_lost:
        await cluster.leader.call("update_guild", ANN, {"name": "Other"}, guild_id=GUILD_ID)
    await cluster.leader.network.flush()
    del cluster.broker._streams[aggregate_topic(GUILD_ID)]
    await cluster.leader.say("after the gap")
    await cluster.leader.network.flush()
    cluster.broker._values.clear()
    for topic in BROADCAST, user_topic(BOB):
        del cluster.broker._streams[topic]
    await (await cluster.fail_over()).say("new")
    await worker.verify()
    expected = [] if is_commit_lost else ["lost", "after the gap", "new"]
    assert [text for _, text in messages(bob)] == expected
    assert (INVALID_SESSION in bob.ops()) == is_commit_lost


async def test_a_dm_whose_start_was_lost_leaves_no_gap(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    other = await cluster.add_worker()
    worker.broker.cut()
    dm = id_of(await other.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    await other.say("one", dm)
    cluster.broker.clear()
    await other.say("two", dm)
    await worker.catch_up()
    assert (messages(bob), INVALID_SESSION in bob.ops()) == ([], True)


async def test_a_quiet_guild_outlasts_the_leader_and_broker_of_a_busy_partition(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(replay, "MAX_ROWS", 4)
    monkeypatch.setattr(recovery, "PROGRESS_ROWS", 1, raising=False)
    leader, busy = cluster.leader, GUILD_ID + 100 * PARTITIONS
    rows = [
        Guild(id=busy, name="Busy", owner_id=ANN),
        replace(
            worker.runtime.aggregates[GUILD_ID].snapshot.roles[GUILD_ID], id=busy, guild_id=busy
        ),
        replace(
            worker.runtime.aggregates[GUILD_ID].snapshot.channels[TEXT], id=busy + 1, guild_id=busy
        ),
        Member(guild_id=busy, user_id=ANN, joined_at_ms=1),
    ]
    await leader.runtime.save(rows, aggregate_id=busy)
    for _ in range(5):
        await leader.say("elsewhere", busy + 1)
    await leader.network.flush()
    await worker.catch_up()
    subscriber, topic = worker.client.subscriber, aggregate_topic(GUILD_ID)
    # Only the guild's shard fails, so later progress still arrives.
    worker.broker.muted, failed_at = {AGGREGATE}, time.monotonic()
    monkeypatch.setattr(subscriber, "_complete_until", lambda topic: failed_at)
    await leader.say("lost")
    for _ in range(2):
        await leader.network.flush()
    worker.broker.cut()
    del cluster.broker._streams[topic]
    await cluster.fail_over()
    await worker.verify()
    assert ([text for _, text in messages(bob)], INVALID_SESSION in bob.ops()) == (["lost"], False)
