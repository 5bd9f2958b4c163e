"""Gateway sessions that change while other work is in progress."""

import asyncio
import logging
from typing import Any

import pytest

from hearth.core.operations import OPERATOR
from hearth.net.gateway.session import LazyPayload
from hearth.net.gateway.websocket.frames import PING
from tests.support.integration.gateway import (
    ANN,
    BOB,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    CallBarrier,
    GatewayEnv,
    MemoryClient,
    masked_frame,
    presence_of,
    received_statuses,
)

# Changes while a session starts


async def test_a_member_removed_while_ready_is_built_gets_no_guild(gateway_env: GatewayEnv) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    await gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    gate.open()
    await gateway_env.settle()
    ((name, ready),) = bob.take()
    assert (name, ready["guilds"]) == ("READY", [])


async def test_a_member_can_be_removed_while_another_guild_loads(gateway_env: GatewayEnv) -> None:
    await gateway_env.call("join_guild", OPERATOR, {"user": "12"}, guild_id=OTHER_GUILD_ID)
    gateway_env.runtime.aggregates.clear()
    gate = CallBarrier(gateway_env, "load_snapshot")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    gate.open()
    await gateway_env.settle()
    await gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await gateway_env.settle()
    assert bob.names()[0] == "READY"
    assert list(bob.session.guilds) == [OTHER_GUILD_ID]


async def test_a_guild_joined_while_ready_is_built_follows_after_it(
    gateway_env: GatewayEnv,
) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    await gateway_env.call("join_guild", OPERATOR, {"user": "12"}, guild_id=OTHER_GUILD_ID)
    gate.open()
    await gateway_env.settle()
    events = bob.take()
    assert [t for t, _ in events if t != "PRESENCE_UPDATE"] == ["READY", "GUILD_CREATE"]
    assert [guild["id"] for guild in events[0][1]["guilds"]] == [str(GUILD_ID)]
    created = next(d for t, d in events if t == "GUILD_CREATE")
    assert created["id"] == str(OTHER_GUILD_ID)
    assert "unavailable" not in created


async def test_a_guild_unloaded_while_ready_is_built_is_loaded_again(
    gateway_env: GatewayEnv,
) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    old = gateway_env.runtime.aggregates.pop(GUILD_ID)
    gate.open()
    await gateway_env.settle()
    assert bob.take()[0][1]["guilds"] == []
    assert gateway_env.runtime.aggregates[GUILD_ID] is not old
    await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await gateway_env.settle()
    assert bob.names() == ["MESSAGE_CREATE"]


async def test_revoking_the_token_while_ready_is_built_closes_the_connection(
    gateway_env: GatewayEnv,
) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    await gateway_env.call("logout", BOB)
    gate.open()
    await gateway_env.settle()
    assert bob.take() == []
    assert bob.code == 4004
    assert gateway_env.gateway.sessions == {}


async def test_revoking_another_token_changes_nothing(gateway_env: GatewayEnv) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    other = await gateway_env.call("create_token", OPERATOR, {"user": "12"})
    bob = await gateway_env.connect(other.token, settle=False)
    await gate.reached.wait()
    await gateway_env.call("logout", BOB)
    gate.open()
    await gateway_env.settle()
    assert bob.names()[0] == "READY"


async def test_disconnecting_while_ready_is_built_leaves_no_session(
    gateway_env: GatewayEnv,
) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    bob.cut()
    gate.open()
    await gateway_env.settle()
    assert gateway_env.gateway.sessions == {}
    assert gateway_env.gateway.connections == {}
    assert not gateway_env.gateway.hub.pending_sessions
    assert gateway_env.runtime.presence.sessions(BOB) == []


