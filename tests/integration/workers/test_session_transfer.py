"""Session transfers and slow RPCs between a worker and the leader."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import msgspec
import pytest

from hearth.core.guilds.members import Member
from hearth.core.users.events import AuthSessionChange
from hearth.net.gateway.arrivals import dump_session
from hearth.net.workers import follower
from hearth.net.workers.connection import FrameKind, RemoteError, RpcConnection
from hearth.net.workers.follower import LeaderClient
from hearth.net.workers.leader import LeaderInfo
from hearth.net.workers.session_transfer import SessionTransfers, TransferBarrier
from hearth.runtime.bus import MemoryBus
from tests.support.harness import wait_until
from tests.support.integration.followers import in_process_machine
from tests.support.integration.gateway import BOB, OTHER_GUILD_ID, GatewayEnv, token_of

Heard = Callable[[RpcConnection, FrameKind, int], None]
"""Gets each question of the worker, with its number."""


@asynccontextmanager
async def joined(
    gateway_env: GatewayEnv, folder: Path, heard: Heard
) -> AsyncGenerator[tuple[LeaderClient, RpcConnection]]:
    """Connect worker 1; return its line, and the leader's end of the wire."""

    def hear(wire: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        if kind is FrameKind.HELLO:
            received = LeaderInfo("http://here", has_voice=False, complete=True)
            wire.send(FrameKind.ANSWER, msgspec.msgpack.encode(received), number)
        else:
            heard(wire, kind, number)

    path = folder / "workers.sock"
    end = RpcConnection(hear, lambda wire: None)
    server = await asyncio.get_running_loop().create_unix_server(lambda: end, str(path))
    line = LeaderClient(path, 1, 0, MemoryBus(), gateway_env.tasks)
    await line.connect()
    try:
        yield line, end
    finally:
        await line.close()
        server.close()


def nothing(wire: RpcConnection, kind: FrameKind, number: int) -> None:
    """Answer no question."""


def turn(session_id: str, to: int) -> bytes:
    """Return the question in which a session moves to a worker."""
    return msgspec.msgpack.encode(TransferBarrier([session_id], to))


async def test_an_unexpected_error_ends_a_start_but_no_search_for_the_next_leader(
    gateway_env: GatewayEnv, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    received = msgspec.msgpack.encode(LeaderInfo("http://here", has_voice=False, complete=True))
    answers, compared = iter((b"?", received, b"?", received)), asyncio.Event()
    wires: list[RpcConnection] = []

    def hear(wire: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        wires.append(wire)
        wire.send(FrameKind.ANSWER, next(answers), number)

    async def compare() -> None:
        compared.set()

    path, loop = tmp_path / "workers.sock", asyncio.get_running_loop()
    async with await loop.create_unix_server(
        lambda: RpcConnection(hear, lambda wire: None), str(path)
    ):
        line = LeaderClient(path, 1, 0, MemoryBus(), gateway_env.tasks)
        with pytest.raises(msgspec.DecodeError):
            await line.connect()
        await line.connect()
        line.follow(compare)
        wires[-1].abort()
        await compared.wait()
        assert [wire.is_open for wire in wires] == [False, False, False, True]
        await line.close()
    assert caplog.messages == ["owner gone worker=1", "could not connect to leader worker=1"]
    caplog.clear()


async def test_a_call_may_take_longer_than_the_wait_for_a_leader(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A 503 would be wrong: the call may take effect."""
    monkeypatch.setattr(follower, "FAILOVER_TIMEOUT_S", 0.01)

    def later(wire: RpcConnection, kind: FrameKind, number: int) -> None:
        asyncio.get_running_loop().call_later(0.1, wire.send, FrameKind.ANSWER, b"", number)

    async with joined(gateway_env, tmp_path, later) as (line, _):
        await line.flush()


async def test_a_session_is_found_just_before_it_leaves(
    gateway_env: GatewayEnv, tmp_path: Path
) -> None:
    """A busy worker reads both questions at once."""
    bob = await gateway_env.connect("token12")
    session_id = bob.session.id
    async with joined(gateway_env, tmp_path, nothing) as (line, owner):
        line.transfers = SessionTransfers(gateway_env.gateway, 1, line)
        found = owner.request(FrameKind.FIND, session_id.encode())
        taken = owner.request(FrameKind.TAKE, turn(session_id, 2))
        assert await found
        assert await taken
    assert session_id not in gateway_env.gateway.sessions
    assert bob.ops()[-1] == 7
    assert bob.code == 4000


async def test_a_session_waits_for_its_events_before_it_leaves_again(
    gateway_env: GatewayEnv, tmp_path: Path
) -> None:
    bob = await gateway_env.connect("token12")
    session, requested = bob.session, asyncio.get_running_loop().create_future()
    last = session.last

    def take(wire: RpcConnection, kind: FrameKind, number: int) -> None:
        assert kind is FrameKind.TAKE
        requested.set_result(number)

    async with joined(gateway_env, tmp_path, take) as (line, owner):
        moves = line.transfers = SessionTransfers(gateway_env.gateway, 1, line)
        described = msgspec.msgpack.encode([dump_session(gateway_env.gateway, session, [])])
        moved = moves.apply_barrier(TransferBarrier([session.id], 2))  # Another worker has it now.
        coming = asyncio.create_task(moves.adopt(described))
        number = await requested
        assert await owner.request(FrameKind.TAKE, turn(session.id, 1)) == b""
        assert session.id in gateway_env.gateway.sessions
        assert await owner.request(FrameKind.TAKE, turn(session.id, 3)) == b""
        found = owner.request(FrameKind.FIND, session.id.encode())
        owner.send(FrameKind.ANSWER, moved, number)
        await coming
        assert await found
        assert gateway_env.gateway.sessions[session.id].last >= last
        assert await owner.request(FrameKind.TAKE, turn(session.id, 3))


async def test_a_worker_that_starts_or_ends_inherits_nothing(
    gateway_env: GatewayEnv, tmp_path: Path
) -> None:
    """The leader then asks another one."""
    async with joined(gateway_env, tmp_path, nothing) as (line, owner):
        sessions = msgspec.msgpack.encode([])
        with pytest.raises(RemoteError):
            await owner.request(FrameKind.INHERIT, sessions)
        line.transfers = SessionTransfers(gateway_env.gateway, 1, line)
        gateway_env.gateway.closing = True
        with pytest.raises(RemoteError):
            await owner.request(FrameKind.INHERIT, sessions)


async def test_a_gateway_that_closes_begins_no_session(gateway_env: GatewayEnv) -> None:
    """Its sessions move elsewhere, and a new one would be lost."""
    bob = await gateway_env.connect("token12")
    gateway_env.gateway.closing = True
    early = await gateway_env.connect("token11")
    assert early.ops() == [10, 7]
    assert early.code == 4000
    assert list(gateway_env.gateway.sessions) == [bob.session.id]


@pytest.mark.parametrize("is_rotated", [True, False])
@pytest.mark.parametrize("when", ["before", "after"])
async def test_a_token_change_next_to_the_barrier_holds(
    gateway_env: GatewayEnv, tmp_path: Path, when: str, is_rotated: bool
) -> None:
    async with in_process_machine(gateway_env, tmp_path) as group:
        old, new = await group.follower(1), await group.follower(2)
        session, run_barrier = (await old.connect(BOB)).session, new.line.run_barrier
        events = [AuthSessionChange(BOB, session.token, b"new", "")] if is_rotated else []

        async def change_token(barrier: TransferBarrier) -> bytes:
            moved = await run_barrier(barrier) if when == "after" else b""
            user = group.runtime.user_aggregate(BOB)
            async with user.call_state.lock:
                await group.runtime.commit(user, delete=[token_of(BOB)], events=events)
            await new.line.unready_reason()  # The answer follows all commits.
            return moved or await run_barrier(barrier)

        new.line.run_barrier = change_token
        await new.line.transfers.fetch(session.id, session.token)
        assert not new.gateway.sessions  # A session ends with its token, even if that's replaced.
        assert not old.gateway.sessions


@pytest.mark.parametrize("is_loaded", [True, False])
async def test_a_session_moves_with_a_guild_that_its_user_has_just_joined(
    gateway_env: GatewayEnv, tmp_path: Path, is_loaded: bool
) -> None:
    async with in_process_machine(gateway_env, tmp_path) as group:
        old, new = await group.follower(1), await group.follower(2)
        session, find = (await old.connect(BOB)).session, new.line.find_session
        hub, may_load = old.gateway.hub, asyncio.Event()
        load_guilds = hub.load_guilds

        async def load_late(*args):
            await may_load.wait()
            return await load_guilds(*args)

        async def join_after_the_first_answer(session_id: str) -> bytes:
            new.line.find_session, description = find, await find(session_id)
            guild = await group.runtime.load_aggregate(OTHER_GUILD_ID)
            async with guild.call_state.lock:
                member = Member(guild_id=OTHER_GUILD_ID, user_id=BOB, joined_at_ms=1)
                await group.runtime.commit(guild, save=[member])
            await new.line.unready_reason()  # The answer follows all commits.
            asyncio.get_running_loop().call_later(0 if is_loaded else 0.1, may_load.set)
            await wait_until(lambda: not is_loaded or session.cohort(OTHER_GUILD_ID))
            return description

        hub.load_guilds, new.line.find_session = load_late, join_after_the_first_answer
        await new.line.transfers.fetch(session.id, session.token)
        assert new.gateway.sessions[session.id].cohort(OTHER_GUILD_ID) is not None
