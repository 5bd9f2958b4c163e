"""Keeps a cache from storing a row that changed while it was being read."""

from collections.abc import Awaitable, Callable, Hashable
from typing import TypeVar

T = TypeVar("T")


class FreshReads:
    """Repeats a read only if its own key is invalidated.

    A cluster broadcasts every user's changes, so a read that any change restarts might never end.
    """

    def __init__(self) -> None:
        self._valid: dict[Hashable, set[object]] = {}
        """The running reads of each key that nothing has invalidated."""

    async def read(self, key: Hashable, query: Callable[[], Awaitable[T]]) -> T:
        """Return a result that is current until the caller's next `await`."""
        while True:
            attempts, attempt = self._valid.setdefault(key, set()), object()
            attempts.add(attempt)
            try:
                result = await query()
                if self._valid.get(key) is attempts:
                    return result
            finally:
                attempts.remove(attempt)
                if not attempts and self._valid.get(key) is attempts:
                    del self._valid[key]

    def invalidate(self, key: Hashable) -> None:
        """Restart the running reads of a key."""
        self._valid.pop(key, None)

    def invalidate_all(self) -> None:
        """Restart all running reads."""
        self._valid.clear()
