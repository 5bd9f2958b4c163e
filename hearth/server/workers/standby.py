"""In a reload, the next leader reads the members of large guilds while the old one still serves.

Loading them takes about a minute with 100,000 people online, and posts would wait for it. The
standby follows the old leader's commits as a starting worker does. It keeps a guild's members only
if they match that leader's last digest of them.
"""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path

from hearth.config import Config
from hearth.core.commits import Commit
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import MemberSummary
from hearth.core.guilds.partial import summarize
from hearth.core.users.models import User
from hearth.net.workers.follower import LeaderClient
from hearth.net.workers.service import PEER_TIMEOUT_S
from hearth.runtime.bus import MemoryBus
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.preload import Preload, Roster
from hearth.server.workers.supervisor import Worker
from hearth.store.metadata.backends import open_metadata_readonly
from hearth.store.sql.migrate import Migration, load_migrations
from hearth.store.upgrades.metadata import Schema, StoredMetadata
from hearth.util.priority import oom_kill_preferred
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

MIN_MEMBERS = 250
"""A smaller guild loads in a millisecond or two."""

MAX_PASSES = 3
"""Each pass reads the guilds that have changed during the previous one."""

POLL_INTERVAL_S = 0.005

_TABLES = ("members", "users")


class Preloader:
    """Reads members and their accounts, and tracks which of them `leader` changes.

    `migrations` are those of this version, which may be newer than the leader's.
    """

    def __init__(self, leader: LeaderClient, migrations: Sequence[Migration]) -> None:
        self._leader = leader
        self._migrations = migrations
        self._preload = Preload()
        self._summaries: dict[int, MemberSummary | None] = {}
        """The leader's latest summary of each guild, or None if it has none."""
        self._changed_guilds: set[int] = set()
        """Those with a change of members since their read began. A digest can be made to match."""
        self._changed_users: set[int] = set()
        self._has_unknown_changes = False
        leader.bus.subscribe(self._track)

    async def run(
        self,
        open_metadata: Callable[[], Awaitable[MetadataStore]],
        read_schema: Callable[[], Schema],
    ) -> None:
        """Read the leader's large guilds, the largest first. It is safe to cancel this."""
        async with asyncio.timeout(PEER_TIMEOUT_S):
            await self._leader.connect()
            if not self._leader.info.serves_summaries:
                return
            # A count would not do, because a new migration can fill a gap in the numbers.
            applied = await asyncio.to_thread(read_schema)
            pending = [each for each in self._migrations if each.name not in applied]
            if any(each.may_change(_TABLES) for each in pending):
                return
            summaries = await self._leader.follow_summaries(MIN_MEMBERS)
        self._summaries = summaries | self._summaries  # Commits that came meanwhile are no older.
        guild_ids = sorted(summaries, key=lambda guild_id: -summaries[guild_id].count)
        logger.info("preloading guilds=%d", len(guild_ids))
        metadata = await open_metadata()
        try:
            for _ in range(MAX_PASSES):
                for guild_id in guild_ids:
                    if not self._is_current(guild_id):
                        await self._read(metadata, guild_id)
        finally:
            await metadata.close()

    async def finish(self) -> Preload:
        """Return what is still current. Call this after the leader has exited."""
        await self._leader.wait_closed()
        if not self._leader.has_all_commits or self._has_unknown_changes:
            return Preload()
        preload = self._preload
        for guild_id in [*preload.rosters]:
            if not self._is_current(guild_id):
                del preload.rosters[guild_id]
        for user_id in self._changed_users:
            preload.users.pop(user_id, None)
        return preload

    async def _read(self, metadata: MetadataStore, guild_id: int) -> None:
        self._changed_guilds.discard(guild_id)
        members, users = await metadata.load_members(guild_id, self._preload.users.get)
        self._preload.rosters[guild_id] = Roster(members, summarize(members.values()))
        self._preload.users.update(users)

    def _is_current(self, guild_id: int) -> bool:
        roster = self._preload.rosters.get(guild_id)
        if roster is None or guild_id in self._changed_guilds:
            return False
        return roster.summary == self._summaries[guild_id]

    def _track(self, commit: Commit) -> None:
        if commit.unknown_types:
            self._has_unknown_changes = True
        if commit.save or commit.delete:
            rows = (*commit.save, *commit.delete)
            self._changed_guilds.update(row.guild_id for row in rows if isinstance(row, Member))
            self._changed_users.update(row.id for row in rows if isinstance(row, User))
            self._summaries[commit.aggregate_id] = commit.members and commit.members.summary


async def stand_by(config: Config, worker: Worker, path: Path, stop: asyncio.Event) -> Preload:
    """Preload, and return once the old leader at `path` has exited or `stop` is set."""
    data = config.server.data
    address = config.storage.metadata
    tasks = BackgroundTasks()
    migrations = load_migrations()
    leader = LeaderClient(path, worker.number, len(migrations), MemoryBus(), tasks)
    preloader = Preloader(leader, migrations)

    async def prepare() -> None:
        try:
            await preloader.run(
                partial(open_metadata_readonly, data, address), StoredMetadata(data, address).schema
            )
        except Exception as error:  # noqa: BLE001 - the leader loads the rest on demand
            logger.warning("preload incomplete reason=%r", error)
        worker.signal_standby()

    with oom_kill_preferred():  # Otherwise the kernel would pick the old leader, which is larger.
        tasks.start(prepare(), name="preload")
        await _wait_for_exit(worker.predecessors, stop)
    if stop.is_set():
        await leader.close()  # A leader that stops the server waits for all its connections.
    await tasks.close()
    worker.peers = [pid for pid in worker.peers if not _is_zombie(pid)]
    preload = await preloader.finish()
    if preload.rosters:
        logger.info("preloaded guilds=%d users=%d", len(preload.rosters), len(preload.users))
    return preload


async def _wait_for_exit(pids: Sequence[int], stop: asyncio.Event) -> None:
    """Wait until the supervisor has reaped these processes."""
    for pid in pids:
        while _exists(pid) and not stop.is_set():  # noqa: ASYNC110 - only a parent is notified
            await asyncio.sleep(POLL_INTERVAL_S)


def _exists(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def _is_zombie(pid: int) -> bool:
    """Return whether a worker has exited. The supervisor reaps it once the new leader is ready."""
    try:
        return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2].startswith(b"Z")
    except OSError:
        return False
