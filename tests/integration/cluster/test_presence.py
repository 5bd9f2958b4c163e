"""Workers derive presence events from their topics, and only for those who may see them."""

from copy import copy

import pytest

from hearth.core.guilds import partial
from hearth.core.guilds.members import Member
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from tests.support.harness import wait_until
from tests.support.integration.gateway import (
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    TEXT,
    CallBarrier,
    GatewayEnv,
    MemoryClient,
    presence_of,
    received_statuses,
)
from tests.support.integration.gossip_workers import GossipWorkers


@pytest.fixture
async def workers(gateway_env: GatewayEnv) -> GossipWorkers:
    return GossipWorkers(gateway_env)


async def show(workers: GossipWorkers, client: MemoryClient, *statuses: str) -> None:
    client.say(*((3, {"status": status}) for status in statuses))
    await workers.env.settle()


async def pass_time(workers: GossipWorkers, seconds: float) -> None:
    workers.env.clock.seconds += seconds
    for gateway in workers.env.gateways:
        gateway.sweep()
    workers.shared.sweep()
    await workers.env.settle()


async def befriend(env: GatewayEnv, one: int, other: int) -> None:
    await env.call("create_relationship", one, {}, user_id=other)
    await env.call("create_relationship", other, {}, user_id=one)
    await env.settle()


async def adopt(env: GatewayEnv, worker: Gateway, old: Session, since_wall: float) -> MemoryClient:
    """Resume a session on another worker, without replaying any commits."""
    session, hub = copy(old), worker.hub
    session.cohorts, session.events, session.base, session.write = (), [], old.sent, None
    hub.join(session, await hub.load_guilds(session, [GUILD_ID]), ())
    hub.presences.catch_up(session, since_wall)
    number = env.gateways.index(worker)
    return await env.resume(f"token{old.user_id}", old.id, old.sent, gateway=number)


async def test_status_reaches_members_without_a_call_or_a_commit(workers: GossipWorkers) -> None:
    here, there, commits = workers.add(), workers.add(), []
    workers.env.bus.subscribe(commits.append)
    ann, cat = await workers.connect(here, ANN), await workers.connect(here, CAT)
    bob = await workers.connect(there, BOB)
    (guild,) = bob.take()[0][1]["guilds"]
    assert str(ANN) in {presence["user"]["id"] for presence in guild["presences"]}
    await show(workers, bob, "idle", "dnd")
    assert presence_of(workers.env, BOB) == "dnd"
    bob.goodbye(1000)
    await workers.env.settle()
    assert received_statuses(ann, BOB) == ["online", "idle", "dnd", "offline"]
    assert (received_statuses(cat, BOB), commits, there.runtime.placement.requests) == ([], [], [])


async def test_an_invisible_user_causes_no_event(workers: GossipWorkers) -> None:
    env, ann = workers.env, await workers.connect(workers.add(), ANN)
    hidden = {"status": "invisible", "activities": [{"name": "Chess", "type": 0}]}
    cat = await workers.connect(workers.add(), CAT, presence=hidden)
    await befriend(env, ANN, CAT)
    invite = await env.call("create_channel_invite", ANN, channel_id=TEXT)
    await env.call("accept_invite", CAT, code=invite.code)
    await show(workers, cat, "offline", "invisible")
    assert env.runtime.presence.has_session(CAT, cat.session.id)
    cat.goodbye(1000)
    await env.settle()
    assert received_statuses(ann, CAT) == []


async def test_hiding_works_above_the_rate_limit(workers: GossipWorkers) -> None:
    worker = workers.add()
    ann, bob = await workers.connect(worker, ANN), await workers.connect(worker, BOB)
    worker.runtime.settings.scale = 0.001
    await show(workers, bob, "idle", "dnd", "invisible", "online")
    assert received_statuses(ann, BOB) == ["online", "idle", "offline"]
    assert bob.names().count("RATE_LIMITED") == 2


async def test_a_member_is_shown_from_joining_until_leaving(workers: GossipWorkers) -> None:
    env = workers.env
    ann, cat = await workers.connect(workers.add(), ANN), await workers.connect(workers.add(), CAT)
    invite = await env.call("create_channel_invite", ANN, channel_id=TEXT)
    await env.settle()
    ann.take()
    await env.call("accept_invite", CAT, code=invite.code)
    await env.settle()
    assert ann.names() == ["GUILD_MEMBER_ADD", "PRESENCE_UPDATE"]
    await env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=CAT)
    await env.settle()
    await show(workers, cat, "idle")
    await show(workers, ann, "idle")
    assert (received_statuses(ann, CAT), received_statuses(cat, ANN)) == ([], [])


