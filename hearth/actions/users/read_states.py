"""Read states, and the mention badges that depend on them (discord-userdoccers, "Read states")."""

from collections.abc import Iterable

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.users.mention_counts import count_mentions, load_user_state
from hearth.actions.users.read_marks import ACK_RATE, ReadMark, save_read_marks
from hearth.core.errors import USERS_ONLY, ApiError, rate_limited
from hearth.core.messages.events import MessageAck
from hearth.core.operations import Principal, operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.events import ChannelPinsAck
from hearth.core.users.settings import (
    AckObject,
    AckPut,
    BulkAckPut,
    MentionCountObject,
    PinAck,
    ReadStateObject,
    UnreadStateObject,
    UserState,
)
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.rate_limits import count_call
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, HumanScope, MessageScope

MAX_SMALL_BATCH = 100
"""A request with more channels than this also counts against `BIG_BATCH_RATE`."""
BIG_BATCH_RATE = Rate(10, per=60)


@operation(
    "POST", "/channels/{channel_id}/messages/{message_id}/ack", rate=ACK_RATE, extension=True
)
async def ack_message(scope: MessageScope, message_id: int, body: AckPut) -> AckObject:
    """Mark a channel as read up to a message.

    With `manual`, later messages are unread again. Without a `mention_count`, the server counts the
    mentions in them.
    """
    _require_human(scope.caller)
    ack = MessageAck(scope.caller.user_id, scope.channel.id, message_id, scope.runtime.wall_ms())
    ack.last_viewed, ack.flags = body.last_viewed, body.flags
    if body.manual:
        await catch_up(scope.runtime)  # Otherwise the caller's newest message would undo the mark.
        ack.manual, ack.mention_count = True, body.mention_count
        if ack.mention_count is None:
            ack.mention_count = await _mentions_after(scope, ack)
    scope.runtime.acknowledge(ack)
    return AckObject()


async def _mentions_after(scope: MessageScope, ack: MessageAck) -> int:
    """Mark a channel as read up to a message; return the mentions of the caller after it."""
    scope.runtime.read_states.set(
        ack.user, ack.channel, ack.message_id, rewind=True, at_ms=ack.version
    )
    return (await _unread_states(scope, [scope.channel.id]))[0].mention_count


@operation(
    "GET", "/channels/{channel_id}/messages/mention-count", rate=Rate(20, per=10), extension=True
)
async def get_mention_count(scope: MessageScope) -> MentionCountObject:
    """Return the number of unread messages in a channel that mention the caller."""
    [state] = await _unread_states(scope, [scope.channel.id])
    return MentionCountObject(mention_count=state.mention_count)


@operation("GET", "/channels/{channel_id}/unread-state", rate=Rate(20, per=10), extension=True)
async def get_unread_state(scope: MessageScope) -> UnreadStateObject:
    """Return a channel's newest message, the caller's read position and their unread mentions."""
    [state] = await _unread_states(scope, [scope.channel.id])
    return state


@operation("GET", "/guilds/{guild_id}/unread-states", rate=Rate(20, per=10), extension=True)
async def list_unread_states(scope: GuildScope) -> list[UnreadStateObject]:
    """Return the unread states of a guild's readable channels and active threads."""
    snapshot = scope.snapshot
    threads = (thread.channel for thread in snapshot.threads.values())
    readable = filter(scope.has_message_access, (*snapshot.channels.values(), *threads))
    return await _unread_states(scope, [channel.id for channel in readable])


async def _unread_states(
    scope: GuildScope | MessageScope, channel_ids: list[int]
) -> list[UnreadStateObject]:
    _require_human(scope.caller)
    runtime, caller_id, aggregate = scope.runtime, scope.caller.user_id, scope.aggregate
    await catch_up(runtime)
    user_state = await load_user_state(runtime, caller_id)
    guilds, dm_ids = ([aggregate], []) if scope.snapshot.guild else ([], channel_ids)
    read_states = await build_read_states(runtime, caller_id, user_state, guilds, dm_ids)
    by_id = {int(state.id): state for state in read_states}
    # The scope's snapshot has the thread counters from before `catch_up`.
    current = aggregate.snapshot or scope.snapshot

    def render(channel_id: int) -> UnreadStateObject:
        state = by_id.get(channel_id)
        thread = current.thread(channel_id) or scope.snapshot.thread(channel_id)
        last_id = aggregate.last_id(channel_id) or (thread.count.last_id if thread else None)
        return UnreadStateObject(
            id=str(channel_id),
            last_message_id=str(last_id) if last_id else None,
            last_read_id=state.last_message_id if state else "0",
            mention_count=state.mention_count if state else 0,
            message_count=thread.count.messages if thread else None,
        )

    return [*map(render, channel_ids)]


