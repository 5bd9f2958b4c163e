"""Reading a channel's message history."""

import asyncio
from collections.abc import Sequence

from hearth.actions.messages.render import (
    await_authorized,
    decode_messages,
    fetch_message,
    render_messages,
)
from hearth.core.messages.models import Message, MessageObject, MessagesQuery
from hearth.core.operations import PageWithGaps, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import MessageScope

MAX_GAPS = 32
"""Proxies limit the size of headers, so a response names only the nearest gaps."""

MAX_GUEST_PAGES = 3
"""How many more pages are read to fill one for a guest."""


@operation(
    "GET",
    "/channels/{channel_id}/messages",
    rate=Rate(50, per=5),
    runs_on="any_worker",
    guests=True,
)
async def list_messages(scope: MessageScope, query: MessagesQuery) -> list[MessageObject]:
    """List a channel's messages, newest first. Empty without READ_MESSAGE_HISTORY."""
    if not scope.has_permission(P.READ_MESSAGE_HISTORY):
        return []
    runtime = scope.runtime
    if runtime.pending_appends and (delay_s := runtime.load.reserve_read(runtime.clock.now())):
        await await_authorized(scope, asyncio.sleep(delay_s))
    log, channel_id, limit = runtime.log, scope.channel.id, query.limit
    if query.around is not None:
        # As on Discord: half of `limit` on both sides, and the message itself. 100 gives 101.
        records = await log.page_around(channel_id, query.around, limit // 2)
    else:
        # `after` takes precedence over `before`, as in list_my_guilds.
        before = query.before if query.after is None else None
        records = await log.page(channel_id, limit, before=before, after=query.after)
    messages = decode_messages(records)
    if scope.caller.guest:
        return await render_messages(scope, await _fill_guest_page(scope, query, messages))
    newest = query.around is None and query.before is None and query.after is None
    rendered = await render_messages(scope, messages, cold=not newest)
    if not (gaps := log.gaps(channel_id)):
        return rendered
    page = PageWithGaps(rendered)
    page.gaps = _format_gaps(gaps, messages[len(messages) // 2].id if messages else 0)
    return page


async def _fill_guest_page(
    scope: MessageScope, query: MessagesQuery, page: list[Message]
) -> list[Message]:
    """Replace the messages that a guest doesn't see. Clients take a short page for the last one."""
    view = scope.guest_view()
    shown = [*filter(view.has_message, page)]
    if query.around is not None:
        return shown
    log, first_id, limit = scope.runtime.log, view.guest.first_message_id, query.limit
    for _ in range(MAX_GUEST_PAGES):
        if len(shown) >= limit or len(page) < limit:
            break
        if query.after is not None:
            records = await log.page(scope.channel.id, limit, after=max(page[0].id, first_id - 1))
        elif page[-1].id >= first_id:
            records = await log.page(scope.channel.id, limit, before=page[-1].id)
        else:
            break
        page = decode_messages(records)
        shown += filter(view.has_message, page)
    shown.sort(key=lambda message: message.id, reverse=True)
    return shown[:limit] if query.after is None else shown[-limit:]


def _format_gaps(gaps: Sequence[tuple[int, int]], near_id: int) -> str:
    nearest = sorted(gaps, key=lambda gap: abs(gap[0] - near_id))[:MAX_GAPS]
    return ",".join(f"{first}-{last}" for first, last in sorted(nearest))


@operation(
    "GET",
    "/channels/{channel_id}/messages/{message_id}",
    needs=P.READ_MESSAGE_HISTORY,
    runs_on="any_worker",
    guests=True,
)
async def get_message(scope: MessageScope, message_id: int) -> MessageObject:
    """Return a message."""
    return (await render_messages(scope, [await fetch_message(scope, message_id)]))[0]
