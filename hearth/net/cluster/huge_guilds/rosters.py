"""Brings the rosters of small guilds to a worker, and keeps each current while it is in use."""

import asyncio
from collections.abc import Iterable
from weakref import WeakValueDictionary

from hearth.actions.guilds.partial_replicas import RosterFetch, fetch_roster
from hearth.core.commits import Commit
from hearth.core.errors import UNKNOWN_GUILD, ApiError
from hearth.core.guilds.members import Member, member_object
from hearth.core.operations import SYSTEM
from hearth.core.users.models import User
from hearth.core.visibility import VisibilityIndex
from hearth.net.gateway import ready
from hearth.net.gateway.ready_guild import Roster
from hearth.net.gateway.ready_parts import PartLoader
from hearth.runtime.aggregate import Aggregate, GuildPart
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime


def serve_rosters(runtime: Runtime) -> None:
    """Make a leader compress each roster once for all workers."""
    loader = PartLoader(runtime.users, frozenset())

    def pack(aggregate: Aggregate) -> GuildPart:
        assert aggregate.snapshot is not None
        return loader.members(aggregate, aggregate.snapshot, None)

    runtime.huge_guilds.pack_members = pack


class Rosters:
    """Overlapping logins share a roster. It is freed once their events are encoded."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._rosters = WeakValueDictionary[Aggregate, Roster]()
        runtime.receivers.append(self._on_commit)

    async def load(self, replicas: Iterable[Aggregate]) -> dict[int, Roster]:
        """Return rosters by guild ID. That of a full replica only keeps it full."""
        rosters = {
            replica: self._rosters.setdefault(replica, Roster())
            for replica in replicas
            if replica.snapshot is not None and ready.is_small(replica.snapshot.member_count)
        }
        partial = [each for each in rosters if each.snapshot and each.snapshot.is_partial]
        await asyncio.gather(*(self._fetch(replica, rosters[replica]) for replica in partial))
        return {replica.id: roster for replica, roster in rosters.items()}

    def is_in_use(self, replica: Aggregate) -> bool:
        """Return whether an event with all of a guild's members has yet to be encoded."""
        return replica in self._rosters

    async def _fetch(self, replica: Aggregate, roster: Roster) -> None:
        params = {"guild_id": replica.id}
        async with roster.fetching:
            if roster.fetched:
                return
            try:
                query = RosterFetch(packed=True)
                roster.fetched = await dispatch(
                    self._runtime, fetch_roster, SYSTEM, params, None, query
                )
            except ApiError as exc:
                if exc.error is not UNKNOWN_GUILD:
                    raise

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if not (commit.save or commit.delete) or aggregate is None or aggregate.snapshot is None:
            return
        if (roster := self._rosters.get(aggregate)) is None:
            return
        for row in (*commit.save, *commit.delete):
            if isinstance(row, Member | User):
                user_id = row.id if isinstance(row, User) else row.user_id
                member = aggregate.snapshot.members.get(user_id)
                if member and not member.is_guest:
                    roster.changes[user_id] = member_object(member, aggregate.user(user_id))
                elif isinstance(row, Member):
                    roster.changes[user_id] = None
