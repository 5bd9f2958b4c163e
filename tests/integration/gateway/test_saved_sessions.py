"""Sessions that are saved and loaded during a normal restart."""

import asyncio
import logging
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.core.guilds.members import Member
from hearth.core.users.presence import PresencePut
from hearth.net.gateway import saved_sessions
from hearth.net.gateway.connection import MOVED_OFFLINE_DELAY_S
from hearth.net.gateway.hub import MAX_DETACHED
from hearth.net.gateway.saved_sessions import SessionFile
from hearth.net.gateway.session import MAX_BYTES, RESUME_TIMEOUT_S, LazyPayload
from tests.support.integration.gateway import (
    ANN,
    BOB,
    CAT,
    GUILD_ID,
    TEXT,
    GatewayEnv,
    MemoryClient,
    advance_time,
    presence_of,
    received_statuses,
)


async def restart(gateway_env: GatewayEnv, path: Path) -> GatewayEnv:
    """Save the sessions, stop, and start again with the same data."""
    await gateway_env.gateway.close()
    await saved_sessions.save(gateway_env.gateway, path)
    await gateway_env.stop()
    anew = GatewayEnv(gateway_env.directory, 1)
    anew.clock.seconds = gateway_env.clock.seconds + 5
    await saved_sessions.restore(anew.gateway, [path])
    await anew.settle()
    return anew


async def test_sessions_resume_after_a_restart_and_others_go_offline(tmp_path: Path) -> None:
    gateway_env = await GatewayEnv.build()
    tokens = [await gateway_env.create_user(user_id) for user_id in (ANN, BOB, CAT)]
    await gateway_env.guild(GUILD_ID, ANN, [BOB, CAT])
    ann, bob, cat = [await gateway_env.connect(token) for token in tokens]
    bob.say((3, {"status": "dnd"}))
    more = [await gateway_env.connect(tokens[0]) for _ in range(3)]
    await gateway_env.settle()
    for client in (ann, bob, cat, *more):
        client.take()
    sessions = [client.session for client in (ann, bob, cat, *more)]
    anew = await restart(gateway_env, tmp_path / "sessions")
    for client in (ann, bob, cat, *more):
        assert client.ops()[-1] == 7
        assert client.code == 4000
    assert set(anew.gateway.sessions) == {session.id for session in sessions}
    assert not (tmp_path / "sessions").exists()
    assert presence_of(anew, BOB) == "dnd"
    await anew.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    ann_again = await anew.resume(tokens[0], sessions[0].id, ann.seq)
    assert ann_again.heard() == ["MESSAGE_CREATE", "RESUMED"]
    bob_again = await anew.resume(tokens[1], sessions[1].id, bob.seq)
    assert bob_again.heard() == ["MESSAGE_CREATE", "RESUMED"]
    assert received_statuses(ann_again, BOB) == []
    advance_time(anew, MOVED_OFFLINE_DELAY_S + 1, ann_again, bob_again)
    await anew.settle()
    assert received_statuses(ann_again, CAT) == ["offline"]
    assert presence_of(anew, BOB) == "dnd"
    assert bob_again.session.presence == PresencePut(status="dnd")
    await anew.close()


async def test_all_clients_of_a_user_can_resume_after_a_restart(tmp_path: Path) -> None:
    """A user can have more windows open than the sessions that clients may leave behind."""
    gateway_env = await GatewayEnv.build()
    token = await gateway_env.create_user(ANN)
    clients = [await gateway_env.connect(token) for _ in range(MAX_DETACHED + 2)]
    sessions = [client.session.id for client in clients]
    anew = await restart(gateway_env, tmp_path / "sessions")
    clients[-1].take()
    first = await anew.resume(token, sessions[-1], clients[-1].seq)
    first.cut()
    await anew.settle()
    assert list(anew.gateway.sessions) == sessions
    await anew.close()


