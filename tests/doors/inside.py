"""A gateway inside the test's process: real Worlds and hubs, with connections in memory."""

import asyncio
import hashlib
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import msgspec

from hearth.actions.all import MODULES
from hearth.core.commits import Noun
from hearth.core.ids import IdMaker
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.guilds import Guild
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.users import Application, Token, User
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import EVERYONE
from hearth.core.ports.processes import Alone
from hearth.core.wire import decode
from hearth.edge.tasks import Tasks
from hearth.net.gateway.connection import Connection, Gateway
from hearth.net.gateway.session import Session
from hearth.store.directory import SqlDirectory
from hearth.store.images import ImagePool
from hearth.store.memory import MemoryBlobs, MemoryLog
from hearth.world.bus import MemoryBus
from hearth.world.gate import call
from hearth.world.settings import Settings
from hearth.world.world import World
from tests.actions.house import BytesBus, Elsewhere, StillClock
from tests.memory import memory_directory

assert MODULES

ANN, BOB, CAT, BOT = 11, 12, 13, 21
DEN, TEXT, NEXT = 1000, 1001, 2000
FLAGS = 1 << 12 | 1 << 14 | 1 << 18
"""Application flags that allow a bot to use every privileged intent."""

EVERY_INTENT = 0x3FFFFFF & ~(1 << 17 | 1 << 18 | 1 << 19 | 1 << 22 | 1 << 23)
WAITING = ("read-marks",)
"""Tasks that only wait for time to pass."""


class Pipe(asyncio.Transport):
    """A transport that stores written data."""

    def __init__(self) -> None:
        super().__init__()
        self.written = bytearray()
        self.held = 0
        self.reading = True
        self.closing = False
        self.protocol: Connection | None = None

    def write(self, data: Any) -> None:
        """Store data from the server."""
        assert not self.closing
        self.written += data

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Do nothing: the test decides when the buffer is full."""

    def get_write_buffer_size(self) -> int:
        """Return the buffer size that the test has set."""
        return self.held

    def is_closing(self) -> bool:
        """Return whether either end has closed the connection."""
        return self.closing

    def pause_reading(self) -> None:
        """Buffer data from the client."""
        assert not self.closing
        self.reading = False

    def resume_reading(self) -> None:
        """Deliver data from the client again."""
        assert not self.closing
        self.reading = True

    def close(self) -> None:
        """Close the connection. The protocol is notified one step later, unless data is
        held back.
        """
        if not self.closing and not self.held:
            asyncio.get_running_loop().call_soon(self.lose)
        self.closing = True

    def abort(self) -> None:
        """Close the connection at once."""
        self.closing = True
        asyncio.get_running_loop().call_soon(self.lose)

    def lose(self) -> None:
        """Report the lost connection."""
        self.closing = True
        protocol, self.protocol = self.protocol, None
        if protocol is not None:
            protocol.connection_lost(None)


class Client:
    """The client's end of a Pipe. It sends payloads and decodes received ones."""

    def __init__(self, gateway: Gateway, query: dict[str, str] | None = None) -> None:
        self.pipe = Pipe()
        self.told: list[tuple[int, str, Any]] = []
        self.others: list[dict[str, Any]] = []
        self.code: int | None = None
        self.gateway = gateway
        self.connection = Connection(gateway, self.pipe, query or {}, "ws://here/gateway")
        self.pipe.protocol = self.connection

    def say(self, *payloads: tuple[int, Any]) -> None:
        """Send payloads in one piece."""
        texts = [msgspec.json.encode({"op": op, "d": d}) for op, d in payloads]
        self.connection.data_received(b"".join(map(masked, texts)))

    def goodbye(self, code: int) -> None:
        """Send a close frame."""
        self.connection.data_received(masked(code.to_bytes(2), 0x8))

    def cut(self) -> None:
        """Drop the connection without a close frame."""
        self.pipe.lose()

    def take(self) -> list[tuple[str, Any]]:
        """Return the events since the last call, as (t, d)."""
        data, start = self.pipe.written, 0
        news: list[tuple[str, Any]] = []
        while start < len(data):
            opcode, length = data[start] & 0x0F, data[start + 1]
            body = start + 2
            if length >= 126:
                body += 2 if length == 126 else 8
                length = int.from_bytes(data[start + 2 : body])
            start = body + length
            if opcode == 0x8:
                self.code = int.from_bytes(data[body : body + 2])
            elif opcode == 0x1:
                payload = msgspec.json.decode(data[body:start])
                if payload["op"] == 0:
                    self.told.append((payload["s"], payload["t"], payload["d"]))
                    news.append((payload["t"], payload["d"]))
                else:
                    self.others.append(payload)
        data.clear()
        return news

    def names(self) -> list[str]:
        """Return the names of the events since the last call."""
        return [t for t, _ in self.take()]

    def heard(self) -> list[str]:
        """Return the event names without events about the user's own other sessions."""
        return [name for name in self.names() if name != "SESSIONS_REPLACE"]

    def ops(self) -> list[int]:
        """Return the opcodes of all other payloads since the last call."""
        self.take()
        ops = [payload["op"] for payload in self.others]
        self.others.clear()
        return ops

    @property
    def session(self) -> Session:
        """Return the session of this connection."""
        assert self.connection.session is not None
        return self.connection.session

    @property
    def seq(self) -> int:
        """Return the last received sequence number."""
        return self.told[-1][0] if self.told else 0


