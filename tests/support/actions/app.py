"""An in-memory server for operation tests: a single process, or a cluster."""

import asyncio
import shutil
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.actions.all import MODULES
from hearth.actions.users.presence import watch_departures
from hearth.core.commits import Commit, decode_commit, encode_commit
from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.fingerprints import stored_parts
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.partial import summarize
from hearth.core.guilds.roles import Role
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.files.attachments import Upload
from hearth.core.messages.log import JournalRow, MessageLog
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.ports.workers import LocalPlacement, RpcClient
from hearth.core.serialization import decode, decode_query
from hearth.core.threads.snapshots import thread_rows
from hearth.core.users.models import User
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.log_reads import handle_log_read
from hearth.runtime.bus import MemoryBus
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from hearth.runtime.settings import RuntimeSettings
from hearth.store.images.pool import ImagePool
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.schema import TABLES
from hearth.store.search.fts import FtsIndex
from hearth.store.search.shards import ShardDirectory
from hearth.store.sql.database import Row, SqlConnection
from hearth.util.tasks import BackgroundTasks
from tests.support.actions.cluster import LEADERS, InProcessRpc, MemoryCluster
from tests.support.cluster.presence import share_presence
from tests.support.memory_log import MemoryLog
from tests.support.memory_metadata import memory_store
from tests.support.memory_stores import MemoryBlobStore

assert MODULES

ANN, BOB, CAT = 1001, 1002, 1003
GUILD, TEXT, HIDDEN, MODS = 2000, 2001, 2002, 2003


CHANGED_ON_ERROR = {
    # A proof of identity works once, whatever the outcome. Otherwise it could be replayed.
    "login_with_passkey": {"passkeys", "used_challenges"},
    "login_with_sso": {"links", "identities"},
    "link_identity": {"links"},
    "prove_with_sso": {"links"},
    # As on Discord, a deleted message is unknown. Its author still erases the copy for the undo.
    "delete_message": {"kept_messages", "kept_blobs"},
    # To find the threads in question, it does the work of the journal's consumer.
    "delete_recent_messages": {"cursors", "mentions", "thread_counts"},
}
"""The tables that an operation may change although it is rejected."""

BACKGROUND_TABLES = {"read_states", "interactions", "ephemeral_messages", "webhook_uses", "outbox"}
"""Tables that earlier calls fill in the background."""


def all_rows(connection: SqlConnection) -> dict[str, set[Row]]:
    """Return the rows of each table, except the background tables."""
    names = {table.name for table in TABLES} - BACKGROUND_TABLES
    return {name: set(connection.all(f"SELECT * FROM {name}")) for name in names}


class SharedStores:
    """A metadata store that tests share. Without one, each `AppHarness` opens its own."""

    directory: SqlMetadataStore | None = None


class FakeClock:
    """A clock that moves only when a test moves it."""

    def __init__(self) -> None:
        self.seconds = 1000.0

    def now(self) -> float:
        """Return monotonic seconds."""
        return self.seconds

    def wall(self) -> float:
        """Return Unix time in seconds."""
        return 1_800_000_000.0 + self.seconds


class SerializingBus(MemoryBus):
    """A commit bus whose second subscriber gets commits as bytes, one event-loop step later."""

    def publish(self, commit: Commit) -> None:
        """Give `commit` to the leader at once, and to the others as if it came over the network."""
        leader, *others = self._subscribers
        leader(commit)
        for receive in others:
            asyncio.get_running_loop().call_soon(receive, decode_commit(encode_commit(commit)))


class FollowerLog(RemoteLog):
    """A cluster worker's message log, which reads channel heads from the leader's log."""

    def __init__(self, log: MemoryLog) -> None:
        async def ask(aggregate_id: int, kind: FrameKind, data: bytes) -> bytes:
            return await handle_log_read(log, data)

        super().__init__(ask)
        for name in ("load_heads", "last_id", "last_pin_ms", "is_pinned", "pins"):
            setattr(self, name, getattr(log, name))


class RemotePlacement:
    """The placement of a Runtime that owns no data."""

    def __init__(self, leader: Runtime) -> None:
        self._link = InProcessRpc(leader)

    def leader_key(self, aggregate_id: int) -> object:
        """Group calls by their client."""
        return self.leader_for(aggregate_id)

    def leader_for(self, aggregate_id: int) -> RpcClient | None:
        """Return the RPC client for the leader."""
        return self._link

    def leaders(self) -> list[RpcClient | None]:
        """Return the only leader's client."""
        return [self._link]


