"""Presences, timeouts and stored data of gateway sessions."""

import asyncio
import logging
from contextlib import AsyncExitStack
from typing import Any

import pytest

from hearth.core.operations import OPERATOR
from hearth.core.permissions import P
from hearth.net.gateway import connection as connection_module
from hearth.net.gateway import session as session_module
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.connection import ABSENT_S
from hearth.net.gateway.logins import CROWD, GROUP, Logins
from hearth.net.gateway.pump import SESSIONS_PER_STEP
from hearth.net.gateway.session import DETACHED_S, STALLED_S, Deferred
from tests.doors.inside import (
    ANN,
    BOB,
    BOT,
    CAT,
    DEN,
    EVERY_INTENT,
    NEXT,
    TEXT,
    Client,
    Gate,
    Inside,
    sweep,
    token_of,
    told_status,
)
from tests.harness import WAIT_S, until

# Presence


async def test_a_resumed_session_restores_its_status(inside: Inside) -> None:
    ann, bob = await inside.connect("token11"), await inside.connect("token12")
    bob.say((3, {"status": "dnd", "activities": [{"name": "chess", "type": 0}]}))
    await inside.settle()
    bob.take()
    session = bob.session
    bob.cut()
    ann.take()
    inside.clock.seconds += ABSENT_S - 1
    inside.gateway.sweep()
    await inside.settle()
    assert told_status(ann, BOB) == []
    inside.clock.seconds += 2
    inside.gateway.sweep()
    inside.gateway.sweep()
    await inside.settle()
    assert told_status(ann, BOB) == ["offline"]
    again = await inside.resume("token12", session.id, bob.seq)
    assert "RESUMED" in again.names()
    assert told_status(ann, BOB) == ["dnd"]
    snapshot = inside.world.homes[DEN].snapshot
    assert snapshot is not None
    assert b"chess" in snapshot.presences[BOB].activities


async def test_a_quick_resume_sends_no_presences(inside: Inside) -> None:
    ann, bob = await inside.connect("token11"), await inside.connect("token12")
    bob.take()
    ann.take()
    session = bob.session
    bob.cut()
    await inside.resume("token12", session.id, bob.seq)
    assert told_status(ann, BOB) == []


async def test_the_first_presence_comes_from_identify(inside: Inside) -> None:
    ann = await inside.connect("token11")
    ann.take()
    bob = await inside.connect("token12", presence={"status": "idle", "since": 1, "afk": True})
    assert told_status(ann, BOB) == ["idle"]
    bob.connection.gateway.drop(bob.session)
    await inside.settle()
    assert told_status(ann, BOB) == ["offline"]
    await inside.connect("token12", presence={"status": "invisible"})
    assert told_status(ann, BOB) == []


async def test_new_members_appear_with_their_current_status(inside: Inside) -> None:
    ann = await inside.connect("token11")
    cat = await inside.connect("token13", presence={"status": "idle"})
    cat.take()
    ann.take()
    await inside.call("join_guild", OPERATOR, {"user": "13"}, guild_id=DEN)
    await inside.settle()
    assert cat.names() == ["GUILD_CREATE", "PRESENCE_UPDATE"]
    assert told_status(ann, CAT) == ["idle"]


# Timeouts


async def test_a_session_can_be_resumed_for_five_minutes(inside: Inside) -> None:
    bob = await inside.connect("token12")
    bob.take()
    session = bob.session
    bob.cut()
    sweep(inside, DETACHED_S)
    assert list(inside.gateway.hub.detached) == [session]
    sweep(inside, 1)
    assert inside.gateway.sessions == {}
    assert inside.gateway.hub.guilds == {}
    again = await inside.resume("token12", session.id, bob.seq)
    assert again.ops() == [10, 9]
    again.say((2, {"token": "token12", "properties": {}}))
    await inside.settle()
    assert again.names()[0] == "READY"


async def test_two_disconnected_sessions_are_kept_per_client_and_shard(inside: Inside) -> None:
    kinds: list[dict[str, Any]] = [
        {"intents": 1, "shard": [0, 2]},
        {"intents": 1, "shard": [1, 2]},
        {"intents": 1, "properties": {"browser": "Discord iOS"}, "shard": [0, 2]},
    ]
    left: dict[int, list[str]] = {}
    for number in range(3):
        for kind, wish in enumerate(kinds):
            bot = await inside.connect("token21", **wish)
            left.setdefault(kind, []).append(bot.session.id)
            inside.clock.seconds += 1
            bot.cut()
        assert number < 3
    kept = set(inside.gateway.sessions)
    assert kept == {name for names in left.values() for name in names[1:]}


