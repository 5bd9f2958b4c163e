"""Counts the messages that a person has not read."""

from hearth.core.limits import Rate
from hearth.core.models.messages import MessageCount, MessageCountQuery
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.scopes import InMessages

COUNTED = 50_000
"""Maximum messages that one request counts. Counting them takes about 50 ms."""


@operation(
    "GET",
    "/channels/{channel_id}/messages/count",
    needs=P.READ_MESSAGE_HISTORY,
    rate=Rate(30, per=10),
    anywhere=True,
)
async def count_messages(here: InMessages, query: MessageCountQuery) -> MessageCount:
    """Return how many messages the channel has after the message `after`."""
    count = await here.world.log.count_after(here.channel.id, query.after, COUNTED + 1)
    return MessageCount(count=min(count, COUNTED), capped=count > COUNTED)
