"""A revoked token gets nothing, even through a worker that has yet to hear of it."""

import asyncio
from contextlib import AsyncExitStack

import msgspec
import pytest
from msgspec.structs import replace

from hearth.core.errors import ApiError
from hearth.net.admin_server import handle_admin_request
from hearth.net.cluster.bus import subscriber
from hearth.net.cluster.bus.leader_bus import revocations
from hearth.net.cluster.bus.records import BROADCAST
from hearth.store.broker.valkey import ValkeyBroker
from hearth.store.cache import connection
from hearth.store.cache.url import parse_valkey_url
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.bus import in_process_cluster, with_and_without_valkey
from tests.support.integration.gateway import ANN, BOB, TEXT
from tests.support.services.valkey import Valkey, address


@pytest.fixture(autouse=True)
def no_heartbeats(monkeypatch):
    monkeypatch.setattr(subscriber, "HEARTBEAT_INTERVAL_S", 3600)


async def assert_only_bob_is_rejected(worker):
    with pytest.raises(ApiError) as rejected:
        await worker.call("trigger_typing_indicator", BOB, channel_id=TEXT)
    assert rejected.value.error.status == 401
    await worker.call("trigger_typing_indicator", ANN, channel_id=TEXT)


async def assert_login_fails(client):
    await wait_until(lambda: client.take() or client.code)
    assert (client.code, client.told) == (4004, [])


@pytest.mark.parametrize("reason", ["started later", "lost stream", "unpublished"])
async def test_the_leader_has_not_heard_of_it_either(cluster, worker, bob, reason):
    await worker.catch_up()
    worker.broker.muted, revoker = {BROADCAST.kind}, cluster.leader_of(BOB)
    if reason == "lost stream":
        cluster.leader.broker.muted = {BROADCAST.kind}
    revoker.broker.blocks_publishing = reason == "unpublished"
    await revoker.call("logout", BOB)
    if reason != "unpublished":
        await revoker.network.flush()
    if reason == "lost stream":
        del cluster.broker._streams[BROADCAST]
    await cluster.fail_over(cluster.leader if reason == "started later" else revoker)
    await cluster.leader.network.subscriber.sync([BROADCAST])
    worker.client.subscriber._synced_at = 0  # It catches up, but only after authenticating.
    await assert_only_bob_is_rejected(worker)


async def test_both_were_left_on_a_fenced_primary(gateway_env, tmp_path, monkeypatch):
    monkeypatch.setattr(connection, "REQUEST_TIMEOUT_S", WAIT_TIMEOUT_S)
    async with AsyncExitStack() as stack:
        old = stack.enter_context(Valkey(tmp_path))
        new = stack.enter_context(Valkey(tmp_path))
        left, moved = (
            ValkeyBroker(parse_valkey_url(address(each.port)), bytes(32)) for each in (old, new)
        )
        for broker in left, moved:
            stack.push_async_callback(broker.close)
        cluster = await stack.enter_async_context(in_process_cluster(gateway_env, tmp_path, left))
        worker, revoker = await cluster.add_worker(), cluster.leader_of(BOB)
        await worker.call("get_channel", BOB, channel_id=TEXT)
        await worker.catch_up()
        old.ask("CONFIG", "SET", "min-replicas-to-write", 1)
        revoker.broker.inner = moved
        await revoker.call("logout", BOB)
        await asyncio.sleep(subscriber.REVOCATION_DELAY_S)
        with pytest.raises(ApiError) as rejected:
            await worker.call("get_channel", BOB, channel_id=TEXT)
        assert rejected.value.error.status == 401


async def test_an_operator_command_returns_once_it_holds(cluster, worker, bob):
    worker.broker.muted = cluster.leader.broker.muted = {BROADCAST.kind}
    await cluster.leader.network.subscriber.sync([BROADCAST])
    request = msgspec.json.encode({"operation": "suspend_user", "body": {"user": str(BOB)}})
    assert b"error" not in await handle_admin_request(cluster.leader_of(BOB).runtime, request, 0)
    await assert_only_bob_is_rejected(worker)


async def test_a_profile_change_revokes_nothing_even_with_a_card(cluster, worker, bob):
    own = cluster.leader_of(BOB)
    await own.runtime.load_users([BOB])
    async with own.network.revocation_barrier():
        await own.runtime.save([replace(own.runtime.user(BOB), dm_card="hash", global_name="B")])
        assert revocations.get() == []


async def test_a_login_after_it_gets_no_ready(cluster, worker, bob):
    await worker.catch_up()
    worker.broker.muted = {BROADCAST.kind}
    await (await cluster.add_worker()).call("logout", BOB)
    await assert_login_fails(worker.identify(BOB))


@with_and_without_valkey
async def test_a_login_in_progress_notices_a_lost_revocation(cluster, worker, monkeypatch):
    hub, leader = worker.gateway.hub, cluster.leader_of(BOB)
    load, is_held, released = hub.load_guilds, asyncio.Event(), asyncio.Event()

    async def load_slowly(*arguments):
        is_held.set()
        await released.wait()
        return await load(*arguments)

    monkeypatch.setattr(hub, "load_guilds", load_slowly)
    client = worker.identify(BOB)
    await wait_until(is_held.is_set)
    leader.broker.blocks_publishing = True
    await leader.call("logout", BOB)
    await cluster.fail_over(leader)
    await worker.verify()
    released.set()
    await assert_login_fails(client)