async def test_contacts_see_each_other_until_the_moment_of_a_block(workers: GossipWorkers) -> None:
    env = workers.env
    bob, cat = await workers.connect(workers.add(), BOB), await workers.connect(workers.add(), CAT)
    await show(workers, cat, "idle")
    await befriend(env, BOB, CAT)
    assert (received_statuses(bob, CAT), received_statuses(cat, BOB)) == (["idle"], ["online"])
    slow_query = CallBarrier(env, "presence_watchers")
    await env.call("create_relationship", CAT, {"type": 2}, user_id=BOB)
    await slow_query.reached.wait()
    cat.say((3, {"status": "online"}))
    await wait_until(lambda: env.runtime.presence.get(CAT).status == "online")
    slow_query.open()
    await show(workers, cat, "idle")
    assert received_statuses(bob, CAT) == []


async def test_sessions_on_several_workers_merge(workers: GossipWorkers) -> None:
    here, there = workers.add(), workers.add()
    ann, desktop = await workers.connect(here, ANN), await workers.connect(here, BOB)
    phone = await workers.connect(there, BOB)
    assert len(phone.take()[0][1]["sessions"]) == 2
    await show(workers, phone, "idle", "invisible", "dnd")
    phone.goodbye(1000)
    await workers.env.settle()
    assert received_statuses(ann, BOB) == ["online", "dnd", "online"]
    assert [len(d) for name, d in desktop.take() if name == "SESSIONS_REPLACE"] == [2, 2, 2, 2, 1]


@pytest.mark.parametrize("old_worker", ["hands over", "crashes", "times the client out"])
async def test_a_session_moves_without_a_flicker(workers: GossipWorkers, old_worker: str) -> None:
    env, old, new, ended = workers.env, workers.add(), workers.add(), []
    env.runtime.presence.session_ended.append(lambda *session: ended.append(session))
    ann, bob = await workers.connect(new, ANN), await workers.connect(old, BOB)
    session = bob.session
    if old_worker == "hands over":
        old.release(session)
    await pass_time(workers, 10)
    resumed = await adopt(env, new, session, env.clock.wall())
    if old_worker == "crashes":
        workers.shared.expire(old.runtime)
    bob.cut()
    await pass_time(workers, 16)
    assert (received_statuses(ann, BOB), ended) == (["online"], [])
    resumed.goodbye(1000)
    await env.settle()
    assert (received_statuses(ann, BOB), ended) == (["offline"], [(BOB, session.id)])


async def test_a_crashed_workers_record_never_resurfaces(workers: GossipWorkers) -> None:
    env, old, new = workers.env, workers.add(), workers.add()
    ann, bob = await workers.connect(new, ANN), await workers.connect(old, BOB)
    resumed = await adopt(env, new, bob.session, env.clock.wall())
    await show(workers, resumed, "invisible")
    resumed.goodbye(1000)
    await pass_time(workers, 20)
    assert received_statuses(ann, BOB) == ["online", "offline"]


@pytest.mark.parametrize("remembered", [False, True])
async def test_a_resumed_session_gets_what_changed_meanwhile(
    workers: GossipWorkers, remembered: bool
) -> None:
    env, old, new = workers.env, workers.add(), workers.add()
    await befriend(env, BOB, CAT)
    ann, bob, cat = [await workers.connect(old, user_id) for user_id in (ANN, BOB, CAT)]
    session, since_wall = bob.session, env.clock.wall()
    old.release(session)
    await pass_time(workers, 5)
    ann.goodbye(1000)
    await show(workers, cat, "idle")
    resumed = await adopt(env, new, session, since_wall if remembered else 0)
    seen = {int(d["user"]["id"]): d["status"] for t, d in resumed.take() if t == "PRESENCE_UPDATE"}
    assert (seen[ANN], seen[CAT], len(seen)) == ("offline", "idle", 2 if remembered else 3)
    await show(workers, cat, "dnd")
    assert received_statuses(resumed, CAT) == ["dnd"]


