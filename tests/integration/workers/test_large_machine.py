"""On one machine, workers can hold partial replicas, and a crowd moves between them once."""

import asyncio
import os
import socket
from collections.abc import AsyncIterator
from contextlib import ExitStack
from math import inf
from pathlib import Path

import pytest

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.cluster.presence.records import RelayNotice, TopicContent
from hearth.core.guilds import partial
from hearth.net.gateway import ready
from hearth.net.workers import session_transfer
from hearth.net.workers.follower import LeaderClient
from hearth.runtime.aggregate import UNCONFIRMED
from hearth.runtime.preload import Preload
from hearth.runtime.presence.uplink import MAX_RESENT
from hearth.server.workers import partial_replicas, supervisor
from tests.support.harness import wait_until
from tests.support.integration.followers import (
    INVALID_SESSION,
    Follower,
    InProcessMachine,
    in_process_machine,
    next_event,
)
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT, GatewayEnv, MemoryClient


@pytest.fixture
async def group(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[InProcessMachine]:
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 1)
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


async def lead(group: InProcessMachine, *, serves_partial: bool) -> None:
    group.serves_partial = serves_partial
    await group.replace_leader()


def held(worker: Follower) -> set[int]:
    snapshot = worker.runtime.aggregates[GUILD_ID].snapshot
    assert snapshot is not None
    return {*snapshot.members}


@pytest.mark.parametrize("room", [-1, 0])
async def test_only_a_machine_with_many_members_has_partial_replicas(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch, room: int
) -> None:
    runtime = group.runtime
    count = len(await runtime.metadata.memberships(range(10_000), private=False))
    monkeypatch.setattr(partial_replicas, "MAX_REPLICATED_MEMBERSHIPS", count + room)
    preload = Preload()
    preload.users[ANN] = runtime.user(ANN)
    await partial_replicas.start_if_needed(runtime, runtime.presence.uplink, preload)
    assert (runtime._preload is preload) == (room < 0)
    assert not preload.users
    assert (await group.follower()).line.info.serves_partial == (room < 0)


async def test_a_worker_shows_members_that_it_does_not_hold(group: InProcessMachine) -> None:
    await lead(group, serves_partial=True)
    worker = await group.follower()
    bob = await worker.connect(BOB)
    await group.say("one")
    message = await next_event(bob, "MESSAGE_CREATE")
    assert message["author"]["username"] == group.runtime.user(ANN).username
    assert message["member"]["joined_at"]
    assert held(worker) & {ANN, BOB} == {BOB}


@pytest.mark.parametrize("has_fingerprints", [True, False])
@pytest.mark.parametrize(
    ("before", "after", "is_kick_lost", "survives"),
    [
        (True, True, False, True),
        (False, True, False, True),
        (True, False, False, False),
        (True, True, True, False),
        (False, True, True, False),
    ],
)
async def test_a_replica_outlives_its_leader_if_the_next_one_can_keep_it_current(
    group: InProcessMachine,
    monkeypatch: pytest.MonkeyPatch,
    before: bool,
    after: bool,
    is_kick_lost: bool,
    survives: bool,
    has_fingerprints: bool,
) -> None:
    monkeypatch.setattr(LeaderClient, "has_fingerprints", has_fingerprints)
    await lead(group, serves_partial=before)
    worker = await group.follower()
    ann = await worker.connect(ANN)
    await worker.cut()
    if is_kick_lost:
        await group.gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await lead(group, serves_partial=after)
    await worker.confirmed()
    await group.say("one")
    await worker.reconnect()
    assert ("MESSAGE_CREATE" in ann.names()) == survives
    assert (INVALID_SESSION not in ann.ops()) == survives