async def test_leaving_a_guild_during_the_restart_ends_a_session(tmp_path: Path) -> None:
    gateway_env = await GatewayEnv.build()
    tokens = [await gateway_env.create_user(user_id) for user_id in (ANN, BOB)]
    await gateway_env.guild(GUILD_ID, ANN, [BOB])
    for token in tokens:
        await gateway_env.connect(token)
    path = tmp_path / "sessions"
    await gateway_env.gateway.close()
    await saved_sessions.save(gateway_env.gateway, path)
    await gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await gateway_env.stop()
    anew = GatewayEnv(gateway_env.directory, 1)
    anew.clock.seconds = gateway_env.clock.seconds + 5
    await saved_sessions.restore(anew.gateway, [path])
    await anew.settle()
    assert [session.user_id for session in anew.gateway.sessions.values()] == [ANN]
    await anew.close()


def written(**more: Any) -> bytes:
    """Return a file of the first version: one session that was disconnected after two of three
    events.
    """
    session = ["abc", BOB, b"\x01" * 32, 1 << 62, True, None, "web", 0, 2, [0, 1, 0], [GUILD_ID]]
    whole = {
        "format": 1,
        "wall": 1_800_001_000.0,
        "payloads": [["A", b"{}"], ["B", b"[1]"]],
        "sessions": [session],
        **more,
    }
    return msgspec.msgpack.encode(list(whole.values()))


async def test_a_file_of_the_first_version_can_be_read(
    gateway_env: GatewayEnv, tmp_path: Path
) -> None:
    path = tmp_path / "sessions"
    path.write_bytes(written())
    await saved_sessions.restore(gateway_env.gateway, [path])
    (session,) = gateway_env.gateway.sessions.values()
    assert [
        (event.payload if isinstance(event, LazyPayload) else event).t for event in session.events
    ]
    assert (session.base, session.sent, session.last) == (0, 2, 3)
    assert (session.large_threshold, session.present) == (50, False)
    assert list(gateway_env.gateway.hub.detached) == [session]


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\x00garbage",
        written(format=2),
        written(wall=1_800_001_000.0 - RESUME_TIMEOUT_S),
        written(wall=1_800_001_001.0),
    ],
)
async def test_an_unusable_file_is_deleted(
    gateway_env: GatewayEnv, tmp_path: Path, content: bytes, caplog: pytest.LogCaptureFixture
) -> None:
    path = tmp_path / "sessions"
    path.write_bytes(content)
    with caplog.at_level(logging.CRITICAL):
        await saved_sessions.restore(gateway_env.gateway, [path])
    assert gateway_env.gateway.sessions == {}
    assert not path.exists()
    await saved_sessions.restore(gateway_env.gateway, [path])


async def test_no_flipped_bit_reaches_a_session(gateway_env: GatewayEnv) -> None:
    await gateway_env.connect("token12")
    await gateway_env.gateway.close()
    packed = await saved_sessions.pack(gateway_env.gateway, [], None)
    await gateway_env.stop()
    anew = GatewayEnv(gateway_env.directory, 1)
    anew.clock.seconds = gateway_env.clock.seconds + 5
    for offset in range(len(packed)):
        damaged = bytearray(packed)
        damaged[offset] ^= 1 << offset % 8
        await saved_sessions.unpack(anew.gateway, [bytes(damaged)], None)
        assert not anew.gateway.sessions, offset
    await saved_sessions.unpack(anew.gateway, [packed], None)
    assert anew.gateway.sessions
    await anew.close()


async def test_shared_events_are_saved_once_in_a_private_file(
    gateway_env: GatewayEnv, tmp_path: Path
) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    for client in (ann, bob):
        client.say((1, client.session.sent))
    for _ in range(3):
        await gateway_env.call("create_message", ANN, {"content": "x" * 1000}, channel_id=TEXT)
    await gateway_env.settle()
    path = tmp_path / "sessions"
    await saved_sessions.save(gateway_env.gateway, path)
    assert path.stat().st_mode & 0o777 == 0o600
    assert path.stat().st_size < 3 * 2000 + 2000
    data = msgspec.msgpack.decode(path.read_bytes(), type=SessionFile)
    assert [name for name, _ in data.payloads].count("MESSAGE_CREATE") == 3


