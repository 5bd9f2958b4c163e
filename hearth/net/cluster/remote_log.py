"""A worker's view of messages in Cassandra: it caches channel heads, and reads the rest by RPC."""

from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from typing import TypeVar

import msgspec
from msgspec.structs import replace

from hearth.core.messages.log import MessageMarks
from hearth.core.ports.broker import Broker
from hearth.core.ports.errors import MessagesUnavailableError, OutdatedDataError
from hearth.net.cluster.channel_heads import ChannelHead, ChannelHeadCache
from hearth.net.cluster.page_cache import PageCache
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.log_reads import (
    OUTDATED,
    UNAVAILABLE,
    AroundRead,
    CountRead,
    ExtrasRead,
    FetchRead,
    MarksRead,
    NewestPage,
    NewestRead,
    PageRead,
)

T = TypeVar("T")

RETRY_AFTER_S = 2


class RemoteLog(ChannelHeadCache):
    """The methods of `MessageLog` for operations that run anywhere.

    `read` asks the leader of an aggregate, and may raise `LeaderChangedError`. Any leader can read
    any channel, so a request for several goes to the first one's. `pages` shares newest pages.
    """

    def __init__(
        self,
        read: Callable[[int, FrameKind, bytes], Awaitable[bytes]],
        aggregate_id_of: Callable[[int], Awaitable[int | None]] | None = None,
        pages: Broker | None = None,
    ) -> None:
        super().__init__()
        self._read = read
        self._aggregate_id_of = aggregate_id_of
        self._pages = None if pages is None else PageCache(pages)
        self._last_page = NewestPage(0, 0, [], frozenset())
        """It saves the `load_marks` that follows a page from asking the leader."""

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        """Do nothing: the heads arrive with the snapshot."""

    def open_new_dm(self, channel_id: int) -> None:
        """Do nothing: a worker leads no DM."""

    def close_aggregate(self, aggregate_id: int) -> None:
        """Do nothing: `prune` drops the heads."""

    def gaps(self, channel_id: int) -> Sequence[tuple[int, int]]:
        """Return nothing: a cluster's messages are in Cassandra, which has replicas."""
        return ()

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Learn the heads of channels that no snapshot has."""
        before = {channel_id: self._get(channel_id) for channel_id in channel_ids}
        if not before:
            return
        heads = await self._ask(min(before), [*before], list[ChannelHead], FrameKind.HEADS)
        for head in heads:
            # The response isn't ordered with commits. It must not undo one, or validate a page.
            known = self._get(head.channel_id)
            if not known.channel_id or known == before[head.channel_id]:
                self.update_heads([replace(head, version=known.version)])

    async def page(
        self, channel_id: int, limit: int, *, before: int | None = None, after: int | None = None
    ) -> list[bytes]:
        """Return records of a channel, newest first."""
        version = self.channel_version(channel_id)
        if before is not None or after is not None or not version:
            read = PageRead(channel_id, limit, before, after)
            return await self._ask(channel_id, read, list[bytes])
        page = await self._pages.get(channel_id, version, limit) if self._pages else None
        if page is None:
            page = await self._ask(channel_id, NewestRead(channel_id, limit), NewestPage)
            if self._pages is not None:
                await self._pages.put(channel_id, page)
        self._last_page = page
        return page.records[: max(limit, 0)]

    async def page_around(self, channel_id: int, id: int, limit: int) -> list[bytes]:
        """Return a record and its neighbors, newest first."""
        return await self._ask(channel_id, AroundRead(channel_id, id, limit), list[bytes])

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        """Return the records of single messages."""
        return await self._ask(places[0][0], FetchRead(places), list[bytes]) if places else []

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        """Return the marks and pins of messages."""
        page = self._last_page
        if page.version and page.version == self.channel_version(channel_id):
            ids = [id for id in ids if id not in page.unmarked]
        read = ExtrasRead(channel_id, ids, user_id, cold)
        return await self._ask(channel_id, read, dict[int, MessageMarks]) if ids else {}

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        """Return users who set a mark."""
        return await self._ask(channel_id, MarksRead(channel_id, id, name, after, limit), list[int])

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        """Return the number of messages above an ID."""
        return await self._ask(channel_id, CountRead(channel_id, after, limit), int)

    async def _ask(
        self, channel_id: int, request: object, result: type[T], kind: FrameKind = FrameKind.READ
    ) -> T:
        aggregate_id = None
        if self._aggregate_id_of is not None:
            aggregate_id = await self._aggregate_id_of(channel_id)
        response = await self._read(aggregate_id or 0, kind, msgspec.msgpack.encode(request))
        if response == OUTDATED:
            raise OutdatedDataError
        if response == UNAVAILABLE:
            raise MessagesUnavailableError("The leader cannot read messages.", RETRY_AFTER_S)
        return msgspec.msgpack.decode(response, type=result)
