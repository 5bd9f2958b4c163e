"""Caches who restricts direct messages, so that most DMs need no query and survive an outage."""

from collections.abc import Iterable
from functools import partial

import msgspec

from hearth.core.caches import BoundedDict
from hearth.core.cluster.invalidations import RecipientChange
from hearth.core.users.settings import JSON_SETTINGS, UserSetting, UserSettingsPatch
from hearth.runtime.caches.fresh_reads import FreshReads
from hearth.runtime.metadata import MetadataStore

MAX_ENTRIES = 65_536


class DmPrivacyCache:
    """Remembers the users without restrictions if `cached`. Only leaders see every change."""

    def __init__(self, metadata: MetadataStore, *, cached: bool) -> None:
        self._metadata, self._cached = metadata, cached
        self._unrestricted = BoundedDict[int, None](MAX_ENTRIES)
        self._reads = FreshReads()
        self._shared = BoundedDict[frozenset[int], int | None](MAX_ENTRIES)

    def last_shared_guild_id(self, user_id: int, other_id: int) -> int | None:
        """Return a guild that two users shared when last checked. They may have left it since."""
        return self._shared.get(frozenset((user_id, other_id)))

    def remember_shared_guild(self, user_id: int, other_id: int, guild_id: int | None) -> None:
        """Record a guild that two users share, or that there is none."""
        self._shared[frozenset((user_id, other_id))] = guild_id

    async def restricted_guilds(self, user_id: int) -> set[int] | None:
        """Return the guilds from which a user takes no DMs, or None if they restrict nothing."""
        if user_id in self._unrestricted:
            return None
        query = partial(self._metadata.setting, user_id, JSON_SETTINGS)
        data = await self._reads.read(user_id, query)
        settings = msgspec.json.decode(data or b"{}", type=UserSettingsPatch)
        if settings.restricted_guilds or settings.default_guilds_restricted:
            return set(settings.restricted_guilds or ())
        if self._cached:
            self._unrestricted[user_id] = None
        return None

    def invalidate(self, rows: Iterable[object]) -> None:
        """Evict the users of rows that this process wrote, or that another leader announced."""
        for row in rows:
            if type(row) is RecipientChange or type(row) is UserSetting:
                self._unrestricted.pop(row.user_id, None)
                self._reads.invalidate(row.user_id)

    def clear(self) -> None:
        """Clear the cache, because a commit may have been missed."""
        self._unrestricted.clear()
        self._reads.invalidate_all()
