"""A shelf in memory: the reference for other drivers, and the shelf of tests."""

from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Sequence

from hearth.core.ports.shelf import Shelved


class MemoryShelf:
    """Implements the `Shelf` port. `now` returns monotonic seconds."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._groups: dict[str, dict[bytes, tuple[bytes, float]]] = defaultdict(dict)

    async def put(self, group: str, values: Sequence[Shelved]) -> None:
        for name, value, keep_s in values:
            self._groups[group][name] = value, self._now() + keep_s

    async def pages(self, group: str) -> AsyncIterator[list[bytes]]:
        yield [value for value, ends in self._groups[group].values() if ends > self._now()]

    async def take(self, group: str, name: bytes) -> bytes | None:
        value, ends = self._groups[group].pop(name, (None, 0.0))
        return value if ends > self._now() else None

    async def close(self) -> None:
        pass