async def test_an_idle_session_keeps_no_ready_event_in_memory(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    assert bob.names()[0] == "READY"
    session = bob.session
    # Only READY contains the session ID. A client that resumes with this ID has received READY.
    assert [event.payload.t for event in session.events if isinstance(event, LazyPayload)] == []
    assert session.base == 1
    assert gateway_env.runtime.user_aggregate(BOB)._call_state is None


async def test_an_unsent_ready_event_is_kept(gateway_env: GatewayEnv) -> None:
    gate = CallBarrier(gateway_env, "mention_counts")
    bob = await gateway_env.connect("token12", settle=False)
    await gate.reached.wait()
    bob.connection.pause_writing()
    gate.open()
    await gateway_env.settle()
    assert bob.session.base == 0
    bob.connection.resume_writing()
    assert bob.names()[0] == "READY"


async def test_disconnecting_during_a_resume_keeps_the_session(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    session = bob.session
    bob.cut()
    gateway_env.runtime.tokens._principals.clear()
    gate = CallBarrier(gateway_env, "token_owner")
    again = MemoryClient(gateway_env.gateway)
    again.say((6, {"token": "token12", "session_id": session.id, "seq": bob.seq}))
    await gate.reached.wait()
    again.cut()
    gate.open()
    await gateway_env.settle()
    assert list(gateway_env.gateway.hub.detached) == [session]
    assert gateway_env.gateway.by_session == {}


async def test_a_token_revoked_during_authentication_is_rejected(gateway_env: GatewayEnv) -> None:
    gate = CallBarrier(gateway_env, "token_owner")
    work = asyncio.ensure_future(gateway_env.runtime.tokens.authenticate("token12"))
    await gate.reached.wait()
    await gateway_env.call("logout", BOB)
    gate.open()
    assert await work is None
    assert gateway_env.runtime.tokens._principals == {}


async def test_an_error_while_a_session_starts_closes_the_connection(
    gateway_env: GatewayEnv, caplog: pytest.LogCaptureFixture
) -> None:
    async def broken(*args: Any) -> Any:
        raise OSError("disk")

    gateway_env.directory.ready_data = broken
    with caplog.at_level(logging.CRITICAL):
        bob = await gateway_env.connect("token12")
    bob.take()
    assert bob.code == 4000
    assert gateway_env.gateway.sessions == {}


# Client messages


async def test_commands_sent_with_identify_run_after_it(gateway_env: GatewayEnv) -> None:
    ann = await gateway_env.connect("token11")
    ann.take()
    bob = MemoryClient(gateway_env.gateway)
    bob.say(
        (2, {"token": "token12", "properties": {}}),
        (1, None),
        (8, {"guild_id": str(GUILD_ID), "user_ids": [str(ANN)], "nonce": "n"}),
        (3, {"status": "idle", "since": 0, "activities": [], "afk": True}),
        (3, {"status": "dnd", "since": 0, "activities": [], "afk": False}),
    )
    assert not bob.pipe.reading
    await gateway_env.settle()
    assert bob.pipe.reading
    received = bob.names()
    assert received[0] == "READY"
    assert "GUILD_MEMBERS_CHUNK" in received
    assert bob.ops() == [10, 11]
    assert received_statuses(ann, BOB) == ["online", "idle", "dnd"]


async def test_successive_statuses_keep_their_order(gateway_env: GatewayEnv) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    ann.take()
    bob.say((3, {"status": "idle"}))
    bob.say((3, {"status": "dnd"}))
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == ["idle", "dnd"]
    assert presence_of(gateway_env, BOB) == "dnd"


async def test_statuses_of_two_sessions_are_sent_in_order(gateway_env: GatewayEnv) -> None:
    ann, desktop = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    phone = await gateway_env.connect("token12")
    ann.take()
    desktop.say((3, {"status": "dnd"}))
    await gateway_env.settle()
    phone.say((3, {"status": "idle"}))
    desktop.goodbye(1000)
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == ["dnd", "dnd", "idle"]
    assert presence_of(gateway_env, BOB) == "idle"


async def test_closing_right_after_a_status_change_leaves_no_presence(
    gateway_env: GatewayEnv,
) -> None:
    bob = await gateway_env.connect("token12")
    bob.say((3, {"status": "idle"}), (3, {"status": "dnd"}))
    bob.goodbye(1000)
    await gateway_env.settle()
    assert presence_of(gateway_env, BOB) == "offline"
    assert gateway_env.runtime.presence.sessions(BOB) == []


async def test_too_many_status_changes_leave_no_presence(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    gateway_env.runtime.settings.scale = 0.001
    bob.say((3, {"status": "idle"}), (3, {"status": "dnd"}))
    await gateway_env.settle()
    assert bob.names()[-1] == "RATE_LIMITED"
    assert presence_of(gateway_env, BOB) == "idle"
    bob.goodbye(1000)
    await gateway_env.settle()
    assert presence_of(gateway_env, BOB) == "offline"


@pytest.mark.parametrize(
    "d", ['{"guild_id":"x"}', "null", '{"guild_id":' + "[" * 3000 + "]" * 3000 + "}"]
)
async def test_an_invalid_command_closes_the_connection(gateway_env: GatewayEnv, d: str) -> None:
    bob = await gateway_env.connect("token12")
    bob.connection.data_received(masked_frame(f'{{"op":8,"d":{d}}}'.encode()))
    await gateway_env.settle()
    bob.take()
    assert bob.code == 4002
    assert len(gateway_env.gateway.hub.detached) == 1, "it may go on"


async def test_commands_without_effect_send_no_events(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.say((4, {"guild_id": str(GUILD_ID)}), (31, {"guild_ids": []}), (8, {"guild_id": "5"}))
    await gateway_env.settle()
    assert (bob.take(), bob.code) == ([], None)


async def test_commands_after_an_invalid_session_are_dropped(gateway_env: GatewayEnv) -> None:
    bob = MemoryClient(gateway_env.gateway)
    bob.say((6, {"token": "token12", "session_id": "x", "seq": 1}), (3, {"status": "dnd"}))
    await gateway_env.settle()
    assert bob.ops() == [10, 9]
    assert gateway_env.runtime.presence.sessions(BOB) == []


async def test_member_requests_need_intents(gateway_env: GatewayEnv) -> None:
    await gateway_env.connect("token12")
    members, presences = 1 << 1, 1 << 8
    ask = {"guild_id": str(GUILD_ID), "presences": True}
    for intents, answered, shown in (
        (1, False, False),
        (members, True, False),
        (members | presences, True, True),
    ):
        bot = await gateway_env.connect("token21", intents=intents)
        bot.take()
        bot.say((8, {**ask, "query": "", "limit": 0}))
        bot.say((8, {**ask, "user_ids": str(BOB), "nonce": "one"}))
        await gateway_env.settle()
        received = [d for t, d in bot.take() if t == "GUILD_MEMBERS_CHUNK"]
        assert [d.get("nonce") for d in received] == [None, "one"][not answered :]
        assert [int(member["user"]["id"]) for member in received[-1]["members"]] == [BOB]
        assert ("presences" in received[-1]) is shown
        bot.goodbye(1000)


async def test_member_chunks_are_empty_after_leaving_the_guild(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.connection.pause_writing()
    bob.say((8, {"guild_id": str(GUILD_ID), "query": "", "limit": 0}))
    await gateway_env.settle()
    await gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    bob.connection.resume_writing()
    result = dict(bob.take())
    assert result["GUILD_MEMBERS_CHUNK"]["members"] == []
    assert "GUILD_DELETE" in result


async def test_confirming_an_unsent_event_closes_the_connection(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.say((1, bob.seq))
    assert bob.session.base == bob.seq
    bob.say((1, bob.seq + 1))
    bob.take()
    assert bob.code == 4007


async def test_resuming_works_only_from_a_sent_event(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    session = bob.session
    bob.cut()
    await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await gateway_env.settle()
    ahead = await gateway_env.resume("token12", session.id, bob.seq + 1)
    ahead.take()
    assert ahead.code == 4007
    resumed = await gateway_env.resume("token12", session.id, bob.seq)
    assert resumed.names() == ["MESSAGE_CREATE", "RESUMED"]


async def test_invalid_frames_close_the_connection(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.connection.data_received(masked_frame(b"x")[:1] + b"\x01x")
    bob.take()
    assert bob.code == 4002
    bob.connection.data_received(masked_frame(b"x"))
    bob.connection.eof_received()


@pytest.mark.parametrize(
    ("query", "code"),
    [({"v": "8"}, 4012), ({"v": "9"}, None), ({"encoding": "etf"}, 4002), ({"v": "10"}, None)],
)
async def test_unknown_versions_and_encodings_are_rejected(
    gateway_env: GatewayEnv, query: dict[str, str], code: int | None
) -> None:
    client = MemoryClient(gateway_env.gateway, query)
    assert client.ops() == [10]
    assert client.code == code


async def test_pings_are_answered_unless_the_client_stalls(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.connection.data_received(masked_frame(b"a", PING))
    assert bytes(bob.pipe.written) == b"\x8a\x01a"
    bob.pipe.written.clear()
    bob.connection.pause_writing()
    bob.connection.data_received(masked_frame(b"a", PING) + masked_frame(b"a", 0xA))
    assert bytes(bob.pipe.written) == b""
