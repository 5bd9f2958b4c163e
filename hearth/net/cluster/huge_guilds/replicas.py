"""In a worker: keeps replicas small. It fetches and evicts members, and packs channels."""

import asyncio
from collections import Counter
from collections.abc import Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager
from functools import partial

from hearth.actions.guilds.partial_replicas import MemberFetch, fetch_member_ids, fetch_members
from hearth.actions.users.gateway import MemberRequestResult
from hearth.core.batches import batched
from hearth.core.commits import Commit
from hearth.core.errors import UNKNOWN_GUILD, ApiError
from hearth.core.guilds.channel_table import ChannelTable
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import (
    MemberRows,
    find_bots,
    is_worth_filling,
    keep_rows,
    member_rows,
    required_members,
)
from hearth.core.operations import SYSTEM
from hearth.core.ports.errors import DamagedMetadataError
from hearth.core.visibility import VisibilityIndex
from hearth.net.cluster.huge_guilds.rosters import Rosters
from hearth.net.gateway import ready
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.ready_guild import Roster
from hearth.net.gateway.session import LazyPayload, Session
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import MAX_CONCURRENT_LOADS
from hearth.util.batches import Batcher

PAGE_SIZE = 1000
"""Maximum members per call to the leader."""

MAX_IDLE_MEMBERS = 20
"""A partial replica with no more members is swept only after a change or a fetch."""

CHUNK_POLL_S = 0.02
RETRY_DELAY_S = 1.0


class _Demand:
    """The current uses of one replica, apart from its sessions."""

    __slots__ = ("batches", "fetches", "filling", "recent", "wants_all")

    def __init__(self, batches: Batcher[int]) -> None:
        self.batches = batches
        self.filling = asyncio.Lock()
        self.recent: set[int] = set()
        """Users asked for since the last sweep."""
        self.wants_all = False
        """Whether all members were asked for since the last sweep."""
        self.fetches: dict[object, set[int]] = {}
        """The members who have left during each running fetch."""


