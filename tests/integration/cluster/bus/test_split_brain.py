"""With two writable primaries, a revocation either holds everywhere or is not acknowledged."""

import asyncio

import pytest

from hearth.core.errors import ApiError
from hearth.net.cluster.bus import repair, split_brain, subscriber
from hearth.net.cluster.bus.records import BROADCAST, aggregate_topic
from hearth.store.broker.memory import MemoryBroker
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.followers import INVALID_SESSION
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT


@pytest.fixture(autouse=True)
def long_split(monkeypatch):
    monkeypatch.setattr(repair, "MAX_SILENCE_S", 0.1)
    monkeypatch.setattr(subscriber, "HEARTBEAT_INTERVAL_S", 3600)


@pytest.fixture
def promoted(gateway_env):
    return MemoryBroker(gateway_env.clock)


def subscriber_of(process):
    return (getattr(process, "client", None) or process.network).subscriber


async def status(call):
    try:
        await call
    except ApiError as error:
        return error.error.status
    return 200


async def move(broker, *processes):
    """Connect processes to a primary, and wait until each trusts it or has given up."""
    for process in processes:
        subscriber_of(process)._grace_s = 0.4
        await process.broker.switch(broker)
    await asyncio.gather(*(status(subscriber_of(each).sync([BROADCAST])) for each in processes))


async def recovered(*processes):
    await wait_until(lambda: all(subscriber_of(each).is_current for each in processes))


async def read(worker, user_id=BOB):
    caller = await worker.runtime.tokens.authenticate(f"token{user_id}")
    return await status(worker.call("list_messages", caller, channel_id=TEXT)) if caller else 401


async def wait_for_close(worker, client):
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        while client.code != 4004 and INVALID_SESSION not in client.ops():
            await worker.client.check_health()
            await status(worker.client.subscriber.sync([BROADCAST]))
    assert not worker.gateway.sessions


@pytest.mark.parametrize("how", ["moved", "started"])
async def test_a_logout_holds_on_the_other_primary_and_after_the_split(cluster, promoted, how):
    witness = await cluster.add_worker()
    worker, revoker = await cluster.add_worker(), cluster.leader_of(BOB)
    if how == "started":
        cluster.broker = promoted
        await cluster.fail_over()
    await move(promoted, cluster.leader, worker)
    assert await read(worker) == 200
    await witness.call("logout", BOB)
    assert (await read(worker), await read(worker, ANN)) == (401, 200)
    assert cluster.leader.network.is_broker_unavailable()
    await move(promoted, revoker, witness)
    await recovered(*cluster.leaders, worker)
    await wait_until(lambda: not cluster.leader.network.is_broker_unavailable())
    await worker.say("healed")
    assert await read(worker) == 401


async def test_a_stray_revocation_fails_but_takes_effect(cluster, worker, bob, promoted):
    revoker = cluster.leader_of(BOB)
    await move(promoted, revoker)
    assert await status(worker.call("logout", BOB)) == 503
    with pytest.raises(ApiError):
        async with revoker.network.revocation_barrier():  # As for a call that was running.
            await revoker.call("logout", BOB)
    await wait_for_close(worker, bob)
    await move(cluster.broker, revoker)
    assert revoker.fatal


async def test_a_worker_is_left_behind(cluster, worker, bob, promoted):
    witness = await cluster.add_worker()
    await move(promoted, *cluster.leaders, witness)
    await recovered(*cluster.leaders, witness)
    await witness.call("logout", BOB)
    late = worker.identify(BOB)
    await wait_until(lambda: late.take() or late.code)
    assert (await read(worker), late.code, late.told) == (401, 4004, [])
    worker.client.subscriber._grace_s = 0
    await wait_for_close(worker, bob)
    await move(promoted, worker)
    await recovered(worker)


async def test_a_leader_without_a_broker_yields(cluster, promoted):
    first, second = cluster.leaders
    first.broker.cut()
    await move(promoted, second)
    await recovered(second)
    first.broker.is_cut = False
    await move(cluster.broker, first)
    assert [each.network.is_broker_unavailable() for each in cluster.leaders] == [True, False]


async def test_a_silent_leader_must_leave_first(cluster, promoted, monkeypatch):
    monkeypatch.setattr(split_brain, "REQUEST_TIMEOUT_S", 0.5)
    silent, other = cluster.leaders
    await silent.service.close()
    await move(promoted, other)
    assert other.network.is_broker_unavailable()
    monkeypatch.setattr(split_brain, "REQUEST_TIMEOUT_S", WAIT_TIMEOUT_S)
    cluster.broker = promoted
    await recovered(await cluster.fail_over(silent), other)


async def test_a_ban_holds_if_only_the_guilds_shard_is_split(cluster, worker, bob, promoted):
    await worker.catch_up()
    promoted.load(cluster.broker.dump())
    del promoted._streams[aggregate_topic(GUILD_ID)]
    cluster.leader.broker.inner = promoted
    await worker.call("ban_user_from_guild", ANN, {}, guild_id=GUILD_ID, user_id=BOB)
    assert (await read(worker), await read(worker, ANN)) == (403, 200)


async def test_a_block_holds_in_other_leaders_without_pub_sub(cluster, worker):
    leader, is_blocked = cluster.leader, cluster.leader.runtime.relationships.is_blocked
    await worker.catch_up()
    assert not await is_blocked(ANN, BOB)
    leader.broker.muted = {BROADCAST.kind}
    await leader.network.subscriber.sync([BROADCAST])
    await worker.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    assert await leader.network.check_current(None)
    assert await is_blocked(ANN, BOB)