async def test_a_connection_without_heartbeats_times_out(inside: Inside) -> None:
    bob = await inside.connect("token12")
    for _ in range(3):
        sweep(inside, 40)
        bob.say((1, None))
    assert not bob.pipe.closing
    sweep(inside, 80)
    bob.take()
    assert bob.code == 4009


async def test_the_cleanup_does_not_block_the_event_loop(
    inside: Inside, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection_module, "SWEEP_S", -1.0)
    clients = [await inside.connect("token12") for _ in range(16)]
    inside.clock.seconds += 200
    inside.gateway.sweep()
    assert sum(client.pipe.closing for client in clients) == 1
    await inside.settle()
    assert sum(client.pipe.closing for client in clients) == 2


async def test_stalled_clients_are_disconnected_and_slow_ones_are_not(
    inside: Inside,
) -> None:
    bob = await inside.connect("token12")
    inside.clock.seconds += STALLED_S + 1
    bob.pipe.held = 1000
    bob.connection.pause_writing()
    for _ in range(4):
        sweep(inside)
        bob.pipe.held -= 1
        bob.say((1, None))
        assert not bob.pipe.closing
    sweep(inside, STALLED_S + 18)
    assert bob.pipe.closing
    await inside.settle()
    assert len(inside.gateway.hub.detached) == 1


async def test_a_client_that_ignores_the_close_frame_is_disconnected(inside: Inside) -> None:
    bob = await inside.connect("token12")
    bob.pipe.held = 1000
    bob.connection.close(4000)
    sweep(inside)
    assert list(inside.gateway.connections) == [bob.connection]
    sweep(inside, STALLED_S + 16)
    await inside.settle()
    assert inside.gateway.connections == {}
    sweep(inside, 32)


async def test_a_session_with_too_many_unsent_events_ends(
    inside: Inside, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session_module, "MAX_EVENTS", 3)
    bob = await inside.connect("token12")
    bob.connection.pause_writing()
    for _ in range(4):
        await inside.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await inside.settle()
    assert bob.session.unsent == 4
    sweep(inside)
    await inside.settle()
    assert bob.pipe.closing
    sweep(inside)
    assert inside.gateway.sessions == {}


async def test_resuming_a_session_with_lost_events_is_refused(
    inside: Inside, monkeypatch: pytest.MonkeyPatch
) -> None:
    bob = await inside.connect("token12")
    bob.take()
    for _ in range(5):
        await inside.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await inside.settle()
    session, seq = bob.session, bob.seq
    bob.cut()
    monkeypatch.setattr(session_module, "MAX_EVENTS", 2)
    sweep(inside)
    again = await inside.resume("token12", session.id, seq)
    assert again.ops() == [10, 9]
    assert session.id not in inside.gateway.sessions


# The hub


async def test_an_event_that_fails_ends_only_one_session(
    inside: Inside, caplog: pytest.LogCaptureFixture
) -> None:
    ann, bob = await inside.connect("token11"), await inside.connect("token12")
    ann.take()
    bob.take()

    def broken() -> Payload:
        raise LookupError

    with caplog.at_level(logging.CRITICAL):
        inside.gateway.hub.tell(bob.session, Deferred(broken))
        await inside.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
        await inside.settle()
    assert "MESSAGE_CREATE" in ann.names()
    assert bob.ops() == [10, 9]
    assert bob.connection.session is None


