"""Finds the members who have a device or an email address. Fanout skips everyone else."""

from collections import OrderedDict
from collections.abc import Collection, Iterable, Mapping
from itertools import takewhile

from msgspec import Struct

from hearth.core.cluster.invalidations import RecipientChange, StandingChange
from hearth.core.commits import Commit
from hearth.core.guilds.members import Member
from hearth.core.messages.dms.models import Recipient
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.notifications.push.models import StoredDevice
from hearth.core.users.models import Token
from hearth.runtime.runtime import Runtime

REFRESH_INTERVAL_S = 5.0
"""How long the server's first device or address can go unnoticed."""

IDLE_TTL_S = 600.0

MAX_CHANGES = 50_000
"""Changed users that are remembered. An audience that is further behind is loaded again."""

_CHANGES = StoredDevice, EmailAddress, Token, Member, Recipient, RecipientChange, StandingChange
"""The entities that can change an audience. Devices end with their login's token."""


class Audience(Struct, frozen=True):
    """The reachable members of an aggregate, and those among them who have a device."""

    user_ids: set[int]
    push_users: set[int]


class _Entry(Struct):
    audience: Audience
    members: Collection[int]
    """The snapshot's own table. A snapshot that is loaded again has another."""
    version: int = -1
    used_at: float = 0.0


class AudienceCache:
    """The audiences of aggregates with recent messages. Only changed users are looked up again."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._refreshed_at: float | None = None
        self._entries: dict[int, _Entry] = {}
        self._changes = OrderedDict[int, int]()
        """The version of each user's last change, in ascending order."""
        self._version = self._min_version = 0
        self._can_push = False
        self.has_recipients = False
        """Whether anyone on the server can be notified."""
        runtime.write_hooks.append(self._record_changes)
        runtime.change_receivers.append(self._on_commit)
        runtime.cache_hooks.append(lambda _: self._invalidate_all())

    async def refresh(self) -> None:
        """Update `has_recipients`."""
        now = self._runtime.clock.now()
        if self._refreshed_at is None or now - self._refreshed_at >= REFRESH_INTERVAL_S:
            self.has_recipients = await self._runtime.metadata.has_reachable_users()
            self._refreshed_at = now

    def prune(self) -> None:
        """Forget the aggregates that have gone quiet or moved."""
        oldest, leads = self._runtime.clock.now() - IDLE_TTL_S, self._runtime.leads
        self._entries = {i: e for i, e in self._entries.items() if e.used_at > oldest and leads(i)}
        if not self._entries:
            self._invalidate_all()

    async def load(self, members: Mapping[int, Collection[int]]) -> Mapping[int, Audience]:
        """Return the audiences of aggregates, given their snapshots' members."""
        if self._can_push != bool(self._runtime.notifications.push_transports):
            self._can_push = not self._can_push
            self._invalidate_all()
        version = self._version  # The next call picks up what changes during the query.
        entries = {id: self._get_entry(id, ids) for id, ids in members.items()}
        stale = {id: self._stale_users(entry) for id, entry in entries.items()}
        push_users, email_users = set[int](), set[int]()
        if everyone := set[int]().union(*stale.values()):
            push_users, email_users = await self._runtime.metadata.get_reachable_users(everyone)
        if not self._can_push:
            push_users.clear()
        reachable = push_users | email_users
        for id, entry in entries.items():
            found = {user_id for user_id in stale[id] & reachable if user_id in entry.members}
            entry.audience.user_ids.difference_update(stale[id])
            entry.audience.user_ids.update(found)
            entry.audience.push_users.difference_update(stale[id])
            entry.audience.push_users.update(found & push_users)
            entry.version = version
        return {id: entry.audience for id, entry in entries.items()}

    def _get_entry(self, aggregate_id: int, members: Collection[int]) -> _Entry:
        entry = self._entries.get(aggregate_id)
        if entry is None or entry.members is not members:
            entry = self._entries[aggregate_id] = _Entry(Audience(set(), set()), members)
        entry.used_at = self._runtime.clock.now()
        return entry

    def _stale_users(self, entry: _Entry) -> set[int]:
        """Return whom to look up, by walking the members or the changes, whichever are fewer."""
        members, known = entry.members, entry.audience.user_ids
        if entry.version < self._min_version:
            return {*members, *known}

        def has_changed(user_id: int) -> bool:
            return self._changes.get(user_id, 0) > entry.version

        if len(members) < self._version - entry.version:
            return {*filter(has_changed, (*members, *known))}
        changed = takewhile(has_changed, reversed(self._changes))
        return {user_id for user_id in changed if user_id in members or user_id in known}

    def _on_commit(self, aggregate: object, commit: Commit) -> None:
        self._record_changes((*commit.save, *commit.delete))

    def _record_changes(self, entities: Iterable[object]) -> None:
        for entity in entities if self._entries else ():
            if isinstance(entity, _CHANGES):
                self._version += 1
                self._changes[entity.user_id] = self._version
                self._changes.move_to_end(entity.user_id)
                if len(self._changes) > MAX_CHANGES:
                    _, self._min_version = self._changes.popitem(last=False)

    def _invalidate_all(self) -> None:
        self._version = self._min_version = self._version + 1
        self._changes.clear()