def masked(payload: bytes, opcode: int = 0x1) -> bytes:
    """Return a client's frame with a mask of zeros."""
    first = bytes((0x80 | opcode,))
    if len(payload) < 126:
        return first + bytes((0x80 | len(payload),)) + bytes(4) + payload
    return first + bytes((0x80 | 126,)) + len(payload).to_bytes(2) + bytes(4) + payload


class Inside:
    """One World with a gateway, or two Worlds with gateways where the second follows the first."""

    def __init__(self, directory: SqlDirectory, worlds: int) -> None:
        self.directory = directory
        self.clock = StillClock()
        self.tasks = Tasks()
        self.bus: MemoryBus = BytesBus()
        self.log = MemoryLog(wall=self.clock.wall)
        blobs, self.drafts = MemoryBlobs(wall=self.clock.wall), tempfile.TemporaryDirectory()
        more: dict[str, Any] = {
            "directory": directory,
            "log": self.log,
            "blobs": blobs,
            "pictures": ImagePool(blobs, MemoryBlobs(), Path(self.drafts.name)),
            "bus": self.bus,
            "clock": self.clock,
            "tasks": self.tasks,
        }
        self.worlds = [
            World(**more, placement=Alone(), ids=IdMaker(0), settings=Settings(scale=1000.0))
        ]
        if worlds == 2:
            placement = Elsewhere(self.worlds[0])
            self.worlds.append(
                World(**more, placement=placement, ids=IdMaker(1), settings=Settings(scale=1000.0))
            )
        self.gateways = [Gateway(world, scale=1000.0) for world in self.worlds]
        self.world, self.gateway = self.worlds[0], self.gateways[0]

    @classmethod
    async def build(cls, worlds: int = 1) -> "Inside":
        """Open new, empty stores."""
        return cls(await memory_directory(), worlds)

    async def close(self) -> None:
        """Stop all tasks, and close the stores."""
        await self.stop()
        await self.directory.close()

    async def stop(self) -> None:
        """Stop all tasks."""
        await self.settle()
        await self.tasks.close()
        await self.log.close()
        await self.world.pictures.close()
        await self.world.blobs.close()
        self.drafts.cleanup()

    async def settle(self) -> None:
        """Wait until all tasks are idle."""
        calm = turns = 0
        while calm < 3:
            work = [
                task
                for task in asyncio.all_tasks()
                if task is not asyncio.current_task() and task.get_name() not in WAITING
            ]
            calm, turns = 0 if work else calm + 1, turns + 1
            # An event loop that never rests can keep the database's threads waiting for seconds.
            await asyncio.sleep(0.001 if work and turns % 20 == 0 else 0)

    async def person(self, user_id: int, *, bot: bool = False, flags: int = 0) -> str:
        """Create a user with a given token. A bot gets an application with `flags`."""
        nouns: list[Noun] = [User(id=user_id, username=f"user{user_id}", bot=bot)]
        if bot:
            application = Application(
                id=user_id, bot_id=user_id, owner_id=user_id, name="bot", flags=flags
            )
            nouns.append(application)
        await self.world.save([*nouns, token_of(user_id)])
        return f"token{user_id}"

    async def guild(
        self,
        guild_id: int,
        owner_id: int,
        members: Iterable[int] = (),
        nouns: Iterable[Noun] = (),
    ) -> None:
        """Create a guild with @everyone, a text channel with the next ID, and the given records."""
        await self.world.save(
            [
                Guild(id=guild_id, name="Den", owner_id=owner_id),
                Role(id=guild_id, guild_id=guild_id, name="@everyone", permissions=EVERYONE),
                Channel(
                    id=guild_id + 1, guild_id=guild_id, type=ChannelType.GUILD_TEXT, name="text"
                ),
                *(
                    Member(guild_id=guild_id, user_id=user_id, joined_at_ms=1)
                    for user_id in (owner_id, *members)
                ),
                *nouns,
            ],
            home=guild_id,
        )

    async def call(
        self,
        name: str,
        who: int | Principal,
        body: dict[str, Any] | None = None,
        **params: int,
    ) -> Any:
        """Run an operation at the last World as the HTTP API does, and return the value of its
        reply.
        """
        operation = OPERATIONS[name]
        form = None
        if operation.body is not None:
            form = decode(operation.body, msgspec.json.encode(body or {}))
        if isinstance(who, int):
            who = Principal(kind="user", user_id=who, token=token_of(who).hash)
        query = None if operation.query is None else operation.query()
        return (await call(self.worlds[-1], operation, who, params, form, query)).value

    async def connect(
        self, token: str, *, gateway: int = 0, settle: bool = True, **identify: Any
    ) -> Client:
        """Connect and identify."""
        client = Client(self.gateways[gateway])
        client.say((2, {"token": token, "properties": {}, **identify}))
        if settle:
            await self.settle()
        return client

    async def resume(self, token: str, session_id: str, seq: int, *, gateway: int = 0) -> Client:
        """Connect and resume."""
        client = Client(self.gateways[gateway])
        client.say((6, {"token": token, "session_id": session_id, "seq": seq}))
        await self.settle()
        return client


