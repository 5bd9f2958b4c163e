"""Shows a worker's users the presences of their contacts: friends, and partners in open DMs."""

import asyncio
from collections.abc import Collection, Iterable
from itertools import islice, permutations

from hearth.core.commits import Commit
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.events import FriendPresence
from hearth.core.users.presence import Presence
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.core.visibility import VisibilityIndex
from hearth.net.gateway.hub import Hub
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.presence.gossiped import GossipDirectory

BATCH_SIZE = 128
RETRY_DELAY_S = 1.0


class ContactPresences:
    """Caches who may see whom, so that a status change needs no query.

    A commit that may end a contact suspends it at once, until the database has been asked again.
    """

    def __init__(self, hub: Hub, directory: GossipDirectory) -> None:
        self._hub, self._runtime, self._directory = hub, hub.runtime, directory
        self._shown: dict[int, dict[int, Presence | None]] = {}
        """The last presence sent to each local user, by contact."""
        self._viewers: dict[int, set[int]] = {}
        """The local users who see each contact. Suspended ones are missing."""
        self._stale: set[int] = set()
        self._reloading: asyncio.Task[None] | None = None
        self._runtime.receivers.append(self._on_commit)
        self._runtime.cache_hooks.append(self._suspend_all)

    def watch(self, user_id: int, contact_ids: Collection[int]) -> dict[int, Presence | None]:
        """Set a user's contacts, and return their presences. Known sessions get the differences."""
        before, online = self._shown.get(user_id), self._directory.get_many(contact_ids)
        self.forget(user_id)
        shown = self._shown[user_id] = {i: online.get(i) for i in contact_ids}
        for contact_id, presence in shown.items():
            self._viewers.setdefault(contact_id, set()).add(user_id)
            if before is not None and before.get(contact_id) != presence:
                self._hub.router.send_to_user(FriendPresence(user_id, contact_id, presence), None)
        return dict(shown)

    def follow(self, user_id: int) -> None:
        """Start watching for a user whose session came from another process."""
        if user_id not in self._shown:
            self._reload_later(user_id)

    async def current(self, user_id: int) -> dict[int, Presence | None]:
        """Return the presences of a user's contacts, once no contact is in doubt."""
        while self._reloading is not None and not self._reloading.done():
            await asyncio.wait([self._reloading])
        return self._shown.get(user_id, {})

    def forget(self, user_id: int) -> None:
        """Stop watching for a user."""
        for contact_id in self._shown.pop(user_id, ()):
            self._suspend(user_id, contact_id)

    def refresh(self, user_ids: Iterable[int] | None) -> None:
        """Reread some users' presences, or everyone's, and send those that have changed."""
        viewers = self._viewers
        contact_ids = [*viewers] if user_ids is None else [i for i in user_ids if i in viewers]
        online = self._directory.get_many(contact_ids)
        for contact_id in contact_ids:
            presence = online.get(contact_id)
            for user_id in viewers[contact_id]:
                if self._shown[user_id][contact_id] != presence:
                    self._shown[user_id][contact_id] = presence
                    event = FriendPresence(user_id, contact_id, presence)
                    self._hub.router.send_to_user(event, None)

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        for rows, is_saved in ((commit.save, True), (commit.delete, False)):
            for row in rows:
                if isinstance(row, Relationship):
                    is_friend = is_saved and row.type == RelationshipType.FRIEND
                    self._recheck({row.user_id, row.other_id}, may_end=not is_friend)
                elif isinstance(row, Recipient):
                    snapshot = None if aggregate is None else aggregate.snapshot
                    user_ids = {row.user_id, *(snapshot.recipients if snapshot else ())}
                    if len(user_ids) <= 2:
                        self._recheck(user_ids, may_end=not (is_saved and row.open))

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

    def _suspend_all(self) -> None:
        self._viewers.clear()
        for user_id in self._hub.by_user:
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
            for user_id, contact_ids in zip(batch, found, strict=True):
                if user_id in self._hub.by_user and user_id not in self._stale:
                    self.watch(user_id, contact_ids)