class PartialReplicas:
    """Implements `MemberSource` for `gateway`.

    A replica applies every commit, so a member that it holds is always current.
    """

    def __init__(self, gateway: Gateway) -> None:
        self._gateway, hub = gateway, gateway.hub
        self._hub, self._runtime, self._presence = hub, hub.runtime, hub.runtime.presence
        self._demands: dict[Aggregate, _Demand] = {}
        """The replicas that may hold members whom nobody needs, or unpacked channels."""
        self._rosters = Rosters(hub.runtime)
        self._long_responses = Counter[Session]()
        hub.members = self
        hub.runtime.huge_guilds.load_member = self.load_member
        hub.runtime.load_hooks.append(_pack_channels)
        hub.runtime.receivers.append(self._on_commit)

    async def load_guilds(self, session: Session, guild_ids: Iterable[int]) -> list[Aggregate]:
        # Concurrent loads share their round trips to the broker and to each leader.
        with_all = ready.needs_all_members(session)
        replicas: list[Aggregate] = []
        for batch in batched(guild_ids, MAX_CONCURRENT_LOADS):
            loads = (self._load_intact(i, session.user_id, with_all=with_all) for i in batch)
            replicas += (each for each in await asyncio.gather(*loads) if each is not None)
        return replicas

    async def _load_intact(
        self, guild_id: int, user_id: int, *, with_all: bool
    ) -> Aggregate | None:
        try:
            return await self.load_member(guild_id, user_id, with_all=with_all)
        except DamagedMetadataError:  # It must not close the user's other guilds.
            return None

    async def load_rosters(self, replicas: Iterable[Aggregate]) -> dict[int, Roster]:
        return await self._rosters.load(replicas)

    async def complete(self, copy: Snapshot) -> None:
        replica = await self._runtime.load_aggregate(copy.required_guild.id)
        await self._fill(replica)
        if (snapshot := replica.snapshot) is not None:
            keep_rows(copy, member_rows(snapshot, snapshot.members))
            copy.is_partial = False

    async def load_member(
        self, guild_id: int, user_id: int, *, with_all: bool = False
    ) -> Aggregate:
        """Return a replica that has a user if they are a member, and then `with_all` others."""
        loading_for = self._runtime.huge_guilds.loading_for
        while True:
            loading_for[guild_id] = user_id
            try:
                replica = await self._runtime.load_aggregate(guild_id)
            finally:
                loading_for.pop(guild_id, None)
            snapshot = replica.snapshot
            if snapshot is None or snapshot.summary is None:
                return replica
            if snapshot.is_partial and user_id not in snapshot.members:
                batches = self._demand(replica).batches
                await asyncio.shield(batches.add(user_id, partial(self._add, replica)))
            if user_id in snapshot.members:
                # A login protects its member from eviction, so most replicas never get a `_Demand`.
                if not snapshot.is_partial or user_id not in self._hub.pending_sessions:
                    self._demand(replica).recent.add(user_id)
                if with_all or self._is_shared(snapshot):
                    await self._fill(replica)
            if self._runtime.aggregates.get(guild_id) is replica and replica.version != UNCONFIRMED:
                return replica

    def _is_shared(self, snapshot: Snapshot) -> bool:
        guild = self._hub.guilds.get(snapshot.required_guild.id)
        cohorts = () if guild is None else guild.cohorts.values()
        return is_worth_filling(snapshot, sum(len(cohort.sessions) for cohort in cohorts))

    def _demand(self, replica: Aggregate) -> _Demand:
        if replica not in self._demands:
            batches = Batcher[int](self._runtime.tasks, "load-members", PAGE_SIZE)
            self._demands[replica] = _Demand(batches)
        return self._demands[replica]

    async def _add(self, replica: Aggregate, user_ids: list[int]) -> None:
        rows = await self._fetch(replica, user_ids)
        if replica.snapshot is not None:
            keep_rows(replica.snapshot, rows)
            self._demand(replica).recent.update(member.user_id for member in rows.members)

    async def _fill(self, replica: Aggregate) -> None:
        """Make a replica full. Members who join meanwhile arrive in commits."""
        demand = self._demand(replica)
        async with demand.filling:
            if _is_partial(replica):
                params = {"guild_id": replica.id}
                user_ids = await dispatch(self._runtime, fetch_member_ids, SYSTEM, params)
                for batch in batched(user_ids, PAGE_SIZE):
                    await self._add(replica, batch)
                self._set_partial(replica, is_partial=False)
            demand.wants_all = True

    async def _fetch(self, replica: Aggregate, user_ids: Sequence[int]) -> MemberRows:
        """Return members as of the replica's current version.

        A response never overtakes the commits before it, but later commits can overtake it.
        """
        if replica.snapshot is not None and not replica.snapshot.is_partial:
            return member_rows(replica.snapshot, user_ids)
        params = {"guild_id": replica.id}
        with self._track_departures(replica) as departed:
            try:
                body = MemberFetch([*user_ids])
                rows = await dispatch(self._runtime, fetch_members, SYSTEM, params, body)
            except ApiError as exc:
                if exc.error is UNKNOWN_GUILD:
                    return MemberRows()
                raise
        held: Mapping[int, Member] = {} if replica.snapshot is None else replica.snapshot.members
        members = [
            held.get(member.user_id, member)
            for member in rows.members
            if member.user_id in held or member.user_id not in departed
        ]
        return MemberRows(members, [self._runtime.cached_user(u.id) or u for u in rows.users])

    @contextmanager
    def _track_departures(self, replica: Aggregate) -> Generator[set[int]]:
        fetches, key = self._demand(replica).fetches, object()
        try:
            yield fetches.setdefault(key, set())
        finally:
            del fetches[key]

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if aggregate is None or not (commit.save or commit.delete):
            return
        if commit.members or commit.changes_visibility:
            self._demand(aggregate)
        if commit.delete and (demand := self._demands.get(aggregate)):
            for departed in demand.fetches.values():
                departed.update(row.user_id for row in commit.delete if isinstance(row, Member))

    # Eviction

    def sweep(self) -> None:
        """Evict the members that have no session here and were not used since the last sweep."""
        for replica, demand in [*self._demands.items()]:
            _pack_channels(replica)
            if demand.filling.locked() or demand.fetches:
                continue
            snapshot, is_loaded = (
                replica.snapshot,
                self._runtime.aggregates.get(replica.id) is replica,
            )
            if not is_loaded or snapshot is None or snapshot.summary is None:
                del self._demands[replica]
                continue
            if not demand.wants_all:
                self._evict(replica, snapshot, demand.recent)
            if (
                snapshot.is_partial
                and not demand.recent
                and len(snapshot.members) <= MAX_IDLE_MEMBERS
            ):
                del self._demands[replica]
            demand.recent, demand.wants_all = set(), False

    def _evict(self, replica: Aggregate, snapshot: Snapshot, recent: set[int]) -> None:
        hub, guild = self._hub, self._hub.guilds.get(replica.id)
        cohorts = () if guild is None else guild.cohorts.values()
        if any(ready.needs_all_members(bot) for cohort in cohorts for bot in cohort.bots):
            return
        if not snapshot.is_partial and (
            self._is_shared(snapshot) or self._rosters.is_in_use(replica)
        ):
            return
        self._set_partial(replica, is_partial=True)
        needed = find_bots(snapshot) | required_members(snapshot) | recent
        kept = {
            user_id: member
            for user_id, member in snapshot.members.items()
            if user_id in hub.by_user or user_id in needed or user_id in hub.pending_sessions
        }
        snapshot.members.clear()  # Unlike deleting keys, this frees the table.
        snapshot.members.update(kept)
        replica.clear_member_cache()

    def _set_partial(self, replica: Aggregate, *, is_partial: bool) -> None:
        snapshot, is_loaded = replica.snapshot, self._runtime.aggregates.get(replica.id) is replica
        if is_loaded and snapshot is not None and snapshot.is_partial != is_partial:
            snapshot.is_partial = is_partial
            self._presence.guilds.track(replica)
            self._hub.subscriptions.restart(replica.id)

    # Opcode 8

    async def send_chunks(self, session: Session, request: MemberRequestResult) -> None:
        if ready.chunk_count(request) == 1:
            await self._send_chunks(session, request)
        else:
            self._long_responses[session] += 1
            self._runtime.tasks.start(self._send_long(session, request), name="member-chunks")

    def owes_chunks(self, session: Session) -> bool:
        return session in self._long_responses

    async def _send_long(self, session: Session, request: MemberRequestResult) -> None:
        try:
            await self._send_chunks(session, request)
        finally:
            self._long_responses -= Counter([session])
        self._gateway.on_session_changed(session)

    async def _send_chunks(self, session: Session, request: MemberRequestResult) -> None:
        """Fetch each chunk once the previous one is written, so a slow client costs no memory."""
        index = queued = 0
        while index < ready.chunk_count(request) and self._hub.sessions.get(session.id) is session:
            if session.sent < queued:
                await asyncio.sleep(CHUNK_POLL_S)
                continue
            try:
                await self._send_chunk(session, request, index)
                index, queued = index + 1, session.last
            except ApiError:  # The guild is changing leaders.
                await asyncio.sleep(RETRY_DELAY_S)

    async def _send_chunk(self, session: Session, request: MemberRequestResult, index: int) -> None:
        if request.presences and session.intents & ready.PRESENCES:
            await self._presence.load(ready.chunk_user_ids(request, index))
            await self._presence.guilds.wait([request.guild_id])
        replica = await self.load_member(request.guild_id, session.user_id)
        rows = await self._fetch(replica, ready.chunk_user_ids(request, index))
        if replica.snapshot is None or not replica.snapshot.can_access(session.user_id):
            rows = MemberRows()
        users = {user.id: user for user in rows.users}
        members = {m.user_id: member_object(m, users[m.user_id]) for m in rows.members}
        find_presence = self._presence.get
        if session.is_user and replica.snapshot and ready.is_small(replica.snapshot.member_count):
            find_presence = replica.snapshot.presences.get  # Later events are changes to these.
        presences = {i: p for i in members if request.presences and (p := find_presence(i))}
        # A lazy event stays out of the session journal, which a million members would flood.
        build = partial(ready.build_chunk, session, request, index, members, presences)
        self._hub.send(session, build() if ready.chunk_count(request) == 1 else LazyPayload(build))


def _pack_channels(replica: Aggregate) -> None:
    """Pack a guild's channels. A commit that changes one unpacks them until the next sweep."""
    snapshot, visibility = replica.snapshot, replica.visibility
    if snapshot and visibility and not isinstance(snapshot.channels, ChannelTable):
        snapshot.channels = ChannelTable(snapshot.channels, visibility.channel_ids)


def _is_partial(replica: Aggregate) -> bool:
    return replica.snapshot is not None and replica.snapshot.is_partial
