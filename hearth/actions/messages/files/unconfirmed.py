"""Deletes the attachments that a repair took from a backup, but that no message has anymore."""

from collections import defaultdict

from msgspec.structs import replace

from hearth.actions.messages.render import decode_messages
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.messages.log import UNCONFIRMED_FILE_MARKER
from hearth.runtime.runtime import Runtime
from hearth.util.batches import batches

_BATCH_SIZE = 1000

_PAGE_SIZE = 100


async def settle_unconfirmed_files(runtime: Runtime) -> None:
    """Compare the marked attachments with their messages. Call this before serving."""
    metadata = runtime.metadata
    for ids in batches(sorted(await metadata.markers(UNCONFIRMED_FILE_MARKER)), _BATCH_SIZE):
        deleted: list[StoredFile] = []
        unlinked = defaultdict[int, list[StoredFile]](list)
        for file in await metadata.files_by_id(ids):
            if file.message_id == file.id:  # The backup didn't know the message yet.
                unlinked[file.channel_id].append(file)
            elif not await _is_attached(runtime, file):
                deleted.append(file)
        await runtime.write([], deleted)
        for channel_id, files in unlinked.items():
            await _link_or_delete(runtime, channel_id, files)
        await metadata.delete_markers(UNCONFIRMED_FILE_MARKER, ids)


async def _is_attached(runtime: Runtime, file: StoredFile) -> bool:
    if file.message_id is None:
        return file.scheduled_id is not None
    messages = decode_messages(await runtime.log.fetch([(file.channel_id, file.message_id)]))
    if not messages:  # Only a read tells the log that a record is corrupt.
        return runtime.log.is_lost(file.channel_id, file.message_id)
    return any(attachment.id == file.id for attachment in messages[0].attachments)


async def _link_or_delete(runtime: Runtime, channel_id: int, files: list[StoredFile]) -> None:
    """Search the whole channel, because an edited or scheduled message can be far from its file."""
    log = runtime.log
    missing = {file.id: file for file in files}
    linked: list[StoredFile] = []
    before = None
    while missing:
        messages = decode_messages(await log.page(channel_id, _PAGE_SIZE, before=before))
        if not messages:
            break
        for message in messages:
            for attachment in message.attachments:
                if attachment.id in missing:
                    file = missing.pop(attachment.id)
                    linked.append(replace(file, message_id=message.id))
        before = messages[-1].id
    if log.gaps(channel_id):  # A later repair can bring their messages back.
        missing.clear()
    await runtime.write(linked, [*missing.values()])
