"""Calls find their leader, see earlier writes, and fail closed without the broker."""

import asyncio
from collections.abc import Awaitable

import pytest

from hearth.core.cluster.leases import Assignment, Generation, Lease, LeaseState, LeaseTable
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.operator.releases import PREVIOUS_MIGRATION_COUNT
from hearth.core.ports.broker import Topic
from hearth.net.cluster import client, link
from hearth.net.cluster.bus import publisher, subscriber
from hearth.net.cluster.bus.records import (
    AGGREGATE,
    BROADCAST,
)
from hearth.net.cluster.leader_discovery import ClusterView
from hearth.net.gateway.protocol import RECONNECT
from hearth.net.workers import backlog
from hearth.runtime.handover import release_partitions
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.bus import ClusterWorker, InProcessCluster
from tests.support.integration.followers import id_of, messages, next_event
from tests.support.integration.gateway import (
    ANN,
    BOB,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    MemoryClient,
    token_of,
)
from tests.support.integration.replica_reads import data, ran_in_owner, read


async def status_of(call: Awaitable[object]) -> int:
    with pytest.raises(ApiError) as refused:
        await call
    status = refused.value.error.status
    assert status != 503 or "Retry-After" in refused.value.headers
    return status


async def test_a_call_waits_for_its_partition_without_delaying_others(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    moved = [partition_of(GUILD_ID)]
    await release_partitions(cluster.leader.runtime, moved)
    coordinator = cluster.leader_of(0)
    waiting = [asyncio.create_task(caller.say("waits")) for caller in (worker, coordinator)]
    await worker.say("passes", OTHER_GUILD_ID + 1)
    assert not any(call.done() for call in waiting)
    await cluster.assign(coordinator, moved, is_clean=True)
    await asyncio.gather(*waiting)
    await worker.catch_up()
    assert messages(bob) == 2 * [("CREATE", "waits")]


async def test_only_safe_calls_outlast_a_frozen_leader(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    old, log = cluster.leader, cluster.leader.log
    # The posts stand in for any call that is stored, but not answered before it is published.
    monkeypatch.setattr(old.network, "may_answer_early", lambda effects: False)
    old.broker.blocks_publishing = True
    plain = asyncio.create_task(worker.say("plain"))
    safe = asyncio.create_task(worker.say("safe", nonce="1", enforce_nonce=True))
    await wait_until(lambda: log.count() == 2)
    assert not plain.done()
    await cluster.fail_over(is_frozen=True)
    assert await status_of(plain) == 503
    await safe
    old.broker.blocks_publishing = False
    await wait_until(lambda: old.fatal)
    await worker.verify()
    assert sorted(messages(bob)) == [("CREATE", "plain"), ("CREATE", "safe")]


async def test_a_stopping_leader_fails_no_call(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    draining = asyncio.create_task(cluster.leader.service.drain())
    crossing = asyncio.create_task(worker.say("one"))
    await draining
    await cluster.fail_over()
    await crossing
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "one"


@pytest.mark.parametrize("freezes", [False, True])
async def test_a_call_crosses_the_release_of_its_leaders_last_partition(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    freezes: bool,
) -> None:
    monkeypatch.setattr(link, "DRAIN_TIMEOUT_S", 0 if freezes else WAIT_TIMEOUT_S)
    old, arrived, resumed = cluster.leader, asyncio.Event(), asyncio.Event()
    serve = old.service._serve

    async def serve_late(*arguments):
        arrived.set()
        await resumed.wait()
        return await serve(*arguments)

    monkeypatch.setattr(old.service, "_serve", serve_late)
    crossing = asyncio.create_task(worker.say("one"))
    await wait_until(arrived.is_set)
    await cluster.hand_over()
    moved, generation = cluster.view.partitions, Generation(1, has_broker=True)
    leases = {
        id: Lease(holder, generation, LeaseState.LEAVING if id == old.id else LeaseState.READY, id)
        for id, holder in moved.leaders.items()
    }
    table = LeaseTable(leases, Assignment(moved.version, moved.holders, moved.epochs))
    worker.update(ClusterView(table.partition_map(generation)))
    if freezes:
        assert await status_of(crossing) == 503
    else:
        resumed.set()
        await crossing
        assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "one"


async def test_an_exiting_worker_ignores_a_new_leader(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    changes = []
    worker.client.router.leader_change_hooks.append(changes.append)
    await cluster.hand_over()
    worker.close()
    await cluster.hand_over()
    assert changes == [{partition_of(GUILD_ID)}]


async def test_a_read_on_a_replica_sees_earlier_writes(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    other, worker.broker.muted = await cluster.add_worker(), {AGGREGATE}
    for text in "one", "two":
        newest = await other.say(text)
        assert id_of((await worker.call("list_messages", BOB, channel_id=TEXT))[0]) == newest
    await other.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    assert await status_of(worker.call("list_guild_roles", BOB, guild_id=GUILD_ID)) in (403, 404)


async def test_a_worker_shows_messages_as_the_leader_does(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    do, first = cluster.leader.call, await cluster.leader.say("one")
    at = {"channel_id": TEXT, "message_id": first}
    await do("add_my_message_reaction", BOB, emoji_name="🔥", **at)
    await do("create_pin", ANN, **at)
    reply = {"content": f"<@{BOB}>", "message_reference": {"message_id": str(first)}}
    await do("create_message", ANN, reply, channel_id=TEXT)
    for name, params in (
        ("list_messages", {"channel_id": TEXT}),
        ("list_messages", {"channel_id": TEXT, "query": {"limit": "1"}}),
        ("list_messages", {"channel_id": TEXT, "query": {"around": str(first)}}),
        ("list_messages", {"channel_id": TEXT, "query": {"after": str(first)}}),
        ("get_message", at),
        ("list_pins", {"channel_id": TEXT}),
        ("count_messages", {"channel_id": TEXT, "query": {"after": str(first)}}),
        ("list_message_reactions_by_emoji", {**at, "emoji_name": "🔥"}),
        ("list_guild_channels", {"guild_id": GUILD_ID}),
    ):
        local = await read(worker.runtime, name, **params)
        assert not ran_in_owner(local)
        assert data(local) == data(await read(cluster.leader.runtime, name, **params)) != []


async def test_an_archived_thread_keeps_its_newest_message(cluster: InProcessCluster) -> None:
    do, first = cluster.leader.call, await cluster.leader.say("one")
    await do("create_thread_from_message", ANN, {"name": "t"}, channel_id=TEXT, message_id=first)
    inner = await cluster.leader.say("inner", first)
    await do("update_channel", ANN, {"archived": True}, channel_id=first)
    await cluster.fail_over()
    worker = await cluster.add_worker()
    await worker.runtime.load_aggregate(GUILD_ID)
    page = await read(worker.runtime)
    assert not ran_in_owner(page)
    assert data(page)[0]["thread"]["last_message_id"] == str(inner)
    assert id_of(data(await read(worker.runtime, channel_id=first))[0]) == inner


async def test_removed_pins_leave_the_list(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    do, ids = cluster.leader.call, [await cluster.leader.say(item) for item in "abc"]
    for id in ids:
        await do("create_pin", ANN, channel_id=TEXT, message_id=id)
    await do("delete_pin", ANN, channel_id=TEXT, message_id=ids[0])
    await do("delete_message", ANN, channel_id=TEXT, message_id=ids[1])
    pins = data(await read(worker.runtime, "deprecated_list_pins"))
    assert [pin["content"] for pin in pins] == ["c"]


async def test_a_read_outlasts_a_broken_connection(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    message, link = await worker.say("one"), worker.client.router.link_for(GUILD_ID)
    for step in 2, 1:
        wire, before = link.connection, link.connection._last_request_id
        reading = asyncio.create_task(worker.call("list_messages", BOB, channel_id=TEXT))
        while wire._last_request_id < before + step:
            assert not reading.done()
            await asyncio.sleep(0)
        wire.abort()
        assert [*map(id_of, await reading)] == [message]


async def test_a_revoked_token_fails_at_every_leader(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    worker.broker.muted = cluster.leader.broker.muted = {BROADCAST.kind}
    await (await cluster.add_worker()).call("logout", BOB)
    assert await status_of(worker.call("trigger_typing_indicator", BOB, channel_id=TEXT)) == 401


async def test_a_leader_without_the_broker_rejects_writes(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    leader = cluster.leader
    leader.network.subscriber._grace_s = 0.0
    leader.broker.cut()
    await wait_until(leader.network.is_broker_unavailable)
    assert await status_of(worker.say("refused")) == 503
    assert (
        await status_of(leader.call("update_guild", ANN, {"name": "No"}, guild_id=GUILD_ID)) == 503
    )
    unpublished = await leader.say("from a timer")
    assert [*map(id_of, data(await read(worker.runtime)))] == [unpublished]
    leader.broker.is_cut = False
    await wait_until(lambda: not leader.network.is_broker_unavailable())
    await worker.catch_up()
    assert messages(bob) == [("CREATE", "from a timer")]

    monkeypatch.setattr(publisher, "HIGH_WATER_BYTES", 100)
    monkeypatch.setattr(publisher, "MAX_BUFFER_BYTES", 2000)
    leader.broker.blocks_publishing = True
    await leader.say("x" * 100)
    assert (await status_of(worker.say("refused")), leader.fatal) == (503, [])
    assert await status_of(read(worker.runtime)) == 503
    await leader.say("x" * 2000)
    assert leader.fatal


async def test_a_worker_without_the_broker_fails_closed(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(client, "ISOLATION_TIMEOUT_S", 0.0)
    worker.client.subscriber._grace_s = 0.0
    worker.broker.cut()
    assert await status_of(worker.say("refused")) == 503
    await cluster.leader.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    assert await status_of(worker.call("list_messages", BOB, channel_id=TEXT)) in (403, 404)
    second = worker.identify(BOB)
    await wait_until(lambda: RECONNECT in second.ops())
    await worker.client.check_health()
    assert await worker.client.unready_reason() == client.ISOLATED_STATUS
    await worker.catch_up()
    await worker.client.check_health()
    assert await worker.client.unready_reason() is None

    worker.update(ClusterView(cluster.view.partitions, cut_off=True))
    assert worker.client.isolated.is_set()
    assert await status_of(worker.say("refused")) == 503


@pytest.mark.parametrize("cut", ["worker", "leaders", "all"])
async def test_reads_without_the_broker_authenticate_in_sql(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    cut: str,
) -> None:
    monkeypatch.setattr(client, "ISOLATION_TIMEOUT_S", 0.0)
    message = await worker.say("one")
    subscribers = {} if cut == "worker" else {e: e.network.subscriber for e in cluster.leaders}
    subscribers |= {} if cut == "leaders" else {worker: worker.client.subscriber}
    for process, each in subscribers.items():
        each._grace_s = 0.0
        process.broker.cut()
    assert [*map(id_of, await worker.call("list_messages", BOB, channel_id=TEXT))] == [message]
    assert await worker.call("list_guild_roles", ANN, guild_id=OTHER_GUILD_ID)  # Not loaded yet.
    assert await status_of(worker.say("refused")) == 503
    await cluster.env.runtime.write([], [token_of(BOB)])
    assert await status_of(worker.call("list_messages", BOB, channel_id=TEXT)) == 401
    await worker.client.check_health()
    assert worker.client.isolated.is_set() == (cut == "worker")


async def test_a_new_leader_gets_its_backlog_a_few_calls_at_a_time(
    cluster: InProcessCluster, worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backlog, "MAX_IN_FLIGHT", 2)
    monkeypatch.setattr(backlog, "CHECK_INTERVAL_S", 1000.0)
    await cluster.hand_over()
    runtime = cluster.leader.runtime
    async with (await runtime.load_aggregate(GUILD_ID)).call_state.lock:
        calls = asyncio.gather(
            *(worker.call("update_guild", ANN, {"name": n * 2}, guild_id=GUILD_ID) for n in "abcd")
        )
        await worker.say("passes", OTHER_GUILD_ID + 1)
        assert runtime.partitions.calls[partition_of(GUILD_ID)] == 2
    await calls


async def test_a_reconnect_serves_calls_before_all_topics_are_synced(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(subscriber, "SUBSCRIBE_BATCH_SIZE", 1)
    bus = worker.client.subscriber
    await asyncio.gather(*(bus.follow(Topic("idle", number)) for number in range(50)))
    other = await cluster.add_worker()
    worker.broker.cut()
    await other.call("logout", BOB)
    await other.say("secret")
    worker.broker.is_cut = False
    await bus.sync([BROADCAST])
    assert (bus.is_current, bus.has_gaps) == (True, True)
    await bus.require_current()
    assert (bus.has_gaps, messages(bob), bob.code) == (False, [], 4004)


async def test_leaders_refuse_a_worker_from_before_the_previous_release(
    cluster: InProcessCluster, caplog: pytest.LogCaptureFixture
) -> None:
    starting = asyncio.create_task(cluster.add_worker(migrations=PREVIOUS_MIGRATION_COUNT - 1))
    await wait_until(lambda: "Stop all processes, then start the new version." in caplog.text)
    assert not starting.done()
    starting.cancel()
    await asyncio.wait([starting])


async def test_a_worker_waits_for_leaders_that_have_its_migrations(
    cluster: InProcessCluster, worker: ClusterWorker, caplog: pytest.LogCaptureFixture
) -> None:
    starting = asyncio.create_task(cluster.add_worker(migrations=PREVIOUS_MIGRATION_COUNT + 1))
    await wait_until(lambda: "waiting for a leader that runs" in caplog.text)
    for leader in [*cluster.leaders]:
        assert not starting.done()
        await cluster.fail_over(leader, migrations=PREVIOUS_MIGRATION_COUNT + 1)
    newer = await starting
    assert newer.client.router.link_for(GUILD_ID).connection is None, "it connects on first use"
    for each in worker, newer:
        await each.say("one")
        assert each.client.leader_for(GUILD_ID).is_synced == (each is newer)


async def test_a_leader_that_missed_a_broadcast_accepts_an_unpaused_token(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    for user_id in (ANN, BOB):
        await worker.call("logout", user_id)
    await cluster.env.runtime.write([token_of(BOB)])
    assert await status_of(worker.call("trigger_typing_indicator", BOB, channel_id=TEXT)) == 401
    cluster.leader.network.broadcast.on_loss(BROADCAST)
    await wait_until(lambda: [*cluster.leader.runtime.tokens.revoked] == [token_of(ANN).hash])
    await worker.call("trigger_typing_indicator", BOB, channel_id=TEXT)


async def test_a_new_worker_names_the_former_member_in_a_reply(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    old = await worker.call("create_message", BOB, {"content": "bye"}, channel_id=TEXT)
    await worker.call("leave_guild", BOB, guild_id=GUILD_ID)
    other = await cluster.add_worker()
    ann = await other.log_in(ANN)
    other.runtime.users.loaded.pop(BOB, None)
    reply = {"content": "wait", "message_reference": {"message_id": str(id_of(old))}}
    await worker.call("create_message", ANN, reply, channel_id=TEXT)
    await other.catch_up()
    ann.take()
    (event,) = (payload for _, name, payload in ann.told if name == "MESSAGE_CREATE")
    name = cluster.leader.runtime.users.loaded[BOB].username
    assert event["referenced_message"]["author"]["username"] == name
