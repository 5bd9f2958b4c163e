"""Ephemeral messages: only one person gets them, and the message log never does.

History, search, unread counts and notifications all follow the log, so none of them can leak one.
"""

from msgspec.structs import replace

from hearth.actions.messages.attachments import delete_files, rows_of_message
from hearth.actions.messages.reading import load_named, page, readable, referenced_by
from hearth.core.errors import UNKNOWN_MESSAGE, Refused
from hearth.core.events.interactions import EphemeralCreate, EphemeralDelete, EphemeralUpdate
from hearth.core.events.messages import MessageCreate, MessageDelete
from hearth.core.ids import created_ms, first_id
from hearth.core.models.interactions import EPHEMERAL_MS, MODAL_MS, EphemeralMessage, Interaction
from hearth.core.models.messages import Message, MessageObject
from hearth.core.record import encode as record_of
from hearth.core.wire import encode
from hearth.world.scopes import InChannel
from hearth.world.world import World

_PAGE = 500


async def find_message(here: InChannel, message_id: int, reader_id: int) -> Message | None:
    """Return a message of the channel that a person sees: one of all, or an ephemeral one."""
    world = here.world
    record = world.log.get(here.channel.id, message_id)
    if record is None and created_ms(message_id) > world.wall_ms() - EPHEMERAL_MS:
        row = await world.interactions.ephemeral.find(message_id)
        if row is not None and (row.channel_id, row.user_id) == (here.channel.id, reader_id):
            record = row.record
    return readable(record)


def current_ephemeral(world: World, message_id: int) -> Message:
    """Return the present form of an ephemeral message that was found a moment ago."""
    row = world.interactions.ephemeral.get(message_id)
    message = None if row is None else readable(row.record)
    if message is None:
        raise Refused(UNKNOWN_MESSAGE)
    return message


async def send_ephemeral(
    here: InChannel, interaction: Interaction, message: Message, before: Message | None = None
) -> MessageObject:
    """Keep a new or edited message, and send it to the user; return it as the bot sees it."""
    world, referenced = here.world, referenced_by(here, message)
    if before is None:
        await load_named(world, [message, referenced])
    world.interactions.ephemeral.save(_row(interaction, message))
    here.rollback.clear()
    kind = EphemeralCreate if before is None else EphemeralUpdate
    shown = MessageCreate(message, referenced).data(here.home)
    here.tell([kind(interaction.user_id, encode(shown))])
    if rows := rows_of_message(None, message.channel_id, message.author_id, message.attachments):
        await world.write([replace(row, reader_id=interaction.user_id) for row in rows])
    if before is not None:
        kept = {each.id for each in message.attachments}
        await delete_files(world, [each for each in before.attachments if each.id not in kept])
    return (await page(here, [message]))[0]


async def remove_ephemeral(here: InChannel, interaction: Interaction, message: Message) -> None:
    """Delete an ephemeral message with its files, and tell the user."""
    here.world.interactions.ephemeral.delete(_row(interaction, message))
    gone = MessageDelete(message.channel_id, message.id).data(here.home)
    here.tell([EphemeralDelete(interaction.user_id, encode(gone))])
    await delete_files(here.world, message.attachments)


def _row(interaction: Interaction, message: Message) -> EphemeralMessage:
    return EphemeralMessage(
        id=message.id,
        application_id=interaction.application_id,
        channel_id=interaction.channel_id,
        user_id=interaction.user_id,
        record=record_of(message),
    )


async def trim_interactions(world: World) -> None:
    """Delete expired interactions and ephemeral messages. `collect_files` deletes their files."""
    directory, wall_ms = world.directory, world.wall_ms()
    for read, age_ms in (
        (directory.interactions_before, MODAL_MS),
        (directory.ephemeral_messages_before, EPHEMERAL_MS),
    ):
        while rows := await read(first_id(wall_ms - age_ms), _PAGE):
            await world.write([], rows)
