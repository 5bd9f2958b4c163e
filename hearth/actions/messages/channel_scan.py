"""Reads whole channels for exports and purges.

Most threads have only a few messages, so one step reads many of them.
"""

from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import NamedTuple, TypeVar

from hearth.actions.messages.render import decode_messages
from hearth.core.ids import MAX_ID
from hearth.core.messages.log import HistoryReader, MessageLog
from hearth.core.messages.models import Message

KEYS_PER_STEP = 2_000
"""How many messages or marks one step counts or lists. The log's other reads wait meanwhile."""

READ_COST = 10
"""The cost of a read that finds nothing, in keys."""

T = TypeVar("T")
R = TypeVar("R")


class ChannelPage(NamedTuple):
    """Consecutive messages of one channel, oldest first."""

    channel_id: int
    messages: list[Message]


async def iter_pages(
    log: MessageLog, channel_ids: Iterable[int], limit: int
) -> AsyncIterator[list[ChannelPage]]:
    """Yield all messages of these channels in order, in batches of fewer than twice `limit`.

    Each channel has at least one page, which may be empty.
    """
    pending, after = deque(channel_ids), 0

    async def read_batch(reader: HistoryReader) -> list[ChannelPage]:
        nonlocal after
        pages: list[ChannelPage] = []
        size = 0
        while pending and size < limit:
            records = await reader.page(pending[0], limit, after=after)
            messages = decode_messages(records[::-1])
            pages.append(ChannelPage(pending[0], messages))
            size += max(len(records), 1)
            if messages and len(records) == limit:
                after = messages[-1].id
            else:
                pending.popleft()
                after = 0
        return pages

    while pending:
        yield await log.read_together(read_batch)


async def read_each(
    log: MessageLog,
    items: Iterable[T],
    read: Callable[[HistoryReader, T], Awaitable[R]],
    count_keys: Callable[[R], int],
) -> list[R]:
    """Return the result of `read` for each item. `count_keys` says how much a result has cost."""
    pending, results = deque(items), list[R]()

    async def read_batch(reader: HistoryReader) -> None:
        keys = 0
        while pending and keys < KEYS_PER_STEP:
            results.append(await read(reader, pending.popleft()))
            keys += READ_COST + count_keys(results[-1])

    while pending:
        await log.read_together(read_batch)
    return results


async def count_messages(log: MessageLog, channel_ids: list[int]) -> int:
    """Return the total number of messages in these channels."""

    def count_first(reader: HistoryReader, channel_id: int) -> Awaitable[int]:
        return reader.count_after(channel_id, 0, KEYS_PER_STEP)

    counts = await read_each(log, channel_ids, count_first, count_keys=int)
    total = 0
    for channel_id, count in zip(channel_ids, counts, strict=True):
        is_large = count == KEYS_PER_STEP
        total += await log.count_after(channel_id, 0, MAX_ID) if is_large else count
    return total
