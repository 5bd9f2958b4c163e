"""Ephemeral messages, which go to one user and are never written to the message log.

History, search, unread counts and notifications all derive from the log, so none of them can leak
one.
"""

from msgspec.structs import replace

from hearth.actions.messages.files.attachments import attachment_rows, delete_files
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message_users,
    preload_messages,
    render_messages,
    try_decode_message,
    try_load_message,
    with_referenced_key,
)
from hearth.core.bots.interactions.events import EphemeralCreate, EphemeralDelete, EphemeralUpdate
from hearth.core.bots.interactions.models import (
    EPHEMERAL_TTL_MS,
    MODAL_TTL_MS,
    EphemeralMessage,
    Interaction,
)
from hearth.core.errors import UNKNOWN_MESSAGE, ApiError
from hearth.core.ids import created_ms, first_id
from hearth.core.messages.events import MessageCreate, MessageDelete
from hearth.core.messages.models import Message, MessageObject
from hearth.core.messages.record import encode_record
from hearth.core.serialization import encode
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

_BATCH_SIZE = 500


async def find_message(scope: ChannelScope, message_id: int, reader_id: int) -> Message | None:
    """Return a regular message in the channel, or an ephemeral one addressed to `reader_id`."""
    runtime = scope.runtime
    message = await try_load_message(scope, message_id)
    if message is None and created_ms(message_id) > runtime.wall_ms() - EPHEMERAL_TTL_MS:
        row = await runtime.interactions.ephemeral.find(message_id)
        if row is not None and (row.channel_id, row.user_id) == (scope.channel.id, reader_id):
            message = try_decode_message(row.record)
        if message is not None:
            await preload_messages(scope, with_referenced_key(message))
    return message


def get_cached_ephemeral(runtime: Runtime, message_id: int) -> Message:
    """Return the current version of an ephemeral message that was just loaded."""
    row = runtime.interactions.ephemeral.get(message_id)
    message = None if row is None else try_decode_message(row.record)
    if message is None:
        raise ApiError(UNKNOWN_MESSAGE)
    return message


async def send_ephemeral(
    scope: ChannelScope, interaction: Interaction, message: Message, before: Message | None = None
) -> MessageObject:
    """Store a new or edited message and send it to the user. Return it serialized for the bot."""
    runtime, referenced = scope.runtime, get_referenced_message(scope, message)
    if before is None:
        await load_message_users(runtime, [message, referenced])
    runtime.interactions.ephemeral.save(_build_row(interaction, message))
    scope.rollback.clear()
    event_type = EphemeralCreate if before is None else EphemeralUpdate
    payload = MessageCreate(message, referenced).data(scope.aggregate)
    scope.publish([event_type(interaction.user_id, encode(payload))])
    if rows := attachment_rows(None, message.channel_id, message.author_id, message.attachments):
        await runtime.write([replace(row, reader_id=interaction.user_id) for row in rows])
    if before is not None:
        kept_ids = {attachment.id for attachment in message.attachments}
        await delete_files(
            runtime,
            [attachment for attachment in before.attachments if attachment.id not in kept_ids],
        )
    return (await render_messages(scope, [message]))[0]


async def remove_ephemeral(scope: ChannelScope, interaction: Interaction, message: Message) -> None:
    """Delete an ephemeral message and its files, and notify the user."""
    scope.runtime.interactions.ephemeral.delete(_build_row(interaction, message))
    payload = MessageDelete(message.channel_id, message.id).data(scope.aggregate)
    scope.publish([EphemeralDelete(interaction.user_id, encode(payload))])
    await delete_files(scope.runtime, message.attachments)


def _build_row(interaction: Interaction, message: Message) -> EphemeralMessage:
    return EphemeralMessage(
        id=message.id,
        application_id=interaction.application_id,
        channel_id=interaction.channel_id,
        user_id=interaction.user_id,
        record=encode_record(message),
    )


async def delete_expired_interactions(runtime: Runtime) -> None:
    """Delete expired interactions and ephemeral messages. `collect_files` deletes their files."""
    metadata, wall_ms = runtime.metadata, runtime.expiry_clock.now_ms()
    for read, age_ms in (
        (metadata.list_interactions_before, MODAL_TTL_MS),
        (metadata.list_ephemeral_messages_before, EPHEMERAL_TTL_MS),
    ):
        while rows := await read(first_id(wall_ms - age_ms), _BATCH_SIZE):
            await runtime.write([], rows)
