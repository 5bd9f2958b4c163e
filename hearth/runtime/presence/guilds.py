"""Keeps `Snapshot.presences` of the loaded guilds current."""

import asyncio
from collections.abc import Callable, Collection, Iterable

from hearth.core.cluster.presence.records import Watch, view_topic
from hearth.core.cluster.presence.table import PresenceTable, appearances
from hearth.core.commits import Commit
from hearth.core.guilds.events import GuildMemberAdd
from hearth.core.guilds.models import Snapshot
from hearth.core.users.events import PresenceUpdate
from hearth.core.users.presence import SharedPresence
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.presence.ports import PresenceHost, Uplink


class GuildPresences:
    """A leader derives presences from its table. A worker gets them merged, as a guild's view."""

    def __init__(self, runtime: PresenceHost, table: PresenceTable) -> None:
        self._runtime, self._table = runtime, table
        self.views: Uplink | None = None
        """Set in a worker."""
        self.is_small: Callable[[Snapshot], bool] = lambda snapshot: False
        """Returns whether all of a guild's sessions see all of its members."""
        self.listeners: list[Callable[[Aggregate, PresenceUpdate, bool], None]] = []
        """Called after a member's presence has changed, and with whether the change is quiet."""
        self.shrunk: set[int] = set()
        """Guilds that have just become small. Their first view is no news to their sessions."""
        runtime.load_hooks.append(self.track)

    def has_presences(self, snapshot: Snapshot) -> bool:
        """Return False for a DM, and for a partial replica of a large guild."""
        return snapshot.guild is not None and (not snapshot.is_partial or self.is_small(snapshot))

    def track(self, aggregate: Aggregate) -> None:
        """Fill in the presences of a guild that was just loaded, or became full or partial."""
        snapshot = aggregate.snapshot
        if snapshot is None or snapshot.guild is None:
            return
        if self.views is None:
            users, members, topics = self._table.users, snapshot.members, [aggregate.id]
            for user_id in (users.keys() & members.keys()) - snapshot.guests.keys():
                if presence := appearances(users[user_id], topics)[0]:
                    snapshot.presences[members[user_id].user_id] = presence
        elif self.has_presences(snapshot):
            self.views.reload(view_topic(aggregate.id))
        else:
            snapshot.presences.clear()
            self.views.unwatch(view_topic(aggregate.id))

    async def wait(self, guild_ids: Iterable[int]) -> None:
        """Wait briefly for the presences of guilds that were just loaded."""
        if self.views is not None:
            await self.views.wait([*map(view_topic, guild_ids)])

    def refresh(self, user_id: int, guild_ids: Collection[int], *, quiet: bool = False) -> None:
        """Reread a user's presence in some guilds from the table."""
        if self.views is None:
            presences = appearances(self._table.rows(user_id), guild_ids)
            for guild_id, presence in zip(guild_ids, presences, strict=True):
                self.show(guild_id, user_id, presence, quiet=quiet)

    def show(
        self,
        guild_id: int,
        user_id: int,
        presence: SharedPresence | None,
        *,
        quiet: bool = False,
        bot: bool = False,
    ) -> bool:
        """Set a member's interned presence. Return whether it has changed."""
        aggregate = self._runtime.aggregates.get(guild_id)
        if aggregate is None or (snapshot := aggregate.snapshot) is None:
            return False
        if snapshot.presences.get(user_id) == presence or user_id in snapshot.guests:
            return False
        if presence is None:
            del snapshot.presences[user_id]
        elif member := snapshot.members.get(user_id):
            snapshot.presences[member.user_id] = presence  # Equal IDs share one object.
        elif snapshot.is_partial and not bot:  # Every replica holds its guild's bots.
            snapshot.presences[user_id] = presence
        else:
            return False
        event = PresenceUpdate(user_id, presence and presence.for_user(user_id))
        for listener in self.listeners:
            listener(aggregate, event, quiet)
        return True

    def apply_commit(self, aggregate: Aggregate, snapshot: Snapshot, commit: Commit) -> None:
        """Follow a guild's size, and look up new members, whose presence may have come first."""
        views, topic = self.views, view_topic(aggregate.id)
        if views is not None and (topic in views.watched) != self.has_presences(snapshot):
            if commit.delete and snapshot.is_partial and topic not in views.watched:
                self.shrunk.add(aggregate.id)
            self.track(aggregate)
        for event in commit.events:
            if type(event) is not GuildMemberAdd:
                continue
            if views is None:  # Clients must learn of a new member before its presence.
                asyncio.get_running_loop().call_soon(self.refresh, event.user_id, [aggregate.id])
            elif topic in views.watched:
                views.send(Watch(topic, event.user_id))
