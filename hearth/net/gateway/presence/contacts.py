"""Shows local users the presences of their contacts: friends, and partners in open DMs."""

import asyncio
from collections.abc import Collection, Container, Iterable
from itertools import islice, permutations

from hearth.core.commits import Commit
from hearth.core.guilds.members import Member
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.events import FriendPresence, RelationshipAdd
from hearth.core.users.presence import SharedPresence
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.net.gateway.presence.ports import SessionHub
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate

BATCH_SIZE = 128
RETRY_DELAY_S = 1.0

_OUTDATED = SharedPresence("", b"", {})
"""Differs from every presence, so the next reload sends one."""

_NO_CONTACTS: dict[int, SharedPresence | None] = {}
"""Shared: never change it."""


class ContactPresences:
    """Caches who may see whom, so that a status change needs no query.

    A commit that may end a contact suspends it at once, until the database has been asked again.
    """

    def __init__(self, hub: SessionHub) -> None:
        self._hub, self._runtime, self._directory = hub, hub.runtime, hub.runtime.presence
        self._shown: dict[int, dict[int, SharedPresence | None]] = {}
        """The last presence sent to each local user, by contact."""
        self._viewers: dict[int, set[int]] = {}
        """The local users who see each contact. Suspended ones are missing."""
        self._stale: set[int] = set()
        self._parted: set[int] = set()
        """The stale users who may no longer share a guild with a contact."""
        self._restored: set[int] = set()
        """Users with a session from before a restart, whose contacts aren't loaded yet."""
        self._restored_at = 0.0
        self._changed: Container[int] = ()
        """The users whose presence has changed since that restart."""
        self._befriended: set[int] = set()
        """The new friends of restored users."""
        self._reloading: asyncio.Task[None] | None = None
        self._runtime.change_receivers.append(self._on_commit)
        self._runtime.cache_hooks.append(self._suspend_all)
        self._directory.demands.append(self._viewers.keys)

    def watch(self, user_id: int, contact_ids: Collection[int]) -> dict[int, SharedPresence | None]:
        """Set a user's contacts, and return their presences. Known sessions get the differences."""
        before, is_restored = self._shown.get(user_id), user_id in self._restored
        self.forget(user_id)
        self._directory.prefetch(contact_ids)
        shown = {i: self._directory.get(i) for i in contact_ids}
        if is_restored:
            missed = [i for i in shown if i in self._changed or i in self._befriended]
            before = shown | dict.fromkeys(missed, _OUTDATED)
        self._shown[user_id] = shown or _NO_CONTACTS
        for contact_id, presence in shown.items():
            self._viewers.setdefault(contact_id, set()).add(user_id)
            if before is not None and before.get(contact_id) != presence:
                self._send(user_id, contact_id)
        return dict(shown)

    def follow(self, user_id: int) -> None:
        """Start watching for a user whose session came from another process."""
        if user_id not in self._shown:
            self._reload_later(user_id)

    def restore(self, changed: Container[int]) -> None:
        """Put off loading all users' contacts. Those that have `changed` by then are sent."""
        users = self._hub.by_user.items()
        self._restored = {i for i, sessions in users if sessions[0].is_user} - self._shown.keys()
        self._changed, self._restored_at = changed, self._runtime.clock.wall()

    def current_until(self, user_ids: Iterable[int]) -> float:
        """Return the Unix time up to which all these users have got their contacts' presences."""
        is_current = self._restored.isdisjoint(user_ids)
        return self._runtime.clock.wall() if is_current else self._restored_at

    async def load_restored(self) -> None:
        """Load the contacts that `restore` has put off."""
        for user_id in self._restored:
            self._reload_later(user_id)
        await self.current(0)
        self._changed, self._befriended = (), set()

    async def current(self, user_id: int) -> dict[int, SharedPresence | None]:
        """Return the presences of a user's contacts, once no contact is in doubt."""
        while self._reloading is not None and not self._reloading.done():
            await asyncio.wait([self._reloading])
        return self._shown.get(user_id, {})

    def forget(self, user_id: int) -> None:
        """Stop watching for a user."""
        self._restored.discard(user_id)
        self._parted.discard(user_id)
        for contact_id in self._shown.pop(user_id, ()):
            self._suspend(user_id, contact_id)

    def refresh(self, contact_id: int, *, quiet: bool) -> None:
        """Send a user's presence to their contacts, if it has changed."""
        if viewers := self._viewers.get(contact_id):
            presence = self._directory.get(contact_id)
            for user_id in [i for i in viewers if self._shown[i][contact_id] != presence]:
                self._shown[user_id][contact_id] = presence
                if not quiet:
                    self._send(user_id, contact_id)

    def repeat(self, session: Session, contact_id: int) -> None:
        """Send a session a contact's presence again."""
        if session.user_id in self._viewers.get(contact_id, ()):
            self._send(session.user_id, contact_id, [session])

    def _send(self, user_id: int, contact_id: int, sessions: list[Session] | None = None) -> None:
        presence = self._directory.get(contact_id)
        event = FriendPresence(user_id, contact_id, presence and presence.for_user(contact_id))
        self._hub.router.send_to_user(event, None, sessions)

    def _on_commit(self, aggregate: Aggregate | None, commit: Commit) -> None:
        for event in commit.events:
            # A new friend's presence follows, even if an open DM has shown it before.
            if (
                isinstance(event, RelationshipAdd)
                and event.relationship.type == RelationshipType.FRIEND
            ):
                friend_id = int(event.relationship.id)
                if friend_id in (shown := self._shown.get(event.user_id, _NO_CONTACTS)):
                    shown[friend_id] = shown[friend_id] and _OUTDATED
                elif event.user_id in self._restored:
                    self._befriended.add(friend_id)
        for rows, is_saved in ((commit.save, True), (commit.delete, False)):
            for row in rows:
                if isinstance(row, Relationship):
                    is_friend = is_saved and row.type == RelationshipType.FRIEND
                    self._recheck({row.user_id, row.other_id}, may_end=not is_friend)
                    if not is_friend:  # Unblocking reveals a DM partner.
                        self._skip_current({row.user_id, row.other_id})
                elif isinstance(row, Recipient):
                    snapshot = None if aggregate is None else aggregate.snapshot
                    user_ids = {row.user_id, *(snapshot.recipients if snapshot else ())}
                    if len(user_ids) <= 2:
                        self._recheck(user_ids, may_end=not (is_saved and row.open))
                        self._skip_current(user_ids)
                elif isinstance(row, Member) and not is_saved:
                    self._recheck_parted(row.user_id)

    def _recheck_parted(self, member_id: int) -> None:
        """Reload the contacts of a former member and their viewers. A DM needs a shared guild."""
        user_ids = {
            id for id in (member_id, *self._viewers.get(member_id, ())) if self._shown.get(id)
        }
        self._parted |= user_ids
        for user_id in user_ids:
            self._reload_later(user_id)

    def _hide_lost(self, user_id: int, contact_ids: Collection[int]) -> None:
        """Show former contacts offline, or their last status would stay on the screen."""
        shown = self._shown.get(user_id, _NO_CONTACTS)
        for contact_id in shown.keys() - contact_ids:
            if shown[contact_id] is not None:
                event = FriendPresence(user_id, contact_id, None, is_hidden=True)
                self._hub.router.send_to_user(event, None, None)

    def _skip_current(self, user_ids: set[int]) -> None:
        """Send only later changes to new DM partners, whose clients fetch the current presence."""
        for user_id, contact_id in permutations(user_ids, 2):
            if (shown := self._shown.get(user_id)) is not None and contact_id not in shown:
                self._shown[user_id] = shown | {contact_id: self._directory.get(contact_id)}

    def _recheck(self, user_ids: set[int], *, may_end: bool) -> None:
        for user_id, contact_id in permutations(user_ids, 2) if may_end else ():
            self._suspend(user_id, contact_id)
        for user_id in user_ids:
            self._reload_later(user_id)
            for pending in self._hub.pending_sessions.for_user(user_id):
                pending.is_stale = True

    def _suspend(self, user_id: int, contact_id: int) -> None:
        if viewers := self._viewers.get(contact_id):
            viewers.discard(user_id)
            if not viewers:
                del self._viewers[contact_id]

    def _suspend_all(self, user_ids: Collection[int] | None) -> None:
        for user_id in self._hub.by_user if user_ids is None else user_ids:
            for contact_id in self._shown.get(user_id, ()):
                self._suspend(user_id, contact_id)
            self._reload_later(user_id)

    def _reload_later(self, user_id: int) -> None:
        sessions = self._hub.by_user.get(user_id)
        if sessions and sessions[0].is_user:
            self._stale.add(user_id)
            if self._reloading is None or self._reloading.done():
                self._reloading = self._runtime.tasks.start(self._reload(), name="contacts")

    async def _reload(self) -> None:
        while batch := [*islice(self._stale, BATCH_SIZE)]:
            self._stale.difference_update(batch)
            try:
                # The relation is symmetric: a user's watchers are also those whom the user sees.
                found = await asyncio.gather(*map(self._runtime.metadata.presence_watchers, batch))
            except DatabaseUnavailableError:
                self._stale.update(batch)
                await asyncio.sleep(RETRY_DELAY_S)
                continue
            await self._directory.load([i for contact_ids in found for i in contact_ids])
            for user_id, contact_ids in zip(batch, found, strict=True):
                if user_id in self._hub.by_user and user_id not in self._stale:
                    if user_id in self._parted:
                        self._hide_lost(user_id, contact_ids)
                    self.watch(user_id, contact_ids)
