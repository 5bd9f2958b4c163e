"""Tracks whether new messages still need to be scanned for mentions."""

import asyncio

from hearth.runtime.caches.keywords import KeywordCache


class MentionState:
    """Every log write sets `is_dirty`. Hold `lock` while counting mentions."""

    def __init__(self) -> None:
        self.is_dirty = False
        self.lock = asyncio.Lock()
        self.keywords = KeywordCache()
