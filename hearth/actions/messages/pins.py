"""Pinned messages (Discord reference, "Message resource", from "Get Channel Pins")."""

from hearth.actions.messages.in_threads import require_unlocked
from hearth.actions.messages.reach import open_for_all, require_reachable
from hearth.actions.messages.reading import (
    fetch_messages,
    load_named,
    message_of,
    page,
    referenced_by,
)
from hearth.actions.messages.system_messages import write_system_message
from hearth.core.errors import (
    MAX_PINS,
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    WRONG_CHANNEL_TYPE,
    Refused,
)
from hearth.core.events.messages import ChannelPinsUpdate, MessageUpdate
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.messages import (
    WRITTEN,
    Message,
    MessageObject,
    MessageReference,
    MessageType,
)
from hearth.core.models.pins import (
    MOST_PINS,
    PinnedMessageObject,
    PinnedMessagesObject,
    PinsQuery,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Exists, Kind, Missing, TooMany
from hearth.core.wire import timestamp
from hearth.world.rollback import best_effort
from hearth.world.scopes import Audit, InChannel, InMessages


@operation("GET", "/channels/{channel_id}/messages/pins", anywhere=True)
async def list_pins(here: InMessages, query: PinsQuery) -> PinnedMessagesObject:
    """A page of a channel's pins, newest first; empty without READ_MESSAGE_HISTORY."""
    before_ms = query.before_ms
    found, more = await _pins(here, query.limit, before_ms)
    items = [
        PinnedMessageObject(pinned_at=timestamp(at_ms), message=shown) for at_ms, shown in found
    ]
    return PinnedMessagesObject(items=items, has_more=more)


@operation("PUT", "/channels/{channel_id}/messages/pins/{message_id}", needs=P.PIN_MESSAGES)
async def create_pin(here: InMessages, message_id: int) -> None:
    """Pin a message. A system message announces it."""
    message = _pinnable(here, message_id)
    if message.type not in WRITTEN:
        raise Refused(SYSTEM_MESSAGE)
    guild = here.snapshot.guild
    if guild is None:
        await require_reachable(here)  # The system message goes to the other person too.
    entry = Entry(Kind.PIN, here.channel.id, message_id, at_ms=here.world.wall_ms(), most=MOST_PINS)
    if await _post(here, entry):
        if guild is None:
            with best_effort("opening a DM"):
                await open_for_all(here)
        guild_id = None if guild is None else guild.id
        await write_system_message(
            here,
            MessageType.CHANNEL_PINNED_MESSAGE,
            reference=MessageReference(here.channel.id, message_id, guild_id),
        )
        await _audit(here, AuditAction.MESSAGE_PIN, message)


@operation("DELETE", "/channels/{channel_id}/messages/pins/{message_id}", needs=P.PIN_MESSAGES)
async def delete_pin(here: InMessages, message_id: int) -> None:
    """Unpin a message."""
    message = _pinnable(here, message_id)
    if await _post(here, Entry(Kind.UNPIN, here.channel.id, message_id)):
        await _audit(here, AuditAction.MESSAGE_UNPIN, message)


@operation("GET", "/channels/{channel_id}/pins", anywhere=True)
async def deprecated_list_pins(here: InMessages) -> list[MessageObject]:
    """The newest 50 pinned messages of a channel; empty without READ_MESSAGE_HISTORY."""
    found, _ = await _pins(here, 50, None)
    return [shown for _, shown in found]


@operation("PUT", "/channels/{channel_id}/pins/{message_id}", needs=P.PIN_MESSAGES)
async def deprecated_create_pin(here: InMessages, message_id: int) -> None:
    """Pin a message, at the former address of create_pin."""
    await create_pin(here, message_id)


@operation("DELETE", "/channels/{channel_id}/pins/{message_id}", needs=P.PIN_MESSAGES)
async def deprecated_delete_pin(here: InMessages, message_id: int) -> None:
    """Unpin a message, at the former address of delete_pin."""
    await delete_pin(here, message_id)


async def _pins(
    here: InChannel, limit: int, before_ms: int | None
) -> tuple[list[tuple[int, MessageObject]], bool]:
    """Return pinned messages with the time of each pin, and whether there are more."""
    if not here.may(P.READ_MESSAGE_HISTORY):
        return [], False
    pins = await here.world.log.pins(here.channel.id)
    pins = [pin for pin in pins if before_ms is None or pin[0] < before_ms]
    when = {message_id: at_ms for at_ms, message_id in pins[:limit]}
    messages = await fetch_messages(here, when)
    shown = await page(here, messages, cold=True)
    pairs = zip(messages, shown, strict=True)
    return [(when[message.id], each) for message, each in pairs], len(pins) > limit


def _pinnable(here: InChannel, message_id: int) -> Message:
    """Return a message that can be pinned."""
    if here.channel.type not in TEXT_CHANNELS:
        raise Refused(WRONG_CHANNEL_TYPE)
    here.require_unarchived()
    require_unlocked(here)
    return message_of(here, message_id)


async def _post(here: InChannel, entry: Entry) -> bool:
    """Pin or unpin a message and tell readers; return False if nothing had to change."""
    message = message_of(here, entry.id)
    await load_named(here.world, [message, referenced_by(here, message)])
    # Read the message again, because it may have been edited. Nothing awaits from here on.
    message = message_of(here, entry.id)
    told = (
        MessageUpdate(message, referenced_by(here, message)),
        ChannelPinsUpdate(here.channel.id),
    )
    try:
        await here.world.post(here.home, entry, *told)
    except Exists:
        return False
    except Missing as error:
        if entry.kind is Kind.PIN:
            raise Refused(UNKNOWN_MESSAGE) from error
        return False
    except TooMany as error:
        raise Refused(MAX_PINS) from error
    return True


async def _audit(here: InChannel, action: AuditAction, message: Message) -> None:
    if here.snapshot.guild is not None:
        options = {"channel_id": str(here.channel.id), "message_id": str(message.id)}
        with best_effort("audit entry"):
            await here.write_audit(Audit(action, message.author_id, options=options))
