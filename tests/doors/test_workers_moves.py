"""Sessions that move, and calls that take long, on the wire between a worker and its owner."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import msgspec
import pytest

from hearth.net.gateway.saved import describe
from hearth.net.workers import door
from hearth.net.workers.door import Line
from hearth.net.workers.moves import Moves, Turn
from hearth.net.workers.owner import Told
from hearth.net.workers.wire import Failed, Kind, Wire
from hearth.world.bus import MemoryBus
from tests.doors.inside import Inside

Heard = Callable[[Wire, Kind, int], None]
"""Gets each question of the worker, with its number."""


@asynccontextmanager
async def joined(inside: Inside, folder: Path, heard: Heard) -> AsyncGenerator[tuple[Line, Wire]]:
    """Connect worker 1; return its line, and the owner's end of the wire."""

    def hear(wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind is Kind.HELLO:
            told = Told("http://here", has_voice=False, complete=True)
            wire.say(Kind.ANSWER, msgspec.msgpack.encode(told), number)
        else:
            heard(wire, kind, number)

    path = folder / "workers.sock"
    end = Wire(hear, lambda wire: None)
    server = await asyncio.get_running_loop().create_unix_server(lambda: end, str(path))
    line = Line(path, 1, 0, MemoryBus(), inside.tasks)
    await line.connect()
    try:
        yield line, end
    finally:
        await line.close()
        server.close()


def nothing(wire: Wire, kind: Kind, number: int) -> None:
    """Answer no question."""


def turn(session_id: str, to: int) -> bytes:
    """Return the question in which a session moves to a worker."""
    return msgspec.msgpack.encode(Turn([session_id], to))


async def test_an_unexpected_error_ends_a_start_but_no_search_for_the_next_owner(
    inside: Inside, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    told = msgspec.msgpack.encode(Told("http://here", has_voice=False, complete=True))
    answers, compared = iter((b"?", told, b"?", told)), asyncio.Event()
    wires: list[Wire] = []

    def hear(wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        wires.append(wire)
        wire.say(Kind.ANSWER, next(answers), number)

    async def compare() -> None:
        compared.set()

    path, loop = tmp_path / "workers.sock", asyncio.get_running_loop()
    async with await loop.create_unix_server(lambda: Wire(hear, lambda wire: None), str(path)):
        line = Line(path, 1, 0, MemoryBus(), inside.tasks)
        with pytest.raises(msgspec.DecodeError):
            await line.connect()
        await line.connect()
        line.follow(compare)
        wires[-1].cut()
        await compared.wait()
        assert [each.is_open for each in wires] == [False, False, False, True]
        await line.close()
    assert caplog.messages == ["owner gone worker=1", "owner not reached worker=1"]
    caplog.clear()


async def test_a_call_may_take_longer_than_the_wait_for_an_owner(
    inside: Inside, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A 503 would be wrong: the call may take effect."""
    monkeypatch.setattr(door, "PATIENCE_S", 0.01)

    def later(wire: Wire, kind: Kind, number: int) -> None:
        asyncio.get_running_loop().call_later(0.1, wire.say, Kind.ANSWER, b"", number)

    async with joined(inside, tmp_path, later) as (line, _):
        await line.flush()


async def test_a_session_is_found_just_before_it_leaves(inside: Inside, tmp_path: Path) -> None:
    """A busy worker reads both questions at once."""
    bob = await inside.connect("token12")
    session_id = bob.session.id
    async with joined(inside, tmp_path, nothing) as (line, owner):
        line.moves = Moves(inside.gateway, 1, line)
        found = owner.ask(Kind.FIND, session_id.encode())
        taken = owner.ask(Kind.TAKE, turn(session_id, 2))
        assert await found
        assert await taken
    assert session_id not in inside.gateway.sessions
    assert bob.ops()[-1] == 7
    assert bob.code == 4000


async def test_a_session_waits_for_its_events_before_it_leaves_again(
    inside: Inside, tmp_path: Path
) -> None:
    bob = await inside.connect("token12")
    session, asked = bob.session, asyncio.get_running_loop().create_future()
    last = session.last

    def take(wire: Wire, kind: Kind, number: int) -> None:
        assert kind is Kind.TAKE
        asked.set_result(number)

    async with joined(inside, tmp_path, take) as (line, owner):
        moves = line.moves = Moves(inside.gateway, 1, line)
        described = msgspec.msgpack.encode([describe(inside.gateway, session, [])])
        moved = moves.turn(Turn([session.id], 2))  # Another worker has it now.
        coming = asyncio.create_task(moves.inherit(described))
        number = await asked
        assert await owner.ask(Kind.TAKE, turn(session.id, 1)) == b""
        assert session.id in inside.gateway.sessions
        assert await owner.ask(Kind.TAKE, turn(session.id, 3)) == b""
        found = owner.ask(Kind.FIND, session.id.encode())
        owner.say(Kind.ANSWER, moved, number)
        await coming
        assert await found
        assert inside.gateway.sessions[session.id].last >= last
        assert await owner.ask(Kind.TAKE, turn(session.id, 3))


async def test_a_worker_that_starts_or_ends_inherits_nothing(
    inside: Inside, tmp_path: Path
) -> None:
    """The owner then asks another one."""
    async with joined(inside, tmp_path, nothing) as (line, owner):
        sessions = msgspec.msgpack.encode([])
        with pytest.raises(Failed):
            await owner.ask(Kind.INHERIT, sessions)
        line.moves = Moves(inside.gateway, 1, line)
        inside.gateway.closing = True
        with pytest.raises(Failed):
            await owner.ask(Kind.INHERIT, sessions)


async def test_a_gateway_that_closes_begins_no_session(inside: Inside) -> None:
    """Its sessions move elsewhere, and a new one would be lost."""
    bob = await inside.connect("token12")
    inside.gateway.closing = True
    early = await inside.connect("token11")
    assert early.ops() == [10, 7]
    assert early.code == 4000
    assert list(inside.gateway.sessions) == [bob.session.id]