@pytest.mark.parametrize("has_peers", [False, True])
@pytest.mark.parametrize("returns", [False, True])
async def test_a_silent_workers_users_go_offline_and_guests_get_time(
    workers: GossipWorkers, returns: bool, has_peers: bool
) -> None:
    env, dead = workers.env, workers.add()
    await env.runtime.save([Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1, temporary=True)])
    env.runtime.has_peers = has_peers
    await workers.connect(dead, CAT)
    ann = await workers.connect(workers.add(), ANN)
    ann.take()
    workers.shared.expire(dead.runtime)
    await env.settle()
    assert ann.names() == ["PRESENCE_UPDATE"]
    assert (env.runtime.activity.visitors, env.runtime.presence.count_people()) == ({ANN, CAT}, 1)
    cat = await workers.connect(workers.add(), CAT) if returns else None
    env.clock.seconds += 300
    workers.shared.sweep()
    await env.settle()
    if cat is not None:
        assert "GUILD_MEMBER_REMOVE" not in ann.names()
        cat.goodbye(1000)
        await env.settle()
        assert "GUILD_MEMBER_REMOVE" not in ann.names()
        env.clock.seconds += 300
        workers.shared.sweep()
        await env.settle()
    assert "GUILD_MEMBER_REMOVE" in ann.names()


async def test_leaders_learn_of_activity_and_lost_clients(workers: GossipWorkers) -> None:
    env, worker, lost = workers.env, workers.add(), []
    presence = env.runtime.presence
    env.runtime.activity.hooks.append(lambda user_id, last_seen: lost.append(user_id))
    bob = await workers.connect(worker, BOB)
    assert presence.active_at(BOB) is None
    for _ in range(2):
        await show(workers, bob, "online")
        await pass_time(workers, 0)
    other = workers.add().runtime.presence
    await other.load([BOB])
    await other.load_activity([ANN, BOB])
    assert presence.active_at(BOB) == other.active_at(BOB) == env.clock.now()
    assert worker.runtime.placement.requests == ["record_activity"]
    bob.cut()
    await env.settle()
    assert (presence.active_at(BOB), presence.remaining_grace_s(BOB)) == (None, 5)
    await pass_time(workers, 16)
    assert (lost, presence.sessions(BOB), presence.remaining_grace_s(BOB)) == ([BOB], [], 0)
    await pass_time(workers, 301)
    assert workers.shared.table.rows(BOB) == ()


async def test_a_session_costs_two_changes_and_a_post_none(workers: GossipWorkers) -> None:
    worker = workers.add()
    for _ in range(3):
        bob = await workers.connect(worker, BOB)
        await workers.env.call("create_message", BOB, {"content": "hi"}, channel_id=TEXT)
        await show(workers, bob, "online")
        bob.goodbye(1000)
        await workers.env.settle()
        await pass_time(workers, 61)
    assert workers.shared.rows_sent == 6


async def test_leaving_a_guild_does_not_look_like_a_logout(workers: GossipWorkers) -> None:
    """A client keeps one status per user, so it would show a friend as offline."""
    here, there = workers.add(), workers.add()
    ann = await workers.connect(here, ANN)
    await workers.connect(there, BOB)
    there.hub.presences.set_member(BOB, GUILD_ID, is_member=False)  # It has the commit first.
    await workers.env.settle()
    assert received_statuses(ann, BOB) == ["online"]
    assert BOB not in here.runtime.aggregates[GUILD_ID].snapshot.presences


@pytest.mark.parametrize("is_partial", [False, True])
async def test_a_bot_appears_in_the_guilds_of_all_shards_until_it_leaves(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch, is_partial: bool
) -> None:
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 1 if is_partial else 10)
    env, workers = gateway_env, GossipWorkers(gateway_env)
    ann = await workers.connect(here := workers.add(), ANN)
    bot = await workers.connect(workers.add(), BOT, intents=1, shard=[1, 2])
    assert bot.session.guilds == []
    await show(workers, bot, "idle")
    assert received_statuses(ann, BOT) == ["online", "idle"]
    await env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOT)
    await env.settle()
    await show(workers, bot, "dnd")
    assert here.runtime.aggregates[GUILD_ID].snapshot.is_partial == is_partial
    assert received_statuses(ann, BOT) == []
    (guild,) = (await workers.connect(workers.add(), BOB)).take()[0][1]["guilds"]
    assert str(BOT) not in {presence["user"]["id"] for presence in guild["presences"]}


async def test_sessions_that_time_out_together_cause_one_event(gateway_env: GatewayEnv) -> None:
    env = gateway_env
    await befriend(env, BOB, CAT)
    for status in "dnd", "online":
        (await env.connect(f"token{CAT}", presence={"status": status})).cut()
    bob = await env.connect(f"token{BOB}")
    env.clock.seconds += 16
    env.gateway.sweep()
    await env.settle()
    assert received_statuses(bob, CAT) == ["offline"]
