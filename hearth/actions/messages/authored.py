"""Finds users' messages across the whole server, for exports and purges."""

from collections.abc import AsyncIterator, Sequence

from hearth.actions.messages.render import try_decode_message
from hearth.core.messages.log import MessageLog


async def iter_candidates(
    log: MessageLog, user_ids: Sequence[int], limit: int
) -> AsyncIterator[tuple[int, list[bytes]]]:
    """Yield pages that include all messages of these users: a channel, and records oldest first.

    The caller must check each author. A log without an author index yields every message.
    """
    if log.lookup is not None:
        for user_id in user_ids:
            async for channel_id, ids in log.lookup.ids_by_user(user_id, limit):
                if page := await log.fetch([(channel_id, id) for id in ids]):
                    yield channel_id, page
        return
    for channel_id in await log.channels() if user_ids else ():
        after = 0
        while page := await log.page(channel_id, limit, after=after):
            yield channel_id, page[::-1]
            newest = next(filter(None, map(try_decode_message, page)), None)
            if newest is None or len(page) < limit:
                break
            after = newest.id
