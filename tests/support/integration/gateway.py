"""A gateway inside the test's process: real runtimes and hubs, with connections in memory."""

import asyncio
import hashlib
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import msgspec

from hearth.actions.all import MODULES
from hearth.core.commits import Entity
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import SnowflakeGenerator
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.core.ports.workers import LocalPlacement
from hearth.core.serialization import decode
from hearth.core.users.models import Application, Token, User
from hearth.net.gateway.connection import Gateway, GatewayConnection
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import PACKED
from hearth.runtime.bus import MemoryBus
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from hearth.runtime.settings import RuntimeSettings
from hearth.store.images.pool import ImagePool
from hearth.store.metadata import SqlMetadataStore
from hearth.util.tasks import BackgroundTasks
from tests.support.actions.app import FakeClock, RemotePlacement, SerializingBus
from tests.support.cluster.presence import SharedPresenceTable
from tests.support.gateway_frames import FrameDecoder
from tests.support.memory_log import MemoryLog
from tests.support.memory_metadata import memory_store
from tests.support.memory_stores import MemoryBlobStore

assert MODULES

ANN, BOB, CAT, BOT = 11, 12, 13, 21
GUILD_ID, TEXT, OTHER_GUILD_ID = 1000, 1001, 2000
FLAGS = 1 << 12 | 1 << 14 | 1 << 18
"""Application flags that allow a bot to use every privileged intent."""

ALL_INTENTS = 0x3FFFFFF & ~(1 << 17 | 1 << 18 | 1 << 19 | 1 << 22 | 1 << 23)
TIMER_TASKS = ("read-marks", "member-lists", "confirmations")
"""Tasks that only wait for time to pass."""


class MemoryTransport(asyncio.Transport):
    """A transport that stores written data."""

    def __init__(self) -> None:
        super().__init__()
        self.written = bytearray()
        self.held = 0
        self.reading = True
        self.closing = False
        self.protocol: GatewayConnection | None = None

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


class MemoryClient:
    """The client's end of a `MemoryTransport`. It sends and decodes payloads."""

    def __init__(self, gateway: Gateway, query: dict[str, str] | None = None) -> None:
        self.pipe = MemoryTransport()
        self.told: list[tuple[int, str, Any]] = []
        self.others: list[dict[str, Any]] = []
        self.code: int | None = None
        self._decoder = FrameDecoder()
        self.gateway = gateway
        self.connection = GatewayConnection(gateway, self.pipe, query or {}, "ws://here/gateway")
        self.pipe.protocol = self.connection

    def say(self, *payloads: tuple[int, Any]) -> None:
        """Send payloads in one piece."""
        texts = [msgspec.json.encode({"op": op, "d": d}) for op, d in payloads]
        self.connection.data_received(b"".join(map(masked_frame, texts)))

    def goodbye(self, code: int) -> None:
        """Send a close frame."""
        self.connection.data_received(masked_frame(code.to_bytes(2), 0x8))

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
            elif text := self._decode(opcode, bytes(data[body:start])):
                payload = msgspec.json.decode(text)
                if payload["op"] == 0:
                    self.told.append((payload["s"], payload["t"], payload["d"]))
                    news.append((payload["t"], payload["d"]))
                else:
                    self.others.append(payload)
        data.clear()
        return news

    def _decode(self, opcode: int, frame: bytes) -> bytes | str | None:
        if opcode == 0x2 and self.connection.coding is PACKED:
            return self._decoder.decode(frame)
        return frame if opcode == 0x1 else None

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


def masked_frame(payload: bytes, opcode: int = 0x1) -> bytes:
    """Return a client's frame with a mask of zeros."""
    first = bytes((0x80 | opcode,))
    if len(payload) < 126:
        return first + bytes((0x80 | len(payload),)) + bytes(4) + payload
    return first + bytes((0x80 | 126,)) + len(payload).to_bytes(2) + bytes(4) + payload


