"""Messages that the owner of one machine has stored, but not sent to the other workers."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path

import msgspec
import pytest

from hearth.core.commits import unpack
from hearth.core.fingerprints import form
from hearth.core.ports.processes import Alone
from hearth.edge.tasks import Tasks
from hearth.net.gateway.connection import Gateway
from hearth.net.workers import missed
from hearth.net.workers.copies import Copies
from hearth.net.workers.door import Line
from hearth.net.workers.owner import Owner, OwnerBus
from hearth.net.workers.wire import Kind, Wire
from hearth.store.messages.log import LmdbLog
from hearth.world.bus import MemoryBus
from tests.doors.followers import Followers, told
from tests.doors.inside import ANN, BOB, TEXT, Client, Inside
from tests.doors.test_followers import INVALID_SESSION, messages
from tests.harness import until


class Machine(Followers):
    """One owner after the other, and one worker with a client of Bob.

    A process can open LMDB only once, so all of them share one log.
    """

    def __init__(self, inside: Inside, folder: Path, stack: AsyncExitStack) -> None:
        super().__init__(inside, folder, stack)
        self.log = LmdbLog(folder / "log", map_size_bytes=1 << 26, reserve_bytes=0, sync=False)
        stack.push_async_callback(self.log.close)
        stack.push_async_callback(self._owning.aclose)
        self.line = Line(self.path, 1, 1, MemoryBus(), Tasks())

    async def next_owner(self, migrations: int = 1, others: int | None = 1) -> None:
        """Begin an owner that waits for `others`. With None, no worker reaches it."""
        await self._owning.aclose()
        self.epoch += 1
        self.log._subscribers.clear()
        world = self.world = self.make_world(self.log, OwnerBus(), Alone(), Tasks())
        self.inside.worlds.append(world)
        self.owner = Owner(
            world,
            Gateway(world, scale=1000.0),
            self.path,
            migrations=migrations,
            count=lambda who: None,
            metrics=str,
            unready=lambda: None,
        )
        for close in (world.tasks.close, self.owner.close):
            self._owning.push_async_callback(close)
        if others is not None:
            await self.owner.open(others)
            self.owner.begin()

    async def connect(self) -> Client:
        """Start the worker; return the client."""
        line = self.line
        self.stack.push_async_callback(line.tasks.close)
        self.stack.push_async_callback(line.close)
        await line.connect()
        world = self.make_world(self.log, line.bus, line, line.tasks)
        self.gateway = Gateway(world, scale=1000.0)
        line.follow(Copies(world, self.gateway, line, voice_s=0.0).compare)
        client = Client(self.gateway)
        client.say((2, {"token": f"token{BOB}", "properties": {}}))
        await told(client, "PRESENCE_UPDATE")
        return client

    async def cut(self) -> None:
        """Let the owner send nothing more. It can still store messages."""
        await self.owner.close()
        await until(lambda: not self.line.is_level)

    async def level(self) -> None:
        """Wait until the client has all events."""
        await until(lambda: self.line.is_level)
        await self.line.unready()  # The answer follows all commits.
        await until(lambda: not any(each.unsent for each in self.gateway.sessions.values()))


@pytest.fixture
async def machine(inside: Inside, tmp_path: Path) -> AsyncIterator[Machine]:
    async with AsyncExitStack() as stack:
        made = Machine(inside, tmp_path, stack)
        await made.next_owner(others=0)
        yield made


@pytest.mark.parametrize("owners", [1, 2])
async def test_a_new_owner_tells_what_former_ones_only_stored(
    machine: Machine, owners: int
) -> None:
    bob, call = await machine.connect(), machine.inside.call
    first, second = await asyncio.gather(machine.say("one"), machine.say("two"))
    await machine.level()
    bob.take()
    await machine.cut()
    await call("update_message", ANN, {"content": "1"}, channel_id=TEXT, message_id=first)
    await call("delete_message", ANN, channel_id=TEXT, message_id=second)
    await machine.say("three")
    for left in reversed(range(owners)):
        await machine.next_owner(others=None if left else 1)
        await machine.say("more")
    await machine.level()
    before = [("UPDATE", "1"), ("DELETE", None), ("CREATE", "three")]
    assert messages(bob) == before + owners * [("CREATE", "more")]
    assert INVALID_SESSION not in bob.ops()


async def test_no_owner_repeats_a_message(machine: Machine) -> None:
    """Neither one from before the worker's start, nor one that the last owner has repeated."""
    await machine.say("early")
    bob = await machine.connect()
    for content in "one", "two":
        await machine.cut()
        await machine.say(content)
        await machine.next_owner()
        await machine.level()
        assert messages(bob) == [("CREATE", content)]


