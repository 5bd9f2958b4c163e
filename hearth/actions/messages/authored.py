"""Finds users' messages across the whole server, for exports and purges."""

from collections.abc import AsyncIterator, Collection, Iterable

from hearth.actions.messages.channel_scan import ChannelPage, iter_pages
from hearth.actions.messages.render import decode_messages
from hearth.core.messages.log import MessageLog


async def iter_authored(
    log: MessageLog, user_ids: Collection[int], limit: int
) -> AsyncIterator[list[ChannelPage]]:
    """Yield all messages of these users, in batches of fewer than three times `limit`.

    No page is empty. A log without an author index has to read every message.
    """
    batch: list[ChannelPage] = []
    size = 0
    async for pages in _iter_candidates(log, user_ids, limit):
        for page in _filter_authored(pages, {*user_ids}):
            batch.append(page)
            size += len(page.messages)
        if size >= limit:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


def _filter_authored(pages: Iterable[ChannelPage], user_ids: set[int]) -> Iterable[ChannelPage]:
    for channel_id, messages in pages:
        if authored := [message for message in messages if message.author_id in user_ids]:
            yield ChannelPage(channel_id, authored)


async def _iter_candidates(
    log: MessageLog, user_ids: Collection[int], limit: int
) -> AsyncIterator[list[ChannelPage]]:
    if log.lookup is not None:
        for user_id in user_ids:
            async for channel_id, ids in log.lookup.ids_by_user(user_id, limit):
                records = await log.fetch([(channel_id, id) for id in ids])
                yield [ChannelPage(channel_id, decode_messages(records))]
    elif user_ids:
        async for pages in iter_pages(log, await log.channels(), limit):
            yield pages
