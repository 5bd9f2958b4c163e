"""Deletes the attachments that a repair took from a backup, but that no message has anymore."""

from hearth.actions.messages.render import decode_messages
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.messages.log import UNCONFIRMED_FILE_MARKER
from hearth.runtime.runtime import Runtime
from hearth.util.batches import batches

_BATCH_SIZE = 1000

_NEARBY_MESSAGES = 100


async def settle_unconfirmed_files(runtime: Runtime) -> None:
    """Compare the marked attachments with their messages. Call this before serving."""
    metadata = runtime.metadata
    for ids in batches(sorted(await metadata.markers(UNCONFIRMED_FILE_MARKER)), _BATCH_SIZE):
        files = await metadata.files_by_id(ids)
        await runtime.write([], [file for file in files if not await _is_attached(runtime, file)])
        await metadata.delete_markers(UNCONFIRMED_FILE_MARKER, ids)


async def _is_attached(runtime: Runtime, file: StoredFile) -> bool:
    log = runtime.log
    if file.message_id is None:
        return file.scheduled_id is not None
    if log.is_lost(file.channel_id, file.message_id):
        return True
    if file.message_id == file.id:  # The backup didn't know the message yet.
        records = [
            *await log.page(file.channel_id, _NEARBY_MESSAGES, before=file.id),
            *await log.page(file.channel_id, _NEARBY_MESSAGES, after=file.id - 1),
        ]
    else:
        records = await log.fetch([(file.channel_id, file.message_id)])
    messages = decode_messages(records)
    return any(each.id == file.id for message in messages for each in message.attachments)
