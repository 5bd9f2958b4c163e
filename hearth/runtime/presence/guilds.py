"""Derives `Snapshot.presences` of the loaded guilds from the gossiped table."""

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping

from hearth.core.commits import Commit
from hearth.core.guilds.members import Member
from hearth.core.users.events import PresenceUpdate
from hearth.core.users.presence import Presence, intern_presence
from hearth.core.visibility import VisibilityIndex
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

SWEEP_INTERVAL_S = 60.0


class GuildPresences:
    """Indexes the loaded guilds by member. Partial replicas have no presences, and are left out."""

    def __init__(
        self, runtime: Runtime, read: Callable[[Iterable[int]], Mapping[int, Presence]]
    ) -> None:
        self._runtime, self._read = runtime, read
        self._members: dict[int, Collection[int]] = {}
        """Each indexed guild's member table, which commits change in place."""
        self._guild_ids: dict[int, tuple[int, ...]] = {}
        self._swept_at = runtime.clock.now()
        self.listeners: list[Callable[[Aggregate, list[PresenceUpdate]], None]] = []
        """Called after presences in a guild's snapshot have changed."""
        runtime.load_hooks.append(self.track)
        runtime.receivers.append(self._on_commit)
        for aggregate in runtime.aggregates.values():
            self.track(aggregate)

    def track(self, aggregate: Aggregate) -> None:
        """Fill in the presences of a guild that was just loaded, or became full or partial."""
        snapshot = aggregate.snapshot
        if snapshot is None or snapshot.guild is None:
            return
        self._unindex(aggregate.id, self._members.pop(aggregate.id, ()))
        snapshot.presences.clear()
        if not snapshot.is_partial:
            self._members[aggregate.id] = snapshot.members
            self._index(aggregate.id, snapshot.members)
            for user_id, presence in self._read(snapshot.members).items():
                snapshot.presences[user_id] = intern_presence(presence)

    def refresh(self, user_ids: Iterable[int] | None) -> None:
        """Reread some users' presences, or everyone's."""
        index = self._guild_ids
        user_ids = index.keys() if user_ids is None else [i for i in user_ids if i in index]
        presences = self._read(user_ids)
        updates: dict[Aggregate, list[PresenceUpdate]] = {}
        for user_id in user_ids:
            presence = presences.get(user_id)
            shared = presence and intern_presence(presence)
            for aggregate in filter(None, map(self._runtime.aggregates.get, index[user_id])):
                snapshot = aggregate.snapshot
                if snapshot is None or user_id not in snapshot.members:
                    continue
                if snapshot.presences.get(user_id) == shared:
                    continue
                if shared is None:
                    del snapshot.presences[user_id]
                else:
                    snapshot.presences[user_id] = shared
                updates.setdefault(aggregate, []).append(PresenceUpdate(user_id, presence))
        for aggregate, events in updates.items():
            for listener in self.listeners:
                listener(aggregate, events)

    def sweep(self) -> None:
        """Forget the guilds that are no longer loaded, once in a while."""
        now = self._runtime.clock.now()
        if now - self._swept_at >= SWEEP_INTERVAL_S:
            self._swept_at = now
            for guild_id in self._members.keys() - self._runtime.aggregates.keys():
                self._unindex(guild_id, self._members.pop(guild_id))

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if aggregate is None or not (commit.save or commit.delete):
            return
        if aggregate.id not in self._members:
            if commit.members is not None and commit.members.summary is None:
                self.track(aggregate)  # The guild has shrunk, so the replica is now full.
            return
        if saved := [row.user_id for row in commit.save if isinstance(row, Member)]:
            self._index(aggregate.id, saved)
            # Clients must learn of a new member before its presence.
            asyncio.get_running_loop().call_soon(self.refresh, saved)
        removed = [row.user_id for row in commit.delete if isinstance(row, Member)]
        self._unindex(aggregate.id, removed)

    def _index(self, guild_id: int, user_ids: Iterable[int]) -> None:
        only = (guild_id,)  # Most members are in no other loaded guild, and share this tuple.
        for user_id in user_ids:
            guild_ids = self._guild_ids.setdefault(user_id, only)
            if guild_id not in guild_ids:
                self._guild_ids[user_id] = guild_ids + only

    def _unindex(self, guild_id: int, user_ids: Iterable[int]) -> None:
        for user_id in user_ids:
            if others := [i for i in self._guild_ids.pop(user_id, ()) if i != guild_id]:
                self._guild_ids[user_id] = tuple(others)
