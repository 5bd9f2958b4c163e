"""Messages that the leader of one machine has stored, but not sent to the other workers."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path
from typing import cast
from unittest.mock import AsyncMock

import msgspec
import pytest

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.messages.log import JournalRow, MessageLog
from hearth.core.ports.workers import LocalPlacement
from hearth.net.cluster.bus import replay
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.gateway.connection import Gateway
from hearth.net.workers import follower as follower_module
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.follower import LeaderClient
from hearth.net.workers.leader import Leader, LeaderBus
from hearth.net.workers.resync import ReplicaSync
from hearth.runtime.bus import MemoryBus
from hearth.util.tasks import BackgroundTasks
from tests.support.harness import wait_until
from tests.support.integration.followers import (
    INVALID_SESSION,
    InProcessMachine,
    messages,
    next_event,
)
from tests.support.integration.gateway import ANN, BOB, TEXT, GatewayEnv, MemoryClient
from tests.support.memory_log import LogData, PartitionedMemoryLog


class Machine(InProcessMachine):
    """One leader after the other, and one worker with a client of Bob."""

    def __init__(
        self, gateway_env: GatewayEnv, folder: Path, stack: AsyncExitStack, store: str = "lmdb"
    ) -> None:
        super().__init__(gateway_env, folder, stack)
        if store != "lmdb":  # A worker reads this log through the leader.
            stack.push_async_callback(self.log.close)
            self.log = PartitionedMemoryLog(LogData(), range(PARTITIONS))
        self.line = LeaderClient(self.path, 1, 1, MemoryBus(), BackgroundTasks())

    async def replace_leader(self, migrations: int = 1, others: int | None = 1) -> None:
        """Begin a leader that waits for `others`. With None, no worker reaches it."""
        await self._owning.aclose()
        self.epoch += 1
        self.log._subscribers.clear()
        runtime = self.runtime = self.make_runtime(
            self.log, LeaderBus(), LocalPlacement(), BackgroundTasks()
        )
        self.gateway_env.runtimes.append(runtime)
        self.owner = Leader(
            runtime,
            Gateway(runtime, scale=1000.0),
            self.path,
            migrations=migrations,
            count=lambda who: None,
            metrics=str,
            unready=lambda: None,
        )
        for close in (runtime.tasks.close, self.owner.close):
            self._owning.push_async_callback(close)
        if others is not None:
            await self.owner.open(others)
            self.owner.start_serving()

    async def connect(self) -> MemoryClient:
        """Start the worker; return the client."""
        line = self.line
        self.stack.push_async_callback(line.tasks.close)
        self.stack.push_async_callback(line.close)
        line.heads = RemoteLog(line.read) if self.log.is_partitioned else None
        await line.connect()
        runtime = self.make_runtime(
            cast(MessageLog, line.heads or self.log), line.bus, line, line.tasks
        )
        self.gateway = Gateway(runtime, scale=1000.0)
        line.follow(ReplicaSync(runtime, self.gateway, line).resync)
        client = MemoryClient(self.gateway)
        client.say((2, {"token": f"token{BOB}", "properties": {}}))
        await next_event(client, "PRESENCE_UPDATE")
        return client

    async def cut(self) -> None:
        """Let the leader send nothing more. It can still store messages."""
        await self.owner.close()
        await wait_until(lambda: not self.line.is_synced)

    async def level(self) -> None:
        """Wait until the client has all events."""
        await wait_until(lambda: self.line.is_synced)
        await self.line.unready_reason()  # The answer follows all commits.
        await wait_until(
            lambda: not any(session.unsent for session in self.gateway.sessions.values())
        )


@pytest.fixture(params=["lmdb", "partitioned"])
async def machine(
    request: pytest.FixtureRequest, gateway_env: GatewayEnv, tmp_path: Path
) -> AsyncIterator[Machine]:
    async with AsyncExitStack() as stack:
        created = Machine(gateway_env, tmp_path, stack, request.param)
        await created.replace_leader(others=0)
        yield created


@pytest.mark.parametrize("owners", [1, 2])
async def test_a_new_leader_tells_what_former_ones_only_stored(
    machine: Machine, owners: int
) -> None:
    bob, call = await machine.connect(), machine.gateway_env.call
    first, second = await asyncio.gather(machine.say("one"), machine.say("two"))
    await machine.level()
    bob.take()
    await machine.cut()
    await call("update_message", ANN, {"content": "1"}, channel_id=TEXT, message_id=first)
    await call("delete_message", ANN, channel_id=TEXT, message_id=second)
    await machine.say("three")
    for left in reversed(range(owners)):
        await machine.replace_leader(others=None if left else 1)
        await machine.say("more")
    await machine.level()
    before = [("UPDATE", "1"), ("DELETE", None), ("CREATE", "three")]
    assert messages(bob) == before + owners * [("CREATE", "more")]
    assert INVALID_SESSION not in bob.ops()


@pytest.mark.parametrize("fingerprint", ["lost with its leader", "of another version"])
async def test_missed_messages_arrive_without_the_first_fingerprint(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, fingerprint: str
) -> None:
    bob, line = await machine.connect(), machine.line
    await machine.cut()
    await machine.say("one")
    if fingerprint == "of another version":
        monkeypatch.setattr(follower_module, "fingerprint_format", lambda: b"other")
    else:
        crashed = asyncio.Event()

        def crash() -> None:
            del line.mark_resynced
            line.mark_resynced()
            machine.path.unlink()
            line._connection.abort()
            crashed.set()

        line.mark_resynced = crash
        await machine.replace_leader()
        await wait_until(crashed.is_set)
        assert not messages(bob)
    await machine.replace_leader()
    await machine.say("two")
    await machine.level()
    assert messages(bob) == [("CREATE", "one"), ("CREATE", "two")]


async def test_a_worker_knows_the_newest_message_and_the_pins(machine: Machine) -> None:
    first = await machine.say("before the worker")
    await machine.gateway_env.call("create_pin", ANN, channel_id=TEXT, message_id=first)
    await machine.connect()
    log = machine.gateway.runtime.log
    second = await machine.say("while it follows")
    await machine.level()
    assert (log.last_id(TEXT), log.is_pinned(TEXT, first)) == (second, True)
    await machine.cut()
    await machine.gateway_env.call("delete_message", ANN, channel_id=TEXT, message_id=first)
    third = await machine.say("never sent")
    await machine.replace_leader()
    await machine.level()
    assert (log.last_id(TEXT), log.last_pin_ms(TEXT)) == (third, None)


async def test_no_leader_repeats_a_message(machine: Machine) -> None:
    """Neither one from before the worker's start, nor one that the last leader has repeated."""
    await machine.say("early")
    bob = await machine.connect()
    for content in "one", "two":
        await machine.cut()
        await machine.say(content)
        await machine.replace_leader()
        await machine.level()
        assert messages(bob) == [("CREATE", content)]


