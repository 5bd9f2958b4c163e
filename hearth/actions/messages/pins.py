"""Pinned messages (Discord reference, "Message resource", from "Get Channel Pins")."""

from msgspec import Struct

from hearth.actions.messages.audit import (
    store_if_possible,
    write_audit_once,
)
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
from hearth.actions.messages.system_messages import (
    draft_system_message,
    post_system_message,
)
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.errors import (
    MAX_PINS,
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    WRONG_CHANNEL_TYPE,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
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
from hearth.runtime.follow_ups import follow_up, is_retry
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import AuditDraft, ChannelScope, MessageScope


@operation("GET", "/channels/{channel_id}/messages/pins", runs_on="any_worker")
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
    entry = LogEntry(
        EntryKind.PIN,
        scope.channel.id,
        message_id,
        at_ms=scope.runtime.wall_ms(),
        limit=MAX_CHANNEL_PINS,
    )
    reference = MessageReference(scope.channel.id, message_id, scope.channel.guild_id)
    notice = draft_system_message(
        scope, scope.channel.id, MessageType.CHANNEL_PINNED_MESSAGE, reference=reference
    )
    await _change_pin(scope, message, entry, notice)


@operation("DELETE", "/channels/{channel_id}/messages/pins/{message_id}", needs=P.PIN_MESSAGES)
async def delete_pin(scope: MessageScope, message_id: int) -> None:
    """Unpin a message."""
    message = await _require_pinnable(scope, message_id)
    if any(id == message_id for _, id in await scope.runtime.log.pins(scope.channel.id)):
        await postpone_expiry(scope.runtime, scope.aggregate.id, "pin", [message_id])
    await _change_pin(scope, message, LogEntry(EntryKind.UNPIN, scope.channel.id, message_id), None)


@operation("GET", "/channels/{channel_id}/pins", runs_on="any_worker")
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


class PinChange(Struct):
    """The records of a pin change. Only a pin has a `notice`, and only a guild an `audit`."""

    message_id: int
    notice: Message | None
    audit: AuditEntry | None


async def _change_pin(
    scope: ChannelScope, message: Message, entry: LogEntry, notice: Message | None
) -> None:
    change = PinChange(message.id, notice, None)
    if scope.snapshot.guild is not None:
        action = AuditAction.MESSAGE_PIN if notice else AuditAction.MESSAGE_UNPIN
        options = {"channel_id": str(scope.channel.id), "message_id": str(message.id)}
        change.audit = scope.audit_entry(AuditDraft(action, message.author_id, options=options))
    step = Step("record_pin_change", {"channel_id": scope.channel.id}, change)
    async with follow_up(scope, step) as entries:
        if not await _is_applied(scope, change):
            await store_if_possible(scope, entries)
        await preload_messages(scope, [(scope.channel.id, message.id)])
        if not await _apply_pin_change(scope, entry):
            entries.clear()


async def _is_applied(scope: ChannelScope, change: PinChange) -> bool:
    pins = await scope.runtime.log.pins(scope.channel.id)
    return any(id == change.message_id for _, id in pins) == (change.notice is not None)


@operation()
async def record_pin_change(scope: ChannelScope, body: PinChange) -> None:
    """Write a pin's system message and audit entry, unless a crash prevented the change."""
    if is_retry(scope) and not await _is_applied(scope, body):
        return
    try:
        if body.notice is not None:
            await open_dm_for_all(scope)
            await post_system_message(scope, body.notice)
    finally:
        if body.audit is not None:
            await write_audit_once(scope, body.audit)
