"""One process, workers and a cluster send the same presence events, in the same order."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.guilds.channels import Channel
from hearth.core.users.presence import (
    MAX_PRESENCE_BATCH,
    PresencePut,
    SessionPresence,
)
from hearth.core.voice.models import VoiceState
from hearth.net.gateway import audience
from hearth.runtime.runtime import Runtime
from tests.support.harness import wait_until
from tests.support.integration.followers import InProcessMachine, in_process_machine, next_event
from tests.support.integration.gateway import (
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    CallBarrier,
    GatewayEnv,
    MemoryClient,
    received_statuses,
)
from tests.support.integration.gossip_workers import GossipWorkers

pytestmark = pytest.mark.timeout(60)

FAR = 9000


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessMachine]:
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


def shown(runtime: Runtime) -> dict[int, str]:
    """Return the status of each member who is online."""
    return {i: item.status for i, item in runtime.aggregates[GUILD_ID].snapshot.presences.items()}


def seen(client: MemoryClient) -> list[tuple[int, str]]:
    """Return the presences that a client has got since the last call."""
    received = [d for name, d in client.take() if name == "PRESENCE_UPDATE"]
    return [(int(d["user"]["id"]), d["status"]) for d in received]


def change(client: MemoryClient, status: str, *, quiet: bool = False) -> SessionPresence:
    put = None if status == "offline" else PresencePut(status=status)
    return SessionPresence(client.session.user_id, client.session.id, "web", put, quiet)


async def test_changes_of_one_moment_keep_their_order(group: InProcessMachine) -> None:
    worker, other = await group.follower(), await group.follower(2)
    watcher, bob = await other.connect(ANN), await worker.connect(BOB)
    await other.reconnect()
    watcher.take()
    rng, statuses = random.Random(1), ["online"]
    while len(statuses) <= 2 * MAX_PRESENCE_BATCH + 1 or statuses[-1] != "dnd":
        statuses.append(rng.choice(sorted({"online", "idle", "dnd", "offline"} - {statuses[-1]})))
    for status in statuses[1:]:
        worker.runtime.presence.report(change(bob, status))
    await other.reconnect()
    assert received_statuses(watcher, BOB) == statuses[1:]
    assert shown(group.runtime) == shown(other.runtime) == {ANN: "online", BOB: "dnd"}


async def test_an_announcement_never_undoes_a_command(group: InProcessMachine) -> None:
    worker = await group.follower()
    bob = await worker.connect(BOB)
    for steps, status in enumerate(["idle", "dnd"] * 3):
        await wait_until(lambda: bob.pipe.reading)
        if not steps:
            bob.say((3, {"status": status}))
        announced = worker.gateway.announce(bob.session)
        for _ in range(steps - 1):
            await asyncio.sleep(0)
        if steps:
            bob.say((3, {"status": status}))
        await announced
        await wait_until(lambda: bob.pipe.reading)
        assert shown(group.runtime) == {BOB: status}


@pytest.mark.parametrize("is_crowded", [False, True])
async def test_presence_needs_no_leader_and_a_new_one_repeats_nothing(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch, is_crowded: bool
):
    if is_crowded:
        monkeypatch.setattr("hearth.runtime.presence.uplink.MAX_AWAITED_PEOPLE", 1)
    worker, other = await group.follower(), await group.follower(2)
    ann, bob = await worker.connect(ANN), await other.connect(BOB)
    for each in worker, other:
        await each.cut()
    ann.take()
    bob.say((3, {"status": "invisible"}))
    await wait_until(lambda: seen(ann) == [(BOB, "offline")])
    await group.replace_leader()
    await worker.confirmed()
    assert (seen(ann), shown(group.runtime)) == ([], {ANN: "online"})


async def test_a_lost_workers_users_leave_their_calls(group: InProcessMachine) -> None:
    lost, alive = await group.follower(), await group.follower(2)
    guild = await group.runtime.load_aggregate(GUILD_ID)
    group.runtime.publish(guild, [Channel(id=FAR, guild_id=GUILD_ID, type=2, name="talk")])
    place = {"home_id": GUILD_ID, "channel_id": FAR, "endpoint": "", "joined_at_ms": 0}
    for worker, user_id in (lost, BOB), (alive, ANN):
        session_id = (await worker.connect(user_id)).session.id
        state = VoiceState(user_id=user_id, session_id=session_id, session=session_id, **place)
        group.runtime.publish(guild, [state])
    group.presence.expire(lost.runtime)
    await group.runtime.tasks.wait("forget-sessions")
    assert [*guild.snapshot.voice_states] == [ANN]


async def test_a_moving_session_gets_what_its_old_worker_never_heard(group: InProcessMachine):
    old, new = await group.follower(), await group.follower(2)
    before = await old.connect(BOB)
    group.presence.disconnect(old.runtime)
    await new.connect(ANN)
    bob = MemoryClient(new.gateway)
    bob.say((6, {"token": f"token{BOB}", "session_id": before.session.id, "seq": before.seq}))
    await wait_until(lambda: (ANN, "online") in seen(bob))


@pytest.mark.parametrize("mode", ["process", "full replicas", "partial replicas"])
async def test_only_contacts_and_members_see_a_user(gateway_env: GatewayEnv, mode: str) -> None:
    env, workers = gateway_env, None if mode == "process" else GossipWorkers(gateway_env)

    async def connect(user_id: int) -> MemoryClient:
        if workers is not None:
            workers.add(is_partial=mode == "partial replicas")
        return await env.connect(f"token{user_id}", gateway=-1)

    async def statuses_after(status: str) -> list[str]:
        await env.settle()
        cat.say((3, {"status": status}))
        await env.settle()
        return received_statuses(bob, CAT)

    bob, cat = await connect(BOB), await connect(CAT)
    await env.call("create_relationship", BOB, {}, user_id=CAT)
    assert await statuses_after("idle") == [], "a request shows nothing"
    await env.call("create_relationship", CAT, {}, user_id=BOB)
    assert await statuses_after("invisible") == ["idle", "offline"]
    dm = await env.call("create_dm", BOB, {"recipient_id": str(CAT)})
    await env.call("create_message", BOB, {"content": "hi"}, channel_id=int(dm.id))
    await env.call("delete_relationship", BOB, user_id=CAT)
    assert await statuses_after("dnd") == [], "an open DM needs a shared guild"
    assert await statuses_after("idle") == []
    invite = await env.call("create_channel_invite", ANN, channel_id=GUILD_ID + 1)
    await env.call("accept_invite", CAT, code=invite.code)
    assert await statuses_after("dnd") == ["idle", "dnd"]
    await env.call("delete_channel", BOB, channel_id=int(dm.id))
    await env.call("create_dm", BOB, {"recipient_id": str(CAT)})  # They are contacts again.
    await statuses_after("idle")
    cat.take()
    await env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=CAT)
    assert await statuses_after("online") == ["offline"]
    bob.say((3, {"status": "idle"}))
    await env.settle()
    assert received_statuses(cat, BOB) == ["offline"]


async def test_ready_has_a_friends_change_during_the_login(gateway_env: GatewayEnv) -> None:
    for one, other in ((BOB, CAT), (CAT, BOB)):
        await gateway_env.call("create_relationship", one, {}, user_id=other)
    cat, bob = await gateway_env.connect("token13"), MemoryClient(gateway_env.gateway)
    gate = CallBarrier(gateway_env, "ready_data")
    bob.say((2, {"token": "token12", "properties": {}}))
    await gate.reached.wait()
    gateway_env.runtime.presence.report(change(cat, "dnd"))
    gate.open()
    assert [each["status"] for each in (await next_event(bob, "READY"))["presences"]] == ["dnd"]


async def test_a_quiet_change_causes_no_event(gateway_env: GatewayEnv) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    cat = await gateway_env.connect("token13")
    ann.take()
    # Cat is no member.
    changes = change(ann, "dnd", quiet=True), change(cat, "idle"), change(bob, "offline")
    for each in changes:
        gateway_env.runtime.presence.report(each)
    await gateway_env.settle()
    assert (seen(ann), shown(gateway_env.runtime)) == ([(BOB, "offline")], {ANN: "dnd"})


async def test_a_new_friend_gets_a_status_that_changes_meanwhile(gateway_env: GatewayEnv) -> None:
    bob, cat = await gateway_env.connect("token12"), await gateway_env.connect("token13")
    await gateway_env.call("create_relationship", BOB, {}, user_id=CAT)
    gate = CallBarrier(gateway_env, "commit", before=True)
    accepting = asyncio.ensure_future(gateway_env.call("create_relationship", CAT, {}, user_id=BOB))
    await gate.reached.wait()
    gateway_env.runtime.presence.report(change(cat, "dnd"))
    gate.open()
    await accepting
    await gateway_env.settle()
    assert received_statuses(bob, CAT) == ["dnd"]


async def test_a_guild_that_loads_later_has_its_presences(gateway_env: GatewayEnv) -> None:
    await gateway_env.guild(FAR, BOB)
    gateway_env.runtime.presence.report(SessionPresence(BOB, "s", "web", PresencePut(status="dnd")))
    gateway_env.runtime.presence.set_member(BOB, FAR, is_member=True)
    assert FAR not in gateway_env.runtime.aggregates
    assert (await gateway_env.runtime.load_aggregate(FAR)).snapshot.presences[BOB].status == "dnd"


async def test_a_bot_gets_the_presences_of_a_large_guild(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audience, "LARGE_GUILD_THRESHOLD", 2)
    ann = await gateway_env.connect("token11")
    bob = await gateway_env.connect("token12")
    bot = await gateway_env.connect(f"token{BOT}", intents=1 | 1 << 8)
    ann.take()
    bot.take()
    gateway_env.runtime.presence.report(change(bob, "idle"))
    await gateway_env.settle()
    assert (seen(ann), seen(bot)) == ([], [(BOB, "idle")])
