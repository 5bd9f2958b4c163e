"""Worlds in memory for tests of operations: one, or two where calls enter at the wrong one."""

import asyncio
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec
import pytest
from msgspec import Struct

from hearth.actions.all import MODULES
from hearth.core.commits import Commit, pack, unpack
from hearth.core.errors import Error, Refused
from hearth.core.fingerprints import stored_parts
from hearth.core.ids import IdMaker
from hearth.core.limits import Limit
from hearth.core.models.attachments import Upload
from hearth.core.models.channels import Channel, ChannelType, Overwrite
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS, Principal, Reply
from hearth.core.permissions import EVERYONE, P
from hearth.core.ports.processes import Alone, Link
from hearth.core.threads import rows_of
from hearth.core.wire import decode, decode_query
from hearth.edge.tasks import Tasks
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.workers.reads import answer_read
from hearth.net.workers.wire import Kind
from hearth.store.directory import SqlDirectory
from hearth.store.directory.schema import TABLES
from hearth.store.images import ImagePool
from hearth.store.memory import MemoryBlobs, MemoryLog
from hearth.store.search_fts import FtsSearch
from hearth.store.sql.database import Connection
from hearth.world import link
from hearth.world.bus import MemoryBus
from hearth.world.gate import call
from hearth.world.settings import Settings
from hearth.world.world import World
from tests.memory import memory_directory

assert MODULES

ANN, BOB, CAT = 1001, 1002, 1003
GUILD, TEXT, HIDDEN, MODS = 2000, 2001, 2002, 2003


CHANGED_BY_REFUSALS = {
    # A proof of identity works once, whatever the outcome. Otherwise it could be replayed.
    "login_with_passkey": {"passkeys", "used_challenges"},
    "login_with_sso": {"links"},
    "link_identity": {"links"},
    "prove_with_sso": {"links"},
    # As on Discord, a deleted message is unknown. Its author still erases the copy for the undo.
    "delete_message": {"kept_messages", "kept_blobs"},
}
"""The tables that an operation may change although it is refused."""

WRITTEN_LATER = {"read_states", "interactions", "ephemeral_messages", "webhook_uses"}
"""Tables that earlier calls fill in the background."""


def _all_rows(connection: Connection) -> dict[str, object]:
    names = {table.name for table in TABLES} - WRITTEN_LATER
    return {name: set(connection.all(f"SELECT * FROM {name}")) for name in names}


class Given:
    """A directory that tests share. Without one, each `House` opens and closes its own."""

    directory: SqlDirectory | None = None


class StillClock:
    """A clock that moves only when a test moves it."""

    def __init__(self) -> None:
        self.seconds = 1000.0

    def now(self) -> float:
        """Return monotonic seconds."""
        return self.seconds

    def wall(self) -> float:
        """Return Unix time in seconds."""
        return 1_800_000_000.0 + self.seconds


class BytesBus(MemoryBus):
    """A commit bus whose second subscriber gets commits as bytes, one event-loop step later."""

    def publish(self, commit: Commit) -> None:
        """Give `commit` to the owner at once, and to the others as if it came over the network."""
        owner, *others = self._subscribers
        owner(commit)
        for receive in others:
            asyncio.get_running_loop().call_soon(receive, unpack(pack(commit)))