@pytest.mark.parametrize("lost", ["pin", "rows", "version"])
async def test_sessions_identify_again_if_events_cannot_be_repeated(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, lost: str
) -> None:
    bob = await machine.connect()
    await machine.cut()
    message = await machine.say("one")
    if lost == "pin":
        await machine.inside.call("create_pin", ANN, channel_id=TEXT, message_id=message)
    elif lost == "rows":
        monkeypatch.setattr(missed, "MOST_ROWS", 0)
    await machine.next_owner(migrations=2 if lost == "version" else 1)
    await until(lambda: INVALID_SESSION in bob.ops())
    assert "MESSAGE_CREATE" not in [name for _, name, _ in bob.told]


async def test_a_worker_of_an_earlier_version_gets_single_commits(machine: Machine) -> None:
    heard: list[tuple[Kind, bytes]] = []
    wire = Wire(lambda _, kind, number, data: heard.append((kind, data)), lambda _: None)
    await asyncio.get_running_loop().create_unix_connection(lambda: wire, str(machine.path))
    await wire.ask(Kind.HELLO, (1).to_bytes(2))
    await machine.say("one")
    await wire.ask(Kind.UNREADY)
    assert {kind for kind, _ in heard} == {Kind.COMMIT}
    assert [each.message.content for _, data in heard for each in unpack(data).tell] == ["one"]
    await wire.end()


async def test_nothing_is_repeated_after_an_owner_of_an_earlier_version(machine: Machine) -> None:
    """That owner names no rows, so the worker cannot know which messages it has."""
    bob = await machine.connect()
    await machine.cut()
    await machine.say("one")
    wires: list[Wire] = []

    def hear(wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind is Kind.HELLO:
            assert int.from_bytes(data) == 1
            wires.append(wire)
            earlier = "", False, True, 1, form()  # `Told` without its row.
            wire.say(Kind.ANSWER, msgspec.msgpack.encode(earlier), number)

    loop = asyncio.get_running_loop()
    async with await loop.create_unix_server(lambda: Wire(hear, lambda _: None), str(machine.path)):
        await until(lambda: machine.line.is_level)
    await wires[0].end()
    await machine.next_owner()
    await machine.say("two")
    await machine.level()
    assert messages(bob) == [("CREATE", "two")]


def send_unknown_commit(machine: Machine, aggregate_id: int, n: int, part: str = "saved") -> None:
    """Send the worker a commit with a type from a newer version."""
    counts = int(part == "saved"), int(part == "deleted")
    data = msgspec.msgpack.encode((aggregate_id, machine.epoch, n, *counts, [("Future", b"\x80")]))
    bus = machine.world.bus
    assert isinstance(bus, OwnerBus)
    for wire in bus.wires:
        wire.say(Kind.COMMIT, data)


@pytest.mark.parametrize("part", ["saved", "deleted", "event"])
async def test_an_unknown_type_reloads_the_replica(machine: Machine, part: str) -> None:
    bob, follower = await machine.connect(), machine.gateway.world
    guild_id = await follower.home_of(TEXT)
    assert guild_id is not None
    stale = await follower.home(guild_id)
    send_unknown_commit(machine, guild_id, stale.n + 1, part)
    await until(lambda: INVALID_SESSION in bob.ops())
    assert await follower.home(guild_id) is not stale
    bob.take()
    bob.say((2, {"token": f"token{BOB}", "properties": {}}))
    await told(bob, "READY")
    await machine.say("after")
    await machine.level()
    assert messages(bob) == [("CREATE", "after")]


async def test_an_unknown_type_for_a_user_invalidates_only_their_sessions(machine: Machine) -> None:
    bob = await machine.connect()
    send_unknown_commit(machine, ANN, 1)
    await machine.level()
    await machine.line.tasks.wait("reload")
    assert len(machine.gateway.sessions) == 1
    send_unknown_commit(machine, BOB, 1)
    await until(lambda: INVALID_SESSION in bob.ops())


async def test_an_unknown_type_reloads_tokens_and_users(machine: Machine) -> None:
    await machine.connect()
    follower = machine.gateway.world
    tokens = await follower.directory.tokens_of(BOB)
    renamed = msgspec.structs.replace(follower.user(ANN), global_name="Renamed")
    await machine.world.write([renamed], tokens)
    assert await follower.tokens.authenticate(f"token{BOB}") is not None
    send_unknown_commit(machine, 0, 0)
    await until(lambda: not machine.gateway.sessions and follower.user(ANN) == renamed)
    assert await follower.tokens.authenticate(f"token{BOB}") is None
