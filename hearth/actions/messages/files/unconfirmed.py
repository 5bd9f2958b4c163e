"""Shows or deletes the attachments that a repair took from a backup, as their messages say.

A file whose message may be in a gap stays hidden and marked, until a later repair fills that.
"""

from collections import defaultdict

from msgspec.structs import replace

from hearth.actions.messages.render import decode_messages
from hearth.core.batches import batched
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.messages.log import UNCONFIRMED_FILE_MARKER
from hearth.core.messages.models import Message
from hearth.runtime.runtime import Runtime

_BATCH_SIZE = 1000

_PAGE_SIZE = 100


async def settle_unconfirmed_files(runtime: Runtime) -> None:
    """Compare the marked attachments with their messages."""
    metadata = runtime.metadata
    for ids in batched(sorted(await metadata.markers(UNCONFIRMED_FILE_MARKER)), _BATCH_SIZE):
        files = await metadata.files_by_id(ids)
        message_ids = await _find_messages(runtime, files)
        confirmed: list[StoredFile] = []
        deleted: list[StoredFile] = []
        settled = {*ids}
        for file in files:
            if file.id in message_ids:
                confirmed.append(replace(file, message_id=message_ids[file.id], reader_id=None))
            elif file.message_id is None and file.scheduled_id is not None:
                confirmed.append(replace(file, reader_id=None))
            elif _may_be_in_gap(runtime, file):
                settled.remove(file.id)
            else:
                deleted.append(file)
        await runtime.write(confirmed, deleted)
        await metadata.delete_markers(UNCONFIRMED_FILE_MARKER, [*settled])


def _is_unlinked(file: StoredFile) -> bool:
    """Return whether the backup didn't know the file's message yet."""
    return file.message_id == file.id


def _may_be_in_gap(runtime: Runtime, file: StoredFile) -> bool:
    """Call this after reading the message. Only a read tells the log that a record is corrupt."""
    if _is_unlinked(file):
        return bool(runtime.log.gaps(file.channel_id))
    return runtime.log.is_lost(file.channel_id, file.message_id or 0)


async def _find_messages(runtime: Runtime, files: list[StoredFile]) -> dict[int, int]:
    """Return the message of each file that still has one, by the file's ID."""
    found: dict[int, int] = {}
    unlinked = defaultdict[int, set[int]](set)
    for file in files:
        if _is_unlinked(file):
            unlinked[file.channel_id].add(file.id)
        elif file.message_id is not None:
            records = await runtime.log.fetch([(file.channel_id, file.message_id)])
            found |= _index_attachments(decode_messages(records), {file.id})
    for channel_id, ids in unlinked.items():
        # An edited or scheduled message can be far from its file, so search the whole channel.
        before = None
        while ids:
            page = decode_messages(await runtime.log.page(channel_id, _PAGE_SIZE, before=before))
            if not page:
                break
            in_page = _index_attachments(page, ids)
            found |= in_page
            ids.difference_update(in_page)
            before = page[-1].id
    return found


def _index_attachments(messages: list[Message], file_ids: set[int]) -> dict[int, int]:
    return {
        attachment.id: message.id
        for message in messages
        for attachment in message.attachments
        if attachment.id in file_ids
    }