class Wire:
    """A link to another World of this process that transfers bytes."""

    is_level = True

    def __init__(self, owner: World) -> None:
        self._owner = owner

    async def call(
        self,
        name: str,
        who: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> Reply:
        """Run the call at the owner."""
        frame = link.pack_call(name, who, params, body, query, reason, uploads)
        return link.unpack_reply(name, await link.answer(self._owner, frame))

    async def count(self, name: str, who: Principal, params: dict[str, int | str]) -> Limit | None:
        """Count the call at the owner."""
        answer = await link.answer(self._owner, link.pack_count(name, who, params))
        await asyncio.sleep(0)  # As on a wire, the answer follows all earlier commits.
        return link.unpack_reply(name, answer).limit

    async def snapshot(self, key: int) -> Snapshot | None:
        """Return the owner's snapshot."""
        home = await self._owner.home(key)
        return link.unpack_snapshot(link.pack_snapshot(home.snapshot, home.n))


class AskingLog(RemoteLog):
    """The log of a worker of a cluster. It takes the heads of channels from the owner's log."""

    def __init__(self, log: MemoryLog) -> None:
        async def ask(kind: Kind, data: bytes) -> bytes:
            return await answer_read(log, data) if kind is Kind.READ else b""

        super().__init__(ask)
        for name in ("last_id", "last_pin_ms", "pinned", "pins"):
            setattr(self, name, getattr(log, name))


class Elsewhere:
    """The placement of a World that owns no data."""

    def __init__(self, owner: World) -> None:
        self._link = Wire(owner)

    def link(self, key: int) -> Link | None:
        """Return the link to the other World."""
        return self._link


class House:
    """A guild with an owner (ann), a member (bob) and a moderator (cat), in one World or two."""

    def __init__(self, owner: World, entry: World, told: list[Commit], clock: StillClock) -> None:
        self.owner = owner
        self.entry = entry
        self.commits = told
        self.clock = clock
        self.drafts: tempfile.TemporaryDirectory[str] | None = None
        self.bots: set[int] = set()
        """IDs of users that call as bots."""
        self.principals: dict[int, Principal] = {}
        """Callers as a token identifies them: people, except those in `bots`."""

    @classmethod
    async def build(cls, worlds: int) -> "House":
        """Open the stores and fill the guild."""
        clock, tasks, bus, told = StillClock(), Tasks(), BytesBus(), list[Commit]()
        directory = Given.directory or await memory_directory()
        log = MemoryLog(wall=clock.wall)
        blobs, drafts = MemoryBlobs(wall=clock.wall), tempfile.TemporaryDirectory()
        more: dict[str, Any] = {
            "directory": directory,
            "log": log,
            "blobs": blobs,
            "pictures": ImagePool(blobs, MemoryBlobs(wall=clock.wall), Path(drafts.name)),
            "bus": bus,
            "clock": clock,
            "tasks": tasks,
            "search": await FtsSearch.open(None),
        }
        more["settings"] = Settings(key=bytes(32))
        owner = World(**more, placement=Alone(), ids=IdMaker(0))
        entry = owner
        if worlds == 2:
            more["log"] = AskingLog(log)
            entry = World(**more, placement=Elsewhere(owner), ids=IdMaker(1))
        entry.receivers.append(lambda home, before, commit: told.append(commit))
        people = [
            User(id=i, username=name) for i, name in ((ANN, "ann"), (BOB, "bob"), (CAT, "cat"))
        ]
        denied = (
            overwrite(GUILD, deny=P.VIEW_CHANNEL),
            overwrite(MODS, allow=P.VIEW_CHANNEL),
        )
        await owner.save(
            [
                *people,
                Guild(id=GUILD, name="Den", owner_id=ANN),
                Role(id=GUILD, guild_id=GUILD, name="@everyone", permissions=EVERYONE),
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
            home=GUILD,
        )
        await entry.home(GUILD)
        told.clear()
        house = cls(owner, entry, told, clock)
        house.drafts = drafts
        return house

    async def call(
        self,
        name: str,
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
        asked = None
        if operation.query is not None:
            asked = decode_query(operation.query, query or {})
        kind = "bot" if who in self.bots else "user"
        principal = self.principals.get(who) or Principal(kind=kind, user_id=who)
        reply = await call(self.entry, operation, principal, params, form, asked, reason, uploads)
        await asyncio.sleep(0)
        return msgspec.json.decode(msgspec.json.encode(reply.value))

    async def refused(
        self, error: Error, name: str, who: int, body: Any = None, **more: Any
    ) -> Refused:
        """Run a call that must fail with `error`, send no events and change nothing."""
        before = await self.state()
        with pytest.raises(Refused) as caught:
            await self.call(name, who, body, **more)
        assert caught.value.error is error, caught.value.error
        assert self.told() == []
        await self.assert_unchanged(before, name)
        return caught.value

    async def assert_unchanged(self, before: dict[str, object], operation: str) -> None:
        """Fail with the names of the parts that differ from an earlier `state`."""
        now = await self.state()
        compared = (before.keys() & now.keys()) - CHANGED_BY_REFUSALS.get(operation, set())
        changed = [name for name in compared if before[name] != now[name]]
        assert not changed, f"the refused {operation} changed {changed}"

    async def state(self) -> dict[str, object]:
        """Return what a refused call must leave alone: SQL rows and slow mode turns."""
        state: dict[str, object] = {"slow mode": dict(self.owner.counters.slow_mode.rows)}
        directory = self.owner.directory
        assert isinstance(directory, SqlDirectory)
        # Tasks of earlier calls may write anything. PostgreSQL's tests also run on SQLite.
        tasks = {task.get_name() for task in self.owner.tasks._running if not task.done()}
        if tasks <= {"read-marks", "interactions"} and directory is not Given.directory:
            state |= await directory._database.read(_all_rows)
        return state

    async def join(self, user_id: int) -> None:
        """Make a user a member, without events."""
        home = await self.owner.home(GUILD)
        async with home.busy.turn:
            member = Member(guild_id=GUILD, user_id=user_id, joined_at_ms=1)
            await self.owner.commit(home, [member], (), ())

    async def snapshot(self) -> Snapshot:
        """Return the guild as the entry process sees it, after comparing it with the owner's."""
        own, copy = await self.owner.home(GUILD), await self.entry.home(GUILD)
        assert own.snapshot is not None
        assert copy.snapshot is not None
        assert own.n == copy.n
        nouns = ("guild", "channels", "roles", "members", "emojis", "stickers", "webhooks")
        nouns += ("automod_rules", "sounds")
        voice = ("voice_states", "voice_channels", "stages", "calls")
        for name in (*nouns, *voice):
            assert getattr(own.snapshot, name) == getattr(copy.snapshot, name)
        for name in ("threads", "archived"):
            ours, theirs = getattr(own.snapshot, name), getattr(copy.snapshot, name)
            assert rows_of(ours.values()) == rows_of(theirs.values())
        return copy.snapshot

    def told(self) -> list[str]:
        """Return the names of new events at the entry process, and forget them."""
        names = [event.name for commit in self.commits for event in commit.tell]
        self.commits.clear()
        return names

    async def differences(self) -> list[tuple[object, object]]:
        """Return the parts of homes that differ between memory and SQL.

        After a takeover, such a difference would make the sessions of the home identify again.
        """
        await self.owner.tasks.wait("commit")
        found: list[tuple[object, object]] = []
        for key, home in [*self.owner.homes.items()]:
            if home.snapshot is not None:
                stored = await self.owner.directory.home(key)
                ours = stored_parts(home.snapshot)
                theirs = [None] * len(ours) if stored is None else stored_parts(stored)
                found += [pair for pair in zip(ours, theirs, strict=True) if pair[0] != pair[1]]
        return found

    async def close(self) -> None:
        """Close the stores."""
        await self.owner.tasks.close()
        await self.owner.log.close()
        await self.owner.pictures.close()
        await self.owner.pictures.cache.close()
        await self.owner.blobs.close()
        if self.drafts is not None:
            self.drafts.cleanup()
        if self.owner.search is not None:
            await self.owner.search.close()
        if self.owner.directory is not Given.directory:
            await self.owner.directory.close()


def overwrite(target: int, *, allow: int = 0, deny: int = 0) -> Overwrite:
    """Return a permission overwrite for a role."""
    return Overwrite(target, 0, allow, deny)
