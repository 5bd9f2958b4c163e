"""Caches command lists as JSON, because all members of a guild load the same ones."""

from hearth.core.bots.commands.models import CommandSet

MAX_BYTES = 16 << 20
"""Maximum total size of the cached lists, in bytes."""

CommandListKey = tuple[CommandSet, str, bool]
"""The commands, the locale, and whether the list is for DMs."""


class CommandListCache:
    """An LRU cache. It needs no invalidation, because changed commands have a new key."""

    def __init__(self) -> None:
        self._entries: dict[CommandListKey, bytes] = {}
        self._bytes = 0

    def get(self, key: CommandListKey) -> bytes | None:
        """Return a cached list, if any."""
        cached = self._entries.pop(key, None)
        if cached is not None:
            self._entries[key] = cached
        return cached

    def put(self, key: CommandListKey, rendered: bytes) -> None:
        """Cache a list."""
        if key not in self._entries:
            self._entries[key] = rendered
            self._bytes += _size(rendered)
        while self._bytes > MAX_BYTES:
            self._bytes -= _size(self._entries.pop(next(iter(self._entries))))


def _size(rendered: bytes) -> int:
    return len(rendered) + 300  # The key needs memory too.