async def test_sending_to_many_sessions_does_not_block_the_event_loop(inside: Inside) -> None:
    clients = [await inside.connect("token12") for _ in range(SESSIONS_PER_STEP + 4)]
    for client in clients:
        client.take()
    still, loop = inside.clock.now, asyncio.get_running_loop()

    def ticking() -> float:
        inside.clock.seconds += 1.0
        return still()

    inside.clock.now = ticking
    try:
        inside.gateway.hub.tell(clients[0].session, Payload.of("A", b"{}"))
        for client in clients:
            inside.gateway.hub.tell(client.session, Payload.of("B", b"{}"))
        written: list[bool] = []
        loop.call_soon(lambda: written.extend(bool(client.pipe.written) for client in clients))
        loop.call_soon(inside.gateway.hub.tell, clients[-1].session, Payload.of("C", b"{}"))
        await inside.settle()
        assert written == [True] * SESSIONS_PER_STEP + [False] * 4
    finally:
        inside.clock.now = still
    assert clients[0].names() == ["A", "B"]
    assert [client.names() for client in clients[1:-1]] == [["B"]] * (len(clients) - 2)
    assert clients[-1].names() == ["B", "C"]


async def test_no_events_follow_an_invalid_session(inside: Inside) -> None:
    bob = await inside.connect("token12")
    bob.take()
    session = bob.session
    inside.gateway.hub.tell(session, Payload.of("TEST", b"{}"))
    inside.gateway.invalidate(session)
    await inside.settle()
    assert bob.names() == []
    assert bob.others[-1] == {"op": 9, "d": False, "s": None, "t": None}


async def test_losing_access_to_a_channel_hides_its_new_fields(inside: Inside) -> None:
    bob = await inside.connect("token12")
    bob.take()
    hidden = [{"id": str(DEN), "type": 0, "deny": str(P.VIEW_CHANNEL)}]
    body = {"name": "secret", "topic": "of mods", "permission_overwrites": hidden}
    await inside.call("update_channel", ANN, body, channel_id=TEXT)
    await inside.settle()
    ((name, channel),) = bob.take()
    assert (name, channel["name"], channel["topic"]) == ("CHANNEL_DELETE", "text", None)
    assert channel["permission_overwrites"] == []


async def test_a_bot_reads_its_mentions_but_not_the_original_messages(inside: Inside) -> None:
    bot = await inside.connect("token21", intents=1 << 9)
    bot.take()
    first = await inside.call("create_message", ANN, {"content": "private"}, channel_id=TEXT)
    reply = {"content": f"<@{BOT}>", "message_reference": {"message_id": first.id}}
    second = await inside.call("create_message", BOB, reply, channel_id=TEXT)
    third = {"content": "no", "message_reference": {"message_id": second.id}}
    await inside.call("create_message", ANN, third, channel_id=TEXT)
    await inside.settle()
    told = [(d["content"], d.get("referenced_message", {}).get("content")) for _, d in bot.take()]
    assert told == [("", None), (f"<@{BOT}>", ""), ("", f"<@{BOT}>")]


async def test_only_the_right_shard_gets_a_new_guild(inside: Inside) -> None:
    await inside.guild(1 << 22, ANN)
    own = await inside.connect("token21", intents=1, shard=[1, 2])
    other = await inside.connect("token21", intents=1, shard=[0, 2])
    assert own.take()[0][1]["shard"] == [1, 2]
    other.take()
    await inside.call("join_bot", OPERATOR, {"user": "21"}, guild_id=1 << 22)
    await inside.settle()
    assert own.names() == ["GUILD_CREATE"]
    assert other.names() == []


async def test_the_large_threshold_of_a_session_is_respected(inside: Inside) -> None:
    people = range(100, 160)
    for user_id in people:
        await inside.person(user_id)
    await inside.guild(5000, ANN, [BOT, *people])
    await inside.guild(6000, ANN, people)
    for threshold, large in ((50, True), (250, False)):
        bot = await inside.connect("token21", intents=EVERY_INTENT, large_threshold=threshold)
        guilds = {d["id"]: d for t, d in bot.take() if t == "GUILD_CREATE"}
        await inside.call("join_bot", OPERATOR, {"user": "21"}, guild_id=6000)
        await inside.settle()
        guilds |= {d["id"]: d for t, d in bot.take() if t == "GUILD_CREATE"}
        for guild_id in ("5000", "6000"):
            assert guilds[guild_id]["large"] is large
            assert guilds[guild_id]["member_count"] == 62
            assert (len(guilds[guild_id]["members"]) == 62) is not large
        await inside.call("delete_guild_member", ANN, guild_id=6000, user_id=BOT)
        bot.goodbye(1000)