async def test_closing_does_not_wait_for_stalled_clients(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.pipe.held = MAX_BYTES
    await gateway_env.gateway.close()
    await gateway_env.settle()
    assert gateway_env.gateway.connections == {}
    late = MemoryClient(gateway_env.gateway)
    assert late.ops() == [10, 7]
    assert late.code == 4000


async def test_a_focus_and_its_pending_marks_survive_a_restart(tmp_path: Path) -> None:
    gateway_env = await GatewayEnv.build()
    _, token = [await gateway_env.create_user(user_id) for user_id in (ANN, BOB)]
    await gateway_env.guild(GUILD_ID, ANN, [BOB])
    bob = await gateway_env.connect(token)
    bob.say((37, {"subscriptions": {}, "focus": {"nonce": 7, "guilds": {GUILD_ID: {}}}}))
    await gateway_env.settle()
    await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await gateway_env.settle()
    bob.take()
    session_id = bob.session.id
    anew = await restart(gateway_env, tmp_path / "sessions")
    bob = await anew.resume(token, session_id, bob.seq)
    anew.gateway.hub.focus.heads.flush(bob.session)
    await anew.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await anew.settle()
    events = dict(bob.take())
    assert events.keys() == {"RESUMED", "CHANNEL_HEADS_UPDATE"}
    assert events["RESUMED"]["focus"] == 7
    await anew.close()


async def test_a_session_that_cannot_be_saved_or_restored_costs_no_other(tmp_path: Path) -> None:
    gateway_env = await GatewayEnv.build()
    tokens = [await gateway_env.create_user(user_id) for user_id in (ANN, BOB, CAT)]
    await gateway_env.guild(GUILD_ID, ANN, [BOB, CAT])
    ann, bob, cat = [(await gateway_env.connect(token)).session for token in tokens]
    await gateway_env.gateway.close()
    ann.push(LazyPayload(lambda: 1 / 0))
    path = tmp_path / "sessions"
    await saved_sessions.save(gateway_env.gateway, path)
    await gateway_env.stop()
    data = msgspec.msgpack.decode(path.read_bytes(), type=SessionFile)
    assert [saved.id for saved in data.sessions] == [bob.id, cat.id]
    data.sessions[0].events.append(len(data.payloads))
    data.checksum = b""
    path.write_bytes(msgspec.msgpack.encode(data))
    anew = GatewayEnv(gateway_env.directory, 1)
    anew.clock.seconds = gateway_env.clock.seconds + 5
    await saved_sessions.restore(anew.gateway, [tmp_path / "unreadable", path])
    assert [*anew.gateway.sessions] == [cat.id]
    await anew.close()


async def test_a_session_is_saved_with_the_guild_that_its_user_joined_last(tmp_path: Path) -> None:
    gateway_env = await GatewayEnv.build()
    token = await gateway_env.create_user(BOB)
    await gateway_env.create_user(ANN)
    await gateway_env.guild(GUILD_ID, ANN)
    session = (await gateway_env.connect(token)).session
    guild = await gateway_env.runtime.load_aggregate(GUILD_ID)
    await gateway_env.gateway.close()
    load_guilds = gateway_env.gateway.hub.load_guilds

    async def load_slowly(*args: Any) -> Any:
        await asyncio.sleep(0.05)
        return await load_guilds(*args)

    gateway_env.gateway.hub.load_guilds = load_slowly
    async with guild.call_state.lock:
        member = Member(guild_id=GUILD_ID, user_id=BOB, joined_at_ms=1)
        await gateway_env.runtime.commit(guild, save=[member])
    anew = await restart(gateway_env, tmp_path / "sessions")
    assert "GUILD_CREATE" in (await anew.resume(token, session.id, session.sent)).names()
    await anew.close()
