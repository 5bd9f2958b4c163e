"""Presences, timeouts and stored data of gateway sessions."""

import asyncio
import logging
from collections import Counter
from contextlib import AsyncExitStack
from functools import partial
from typing import Any

import pytest

from hearth.core.operations import OPERATOR
from hearth.core.permissions import P
from hearth.net.gateway import connection as connection_module
from hearth.net.gateway import session as session_module
from hearth.net.gateway.connection import OFFLINE_DELAY_S
from hearth.net.gateway.login_queue import (
    BATCH_SIZE,
    BATCH_THRESHOLD,
    HIDDEN_DELAY_S,
    TURNS_PER_STEP,
    LoginQueue,
    rank_login,
)
from hearth.net.gateway.pump import SESSIONS_PER_STEP
from hearth.net.gateway.session import RESUME_TIMEOUT_S, STALL_TIMEOUT_S, LazyPayload
from hearth.net.gateway.websocket.codec import Payload
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    CallBarrier,
    GatewayEnv,
    MemoryClient,
    advance_time,
    received_statuses,
    token_of,
)

# Presence


async def test_a_resumed_session_restores_its_status(gateway_env: GatewayEnv) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    bob.say((3, {"status": "dnd", "activities": [{"name": "chess", "type": 0}]}))
    await gateway_env.settle()
    bob.take()
    session = bob.session
    bob.cut()
    ann.take()
    gateway_env.clock.seconds += OFFLINE_DELAY_S - 1
    gateway_env.gateway.sweep()
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == []
    gateway_env.clock.seconds += 2
    gateway_env.gateway.sweep()
    gateway_env.gateway.sweep()
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == ["offline"]
    resumed = await gateway_env.resume("token12", session.id, bob.seq)
    assert "RESUMED" in resumed.names()
    assert received_statuses(ann, BOB) == ["dnd"]
    snapshot = gateway_env.runtime.aggregates[GUILD_ID].snapshot
    assert snapshot is not None
    assert b"chess" in snapshot.presences[BOB].activities


async def test_a_quick_resume_sends_no_presences(gateway_env: GatewayEnv) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    bob.take()
    ann.take()
    session = bob.session
    bob.cut()
    await gateway_env.resume("token12", session.id, bob.seq)
    assert received_statuses(ann, BOB) == []


async def test_the_first_presence_comes_from_identify(gateway_env: GatewayEnv) -> None:
    ann = await gateway_env.connect("token11")
    ann.take()
    bob = await gateway_env.connect("token12", presence={"status": "idle", "since": 1, "afk": True})
    assert received_statuses(ann, BOB) == ["idle"]
    bob.connection.gateway.drop(bob.session)
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == ["offline"]
    await gateway_env.connect("token12", presence={"status": "invisible"})
    assert received_statuses(ann, BOB) == []


async def test_new_members_appear_with_their_current_status(gateway_env: GatewayEnv) -> None:
    ann = await gateway_env.connect("token11")
    cat = await gateway_env.connect("token13", presence={"status": "idle"})
    cat.take()
    ann.take()
    await gateway_env.call("join_guild", OPERATOR, {"user": "13"}, guild_id=GUILD_ID)
    await gateway_env.settle()
    assert cat.names() == ["GUILD_CREATE", "PRESENCE_UPDATE"]
    assert received_statuses(ann, CAT) == ["idle"]


# Timeouts