@pytest.mark.parametrize("serves_partial", [True, False])
async def test_a_partial_replica_outlives_an_upgrade(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch, serves_partial: bool
) -> None:
    await lead(group, serves_partial=True)
    worker = await group.follower()
    ann = await worker.connect(ANN)
    await group.owner.close(has_published_all=True)
    monkeypatch.setattr(LeaderClient, "has_fingerprints", False)
    await lead(group, serves_partial=serves_partial)
    await worker.confirmed()
    await group.say("one")
    await worker.reconnect()
    assert ("MESSAGE_CREATE" in ann.names()) == serves_partial


async def test_a_client_that_drops_during_a_reload_is_not_taken_for_moving(
    group: InProcessMachine,
) -> None:
    worker = await group.follower()
    for user_id in ANN, BOB:
        await worker.connect(user_id)
    worker.gateway.closing = True
    moving, dropping = worker.gateway.by_session.values()
    moving.request_reconnect()
    dropping.connection_lost(None)
    has_dropped = {each.user_id: value for each, value in worker.gateway.hub.detached.items()}
    assert has_dropped == {ANN: False, BOB: True}


async def test_a_crowd_is_asked_to_move_no_faster_than_it_is_fetched(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session_transfer, "BATCH_SIZE", 1)
    monkeypatch.setattr(session_transfer, "MIN_WINDOW", 1)
    old, new = await group.follower(1), await group.follower(2)
    for user_id in ANN, BOB:
        await old.connect(user_id)
    moving = asyncio.create_task(old.line.transfers.let_clients_move(inf, asyncio.Event()))
    for connected in 1, 0:
        await wait_until(lambda: old.gateway.hub.detached)
        assert len(old.gateway.by_session) == connected
        (session,) = old.gateway.hub.detached
        await new.line.transfers.fetch(session.id, session.token)
    await moving
    assert (len(old.gateway.sessions), len(new.gateway.sessions)) == (0, 2)


async def test_a_crowd_stays_connected_until_the_leader_has_its_guilds(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session_transfer, "BATCH_SIZE", 0)
    old = await group.follower()
    await old.connect(ANN)
    replica = old.runtime.aggregates[GUILD_ID]
    version, replica.version = replica.version, UNCONFIRMED
    moving = asyncio.create_task(old.line.transfers.let_clients_move(inf, asyncio.Event()))
    for _ in range(3):
        await asyncio.sleep(2 * session_transfer.RESUME_POLL_S)
        group.gateway_env.clock.seconds += session_transfer.STALL_TIMEOUT_S / 2
    assert old.gateway.by_session
    replica.version = version
    await wait_until(lambda: not old.gateway.by_session)
    moving.cancel()


async def test_an_open_member_list_waits_for_a_new_leaders_background_loads(
    group: InProcessMachine,
) -> None:
    await lead(group, serves_partial=True)
    worker = await group.follower()
    bob = await worker.connect(BOB)
    bob.say((14, {"guild_id": GUILD_ID, "channels": {TEXT: [[0, 99]]}}))
    await next_event(bob, "GUILD_MEMBER_LIST_UPDATE")
    await worker.cut()
    await group.replace_leader()
    async with group.owner._load_lock:
        await worker.reconnect()
        worker.gateway.hub.subscriptions.delegate(GUILD_ID, ())
        # The worker's pass through all replicas waits there too.
        await wait_until(lambda: len(group.owner._load_lock._waiters or ()) == 2)
        assert GUILD_ID not in group.runtime.aggregates
    await next_event(bob, "GUILD_MEMBER_LIST_UPDATE")


def test_a_reload_may_take_longer_with_more_connections(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervisor, "HANDOVER_TIMEOUT_S", 1)
    assert supervisor.reload_timeout_s(2, [-1]) == 2
    with ExitStack() as stack:
        for _ in range(50):
            stack.enter_context(socket.socket())
        assert supervisor.reload_timeout_s(2, [os.getpid()]) > 20