async def test_loaded_guilds_in_use_are_not_unloaded(inside: Inside) -> None:
    world, in_use = inside.world, inside.gateway.hub.guilds.__contains__
    bob = await inside.connect("token12")
    await world.home(NEXT)
    turn = world.user_home(ANN).busy
    turn.calls += 1
    inside.clock.seconds += 3600
    assert world.drop_idle(in_use) == 1
    assert set(world.homes) == {DEN, ANN, BOB}
    turn.calls -= 1
    bob.goodbye(1000)
    await inside.settle()
    inside.clock.seconds += 3600
    assert world.drop_idle(in_use) == 3
    assert world.homes == {}


async def test_a_reloaded_guild_continues_its_commit_numbers(inside: Inside) -> None:
    home = await inside.world.home(DEN)
    await inside.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    assert home.n == 1
    inside.clock.seconds += 3600
    inside.world.drop_idle(lambda key: False)
    assert (await inside.world.home(DEN)).n == 1


async def test_unknown_guilds_are_not_kept_in_memory(inside: Inside) -> None:
    assert (await inside.world.home(77)).snapshot is None
    assert 77 not in inside.world.homes


def identifying(inside: Inside, *user_ids: int) -> list[Client]:
    """Return clients that have just sent IDENTIFY."""
    clients = [Client(inside.gateway) for _ in user_ids]
    for client, user_id in zip(clients, user_ids, strict=True):
        client.say((2, {"token": f"token{user_id}", "properties": {}}))
    return clients


async def test_log_ins_wait_while_the_presences_of_earlier_ones_are_due(inside: Inside) -> None:
    inside.gateway.logins = Logins(1, hold_s=3600)
    gate = Gate(inside, "audiences")
    identifying(inside, BOB)
    await gate.reached.wait()
    ann, cat = identifying(inside, ANN, CAT)
    await until(lambda: CAT in inside.gateway.logins._users)
    await inside.world.save([], delete=[token_of(CAT)])
    assert len(inside.gateway.sessions) == 1
    gate.open()
    await inside.settle()
    assert ann.names()[0] == "READY"
    assert (cat.names(), cat.code) == ([], 4004)


@pytest.mark.parametrize(("most", "hold_s"), [(2, 3600), (1, 0.01)], ids=["one each", "timeout"])
async def test_one_user_cannot_stop_other_log_ins(inside: Inside, most: int, hold_s: float) -> None:
    inside.gateway.logins = Logins(most, hold_s)
    gate = Gate(inside, "audiences")
    async with asyncio.timeout(WAIT_S):
        identifying(inside, BOB, BOB, BOB)
        await until(lambda: len(inside.gateway.sessions) == 3)
        (ann,) = identifying(inside, ANN)
        await until(lambda: ann.connection.session)
    gate.open()
    await inside.settle()


@pytest.mark.parametrize(("count", "gather_s"), [(GROUP, 3600), (2, 0.2)], ids=["full", "timeout"])
async def test_log_ins_of_a_crowd_begin_together(
    inside: Inside, count: int, gather_s: float
) -> None:
    logins = inside.gateway.logins = Logins(gather_s=gather_s)
    async with AsyncExitStack() as others, asyncio.timeout(WAIT_S):
        for user_id in range(CROWD):
            await logins.gather()  # So few do not wait.
            await others.enter_async_context(logins.place(user_id))
        waiting = [asyncio.create_task(logins.gather()) for _ in range(count - 1)]
        for _ in range(10):
            await asyncio.sleep(0)
        assert not any(each.done() for each in waiting)
        (ann,) = identifying(inside, ANN)
        await asyncio.gather(*waiting)
        await until(lambda: ann.connection.session)
    await inside.settle()


# Answers and events


async def test_the_answers_of_a_batch_go_before_its_events(inside: Inside) -> None:
    bob = await inside.connect("token12")
    bob.take()

    async def post(content: str) -> int:
        """Return how many bytes the reader has when the answer is ready."""
        await inside.call("create_message", ANN, {"content": content}, channel_id=TEXT)
        return len(bob.pipe.written)

    assert await post("alone") > 0
    bob.take()
    assert await asyncio.gather(*map(post, "abc")) == [0, 0, 0]
    await inside.settle()
    assert [d["content"] for _, d in bob.take()] == ["a", "b", "c"]
