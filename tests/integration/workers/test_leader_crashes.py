"""The sessions and presences of one machine's workers when a worker or the leader crashes."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import Principal
from hearth.net.workers import service
from tests.support.harness import wait_until
from tests.support.integration.followers import (
    Follower,
    InProcessMachine,
    in_process_machine,
    messages,
    next_event,
)
from tests.support.integration.gateway import (
    ANN,
    BOB,
    CAT,
    GUILD_ID,
    OTHER_GUILD_ID,
    GatewayEnv,
    MemoryClient,
    received_statuses,
    token_of,
)


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessMachine]:
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


@pytest.fixture
async def worker(group: InProcessMachine) -> Follower:
    return await group.follower()


@pytest.fixture
async def bob(worker: Follower) -> MemoryClient:
    return await worker.connect(BOB)


async def test_a_token_that_a_former_leader_revoked_ends_its_session(
    group: InProcessMachine, worker: Follower, bob: MemoryClient
) -> None:
    await worker.cut()
    await group.runtime.save([], delete=[token_of(BOB)])
    await group.say("secret")
    await group.replace_leader()
    await worker.reconnect()
    assert not messages(bob)
    assert bob.code == 4004


async def test_the_leader_rejects_a_token_that_a_worker_still_trusts(
    group: InProcessMachine, worker: Follower
) -> None:
    who = Principal(kind="user", user_id=BOB, token=token_of(BOB).hash)
    await worker.line.call("get_my_user", who, {}, None, None, None)
    await group.runtime.save([], delete=[token_of(BOB)])
    with pytest.raises(ApiError) as refused:
        await worker.line.call("get_my_user", who, {}, None, None, None)
    assert refused.value.error.status == 401


async def test_a_guild_that_was_joined_under_a_former_leader_arrives(
    group: InProcessMachine, worker: Follower, bob: MemoryClient
) -> None:
    await worker.cut()
    await group.gateway_env.guild(OTHER_GUILD_ID + 1000, ANN, [BOB])
    await group.replace_leader()
    await worker.reconnect()
    assert (await next_event(bob, "GUILD_CREATE"))["id"] == str(OTHER_GUILD_ID + 1000)


@pytest.mark.parametrize("with_owner", [False, True])
async def test_the_users_of_a_lost_node_go_offline(
    group: InProcessMachine,
    worker: Follower,
    bob: MemoryClient,
    with_owner: bool,
) -> None:
    lost = await group.follower(2)
    await lost.connect(ANN)
    await wait_until(lambda: received_statuses(bob, ANN) == ["online"])
    await lost.cut()
    if with_owner:
        await group.replace_leader()
        await worker.reconnect()
    group.presence.expire(lost.runtime)
    await wait_until(lambda: received_statuses(bob, ANN) == ["offline"])
    await wait_until(lambda: [*worker.runtime.aggregates[GUILD_ID].snapshot.presences] == [BOB])


@pytest.mark.parametrize("seen", ["in READY", "in an event"])
async def test_a_friend_on_the_node_of_the_leader_goes_offline(
    group: InProcessMachine, worker: Follower, seen: str
) -> None:
    """Cat shares no community with Bob. Ann stays online, and two leaders follow each other."""
    for friend in ANN, CAT:
        await group.gateway_env.call("create_relationship", BOB, user_id=friend)
        await group.gateway_env.call("create_relationship", friend, user_id=BOB)
    await group.gateway_env.guild(3000, CAT)
    lost = await group.follower(2)
    if seen == "in READY":
        await lost.connect(CAT)
        worker = await group.follower(3)
    bob = await worker.connect(BOB)
    if seen == "in an event":
        await lost.connect(CAT)
    await worker.connect(ANN)
    await lost.cut()
    for _ in range(2):
        await group.replace_leader()
        await worker.reconnect()
    group.presence.expire(lost.runtime)
    offline: list[int] = []

    def note_offline() -> list[int]:
        shown = [d for t, d in bob.take() if t == "PRESENCE_UPDATE"]
        offline.extend(int(d["user"]["id"]) for d in shown if d["status"] == "offline")
        return offline

    await wait_until(note_offline)
    assert offline == [CAT]


async def test_a_friend_goes_offline_for_a_session_that_has_moved(
    group: InProcessMachine, worker: Follower
) -> None:
    """Bob's new worker has started after Cat's login. Ann was never online."""
    for friend in ANN, CAT:
        await group.gateway_env.call("create_relationship", BOB, user_id=friend)
        await group.gateway_env.call("create_relationship", friend, user_id=BOB)
    await group.gateway_env.guild(3000, CAT)
    lost = await group.follower(2)
    await lost.connect(CAT)
    before = await worker.connect(BOB)
    heir = await group.follower(3)
    group.gateway_env.clock.seconds += 5
    bob = MemoryClient(heir.gateway)
    bob.say((6, {"token": f"token{BOB}", "session_id": before.session.id, "seq": before.seq}))
    await next_event(bob, "RESUMED")
    await lost.cut()
    await group.replace_leader()
    await heir.confirmed()
    group.presence.expire(lost.runtime)
    await wait_until(lambda: bob.session.last > bob.seq)
    await heir.reconnect()
    shown = [(int(d["user"]["id"]), d["status"]) for t, d in bob.take() if t == "PRESENCE_UPDATE"]
    assert shown == [(CAT, "offline")]


async def test_a_user_with_two_sessions_goes_offline_once(
    group: InProcessMachine, worker: Follower, bob: MemoryClient
) -> None:
    """The new leader knows neither session, and learns of their ends one after the other."""
    tabs = [await worker.connect(ANN), MemoryClient(worker.gateway)]
    tabs[1].say((2, {"token": f"token{ANN}", "properties": {}}))
    await next_event(tabs[1], "SESSIONS_REPLACE")
    sessions = [tab.session for tab in tabs]
    await worker.cut()
    for session in sessions:
        worker.gateway.hub.end(session)
    await group.replace_leader()
    await worker.confirmed()
    bob.take()
    for session in sessions:
        await worker.gateway.announce(session, gone=True)
    await worker.reconnect()
    assert received_statuses(bob, ANN) == ["offline"]


async def test_a_frozen_worker_does_not_block_the_metrics(
    group: InProcessMachine, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service, "PEER_TIMEOUT_S", 0.05)
    group.owner._metrics = lambda: "# HELP up Up.\n# TYPE up gauge\nup 1\n"
    (await group.follower(2)).line._connection._transport.pause_reading()
    assert "up 1" in await worker.line.collect_metrics()
