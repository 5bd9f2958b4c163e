"""Caches notification settings, and combines them with presence to describe recipients."""

from collections.abc import Iterable

from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import Translations
from hearth.core.notifications.events import NotificationPreferencesUpdate
from hearth.core.notifications.models import RecipientSettings
from hearth.core.notifications.rules import ACTIVE_WINDOW_MS, NotificationRecipient
from hearth.core.users.events import (
    RelationshipAdd,
    RelationshipRemove,
    RelationshipUpdate,
    UserGuildSettingsUpdate,
    UserSettingsUpdate,
)
from hearth.core.users.presence import ClientPresence
from hearth.runtime.runtime import Runtime

DEFAULT_SETTINGS = RecipientSettings()
"""Shared by all users with default settings, to save memory and allow identity checks."""

BATCH_SIZE = 1000
"""Users whose settings are loaded in one transaction."""

IDLE_TTL_S = 7200.0
"""Longer than a notification is retried."""

INVALIDATING_EVENTS = frozenset(
    {
        NotificationPreferencesUpdate,
        RelationshipAdd,
        RelationshipRemove,
        RelationshipUpdate,
        UserGuildSettingsUpdate,
        UserSettingsUpdate,
    }
)
"""Events that invalidate a user's cached settings."""


class RecipientCache:
    """The settings of reachable users, by user ID. Commits invalidate entries."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._settings: dict[int, RecipientSettings] = {}
        self._changed: set[int] = set()
        """Users whose settings changed during a load."""
        self._loading = 0
        self._loaded_at: dict[int, float] = {}
        """When settings were loaded. Only in a cluster, where changes happen in other leaders."""

    def is_tracked(self, user_id: int) -> bool:
        """Return whether a user's settings are cached, or may be loading."""
        return user_id in self._settings or bool(self._loading)

    def invalidate(self, user_id: int) -> None:
        """Drop a user's cached settings."""
        self._settings.pop(user_id, None)
        if self._loading:
            self._changed.add(user_id)

    async def load(self, user_ids: Iterable[int], max_age_s: float = 0.0) -> None:
        """Load these users' settings, unless they are cached. In a cluster, entries also expire."""
        now, has_peers = self._runtime.clock.now(), self._runtime.has_peers
        missing = [
            user_id
            for user_id in user_ids
            if user_id not in self._settings
            or (has_peers and now - self._loaded_at[user_id] >= max_age_s)
        ]
        if has_peers and missing:
            await self._runtime.presence.load_activity(missing)
        while missing:
            batch, missing = missing[:BATCH_SIZE], missing[BATCH_SIZE:]
            self._loading += 1
            try:
                loaded = await self._runtime.metadata.get_recipient_settings(batch)
            finally:
                self._loading -= 1
            self._settings.update(
                (user_id, loaded.get(user_id, DEFAULT_SETTINGS)) for user_id in batch
            )
            if has_peers:
                self._loaded_at.update(dict.fromkeys(batch, now))
            stale = self._changed.intersection(batch)
            for user_id in stale:
                del self._settings[user_id]
            if not self._loading:
                self._changed.clear()
            missing += stale

    def prune(self) -> None:
        """In a cluster, evict the users whose channels have gone quiet or moved."""
        oldest = self._runtime.clock.now() - IDLE_TTL_S
        for user_id in [id for id, loaded_at in self._loaded_at.items() if loaded_at < oldest]:
            del self._loaded_at[user_id]
            self._settings.pop(user_id, None)

    def get_settings(self, user_id: int) -> RecipientSettings:
        """Return a user's settings. Call `load` first."""
        return self._settings.get(user_id, DEFAULT_SETTINGS)

    def get_translations(self, user_id: int) -> Translations:
        """Return the translations for a user's locale. Call `load` first."""
        return get_translations(self.get_settings(user_id).locale)

    def is_offline(self, user_id: int) -> bool:
        """Return whether a user has no connected client. This check is cheap."""
        return not self._runtime.presence.sessions(user_id)

    def may_be_reading(self, user_id: int) -> bool:
        """Return whether a user has a client that has not reported them as away."""
        return any(session.may_be_reading for session in self._runtime.presence.sessions(user_id))

    def can_confirm(self, user_id: int) -> bool:
        """Return whether a user seems to be at a client that confirms notifications."""
        sessions = self._runtime.presence.sessions(user_id)
        return any(session.confirms and session.may_be_reading for session in sessions)

    def has_open_page(self, user_id: int) -> bool:
        """Return whether a user has a responsive page, which announces messages by itself."""
        sessions = self._runtime.presence.sessions(user_id)
        return any(session.confirms and not session.is_silent for session in sessions)

    def is_active(self, user_id: int) -> bool:
        """Return whether a user is using a client."""
        active_ms = self.get_recipient(user_id, 0, may_read=True).active_ms
        return bool(active_ms) and self._runtime.wall_ms() - active_ms < ACTIVE_WINDOW_MS

    def _get_active_ms(self, user_id: int, sessions: Iterable[ClientPresence]) -> int:
        runtime = self._runtime
        in_use = [session for session in sessions if session.may_be_reading]
        # Such a client reports when its user leaves. With others, only requests show activity.
        if any(session.confirms for session in in_use):
            return runtime.wall_ms()
        last = runtime.presence.active_at(user_id)
        if last is None or all(session.put.status == "idle" for session in in_use):
            return 0
        return runtime.wall_ms() - int((runtime.clock.now() - last) * 1000)

    def get_recipient(
        self,
        user_id: int,
        guild_id: int,
        roles: tuple[int, ...] = (),
        *,
        may_read: bool,
        read_id: int = 0,
    ) -> NotificationRecipient:
        """Return a loaded user's current state for a guild or DM."""
        runtime, settings = self._runtime, self.get_settings(user_id)
        presences = runtime.presence.sessions(user_id)
        active_ms, do_not_disturb = 0, settings.do_not_disturb
        if presences:
            do_not_disturb = any(presence.put.status == "dnd" for presence in presences)
            active_ms = self._get_active_ms(user_id, presences)
        return NotificationRecipient(
            user_id=user_id,
            roles=roles,
            settings=settings.settings.get(guild_id),
            preferences=settings.preferences,
            blocked=settings.blocked,
            may_read=may_read,
            do_not_disturb=do_not_disturb,
            active_ms=active_ms,
            read_id=read_id,
        )
