"""Shares each channel's newest page among workers, so that its leader serves it only once.

A page is valid for one version of its channel, so nothing is ever invalidated. The version is in
the value, which lets a busy channel overwrite its page instead of leaving one per message.
"""

import time

import msgspec

from hearth.core.ports.broker import Broker
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.workers.log_reads import NewestPage

TTL_S = 60.0
"""It also bounds how long the broker keeps the encrypted text of a deleted message."""

MAX_PAGE_BYTES = 256 << 10

BYPASS_S = 5.0
"""How long reads skip a failed broker."""

_NAME = b"newest"


class PageCache:
    """Newest pages in a broker. Its outages look like misses."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._bypass_until = 0.0

    async def get(self, channel_id: int, version: int, limit: int) -> NewestPage | None:
        """Return a page of this version that was read with at least this `limit`."""
        if time.monotonic() < self._bypass_until:
            return None
        try:
            [stored] = await self._broker.get(f"page-{channel_id}", [_NAME])
        except StorageUnavailableError:
            self._bypass_until = time.monotonic() + BYPASS_S
            return None
        page = None if stored is None else msgspec.msgpack.decode(stored, type=NewestPage)
        return page if page and page.version == version and page.limit >= limit else None

    async def put(self, channel_id: int, page: NewestPage) -> None:
        """Replace a channel's page."""
        value = msgspec.msgpack.encode(page)
        if page.version and len(value) <= MAX_PAGE_BYTES and time.monotonic() >= self._bypass_until:
            try:
                await self._broker.put(f"page-{channel_id}", [CacheEntry(_NAME, value, TTL_S)])
            except StorageUnavailableError:
                self._bypass_until = time.monotonic() + BYPASS_S