@pytest.mark.parametrize("cause", ["stall", "timeout", "stop"])
async def test_clients_that_do_not_return_hold_up_no_worker(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch, cause: str
) -> None:
    monkeypatch.setattr(session_transfer, "BATCH_SIZE", 1)
    monkeypatch.setattr(session_transfer, "MIN_WINDOW", 1)
    old = await group.follower()
    for user_id in ANN, BOB:
        await old.connect(user_id)
    timeout_s, stop = 1 if cause == "timeout" else inf, asyncio.Event()
    moving = asyncio.create_task(old.line.transfers.let_clients_move(timeout_s, stop))
    await wait_until(lambda: old.gateway.hub.detached)
    group.gateway_env.clock.seconds += session_transfer.STALL_TIMEOUT_S if cause == "stall" else 1
    if cause == "stop":
        stop.set()
    await wait_until(moving.done)
    assert (len(old.gateway.sessions), len(old.gateway.by_session)) == (2, 1)


async def test_a_late_resume_counts_as_progress(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session_transfer, "BATCH_SIZE", 1)
    monkeypatch.setattr(session_transfer, "MIN_WINDOW", 1)
    old, new = await group.follower(1), await group.follower(2)
    for user_id in ANN, BOB:
        await old.connect(user_id)
    MemoryClient(old.gateway).say((2, {"token": f"token{ANN}", "properties": {}}))
    await wait_until(lambda: len(old.gateway.by_session) == 3)
    moving = asyncio.create_task(old.line.transfers.let_clients_move(inf, asyncio.Event()))
    await wait_until(lambda: old.gateway.hub.detached)
    (late,) = old.gateway.hub.detached
    group.gateway_env.clock.seconds += session_transfer.STALL_TIMEOUT_S - 1
    await wait_until(lambda: len(old.gateway.by_session) == 1)
    await new.line.transfers.fetch(late.id, late.token)
    group.gateway_env.clock.seconds += session_transfer.STALL_TIMEOUT_S - 1
    await wait_until(lambda: not old.gateway.by_session)
    moving.cancel()


@pytest.mark.parametrize(("people", "step"), [(1000, MAX_RESENT), (100_000, 11)])
async def test_a_leader_loads_the_presences_of_a_crowd_in_steps(
    group: InProcessMachine, people: int, step: int
) -> None:
    uplink, steps = group.runtime.presence.uplink, []
    group.presence.disconnect(group.runtime)
    uplink.receive(RelayNotice(resend={*range(PARTITIONS)}, people=people))
    group.gateway_env.clock.seconds += 1
    uplink.sweep()
    while watches := uplink.take_requests():
        steps.append(len(watches))
        assert step == MAX_RESENT or not uplink.take_requests()
        uplink.receive(RelayNotice([TopicContent(w.topic, 0, 0) for w in watches], people=people))
    assert (max(steps), sum(steps), uplink.is_complete) == (step, PARTITIONS, True)


async def test_a_session_that_waits_for_member_chunks_does_not_move(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    await lead(group, serves_partial=True)
    old, new = await group.follower(1), await group.follower(2)
    bob, started = await old.connect(BOB), asyncio.Event()

    async def never_fetch(*_: object) -> None:
        started.set()
        await asyncio.Future()

    monkeypatch.setattr(ready, "chunk_count", lambda request: 2)
    monkeypatch.setattr(old.gateway.hub.members, "_send_chunk", never_fetch)
    bob.say((8, {"guild_id": str(GUILD_ID), "user_ids": [str(ANN)]}))
    await wait_until(started.is_set)
    (session,) = old.gateway.sessions.values()
    await new.line.transfers.fetch(session.id, session.token)
    assert not new.gateway.sessions
    assert INVALID_SESSION in bob.ops()


async def test_two_sets_of_64_workers_can_read_the_log(group: InProcessMachine) -> None:
    env, threads = group.log._tables.env, 2
    with ExitStack() as stack:
        for _ in range(2 * 64 * threads):
            stack.enter_context(env.begin())
        assert env.info()["num_readers"] >= 2 * 64 * threads
