"""A cluster worker's message log: it caches channel heads, and reads the rest by RPC."""

from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from typing import TypeVar

import msgspec

from hearth.core.messages.log import MessageMarks
from hearth.net.cluster.channel_heads import ChannelHeadCache
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.log_reads import (
    CountRead,
    ExtrasRead,
    FetchRead,
    LogRead,
    MarksRead,
    PageRead,
)

T = TypeVar("T")

_encode = msgspec.msgpack.encode


class RemoteLog(ChannelHeadCache):
    """The methods of `MessageLog` for operations that run anywhere.

    They raise `LeaderChangedError`.
    """

    def __init__(self, request: Callable[[FrameKind, bytes], Awaitable[bytes]]) -> None:
        super().__init__()
        self._request = request

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        """Do nothing: the heads arrive with the snapshot."""

    def close_aggregate(self, aggregate_id: int) -> None:
        """Do nothing: the heads arrive with the snapshot."""

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Learn the heads of channels that no snapshot has. They arrive before the response."""
        await self._request(FrameKind.HEADS, _encode(list(channel_ids)))

    async def page(
        self, channel_id: int, limit: int, *, before: int | None = None, after: int | None = None
    ) -> list[bytes]:
        """Return records of a channel, newest first."""
        return await self._read(PageRead(channel_id, limit, before, after), list[bytes])

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        """Return the records of single messages."""
        return await self._read(FetchRead(places), list[bytes]) if places else []

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        """Return the marks and pins of messages."""
        read = ExtrasRead(channel_id, ids, user_id, cold)
        return await self._read(read, dict[int, MessageMarks]) if ids else {}

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        """Return users who set a mark."""
        return await self._read(MarksRead(channel_id, id, name, after, limit), list[int])

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        """Return the number of messages above an ID."""
        return await self._read(CountRead(channel_id, after, limit), int)

    async def _read(self, read: LogRead, result: type[T]) -> T:
        return msgspec.msgpack.decode(
            await self._request(FrameKind.READ, _encode(read)), type=result
        )
