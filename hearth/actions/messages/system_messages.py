"""Writes system messages, such as "pinned a message" or the record of a call."""

from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import CallRecord, Message, MessageReference, MessageType
from hearth.core.messages.record import encode_record
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import ChannelScope


async def write_system_message(
    scope: ChannelScope,
    kind: MessageType,
    *,
    content: str = "",
    mentions: tuple[int, ...] = (),
    reference: MessageReference | None = None,
    call: CallRecord | None = None,
    everyone: bool = False,
) -> int:
    """Write a system message in the caller's name into the channel; return its ID.

    The message only announces a change, so a storage failure does not reject the call.
    """
    message = Message(
        id=scope.runtime.make_id(),
        channel_id=scope.channel.id,
        author_id=scope.caller.user_id,
        type=kind,
        content=content,
        mention_everyone=everyone,
        mentions=mentions,
        reference=reference,
        call=call,
    )
    entry = LogEntry(EntryKind.CREATE, message.channel_id, message.id, encode_record(message))
    with best_effort("system message"):
        await scope.runtime.append(scope.aggregate, entry, MessageCreate(message))
    return message.id
