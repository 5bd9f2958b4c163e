"""Reading a channel's message history."""

import asyncio
from collections.abc import Sequence

from hearth.actions.messages.render import (
    await_authorized,
    decode_messages,
    fetch_message,
    render_messages,
)
from hearth.core.messages.models import MessageObject, MessagesQuery
from hearth.core.operations import PageWithGaps, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import MessageScope

MAX_GAPS = 32
"""Proxies limit the size of headers, so a response names only the nearest gaps."""


@operation("GET", "/channels/{channel_id}/messages", rate=Rate(50, per=5), runs_on="any_worker")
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
    newest = query.around is None and query.before is None and query.after is None
    rendered = await render_messages(scope, messages, cold=not newest)
    if not (gaps := log.gaps(channel_id)):
        return rendered
    page = PageWithGaps(rendered)
    page.gaps = _format_gaps(gaps, messages[len(messages) // 2].id if messages else 0)
    return page


def _format_gaps(gaps: Sequence[tuple[int, int]], near_id: int) -> str:
    nearest = sorted(gaps, key=lambda gap: abs(gap[0] - near_id))[:MAX_GAPS]
    return ",".join(f"{first}-{last}" for first, last in sorted(nearest))


@operation(
    "GET",
    "/channels/{channel_id}/messages/{message_id}",
    needs=P.READ_MESSAGE_HISTORY,
    runs_on="any_worker",
)
async def get_message(scope: MessageScope, message_id: int) -> MessageObject:
    """Return a message."""
    return (await render_messages(scope, [await fetch_message(scope, message_id)]))[0]
