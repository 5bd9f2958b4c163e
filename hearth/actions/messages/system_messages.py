"""Writes system messages, such as "pinned a message" or the record of a call."""

from hearth.core.events.messages import MessageCreate
from hearth.core.models.messages import CallRecord, Message, MessageReference, MessageType
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.world.rollback import best_effort
from hearth.world.scopes import InChannel


async def write_system_message(
    here: InChannel,
    kind: MessageType,
    *,
    content: str = "",
    mentions: tuple[int, ...] = (),
    reference: MessageReference | None = None,
    call: CallRecord | None = None,
    everyone: bool = False,
) -> int:
    """Write a system message in the caller's name into the channel; return its ID.

    The message only announces a change, so a storage failure does not refuse the call.
    """
    message = Message(
        id=here.world.make_id(),
        channel_id=here.channel.id,
        author_id=here.who.user_id,
        type=kind,
        content=content,
        mention_everyone=everyone,
        mentions=mentions,
        reference=reference,
        call=call,
    )
    entry = Entry(Kind.CREATE, message.channel_id, message.id, encode(message))
    with best_effort("system message"):
        await here.world.post(here.home, entry, MessageCreate(message))
    return message.id
