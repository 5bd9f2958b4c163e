"""Links attachments to their messages, and deletes the files of deleted messages."""

from hearth.actions.messages.consumers.journal import (
    consume_backlog,
    iter_messages,
    message_keys,
    run_consumer,
)
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.core.commits import Entity
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.runtime.runtime import Runtime

NAME = "attachments"


async def run(runtime: Runtime) -> None:
    """Follow the journal until canceled."""
    await run_consumer(runtime, NAME, derive)


async def step(runtime: Runtime) -> int:
    """Process the journal to its end, and return the row count."""
    return await consume_backlog(runtime, NAME, derive)


async def derive(runtime: Runtime, rows: list[JournalRow]) -> tuple[list[Entity], list[Entity]]:
    """Return the rows of all files that these messages have now, and the rows to delete."""
    save: list[Entity] = []
    live_ids: set[int] = set()
    touched = message_keys(
        rows, {EntryKind.CREATE, EntryKind.UPDATE, EntryKind.DELETE, EntryKind.RESTORE}
    )
    async for messages in iter_messages(runtime, touched):
        for message in messages:
            if message.attachments:
                save += attachment_rows(
                    message.id, message.channel_id, message.author_id, message.attachments
                )
                live_ids.update(file.id for file in message.attachments)
    older = message_keys(rows, {EntryKind.UPDATE, EntryKind.DELETE, EntryKind.RESTORE}).keys()
    if not older:
        return save, []
    older -= message_keys(rows, {EntryKind.CREATE}).keys()
    stored = await runtime.metadata.message_files(
        [key[1] for key in older if not runtime.log.is_lost(*key)]
    )
    return save, [file for file in stored if file.id not in live_ids]