@operation("DELETE", "/channels/{channel_id}/messages/ack", rate=Rate(20, per=10), extension=True)
async def delete_ack(scope: MessageScope) -> None:
    """Delete the caller's read state of a channel."""
    _require_human(scope.caller)
    await scope.runtime.delete_read_state(scope.caller.user_id, scope.channel.id)


@operation("POST", "/channels/{channel_id}/pins/ack", rate=Rate(20, per=10), extension=True)
async def ack_pins(scope: MessageScope) -> None:
    """Mark all pins of a channel as seen."""
    _require_human(scope.caller)
    runtime, caller_id = scope.runtime, scope.caller.user_id
    at_ms = runtime.log.last_pin_ms(scope.channel.id) or 0
    ack = PinAck(user_id=caller_id, channel_id=scope.channel.id, at_ms=at_ms)
    event = ChannelPinsAck(caller_id, scope.channel.id, at_ms, runtime.wall_ms())
    await runtime.write([ack], events=[event])


@operation("POST", "/guilds/{guild_id}/ack", rate=Rate(10, per=10), status=204, extension=True)
async def ack_guild(scope: GuildScope) -> None:
    """Mark all visible channels of a guild and the joined threads as read."""
    _require_human(scope.caller)
    runtime, caller_id = scope.runtime, scope.caller.user_id
    user_state = await load_user_state(runtime, caller_id)
    read = {state.channel_id: state.last_message_id for state in user_state.read_states}
    joined = [thread.channel for thread in scope.snapshot.joined_threads(caller_id)]
    for channel in [*scope.snapshot.channels.values(), *joined]:
        last = scope.aggregate.last_id(channel.id)
        unread = last is not None and last > read.get(channel.id, 0)
        if last is not None and unread and scope.has_message_access(channel):
            runtime.acknowledge(MessageAck(caller_id, channel.id, last, runtime.wall_ms()))


@operation("POST", "/read-states/ack-bulk", rate=Rate(20, per=10), status=204, extension=True)
async def ack_bulk(scope: HumanScope, body: BulkAckPut) -> None:
    """Mark several channels as read or unread. Channels that the caller cannot see are skipped."""
    runtime = scope.runtime
    if len(body.read_states) > MAX_SMALL_BATCH:
        count_call(runtime, scope.aggregate, "ack_bulk_large", BIG_BATCH_RATE, scope.caller, 0)
    marks = [
        ReadMark(
            scope.caller.user_id,
            state.channel_id,
            state.message_id,
            state.read_at,
            manual=state.manual,
            to_newest=state.to_newest,
        )
        for state in body.read_states
        if not state.read_state_type  # Other types are for features that Hearth does not have.
    ]
    if await save_read_marks(runtime, marks):
        raise rate_limited(1.0)


def _require_human(who: Principal) -> None:
    if who.kind != "user":
        raise ApiError(USERS_ONLY)


async def build_read_states(
    runtime: Runtime,
    user_id: int,
    user_state: UserState,
    aggregates: Iterable[Aggregate],
    dm_ids: Iterable[int],
) -> list[ReadStateObject]:
    """Return a user's read states, and the mentions after each of them.

    Mentions of the user always count. Mentions of everyone and of roles, and messages of DMs, count
    unless the user muted or suppressed them. An expired mute does not count. The result can have
    channels that the user no longer sees: the caller must remove them.
    """
    read = {state.channel_id: state.last_message_id for state in user_state.read_states}
    await catch_up(runtime)
    counts = await count_mentions(runtime, user_id, user_state, aggregates, dm_ids)
    pins = {ack.channel_id: timestamp(ack.at_ms) for ack in user_state.pin_acks}
    never = timestamp(0)
    return [
        ReadStateObject(
            id=str(channel_id),
            last_message_id=str(read.get(channel_id, 0)),
            mention_count=counts.get(channel_id, 0),
            last_pin_timestamp=pins.get(channel_id, never),
        )
        for channel_id in sorted(read.keys() | counts.keys() | pins.keys())
    ]