def token_of(user_id: int) -> Token:
    """Return the stored row of a user's token."""
    digest = hashlib.sha256(f"token{user_id}".encode()).digest()
    return Token(hash=digest, user_id=user_id, created_at_ms=0)


class Gate:
    """Delay calls of a method of `directory`, or only the first one, until the gate is opened.

    The answers wait. With `before`, the calls wait before they run.
    """

    def __init__(
        self, inside: Inside, name: str, *, first: bool = False, before: bool = False
    ) -> None:
        self.reached = asyncio.Event()
        self._open = asyncio.Event()
        real = getattr(inside.directory, name)

        async def held(*args: Any) -> Any:
            value = None if before else await real(*args)
            if not first or not self.reached.is_set():
                self.reached.set()
                await self._open.wait()
            return await real(*args) if before else value

        setattr(inside.directory, name, held)
        self.open = self._open.set


def presence_of(inside: Inside, user_id: int) -> str:
    """Return a user's status as the guild knows it."""
    snapshot = inside.world.homes[DEN].snapshot
    assert snapshot is not None
    presence = snapshot.presences.get(user_id)
    return "offline" if presence is None else presence.status


def told_status(client: Client, user_id: int) -> list[str]:
    """Return the statuses of a user that a client has received since the last call."""
    return [
        d["status"]
        for t, d in client.take()
        if t == "PRESENCE_UPDATE" and d["user"]["id"] == str(user_id)
    ]


def sweep(inside: Inside, seconds: float = 16.0) -> None:
    """Let time pass, and run the gateway's cleanup each second."""
    for _ in range(int(seconds)):
        inside.clock.seconds += 1.0
        inside.gateway.sweep()
