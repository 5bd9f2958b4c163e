"""An in-memory `SharedCache`: the reference implementation for other drivers."""

from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Sequence

from hearth.core.ports.cache import CacheEntry


class MemoryCache:
    """Implements the `SharedCache` port. `now` returns monotonic seconds."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._groups: dict[str, dict[bytes, tuple[bytes, float]]] = defaultdict(dict)

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        for name, value, ttl_s in values:
            self._groups[group][name] = value, self._now() + ttl_s

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        stored = (self._groups[group].get(name, (None, 0.0)) for name in names)
        return [value if expires_at > self._now() else None for value, expires_at in stored]

    async def scan(self, group: str) -> AsyncIterator[list[bytes]]:
        yield [
            value for value, expires_at in self._groups[group].values() if expires_at > self._now()
        ]

    async def pop(self, group: str, name: bytes) -> bytes | None:
        value, expires_at = self._groups[group].pop(name, (None, 0.0))
        return value if expires_at > self._now() else None

    async def close(self) -> None:
        pass
