"""Lists of commands as JSON, kept because all members of a guild load the same ones."""

from hearth.core.models.commands import CommandSet

MOST_BYTES = 16 << 20
"""Maximum size of all kept lists, in bytes."""

Key = tuple[CommandSet, str, bool]
"""The commands, the locale, and whether the list is for DMs."""


class CommandLists:
    """A cache that drops the least recently used list. A change of commands changes their key."""

    def __init__(self) -> None:
        self._kept: dict[Key, bytes] = {}
        self._bytes = 0

    def get(self, key: Key) -> bytes | None:
        """Return a list that was kept."""
        found = self._kept.pop(key, None)
        if found is not None:
            self._kept[key] = found
        return found

    def keep(self, key: Key, rendered: bytes) -> None:
        """Keep a list."""
        if key not in self._kept:
            self._kept[key] = rendered
            self._bytes += _size(rendered)
        while self._bytes > MOST_BYTES:
            self._bytes -= _size(self._kept.pop(next(iter(self._kept))))


def _size(rendered: bytes) -> int:
    return len(rendered) + 300  # The key needs memory too.
