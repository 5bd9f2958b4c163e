"""Follows old links and replies to messages that have moved."""

from collections.abc import AsyncIterator

from hearth.actions.messages.render import (
    decode_messages,
    fetch_messages,
    render_messages,
    try_fetch_message,
)
from hearth.core.errors import ApiError
from hearth.core.messages.models import Message
from hearth.core.messages.moves import MessageLocation, MovedMessageObject
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, MessageScope

PAGE_SIZE = 100


async def find_message(runtime: Runtime, channel_id: int, message_id: int) -> Message | None:
    """Return a message from the channel that it was in, or from where it has moved."""
    message = await try_fetch_message(runtime, channel_id, message_id)
    return message or await find_moved_message(runtime, message_id)


async def find_moved_message(runtime: Runtime, message_id: int) -> Message | None:
    """Return a message that has a stored location. The caller must check access to its channel."""
    location = (await runtime.metadata.get_message_locations([message_id])).get(message_id)
    return None if location is None else await _fetch(runtime, location)


async def _fetch(runtime: Runtime, location: MessageLocation) -> Message | None:
    records = await runtime.log.fetch([(id, location.id) for id in location.channel_ids])
    return next(iter(decode_messages(records)), None)


async def iter_moved(
    runtime: Runtime, *, guild_id: int | None = None, oldest: int = 0
) -> AsyncIterator[list[Message]]:
    """Yield the messages with a stored location and an ID from `oldest` on, in batches.

    A sweep through channels ends with these, because one may have moved behind it.
    """
    after = oldest - 1
    while locations := await runtime.metadata.list_message_locations(
        after=after, limit=PAGE_SIZE, guild_id=guild_id
    ):
        keys = [(channel_id, row.id) for row in locations for channel_id in row.channel_ids]
        yield decode_messages(await runtime.log.fetch(keys))
        after = locations[-1].id


async def enter_channel(scope: GuildScope, channel_id: int) -> MessageScope:
    """Return the caller's scope in another channel of this guild, or raise as a request would."""
    await scope.runtime.archived_threads.load(scope.aggregate, channel_id)
    params = {**scope.params, "channel_id": channel_id}
    entered = MessageScope(scope.runtime, scope.aggregate, scope.caller, params)
    entered.reason = scope.reason
    entered.authorize()
    return entered


async def follow_move(scope: GuildScope, message_id: int) -> MessageScope | None:
    """Return the caller's scope in a moved message's channel, unless they can't read that."""
    location = (await scope.runtime.metadata.get_message_locations([message_id])).get(message_id)
    if location is None:
        return None
    message = await _fetch(scope.runtime, location)
    try:
        entered = await enter_channel(scope, (message or location).channel_id)
    except ApiError as exc:
        if exc.error.status >= 500:
            raise
        return None
    return entered if entered.has_permission(P.READ_MESSAGE_HISTORY) else None


@operation(
    "GET", "/guilds/{guild_id}/moved-messages/{message_id}", rate=Rate(50, per=5), extension=True
)
async def get_moved_message(scope: GuildScope, message_id: int) -> MovedMessageObject:
    """Return a message that a link or a reply names in the wrong channel.

    One that the caller can't read looks like a deleted one.
    """
    entered = await follow_move(scope, message_id)
    if entered is None:
        return MovedMessageObject()
    messages = await fetch_messages(entered, [message_id])
    rendered = await render_messages(entered, messages, cold=True)
    return MovedMessageObject(
        channel_id=str(entered.channel.id), message=next(iter(rendered), None)
    )
