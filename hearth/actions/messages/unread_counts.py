"""Counts the messages that a user has not read."""

from hearth.core.messages.models import MessageCount, MessageCountQuery
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import MessageScope

MAX_COUNT = 50_000
"""Maximum messages that one request counts. Counting them takes about 50 ms."""


@operation(
    "GET",
    "/channels/{channel_id}/messages/count",
    needs=P.READ_MESSAGE_HISTORY,
    rate=Rate(30, per=10),
    runs_on="any_worker",
    extension=True,
)
async def count_messages(scope: MessageScope, query: MessageCountQuery) -> MessageCount:
    """Return how many messages the channel has after the message `after`."""
    count = await scope.runtime.log.count_after(scope.channel.id, query.after, MAX_COUNT + 1)
    return MessageCount(count=min(count, MAX_COUNT), capped=count > MAX_COUNT)
