"""A worker gets only the events that it needs, each once, or learns that it has lost some."""

import asyncio

import pytest

from hearth.actions.users.read_marks import ReadMark, save_read_marks
from hearth.core.guilds.members import Member
from hearth.core.ports.broker import RETENTION_S, Position, Publication, Topic
from hearth.net.cluster.bus import sent_log, subscriber
from hearth.net.cluster.bus.records import (
    AGGREGATE,
    BROADCAST,
    aggregate_topic,
    user_topic,
)
from hearth.net.cluster.router import leader_unavailable
from hearth.runtime.caches import read_states
from hearth.runtime.runtime import IDLE_TTL_S
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.bus import ClusterWorker, InProcessCluster, with_and_without_valkey
from tests.support.integration.followers import INVALID_SESSION, id_of, messages, next_event
from tests.support.integration.gateway import (
    ANN,
    BOB,
    CAT,
    GUILD_ID,
    TEXT,
    CallBarrier,
    MemoryClient,
)


async def test_an_uninvolved_worker_receives_nothing(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    bystander = await cluster.add_worker()
    await bystander.log_in(CAT)
    before = bystander.client.subscriber.received_bytes
    dm = id_of(await worker.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    await worker.say("private", dm)
    mention = await worker.say(f"<@{BOB}>")
    await worker.catch_up()
    guild = worker.client.position(aggregate_topic(GUILD_ID))
    await worker.call("ack_message", BOB, channel_id=TEXT, message_id=mention)
    await worker.catch_up()
    names = bob.names()
    assert [*map(names.count, ("CHANNEL_CREATE", "MESSAGE_CREATE", "MESSAGE_ACK"))] == [1, 2, 1]
    assert worker.client.position(aggregate_topic(GUILD_ID)) == guild
    assert bystander.client.subscriber.received_bytes == before

    bob.goodbye(1000)
    cluster.env.clock.seconds += IDLE_TTL_S + 1
    worker.client.evict_idle()
    assert worker.broker.topics == {BROADCAST}


async def test_gaps_and_lost_tails_are_filled(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(subscriber, "HEARTBEAT_INTERVAL_S", 0.01)
    sender = await cluster.add_worker()
    cluster.leader.broker.lost_replies = 2
    for text, muted in ("dropped", {AGGREGATE}), ("next", set()), ("tail", {AGGREGATE}):
        worker.broker.muted = muted
        await sender.say(text)
    received = []
    await wait_until(lambda: received.extend(messages(bob)) or len(received) >= 3)
    assert received == [("CREATE", text) for text in ("dropped", "next", "tail")]


@pytest.mark.parametrize("cause", ["asked for", "behind"])
async def test_a_sync_leaves_a_topic_behind_only_if_it_fell_behind_meanwhile(
    worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch, cause: str
) -> None:
    """A busy worker asks for another sync during each one, and must still become current."""
    follower, subscribe = worker.client.subscriber, worker.broker.subscribe
    requests: list[asyncio.Future[None]] = []

    async def interrupt(topics: list[Topic]) -> list[Position]:
        if cause == "behind":
            follower.sync_soon([BROADCAST])
        else:
            requests.append(asyncio.ensure_future(follower.sync([BROADCAST])))
        await asyncio.sleep(0)
        return await subscribe(topics)

    with monkeypatch.context() as patch:
        patch.setattr(worker.broker, "subscribe", interrupt)
        follower.sync_soon([BROADCAST])
        await follower.sync([BROADCAST])
        assert follower.is_current == (cause == "asked for")
    await asyncio.gather(*requests, follower.wait_until_current())


@pytest.mark.parametrize("loss", ["expired", "emptied", "evicted while empty", "newer version"])
async def test_a_loss_ends_the_session(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    loss: str,
) -> None:
    monkeypatch.setattr(sent_log, "MAX_BYTES", 0)  # The leaders cannot resend anything.
    worker.broker.cut()
    await cluster.leader.say("one")
    await cluster.leader.call("update_my_user", BOB, {"global_name": "Robert"})
    await cluster.leader.network.flush()
    if loss == "expired":
        cluster.env.clock.seconds += RETENTION_S + 1
    elif loss == "emptied":
        cluster.broker.clear()
    elif loss == "evicted while empty":
        assert worker.client.position(user_topic(BOB)).offset == 0
        del cluster.broker._streams[user_topic(BOB)]
    else:
        await cluster.broker.publish(1, 1, [Publication(aggregate_topic(GUILD_ID), 0, b"\x80")])
    await worker.catch_up()
    assert INVALID_SESSION in bob.ops()
    assert worker.runtime.user(BOB).global_name == "Robert"
    again = await worker.log_in(BOB)
    await worker.say("two")
    await worker.catch_up()
    assert messages(again) == [("CREATE", "two")]


@pytest.mark.parametrize("operation", ["create_my_guild", "create_dm"])
async def test_a_session_ends_if_what_its_user_joined_cannot_be_loaded(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    operation: str,
) -> None:
    async def fail(aggregate_id: int) -> None:
        raise leader_unavailable()

    monkeypatch.setattr(worker.client.replicas, "load", fail)
    body = {"name": "New"} if operation == "create_my_guild" else {"recipient_id": str(ANN)}
    await cluster.leader.call(operation, BOB, body)
    await asyncio.wait_for(wait_until(lambda: INVALID_SESSION in bob.ops()), WAIT_TIMEOUT_S)


async def test_a_topic_is_left_and_followed_again_during_its_subscription(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    feed, topic = worker.client.subscriber, aggregate_topic(GUILD_ID)
    subscribe, follows = worker.broker.subscribe, []

    async def interrupted(topics: list[object]) -> object:
        positions = await subscribe(topics)
        if topic in topics and not follows:
            feed.unfollow([topic])
            follows.append(asyncio.create_task(feed.follow(topic)))
            await asyncio.sleep(0)
        return positions

    worker.broker.subscribe = interrupted
    await feed.follow(topic)
    await follows[0]
    assert topic in worker.broker.topics


@with_and_without_valkey
async def test_a_dm_begins_while_a_worker_is_away(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    second, leader = await worker.log_in(BOB), cluster.leader
    worker.broker.cut()
    dm = id_of(await leader.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    await leader.say("one", dm)
    await leader.say("two", dm)
    at = {"channel_id": dm, "session_id": bob.session.id, "endpoint": "localhost"}
    await leader.call("request_call_state", BOB, {"guild_id": None, "channel_id": str(dm)}, **at)
    await worker.catch_up()
    await worker.say("three", dm)
    await worker.catch_up()
    assert [text for _, text in messages(bob) if text] == ["one", "two", "three"]
    names = [name for _, name, _ in bob.told]
    assert names.index("CHANNEL_CREATE") < names.index("MESSAGE_CREATE")
    assert (names.count("VOICE_SERVER_UPDATE"), second.names().count("VOICE_SERVER_UPDATE")) == (
        1,
        0,
    )


async def test_a_dm_that_opens_during_a_login_is_in_ready(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    dm = id_of(await worker.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    barrier = CallBarrier(cluster.env, "ready_data", first=True)
    bob = worker.identify(BOB)
    await barrier.reached.wait()
    await worker.say("one", dm)
    barrier.open()
    assert [*map(id_of, (await next_event(bob, "READY"))["private_channels"])] == [dm]


@pytest.mark.parametrize("has_replica", [False, True])
async def test_a_new_member_gets_the_guild_once(
    cluster: InProcessCluster, worker: ClusterWorker, has_replica: bool
) -> None:
    cat = await worker.log_in(CAT)
    if has_replica:
        await worker.runtime.load_aggregate(GUILD_ID)
    guild = await cluster.leader.runtime.load_aggregate(GUILD_ID)
    async with guild.call_state.lock:
        member = Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)
        await cluster.leader.runtime.commit(guild, save=[member])
    await worker.catch_up()
    await worker.say("welcome")
    await worker.catch_up()
    assert [t for t in cat.names() if "CREATE" in t] == ["GUILD_CREATE", "MESSAGE_CREATE"]


async def test_ready_has_the_newest_heads_mentions_and_read_marks(
    cluster: InProcessCluster, worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(read_states, "CLUSTER_FLUSH_DELAY_S", 1000.0)
    first = await worker.say("one")
    at = {"channel_id": TEXT, "message_id": first}
    await worker.call("create_pin", ANN, **at)
    last = await worker.say(f"<@{BOB}>")
    cluster.leader.runtime.mentions.is_dirty = True
    await worker.call("ack_message", BOB, **at)
    bob = await worker.log_in(BOB)
    ready = bob.told[0][2]
    [channel], [state] = ready["guilds"][0]["channels"], ready["read_state"]["entries"]
    assert channel["last_message_id"] == str(last)
    assert channel["last_pin_timestamp"]
    assert (state["last_message_id"], state["mention_count"]) == (str(first), 1)
    await worker.call("update_message", ANN, {"content": "1"}, **at)
    assert (await next_event(bob, "MESSAGE_UPDATE"))["pinned"]
    await worker.call("delete_pin", ANN, **at)
    assert not (await next_event(bob, "CHANNEL_PINS_UPDATE")).get("last_pin_timestamp")


async def test_a_replica_outlasts_eviction_and_handover(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    await worker.say("one")
    cluster.leader.runtime.evict([GUILD_ID])
    await worker.say("two")
    for text in "there", "back":
        await asyncio.gather(cluster.hand_over(), worker.say(text))
    await worker.catch_up()
    assert messages(bob) == [("CREATE", text) for text in ("one", "two", "there", "back")]


async def test_a_batch_of_read_marks_reaches_another_worker(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    other, message_id = await cluster.add_worker(), await worker.say("one")
    assert not await save_read_marks(other.runtime, [ReadMark(BOB, TEXT, message_id, 0)])
    assert (await next_event(bob, "MESSAGE_ACK"))["message_id"] == str(message_id)
