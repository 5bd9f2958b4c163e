"""One machine's leader and workers in the test's process, connected by real sockets.

The test decides when a leader stops, and when each worker finds the next one.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, Self

import msgspec

from hearth.core.ids import SnowflakeGenerator
from hearth.core.ports.workers import LocalPlacement
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.follower import LeaderClient
from hearth.net.workers.leader import Leader, LeaderBus, LeaderInfo
from hearth.net.workers.resync import ReplicaSync
from hearth.net.workers.session_transfer import SessionTransfers
from hearth.runtime.bus import MemoryBus
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.preload import Preload
from hearth.runtime.runtime import Runtime
from hearth.store.messages.log import LmdbLog
from hearth.util.tasks import BackgroundTasks
from tests.support.cluster.presence import SharedPresenceTable
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.gateway import ANN, TEXT, GatewayEnv, MemoryClient

INVALID_SESSION = 9


class _GatedClient(LeaderClient):
    """Looks for a leader only while `gate` is set."""

    gate: asyncio.Event

    async def _handshake(self) -> LeaderInfo:
        if not self.gate.is_set():
            raise ConnectionRefusedError
        return await super()._handshake()


class Follower:
    """One worker."""

    def __init__(self, group: "InProcessMachine", number: int, migrations: int) -> None:
        self.group = group
        line = self.line = _GatedClient(
            group.path, number, migrations, MemoryBus(), BackgroundTasks()
        )
        line.gate = asyncio.Event()
        self.runtime = group.make_runtime(group.log, line.bus, line, line.tasks)
        self.gateway = Gateway(self.runtime, scale=1000.0)
        group.presence.add(self.runtime, self.gateway, is_partial=group.serves_partial)
        if group.serves_partial:
            line.loading_for = self.runtime.huge_guilds.loading_for
        group.stack.callback(group.presence.disconnect, self.runtime)
        line.revoke = self.runtime.tokens.apply_commit
        line.transfers = SessionTransfers(self.gateway, number, line)

    async def start(self) -> Self:
        """Connect to the leader."""
        line, stack = self.line, self.group.stack
        stack.push_async_callback(wait_until, lambda: line._task is None or line._task.done())
        stack.push_async_callback(line.tasks.close)
        stack.push_async_callback(line.close)
        line.gate.set()
        await line.connect()
        line.follow(ReplicaSync(self.runtime, self.gateway, line).resync)
        return self

    async def cut(self) -> None:
        """Cut the worker off, as if the leader had crashed."""
        self.line.gate.clear()
        self.line._connection.abort()
        await wait_until(lambda: not self.line._synced.is_set())

    async def reconnect(self) -> None:
        """Let the worker find the current leader, and wait until its clients have all events."""
        self.line.gate.set()
        await self.line._request(FrameKind.UNREADY)  # The answer follows all commits.
        await self.line.wait_synced()
        await wait_until(
            lambda: not any(session.unsent for session in self.gateway.sessions.values())
        )

    async def confirmed(self) -> None:
        """Wait until the worker has compared everything with the current leader."""
        await self.reconnect()
        await self.line.wait_synced()
        for name in "copies", "bus-reload", "bus-users":
            await self.line.tasks.wait(name)
        await self.reconnect()

    async def connect(self, user_id: int) -> MemoryClient:
        """Return a client of a user that the leader shows as online."""
        client = MemoryClient(self.gateway)
        client.say((2, {"token": f"token{user_id}", "properties": {}}))
        await next_event(client, "PRESENCE_UPDATE")
        return client


class InProcessMachine:
    """Successive leaders on the stores of `gateway_env`, and workers that `stack` closes."""

    def __init__(self, gateway_env: GatewayEnv, folder: Path, stack: AsyncExitStack) -> None:
        self.gateway_env, self.folder, self.stack = gateway_env, folder, stack
        self.path = folder / "owner.sock"
        self.epoch = 0
        self.serves_partial = False
        """Whether the next leader, and the next worker, use partial replicas."""
        self.presence = SharedPresenceTable()
        self.open_log()
        stack.push_async_callback(lambda: self.log.close())
        self._owning = AsyncExitStack()
        stack.push_async_callback(self._owning.aclose)

    def open_log(self) -> None:
        """Open the log that all runtimes share, because a process can open LMDB only once."""
        self.log = LmdbLog(self.folder / "log", map_size_bytes=1 << 26, reserve_bytes=0, sync=False)

    def make_runtime(
        self, log: Any, bus: MemoryBus, placement: Any, tasks: BackgroundTasks
    ) -> Runtime:
        """Return the runtime of one process."""
        shared = ("metadata", "blobs", "images", "clock", "settings")
        extra = {name: getattr(self.gateway_env.runtime, name) for name in shared}
        ids = SnowflakeGenerator(self.epoch)
        return Runtime(
            apply_rules=apply_rules,
            log=log,
            bus=bus,
            placement=placement,
            ids=ids,
            tasks=tasks,
            **extra,
        )

    async def replace_leader(self, migrations: int = 1, preload: Preload | None = None) -> None:
        """Stop the leader and start a new one, on which `gateway_env.call` then runs."""
        await self._owning.aclose()
        self.epoch += 1
        self.log._subscribers.clear()
        tasks = BackgroundTasks()
        runtime = self.runtime = self.make_runtime(self.log, LeaderBus(), LocalPlacement(), tasks)
        if preload is not None:
            runtime.adopt(preload)
        self.gateway_env.runtimes.append(runtime)
        owner = self.owner = Leader(
            runtime,
            Gateway(runtime, scale=1000.0),
            self.path,
            migrations=migrations,
            count=lambda who: None,
            metrics=str,
            unready=lambda: None,
        )
        for close in (tasks.close, owner.close):
            self._owning.push_async_callback(close)
        (self.presence.add if self.serves_partial else self.presence.connect)(runtime)
        self._owning.callback(self.presence.disconnect, runtime)
        await owner.open(0)
        owner._may_have_committed = False  # Tests reconnect the workers before they commit.
        owner.start_serving()

    async def follower(self, number: int = 1, migrations: int = 1) -> Follower:
        """Return a new worker."""
        return await Follower(self, number, migrations).start()

    async def say(self, content: str, to: int = TEXT) -> int:
        """Let Ann write a message at the leader; return its ID."""
        created = await self.gateway_env.call(
            "create_message", ANN, {"content": content}, channel_id=to
        )
        return id_of(created)


@asynccontextmanager
async def in_process_machine(
    gateway_env: GatewayEnv, folder: Path
) -> AsyncIterator[InProcessMachine]:
    """Yield a first leader without workers."""
    async with AsyncExitStack() as stack:
        created = InProcessMachine(gateway_env, folder, stack)
        await created.replace_leader()
        yield created


def id_of(reply: Any) -> int:
    """Return the ID in the reply of an operation."""
    return int(msgspec.json.decode(msgspec.json.encode(reply))["id"])


def messages(client: MemoryClient) -> list[tuple[str, Any]]:
    """Return the events of messages since the last call, with their texts."""
    return [(t[8:], d.get("content")) for t, d in client.take() if t.startswith("MESSAGE_")]


async def next_event(client: MemoryClient, name: str) -> Any:
    """Return the next event with this name. Events that have come with it are skipped."""
    found: list[Any] = []
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        await wait_until(lambda: found.extend(d for t, d in client.take() if t == name) or found)
    return found[0]