async def test_a_session_can_be_resumed_for_five_minutes(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    session = bob.session
    bob.cut()
    advance_time(gateway_env, RESUME_TIMEOUT_S)
    assert list(gateway_env.gateway.hub.detached) == [session]
    advance_time(gateway_env, 1)
    assert gateway_env.gateway.sessions == {}
    assert gateway_env.gateway.hub.guilds == {}
    resumed = await gateway_env.resume("token12", session.id, bob.seq)
    assert resumed.ops() == [10, 9]
    resumed.say((2, {"token": "token12", "properties": {}}))
    await gateway_env.settle()
    assert resumed.names()[0] == "READY"


async def test_two_disconnected_sessions_are_kept_per_client_and_shard(
    gateway_env: GatewayEnv,
) -> None:
    kinds: list[dict[str, Any]] = [
        {"intents": 1, "shard": [0, 2]},
        {"intents": 1, "shard": [1, 2]},
        {"intents": 1, "properties": {"browser": "Discord iOS"}, "shard": [0, 2]},
    ]
    left: dict[int, list[str]] = {}
    for number in range(3):
        for kind, wish in enumerate(kinds):
            bot = await gateway_env.connect("token21", **wish)
            left.setdefault(kind, []).append(bot.session.id)
            gateway_env.clock.seconds += 1
            bot.cut()
        assert number < 3
    kept = set(gateway_env.gateway.sessions)
    assert kept == {name for names in left.values() for name in names[1:]}


async def test_a_connection_without_heartbeats_times_out(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    for _ in range(3):
        advance_time(gateway_env, 40)
        bob.say((1, None))
    assert not bob.pipe.closing
    advance_time(gateway_env, 80)
    bob.take()
    assert bob.code == 4009


async def test_the_cleanup_does_not_block_the_event_loop(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection_module, "SWEEP_SLICE_S", -1.0)
    clients = [await gateway_env.connect("token12") for _ in range(16)]
    gateway_env.clock.seconds += 200
    gateway_env.gateway.sweep()
    assert sum(client.pipe.closing for client in clients) == 1
    await gateway_env.settle()
    assert sum(client.pipe.closing for client in clients) == 2


async def test_stalled_clients_are_disconnected_and_slow_ones_are_not(
    gateway_env: GatewayEnv,
) -> None:
    bob = await gateway_env.connect("token12")
    gateway_env.clock.seconds += STALL_TIMEOUT_S + 1
    bob.pipe.held = 1000
    bob.connection.pause_writing()
    for _ in range(4):
        advance_time(gateway_env)
        bob.pipe.held -= 1
        bob.say((1, None))
        assert not bob.pipe.closing
    advance_time(gateway_env, STALL_TIMEOUT_S + 18)
    assert bob.pipe.closing
    await gateway_env.settle()
    assert len(gateway_env.gateway.hub.detached) == 1


async def test_a_client_that_ignores_the_close_frame_is_disconnected(
    gateway_env: GatewayEnv,
) -> None:
    bob = await gateway_env.connect("token12")
    bob.pipe.held = 1000
    bob.connection.close(4000)
    advance_time(gateway_env)
    assert list(gateway_env.gateway.connections) == [bob.connection]
    advance_time(gateway_env, STALL_TIMEOUT_S + 16)
    await gateway_env.settle()
    assert gateway_env.gateway.connections == {}
    advance_time(gateway_env, 32)


async def test_a_session_with_too_many_unsent_events_ends(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session_module, "MAX_EVENTS", 3)
    bob = await gateway_env.connect("token12")
    bob.connection.pause_writing()
    for _ in range(4):
        await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await gateway_env.settle()
    assert bob.session.unsent == 4
    advance_time(gateway_env)
    await gateway_env.settle()
    assert bob.pipe.closing
    advance_time(gateway_env)
    assert gateway_env.gateway.sessions == {}


async def test_resuming_a_session_with_lost_events_is_rejected(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    for _ in range(5):
        await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await gateway_env.settle()
    session, seq = bob.session, bob.seq
    bob.cut()
    monkeypatch.setattr(session_module, "MAX_EVENTS", 2)
    advance_time(gateway_env)
    resumed = await gateway_env.resume("token12", session.id, seq)
    assert resumed.ops() == [10, 9]
    assert session.id not in gateway_env.gateway.sessions


# The hub


async def test_an_event_that_fails_ends_only_one_session(
    gateway_env: GatewayEnv, caplog: pytest.LogCaptureFixture
) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    ann.take()
    bob.take()

    def broken() -> Payload:
        raise LookupError

    with caplog.at_level(logging.CRITICAL):
        gateway_env.gateway.hub.send(bob.session, LazyPayload(broken))
        await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
        await gateway_env.settle()
    assert "MESSAGE_CREATE" in ann.names()
    assert bob.ops() == [10, 9]
    assert bob.connection.session is None


async def test_sending_to_many_sessions_does_not_block_the_event_loop(
    gateway_env: GatewayEnv,
) -> None:
    clients = [await gateway_env.connect("token12") for _ in range(SESSIONS_PER_STEP + 4)]
    for client in clients:
        client.take()
    still, loop = gateway_env.clock.now, asyncio.get_running_loop()

    def ticking() -> float:
        gateway_env.clock.seconds += 1.0
        return still()

    gateway_env.clock.now = ticking
    try:
        gateway_env.gateway.hub.send(clients[0].session, Payload.from_json("A", b"{}"))
        for client in clients:
            gateway_env.gateway.hub.send(client.session, Payload.from_json("B", b"{}"))
        written: list[bool] = []
        loop.call_soon(lambda: written.extend(bool(client.pipe.written) for client in clients))
        loop.call_soon(
            gateway_env.gateway.hub.send, clients[-1].session, Payload.from_json("C", b"{}")
        )
        await gateway_env.settle()
        assert written == [True] * SESSIONS_PER_STEP + [False] * 4
    finally:
        gateway_env.clock.now = still
    assert clients[0].names() == ["A", "B"]
    assert [client.names() for client in clients[1:-1]] == [["B"]] * (len(clients) - 2)
    assert clients[-1].names() == ["B", "C"]


async def test_no_events_follow_an_invalid_session(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    session = bob.session
    gateway_env.gateway.hub.send(session, Payload.from_json("TEST", b"{}"))
    gateway_env.gateway.invalidate(session)
    await gateway_env.settle()
    assert bob.names() == []
    assert bob.others[-1] == {"op": 9, "d": False, "s": None, "t": None}


async def test_losing_access_to_a_channel_hides_its_new_fields(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    hidden = [{"id": str(GUILD_ID), "type": 0, "deny": str(P.VIEW_CHANNEL)}]
    body = {"name": "secret", "topic": "of mods", "permission_overwrites": hidden}
    await gateway_env.call("update_channel", ANN, body, channel_id=TEXT)
    await gateway_env.settle()
    ((name, channel),) = bob.take()
    assert (name, channel["name"], channel["topic"]) == ("CHANNEL_DELETE", "text", None)
    assert channel["permission_overwrites"] == []


async def test_a_bot_reads_its_mentions_but_not_the_original_messages(
    gateway_env: GatewayEnv,
) -> None:
    bot = await gateway_env.connect("token21", intents=1 << 9)
    bot.take()
    first = await gateway_env.call("create_message", ANN, {"content": "private"}, channel_id=TEXT)
    reply = {"content": f"<@{BOT}>", "message_reference": {"message_id": first.id}}
    second = await gateway_env.call("create_message", BOB, reply, channel_id=TEXT)
    third = {"content": "no", "message_reference": {"message_id": second.id}}
    await gateway_env.call("create_message", ANN, third, channel_id=TEXT)
    await gateway_env.settle()
    received = [
        (d["content"], d.get("referenced_message", {}).get("content")) for _, d in bot.take()
    ]
    assert received == [("", None), (f"<@{BOT}>", ""), ("", f"<@{BOT}>")]


async def test_only_the_right_shard_gets_a_new_guild(gateway_env: GatewayEnv) -> None:
    await gateway_env.guild(1 << 22, ANN)
    own = await gateway_env.connect("token21", intents=1, shard=[1, 2])
    other = await gateway_env.connect("token21", intents=1, shard=[0, 2])
    assert own.take()[0][1]["shard"] == [1, 2]
    other.take()
    await gateway_env.call("join_bot", OPERATOR, {"user": "21"}, guild_id=1 << 22)
    await gateway_env.settle()
    assert own.names() == ["GUILD_CREATE"]
    assert other.names() == []


async def test_the_large_threshold_of_a_session_is_respected(gateway_env: GatewayEnv) -> None:
    users = range(100, 160)
    for user_id in users:
        await gateway_env.create_user(user_id)
    await gateway_env.guild(5000, ANN, [BOT, *users])
    await gateway_env.guild(6000, ANN, users)
    for threshold, large in ((50, True), (250, False)):
        bot = await gateway_env.connect("token21", intents=ALL_INTENTS, large_threshold=threshold)
        guilds = {d["id"]: d for t, d in bot.take() if t == "GUILD_CREATE"}
        await gateway_env.call("join_bot", OPERATOR, {"user": "21"}, guild_id=6000)
        await gateway_env.settle()
        guilds |= {d["id"]: d for t, d in bot.take() if t == "GUILD_CREATE"}
        for guild_id in ("5000", "6000"):
            assert guilds[guild_id]["large"] is large
            assert guilds[guild_id]["member_count"] == 62
            assert (len(guilds[guild_id]["members"]) == 62) is not large
        await gateway_env.call("delete_guild_member", ANN, guild_id=6000, user_id=BOT)
        bot.goodbye(1000)


async def test_loaded_guilds_in_use_are_not_unloaded(gateway_env: GatewayEnv) -> None:
    runtime, in_use = gateway_env.runtime, gateway_env.gateway.hub.guilds.__contains__
    bob = await gateway_env.connect("token12")
    await runtime.load_aggregate(OTHER_GUILD_ID)
    turn = runtime.user_aggregate(ANN).call_state
    turn.calls += 1
    gateway_env.clock.seconds += 3600
    assert runtime.evict_idle(in_use) == 1
    assert set(runtime.aggregates) == {GUILD_ID, ANN}
    turn.calls -= 1
    bob.goodbye(1000)
    await gateway_env.settle()
    gateway_env.clock.seconds += 3600
    assert runtime.evict_idle(in_use) == 2
    assert runtime.aggregates == {}


async def test_a_full_cache_forgets_the_channels_of_unloaded_guilds(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.runtime.runtime.MAX_CHANNEL_LOOKUPS", 0)
    runtime = gateway_env.runtime
    await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    gateway_env.clock.seconds += 3600
    runtime.evict_idle(lambda key: True)
    assert runtime.cached_aggregate_id_of(TEXT) == GUILD_ID
    runtime.evict_idle(lambda key: False)
    assert runtime.cached_aggregate_id_of(TEXT) is None
    assert await runtime.aggregate_id_of(TEXT) == GUILD_ID


async def test_a_reloaded_guild_continues_its_commit_numbers(gateway_env: GatewayEnv) -> None:
    aggregate = await gateway_env.runtime.load_aggregate(GUILD_ID)
    await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    assert aggregate.version == 1
    gateway_env.clock.seconds += 3600
    gateway_env.runtime.evict_idle(lambda key: False)
    assert (await gateway_env.runtime.load_aggregate(GUILD_ID)).version == 1


async def test_unknown_guilds_are_not_kept_in_memory(gateway_env: GatewayEnv) -> None:
    assert (await gateway_env.runtime.load_aggregate(77)).snapshot is None
    assert 77 not in gateway_env.runtime.aggregates


def identifying(gateway_env: GatewayEnv, *user_ids: int) -> list[MemoryClient]:
    """Return clients that have just sent IDENTIFY."""
    clients = [MemoryClient(gateway_env.gateway) for _ in user_ids]
    for client, user_id in zip(clients, user_ids, strict=True):
        client.say((2, {"token": f"token{user_id}", "properties": {}}))
    return clients


async def test_log_ins_wait_for_earlier_ones(
    gateway_env: GatewayEnv,
) -> None:
    gateway_env.gateway.login_queue = LoginQueue(1, slot_timeout_s=3600)
    gate = CallBarrier(gateway_env, "ready_data")
    identifying(gateway_env, BOB)
    await gate.reached.wait()
    ann, cat = identifying(gateway_env, ANN, CAT)
    await wait_until(lambda: CAT in gateway_env.gateway.login_queue._users)
    await gateway_env.runtime.save([], delete=[token_of(CAT)])
    assert ANN not in gateway_env.gateway.hub.pending_sessions
    gate.open()
    await gateway_env.settle()
    assert ann.names()[0] == "READY"
    assert (cat.names(), cat.code) == ([], 4004)


@pytest.mark.parametrize(("most", "hold_s"), [(2, 3600), (1, 0.01)], ids=["one each", "timeout"])
async def test_one_user_cannot_stop_other_log_ins(
    gateway_env: GatewayEnv, most: int, hold_s: float
) -> None:
    gateway_env.gateway.login_queue = LoginQueue(most, hold_s)
    gate = CallBarrier(gateway_env, "ready_data")
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        identifying(gateway_env, BOB, BOB, BOB)
        pending = gateway_env.gateway.hub.pending_sessions
        await wait_until(lambda: len(pending.for_user(BOB)) == 3)
        identifying(gateway_env, ANN)
        await wait_until(lambda: ANN in pending)
    gate.open()
    await gateway_env.settle()


@pytest.mark.parametrize(
    ("count", "gather_s"), [(BATCH_SIZE, 3600), (2, 0.2)], ids=["full", "timeout"]
)
async def test_log_ins_of_a_crowd_begin_together(
    gateway_env: GatewayEnv, count: int, gather_s: float
) -> None:
    logins = gateway_env.gateway.login_queue = LoginQueue(batch_delay_s=gather_s)
    async with AsyncExitStack() as others, asyncio.timeout(WAIT_TIMEOUT_S):
        for user_id in range(BATCH_THRESHOLD):
            await logins.wait_for_batch()  # So few do not wait.
            await others.enter_async_context(logins.slot(user_id, 0))
        waiting = [asyncio.create_task(logins.wait_for_batch()) for _ in range(count - 1)]
        for _ in range(10):
            await asyncio.sleep(0)
        assert not any(item.done() for item in waiting)
        (ann,) = identifying(gateway_env, ANN)
        await asyncio.gather(*waiting)
        await wait_until(lambda: ann.connection.session)
    await gateway_env.settle()


@pytest.mark.parametrize(
    ("priorities", "order"),
    [
        (("hidden", "visible", "call"), [2, 1, 0]),
        (("hidden", ["nonsense"], "visible"), [1, 2, 0]),
    ],
)
async def test_calls_and_visible_pages_log_in_first(
    gateway_env: GatewayEnv, priorities: tuple[object, ...], order: list[int]
) -> None:
    gateway = gateway_env.gateway
    queue = gateway.login_queue = LoginQueue(1, slot_timeout_s=3600)
    users = [ANN, BOB, CAT]
    clients = [MemoryClient(gateway) for _ in users]
    async with queue.slot(0, 0):
        for client, user_id, priority in zip(clients, users, priorities, strict=True):
            client.say((2, {"token": f"token{user_id}", "priority": priority}))
            await wait_until(lambda user_id=user_id: user_id in queue._users)
        assert clients[0].pipe.reading, "its heartbeats would go unanswered"
    await wait_until(lambda: all(client.connection.session for client in clients))
    assert [session.user_id for session in gateway.sessions.values()] == [users[i] for i in order]
    await gateway_env.settle()


async def test_a_slow_log_in_keeps_its_slot_while_others_finish(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    queue, loop, timeouts = LoginQueue(2, slot_timeout_s=3600), asyncio.get_running_loop(), []
    call_later = loop.call_later

    def record(delay_s, callback, *args):
        timeouts.append(partial(callback, *args))
        return call_later(delay_s, callback, *args)

    monkeypatch.setattr(loop, "call_later", record)
    async with queue.slot(1, 0):
        async with queue.slot(2, 0):
            pass
        async with queue.slot(3, 0):
            timeouts[0]()
            assert queue.is_full
            timeouts[-1]()
            assert not queue.is_full


def test_a_hidden_page_is_not_overtaken_forever() -> None:
    assert rank_login("visible", 60) < rank_login("hidden", 0)
    assert rank_login("hidden", 0) < rank_login("call", HIDDEN_DELAY_S + 0.1)


async def test_a_crowd_takes_turns_with_other_work() -> None:
    queue, steps, turns = LoginQueue(), [0], dict[int, int]()

    async def take_turn(rank: int) -> None:
        await queue.wait_for_turn(rank)
        turns[rank] = steps[0]

    crowd = asyncio.gather(*map(take_turn, reversed(range(5 * TURNS_PER_STEP))))
    while not crowd.done():
        await asyncio.sleep(0)
        steps[0] += 1
    assert max(Counter(turns.values()).values()) == TURNS_PER_STEP
    # The first ones had no reason to wait.
    assert [*turns][TURNS_PER_STEP:] == [*range(4 * TURNS_PER_STEP)]


async def test_a_canceled_log_in_returns_its_slot() -> None:
    queue = LoginQueue(1, slot_timeout_s=3600)

    async def log_in(user_id: int) -> None:
        async with queue.slot(user_id, user_id):
            pass

    async with queue.slot(0, 0):
        waiting, woken, last = [asyncio.create_task(log_in(user_id)) for user_id in (1, 2, 3)]
        await asyncio.sleep(0)
        waiting.cancel()
    woken.cancel()
    await asyncio.wait_for(last, WAIT_TIMEOUT_S)
    assert not queue.is_full


async def test_only_clients_that_ask_learn_how_to_spread(gateway_env: GatewayEnv) -> None:
    gateway = gateway_env.gateway
    others = [MemoryClient(gateway) for _ in range(9)]
    page = MemoryClient(gateway, {"spread": "1"})
    others += [MemoryClient(gateway) for _ in range(10)]
    for client in (page, others[0]):
        client.say((1, None))
    gateway.request_reconnect()
    for client in (page, others[0]):
        client.take()
    hello = {"heartbeat_interval": 41250}
    assert [item["d"] for item in others[0].others] == [hello, None, None]
    assert [item["d"] for item in page.others] == [
        hello | {"spread_ms": 8},
        {"spread_ms": 16},
        {"spread_ms": 16},
    ]
    gateway.closing = True
    (late := MemoryClient(gateway, {"spread": "1"})).take()
    assert [(item["op"], "spread_ms" in item["d"]) for item in late.others][1:] == [(7, True)]


# Answers and events


async def test_the_answers_of_a_batch_go_before_its_events(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()

    async def post(content: str) -> int:
        """Return how many bytes the reader has when the answer is ready."""
        await gateway_env.call("create_message", ANN, {"content": content}, channel_id=TEXT)
        return len(bob.pipe.written)

    assert await post("alone") > 0
    bob.take()
    assert await asyncio.gather(*map(post, "abc")) == [0, 0, 0]
    await gateway_env.settle()
    assert [d["content"] for _, d in bob.take()] == ["a", "b", "c"]