class GatewayEnv:
    """A leader with a gateway, and optionally a follower with its own."""

    def __init__(self, directory: SqlMetadataStore, runtimes: int) -> None:
        self.directory = directory
        self.clock = FakeClock()
        self.tasks = BackgroundTasks()
        self.bus: MemoryBus = SerializingBus()
        self.log = MemoryLog(wall=self.clock.wall)
        blobs, self.drafts = MemoryBlobStore(wall=self.clock.wall), tempfile.TemporaryDirectory()
        extra: dict[str, Any] = {
            "metadata": directory,
            "log": self.log,
            "blobs": blobs,
            "images": ImagePool(blobs, MemoryBlobStore(), Path(self.drafts.name)),
            "bus": self.bus,
            "clock": self.clock,
            "tasks": self.tasks,
        }
        self.runtimes = [
            Runtime(
                apply_rules=apply_rules,
                **extra,
                placement=LocalPlacement(),
                ids=SnowflakeGenerator(0),
                settings=RuntimeSettings(scale=1000.0),
            )
        ]
        if runtimes == 2:
            placement = RemotePlacement(self.runtimes[0])
            self.runtimes.append(
                Runtime(
                    apply_rules=apply_rules,
                    **extra,
                    placement=placement,
                    ids=SnowflakeGenerator(1),
                    settings=RuntimeSettings(scale=1000.0),
                )
            )
        self.gateways = [Gateway(runtime, scale=1000.0) for runtime in self.runtimes]
        self.runtime, self.gateway = self.runtimes[0], self.gateways[0]
        if runtimes == 2:
            self.presence = SharedPresenceTable()
            for runtime in self.runtimes:
                self.presence.connect(runtime)

    @classmethod
    async def build(cls, runtimes: int = 1) -> "GatewayEnv":
        """Open new, empty stores."""
        return cls(await memory_store(), runtimes)

    async def close(self) -> None:
        """Stop all tasks, and close the stores."""
        await self.stop()
        await self.directory.close()

    async def stop(self) -> None:
        """Stop all tasks."""
        await self.settle()
        await self.tasks.close()
        await self.log.close()
        await self.runtime.images.close()
        await self.runtime.blobs.close()
        self.drafts.cleanup()

    async def settle(self) -> None:
        """Wait until all tasks are idle, and all events are written."""
        calm = turns = 0
        while calm < 3:
            work = [
                task
                for task in asyncio.all_tasks()
                if task is not asyncio.current_task() and task.get_name() not in TIMER_TASKS
            ]
            is_writing = any(gateway.hub.pump.dirty for gateway in self.gateways)
            calm, turns = 0 if work or is_writing else calm + 1, turns + 1
            # An event loop that never rests can keep the database's threads waiting for seconds.
            await asyncio.sleep(0.001 if work and turns % 20 == 0 else 0)

    async def create_user(
        self, user_id: int, *, bot: bool = False, flags: int = 0, owner_id: int = 0
    ) -> str:
        """Create a user with a given token. A bot gets an application with `flags`."""
        entities: list[Entity] = [User(id=user_id, username=f"user{user_id}", bot=bot)]
        if bot:
            application = Application(
                id=user_id, bot_id=user_id, owner_id=owner_id or user_id, name="bot", flags=flags
            )
            entities.append(application)
        await self.runtime.save([*entities, token_of(user_id)])
        return f"token{user_id}"

    async def guild(
        self,
        guild_id: int,
        owner_id: int,
        members: Iterable[int] = (),
        entities: Iterable[Entity] = (),
    ) -> None:
        """Create a guild with @everyone, a text channel with the next ID, and the given records."""
        await self.runtime.save(
            [
                Guild(id=guild_id, name="Den", owner_id=owner_id),
                Role(
                    id=guild_id,
                    guild_id=guild_id,
                    name="@everyone",
                    permissions=DEFAULT_PERMISSIONS,
                ),
                Channel(
                    id=guild_id + 1, guild_id=guild_id, type=ChannelType.GUILD_TEXT, name="text"
                ),
                *(
                    Member(guild_id=guild_id, user_id=user_id, joined_at_ms=1)
                    for user_id in (owner_id, *members)
                ),
                *entities,
            ],
            aggregate_id=guild_id,
        )

    async def call(
        self,
        name: str,
        who: int | Principal,
        body: dict[str, Any] | None = None,
        **params: int,
    ) -> Any:
        """Run an operation on the last runtime as the HTTP API does, and return its result."""
        operation = OPERATIONS[name]
        form = None
        if operation.body is not None:
            form = decode(operation.body, msgspec.json.encode(body or {}))
        if isinstance(who, int):
            who = Principal(kind="user", user_id=who, token=token_of(who).hash)
        query = None if operation.query is None else operation.query()
        return (
            await dispatch_operation(self.runtimes[-1], operation, who, params, form, query)
        ).value

    async def connect(
        self, token: str, *, gateway: int = 0, settle: bool = True, **identify: Any
    ) -> MemoryClient:
        """Connect and identify."""
        client = MemoryClient(self.gateways[gateway])
        client.say((2, {"token": token, "properties": {}, **identify}))
        if settle:
            await self.settle()
        return client

    async def resume(
        self, token: str, session_id: str, seq: int, *, gateway: int = 0
    ) -> MemoryClient:
        """Connect and resume."""
        client = MemoryClient(self.gateways[gateway])
        client.say((6, {"token": token, "session_id": session_id, "seq": seq}))
        await self.settle()
        return client


def token_of(user_id: int) -> Token:
    """Return the stored row of a user's token."""
    digest = hashlib.sha256(f"token{user_id}".encode()).digest()
    return Token(hash=digest, user_id=user_id, created_at_ms=0)


class CallBarrier:
    """Holds all calls of a metadata store method, or only the first, until it is opened.

    It holds back the results. With `before`, it holds the calls before they run.
    It lets `skip` calls pass first.
    """

    def __init__(
        self,
        gateway_env: GatewayEnv,
        name: str,
        *,
        first: bool = False,
        before: bool = False,
        skip: int = 0,
    ) -> None:
        self.reached = asyncio.Event()
        self._open = asyncio.Event()
        real = getattr(gateway_env.directory, name)

        async def held(*args: Any, **options: Any) -> Any:
            nonlocal skip
            value = None if before else await real(*args, **options)
            if skip:
                skip -= 1
            elif not first or not self.reached.is_set():
                self.reached.set()
                await self._open.wait()
            return await real(*args, **options) if before else value

        setattr(gateway_env.directory, name, held)
        self.open = self._open.set


def presence_of(gateway_env: GatewayEnv, user_id: int) -> str:
    """Return a user's status as the guild knows it."""
    snapshot = gateway_env.runtime.aggregates[GUILD_ID].snapshot
    assert snapshot is not None
    presence = snapshot.presences.get(user_id)
    return "offline" if presence is None else presence.status


def received_statuses(client: MemoryClient, user_id: int) -> list[str]:
    """Return the statuses of a user that a client has received since the last call."""
    return [
        d["status"]
        for t, d in client.take()
        if t == "PRESENCE_UPDATE" and d["user"]["id"] == str(user_id)
    ]


def advance_time(gateway_env: GatewayEnv, seconds: float = 16.0, *beating: MemoryClient) -> None:
    """Let time pass, and run the gateway's cleanup each second. Some clients send heartbeats."""
    for _ in range(int(seconds)):
        for client in beating:
            client.say((1, None))
        gateway_env.clock.seconds += 1.0
        gateway_env.gateway.sweep()
