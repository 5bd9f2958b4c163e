"""Pinned messages (Discord reference, "Message resource", from "Get Channel Pins")."""

from hearth.actions.messages.dm_access import open_dm_for_all
from hearth.actions.messages.render import (
    fetch_messages,
    get_referenced_message,
    load_message,
    load_message_users,
    preload_messages,
    render_messages,
    require_message,
)
from hearth.actions.messages.system_messages import write_system_message
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.errors import (
    MAX_PINS,
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    WRONG_CHANNEL_TYPE,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.messages.events import ChannelPinsUpdate, MessageUpdate
from hearth.core.messages.log import (
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
)
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    MessageObject,
    MessageReference,
    MessageType,
)
from hearth.core.messages.pins import (
    MAX_CHANNEL_PINS,
    PinnedMessageObject,
    PinnedMessagesObject,
    PinsQuery,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import AuditDraft, ChannelScope, MessageScope


@operation("GET", "/channels/{channel_id}/messages/pins", anywhere=True)
async def list_pins(scope: MessageScope, query: PinsQuery) -> PinnedMessagesObject:
    """List a channel's pins, newest first. Empty without READ_MESSAGE_HISTORY."""
    before_ms = query.before_ms
    pins, has_more = await _load_pins(scope, query.limit, before_ms)
    items = [
        PinnedMessageObject(pinned_at=timestamp(at_ms), message=rendered)
        for at_ms, rendered in pins
    ]
    return PinnedMessagesObject(items=items, has_more=has_more)


@operation("PUT", "/channels/{channel_id}/messages/pins/{message_id}", needs=P.PIN_MESSAGES)
async def create_pin(scope: MessageScope, message_id: int) -> None:
    """Pin a message. A system message announces it."""
    message = await _require_pinnable(scope, message_id)
    if message.type not in USER_MESSAGE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    guild = scope.snapshot.guild
    entry = LogEntry(
        EntryKind.PIN,
        scope.channel.id,
        message_id,
        at_ms=scope.runtime.wall_ms(),
        limit=MAX_CHANNEL_PINS,
    )
    if await _apply_pin_change(scope, entry):
        if guild is None:
            with best_effort("opening a DM"):
                await open_dm_for_all(scope)
        guild_id = None if guild is None else guild.id
        await write_system_message(
            scope,
            MessageType.CHANNEL_PINNED_MESSAGE,
            reference=MessageReference(scope.channel.id, message_id, guild_id),
        )
        await _audit_pin(scope, AuditAction.MESSAGE_PIN, message)


@operation("DELETE", "/channels/{channel_id}/messages/pins/{message_id}", needs=P.PIN_MESSAGES)
async def delete_pin(scope: MessageScope, message_id: int) -> None:
    """Unpin a message."""
    message = await _require_pinnable(scope, message_id)
    if any(id == message_id for _, id in await scope.runtime.log.pins(scope.channel.id)):
        await postpone_expiry(scope.runtime, scope.aggregate.id, "pin", [message_id])
    await preload_messages(scope, [(scope.channel.id, message_id)])
    if await _apply_pin_change(scope, LogEntry(EntryKind.UNPIN, scope.channel.id, message_id)):
        await _audit_pin(scope, AuditAction.MESSAGE_UNPIN, message)


@operation("GET", "/channels/{channel_id}/pins", anywhere=True)
async def deprecated_list_pins(scope: MessageScope) -> list[MessageObject]:
    """List a channel's 50 newest pins. Empty without READ_MESSAGE_HISTORY."""
    pins, _ = await _load_pins(scope, 50, None)
    return [rendered for _, rendered in pins]


@operation("PUT", "/channels/{channel_id}/pins/{message_id}", needs=P.PIN_MESSAGES)
async def deprecated_create_pin(scope: MessageScope, message_id: int) -> None:
    """Pin a message. Deprecated alias of create_pin."""
    await create_pin(scope, message_id)


@operation("DELETE", "/channels/{channel_id}/pins/{message_id}", needs=P.PIN_MESSAGES)
async def deprecated_delete_pin(scope: MessageScope, message_id: int) -> None:
    """Unpin a message. Deprecated alias of delete_pin."""
    await delete_pin(scope, message_id)


async def _load_pins(
    scope: ChannelScope, limit: int, before_ms: int | None
) -> tuple[list[tuple[int, MessageObject]], bool]:
    """Return pinned messages with the time of each pin, and whether there are more."""
    if not scope.has_permission(P.READ_MESSAGE_HISTORY):
        return [], False
    pins = await scope.runtime.log.pins(scope.channel.id)
    pins = [pin for pin in pins if before_ms is None or pin[0] < before_ms]
    pin_times = {message_id: at_ms for at_ms, message_id in pins[:limit]}
    messages = await fetch_messages(scope, pin_times)
    rendered = await render_messages(scope, messages, cold=True)
    pairs = zip(messages, rendered, strict=True)
    return [(pin_times[message.id], item) for message, item in pairs], len(pins) > limit


async def _require_pinnable(scope: ChannelScope, message_id: int) -> Message:
    """Return a message that can be pinned."""
    if scope.channel.type not in TEXT_CHANNELS:
        raise ApiError(WRONG_CHANNEL_TYPE)
    await preload_messages(scope, [(scope.channel.id, message_id)])
    scope.require_unarchived()
    require_unlocked(scope)
    return await load_message(scope, message_id)


async def _apply_pin_change(scope: ChannelScope, entry: LogEntry) -> bool:
    """Pin or unpin a message and publish the events. Return False if nothing changed."""
    message = require_message(scope, entry.id)
    await load_message_users(scope.runtime, [message, get_referenced_message(scope, message)])
    # Reload in case of a concurrent edit. Do not await between here and the append.
    message = require_message(scope, entry.id)
    events = (
        MessageUpdate(message, get_referenced_message(scope, message)),
        ChannelPinsUpdate(scope.channel.id),
    )
    try:
        await scope.runtime.append(scope.aggregate, entry, *events)
    except EntryExistsError:
        return False
    except EntryNotFoundError as error:
        if entry.kind is EntryKind.PIN:
            raise ApiError(UNKNOWN_MESSAGE) from error
        return False
    except EntryLimitError as error:
        raise ApiError(MAX_PINS) from error
    return True


async def _audit_pin(scope: ChannelScope, action: AuditAction, message: Message) -> None:
    if scope.snapshot.guild is not None:
        options = {"channel_id": str(scope.channel.id), "message_id": str(message.id)}
        with best_effort("audit entry"):
            await scope.write_audit(AuditDraft(action, message.author_id, options=options))