@pytest.mark.parametrize("lost", ["pin", "rows", "damage", "version"])
async def test_sessions_identify_again_if_events_cannot_be_repeated(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, lost: str
) -> None:
    bob = await machine.connect()
    await machine.cut()
    message = await machine.say("one")
    if lost == "pin":
        await machine.gateway_env.call("create_pin", ANN, channel_id=TEXT, message_id=message)
    elif lost == "rows":
        monkeypatch.setattr(replay, "MAX_ROWS", 0)
    elif lost == "damage":
        monkeypatch.setattr(machine.log, "journal", AsyncMock(return_value=[JournalRow(1, ())]))
    await machine.replace_leader(migrations=2 if lost == "version" else 1)
    await wait_until(lambda: INVALID_SESSION in bob.ops())
    assert "MESSAGE_CREATE" not in [name for _, name, _ in bob.told]


def send_unknown_commit(machine: Machine, aggregate_id: int, n: int, part: str = "saved") -> None:
    """Send the worker a commit with a type from a newer version."""
    counts = int(part == "saved"), int(part == "deleted")
    data = msgspec.msgpack.encode((aggregate_id, machine.epoch, n, *counts, [("Future", b"\x80")]))
    bus = machine.runtime.bus
    assert isinstance(bus, LeaderBus)
    for wire in bus.connections:
        wire.send(FrameKind.COMMIT, data)


@pytest.mark.parametrize("part", ["saved", "deleted", "event"])
async def test_an_unknown_type_reloads_the_replica(machine: Machine, part: str) -> None:
    bob, follower = await machine.connect(), machine.gateway.runtime
    guild_id = await follower.aggregate_id_of(TEXT)
    assert guild_id is not None
    stale = await follower.load_aggregate(guild_id)
    send_unknown_commit(machine, guild_id, stale.version + 1, part)
    await wait_until(lambda: INVALID_SESSION in bob.ops())
    assert await follower.load_aggregate(guild_id) is not stale
    bob.take()
    bob.say((2, {"token": f"token{BOB}", "properties": {}}))
    await next_event(bob, "READY")
    await machine.say("after")
    await machine.level()
    assert messages(bob) == [("CREATE", "after")]


async def test_an_unknown_type_for_a_user_invalidates_only_their_sessions(machine: Machine) -> None:
    bob = await machine.connect()
    send_unknown_commit(machine, ANN, 1)
    await machine.level()
    await machine.line.tasks.wait("bus-reload")
    assert len(machine.gateway.sessions) == 1
    send_unknown_commit(machine, BOB, 1)
    await wait_until(lambda: INVALID_SESSION in bob.ops())


async def test_an_unknown_type_reloads_tokens_and_users(machine: Machine) -> None:
    await machine.connect()
    follower = machine.gateway.runtime
    tokens = await follower.metadata.user_tokens(BOB)
    renamed = msgspec.structs.replace(follower.user(ANN), global_name="Renamed")
    await machine.runtime.write([renamed], tokens)
    assert await follower.tokens.authenticate(f"token{BOB}") is not None
    send_unknown_commit(machine, 0, 0)
    await wait_until(lambda: not machine.gateway.sessions and follower.user(ANN) == renamed)
    assert await follower.tokens.authenticate(f"token{BOB}") is None
