"""Records the message of each attachment, and deletes the files of deleted messages."""

from hearth.actions.messages.attachments import rows_of_message
from hearth.actions.messages.consumers.follow import follow, messages_at, places_of
from hearth.actions.messages.consumers.follow import step as follow_step
from hearth.core.commits import Noun
from hearth.core.ports.message_log import JournalRow, Kind
from hearth.world.world import World

NAME = "attachments"


async def run(world: World) -> None:
    """Follow the journal until cancelled."""
    await follow(world, NAME, derive)


async def step(world: World) -> int:
    """Process the next rows of the journal; return their number."""
    return await follow_step(world, NAME, derive)


async def derive(world: World, rows: list[JournalRow]) -> tuple[list[Noun], list[Noun]]:
    """Return the rows of all files that these messages have now, and the rows to delete."""
    save: list[Noun] = []
    has: set[int] = set()
    touched = places_of(rows, {Kind.CREATE, Kind.UPDATE, Kind.DELETE, Kind.RESTORE})
    async for messages in messages_at(world, touched):
        for each in messages:
            if each.attachments:
                save += rows_of_message(each.id, each.channel_id, each.author_id, each.attachments)
                has.update(file.id for file in each.attachments)
    older = places_of(rows, {Kind.UPDATE, Kind.DELETE, Kind.RESTORE}).keys()
    if not older:
        return save, []
    older -= places_of(rows, {Kind.CREATE}).keys()
    stored = await world.directory.files_of([id for _, id in older])
    return save, [file for file in stored if file.id not in has]