class AppHarness:
    """A guild that ann owns, with a member (bob) and a moderator (cat).

    Calls enter at `entry`, which is either `leader` or a follower. In a cluster, `leader` leads
    only the guild, the coordinator leads bob, and a third process leads ann and cat.
    """

    def __init__(
        self, server: Runtime | MemoryCluster, commits: list[Commit], clock: FakeClock
    ) -> None:
        is_single = isinstance(server, Runtime)
        self.cluster = None if is_single else server
        self.leaders = [server] if is_single else server.leaders
        self.entry = server if is_single else server.follower
        self.log: MessageLog = server.log if is_single else server.stored_messages()
        """All stored messages, for assertions."""
        self.commits = commits
        self.clock = clock
        self.drafts: tempfile.TemporaryDirectory[str] | None = None
        self.bots: set[int] = set()
        """IDs of users that call as bots."""
        self.principals: dict[int, Principal] = {}
        """Callers as a token identifies them: users, except those in `bots`."""

    @classmethod
    async def build(cls, runtimes: int) -> "AppHarness":
        """Open the stores and fill the guild. With more than one runtime, build a cluster."""
        clock, tasks, commits = FakeClock(), BackgroundTasks(), list[Commit]()
        directory = SharedStores.directory or await memory_store()
        blobs, drafts = MemoryBlobStore(wall=clock.wall), tempfile.TemporaryDirectory()
        extra: dict[str, Any] = {
            "metadata": directory,
            "blobs": blobs,
            "images": ImagePool(blobs, MemoryBlobStore(wall=clock.wall), Path(drafts.name)),
            "clock": clock,
            "tasks": tasks,
            "ids": SnowflakeGenerator(0),  # The clock stands still, so only sharing orders IDs.
            "settings": RuntimeSettings(key=bytes(32)),
        }
        if runtimes == 1:
            server = Runtime(
                apply_rules=apply_rules,
                **extra,
                log=MemoryLog(wall=clock.wall),
                bus=MemoryBus(),
                placement=LocalPlacement(),
                search=await FtsIndex.open(None),
            )
            server.receivers.append(lambda aggregate, before, commit: commits.append(commit))
        else:
            server = MemoryCluster(GUILD, commits)
            for number in range(LEADERS):
                index = FtsIndex(None)
                shards = ShardDirectory(Path(f"{drafts.name}-search-{number}"), index)
                server.add_leader(**extra, search=index, search_shards=shards)
            server.add_follower(**extra, log=FollowerLog(server.stored_messages()))
            share_presence([*server.leaders, server.follower])
        app = cls(server, commits, clock)
        for leader in app.leaders:
            watch_departures(leader)
        users = [
            User(id=i, username=name) for i, name in ((ANN, "ann"), (BOB, "bob"), (CAT, "cat"))
        ]
        denied = (
            overwrite(GUILD, deny=P.VIEW_CHANNEL),
            overwrite(MODS, allow=P.VIEW_CHANNEL),
        )
        await app.leader.save(
            [
                *users,
                Guild(id=GUILD, name="Den", owner_id=ANN),
                Role(id=GUILD, guild_id=GUILD, name="@everyone", permissions=DEFAULT_PERMISSIONS),
                Role(
                    id=MODS,
                    guild_id=GUILD,
                    name="mods",
                    position=5,
                    permissions=P.MANAGE_CHANNELS
                    | P.MANAGE_ROLES
                    | P.MANAGE_MESSAGES
                    | P.PIN_MESSAGES,
                ),
                Channel(id=TEXT, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name="text"),
                Channel(
                    id=HIDDEN,
                    guild_id=GUILD,
                    type=ChannelType.GUILD_TEXT,
                    name="hidden",
                    overwrites=denied,
                ),
                Member(guild_id=GUILD, user_id=ANN, joined_at_ms=1),
                Member(guild_id=GUILD, user_id=BOB, joined_at_ms=2),
                Member(guild_id=GUILD, user_id=CAT, joined_at_ms=3, roles=(MODS,)),
            ],
            aggregate_id=GUILD,
        )
        await app.entry.load_aggregate(GUILD)
        commits.clear()
        app.drafts = drafts
        return app

    @property
    def leader(self) -> Runtime:
        """The guild's leader."""
        return self.leader_of(GUILD)

    @property
    def coordinator(self) -> Runtime:
        """The leader that runs operator commands and server-wide jobs."""
        return self.leader_of(0)

    def leader_of(self, aggregate_id: int) -> Runtime:
        """Return the leader of a guild, DM or user."""
        return next(leader for leader in self.leaders if leader.leads(aggregate_id))

    async def run_job(self, job: Callable[..., Awaitable[Any]], *args: Any) -> int:
        """Run a job in every leader, and return the sum of the counts that it returns."""
        results = [await job(leader, *args) for leader in self.leaders]
        await asyncio.sleep(0)
        return sum(result for result in results if isinstance(result, int))

    async def flush_read_states(self) -> None:
        """Store all buffered read states."""
        for leader in self.leaders:
            await leader.read_states.flush()

    async def journal(self, aggregate_id: int = GUILD) -> list[JournalRow]:
        """Return the journal that has an aggregate's changes."""
        log = self.leader_of(aggregate_id).log
        return await log.journal(0, 1000, partition=log.journal_of(aggregate_id))

    async def move(self, aggregate_id: int, to: Runtime) -> None:
        """Hand an aggregate's partition over to another leader of the cluster."""
        assert self.cluster is not None
        await self.cluster.move(aggregate_id, to)

    def _has_calls(self) -> bool:
        return any(leader.load.running for leader in self.leaders)

    def _is_idle(self) -> bool:
        tasks = {task.get_name() for task in self.entry.tasks._running if not task.done()}
        return tasks <= {"read-marks", "interactions", "outbox-delete"}

    async def call(
        self,
        name: str,
        /,
        who: int,
        body: Any = None,
        *,
        query: dict[str, str] | None = None,
        reason: str | None = None,
        uploads: Sequence[Upload] = (),
        **params: int | str,
    ) -> Any:
        """Run a user's call as the HTTP API does, and return the reply as JSON data."""
        operation = OPERATIONS[name]
        form = None
        if operation.body is not None:
            form = decode(operation.body, msgspec.json.encode(body or {}))
        decoded_query = None
        if operation.query is not None:
            decoded_query = decode_query(operation.query, query or {})
        kind = "bot" if who in self.bots else "user"
        principal = self.principals.get(who) or Principal(kind=kind, user_id=who)
        is_alone = len(asyncio.all_tasks() - self.entry.tasks._running) == 1
        if self.cluster and is_alone and self._is_idle() and not self._has_calls():
            self.cluster.expire_caches()
        reply = await dispatch_operation(
            self.entry, operation, principal, params, form, decoded_query, reason, uploads
        )
        await asyncio.sleep(0)
        return msgspec.json.decode(msgspec.json.encode(reply.value))

    async def expect_error(
        self, error: ErrorSpec, name: str, who: int, body: Any = None, **more: Any
    ) -> ApiError:
        """Run a call that must fail with `error`, send no events and change nothing."""
        before = await self.state()
        with pytest.raises(ApiError) as caught:
            await self.call(name, who, body, **more)
        assert caught.value.error is error, caught.value.error
        assert self.take_events() == []
        await self.assert_unchanged(before, name)
        return caught.value

    async def assert_unchanged(self, before: dict[str, object], operation: str) -> None:
        """Fail with the names of the parts that differ from an earlier `state`."""
        now = await self.state()
        compared = (before.keys() & now.keys()) - CHANGED_ON_ERROR.get(operation, set())
        changed = [name for name in compared if before[name] != now[name]]
        assert not changed, f"the refused {operation} changed {changed}"

    async def state(self) -> dict[str, object]:
        """Return what a rejected call must not change: SQL rows and slow mode counters."""
        state: dict[str, object] = {"slow mode": dict(self.leader.counters.slow_mode.rows)}
        store = self.leader.metadata
        assert isinstance(store, SqlMetadataStore)
        # Tasks of earlier calls may write anything. PostgreSQL's tests also run on SQLite.
        if self._is_idle() and store is not SharedStores.directory:
            state |= await store._database.read(all_rows)
        return state

    async def join(self, user_id: int) -> None:
        """Make a user a member, without events."""
        aggregate = await self.leader.load_aggregate(GUILD)
        async with aggregate.call_state.lock:
            member = Member(guild_id=GUILD, user_id=user_id, joined_at_ms=1)
            await self.leader.commit(aggregate, save=[member])

    async def add_guest(
        self, channel_id: int, *, host_id: int = ANN, name: str = "Gus", guild_id: int = GUILD
    ) -> int:
        """Let a new guest into a voice channel, without events, and return their user ID."""
        user_id = self.leader.make_id()
        user = User(id=user_id, username=f"guest_{user_id:x}", global_name=name, guest=True)
        member = Member(
            guild_id=guild_id,
            user_id=user_id,
            joined_at_ms=self.leader.wall_ms(),
            guest_channel_id=channel_id,
            guest_host_id=host_id,
        )
        await self.leader_of(user_id).save([user])
        leader = self.leader_of(guild_id)
        aggregate = await leader.load_aggregate(guild_id)
        async with aggregate.call_state.lock:
            await leader.commit(aggregate, save=[user, member])
        await asyncio.sleep(0)
        self.principals[user_id] = Principal(kind="user", user_id=user_id, guest=True)
        return user_id

    async def snapshot(self) -> Snapshot:
        """Return the guild as the entry process sees it, after comparing it with the leader's."""
        own, replica = (
            await self.leader.load_aggregate(GUILD),
            await self.entry.load_aggregate(GUILD),
        )
        assert own.snapshot is not None
        assert replica.snapshot is not None
        assert own.version == replica.version
        entities = ("guild", "channels", "roles", "members", "emojis", "stickers", "webhooks")
        entities += ("automod_rules", "sounds", "role_menus", "guests")
        voice = ("voice_states", "voice_channels", "stages", "calls")
        for name in (*entities, *voice):
            assert getattr(own.snapshot, name) == getattr(replica.snapshot, name)
        for name in ("threads", "archived"):
            ours, theirs = getattr(own.snapshot, name), getattr(replica.snapshot, name)
            assert thread_rows(ours.values()) == thread_rows(theirs.values())
        return replica.snapshot

    def take_events(self) -> list[str]:
        """Return the names of new events at the entry process, and forget them.

        Entries of the security history come with every login, so only their own tests see them.
        """
        names = [event.name for commit in self.commits for event in commit.events]
        self.commits.clear()
        return [name for name in names if name != "SECURITY_EVENT_CREATE"]

    async def differences(self) -> list[tuple[object, object]]:
        """Return the parts of aggregates that differ between memory and SQL.

        After a takeover, such a difference would make the sessions of the aggregate identify again.
        """
        await self.leader.tasks.wait("commit")
        found: list[tuple[object, object]] = []
        for key, aggregate in [item for each in self.leaders for item in each.aggregates.items()]:
            if aggregate.snapshot is not None:
                stored = await self.leader.metadata.load_snapshot(key)
                if stored is not None and aggregate.snapshot.summary is not None:
                    stored.summary = summarize(stored.members.values())  # As a successor would.
                ours = stored_parts(aggregate.snapshot)
                theirs = [None] * len(ours) if stored is None else stored_parts(stored)
                found += [pair for pair in zip(ours, theirs, strict=True) if pair[0] != pair[1]]
        return found

    async def close(self) -> None:
        """Close the stores. Fail if a leader has touched another's aggregates."""
        await self.leader.tasks.close()
        await self.leader.images.close()
        await self.leader.images.cache.close()
        await self.leader.blobs.close()
        if self.drafts is not None:
            self.drafts.cleanup()
        for leader in self.leaders:
            await leader.log.close()
            if leader.search.index is not None:
                await leader.search.index.close()
            if leader.search.files is not None:
                await leader.search.files.close()
                shutil.rmtree(leader.search.files._path, ignore_errors=True)
        if self.leader.metadata is not SharedStores.directory:
            await self.leader.metadata.close()
        for leader in self.leaders:
            assert not leader.partitions.rejected_writes, "a leader changed a foreign aggregate"
            assert all(map(leader.leads, leader.aggregates)), "a leader kept a foreign aggregate"


def overwrite(target: int, *, allow: int = 0, deny: int = 0) -> Overwrite:
    """Return a permission overwrite for a role."""
    return Overwrite(target, 0, allow, deny)
