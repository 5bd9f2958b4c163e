"""Takes in the files that clients have sent straight to the bucket.

Such a file is only a client's claim. The server reads it and receives it like any other upload, and
messages get the result. The client's object is never served, so later changes to it do nothing.
"""

import asyncio
import logging
from contextlib import suppress

from hearth.actions.messages.attachments import receive
from hearth.core.errors import FILE_TOO_LARGE, UNKNOWN_UPLOAD, Refused
from hearth.core.models.attachments import (
    DIRECT,
    MOST_FILES,
    AttachmentRequest,
    PendingUpload,
    Upload,
)
from hearth.core.operations import ANONYMOUS, OPERATIONS, SYSTEM
from hearth.core.ports.blobs import NoBlob
from hearth.core.ports.direct import Direct
from hearth.core.ports.failures import StorageAway
from hearth.world.gate import Check, Sent, call
from hearth.world.world import World

logger = logging.getLogger(__name__)


async def take_in_named(world: World, user_id: int, body: object) -> None:
    """Take in the user's direct uploads that the `attachments` of a request name."""
    message = getattr(body, "message", None) or body  # A post has its files in its first message.
    wishes: list[object] = getattr(message, "attachments", None) or []
    for wish in wishes[:MOST_FILES]:
        if isinstance(wish, AttachmentRequest) and wish.uploaded_filename:
            try:
                await take_in(world, wish.uploaded_filename, user_id)
            except Refused as refused:
                # The operation says which file it lacks, unless it repeats an earlier message.
                if refused.error is not UNKNOWN_UPLOAD:
                    raise


async def take_in(world: World, name: str, user_id: int | None = None) -> None:
    """Make a direct upload ready for its message, unless it is. Refuse if its bytes are missing.

    With `user_id`, the uploads of others count as missing.
    """
    direct = world.direct
    pending = await world.directory.upload(name) if name.startswith(DIRECT) else None
    if direct is None or pending is None or user_id not in (None, pending.user_id):
        raise Refused(UNKNOWN_UPLOAD)
    if pending.blob is not None:
        return
    # One task for all callers, which outlasts them: small requests must not repeat a large read.
    task = world.taking_in.get(name)
    if task is None:
        task = world.tasks.start(_take_in(world, direct, pending), name="direct-upload")
        world.taking_in[name] = task
        task.add_done_callback(lambda _: world.taking_in.pop(name))
    if (refused := await asyncio.shield(task)) is not None:
        raise refused


async def _take_in(world: World, direct: Direct, pending: PendingUpload) -> Refused | None:
    """Store the file, and delete the client's object. Return the refusal if there is one."""

    async def read(check: Check) -> Sent:
        return Sent(uploads=(await _received(world, direct, pending),))

    params = {"upload_filename": pending.name, "address": f"user {pending.user_id}"}
    outcome = None
    try:
        await call(world, OPERATIONS["put_upload"], ANONYMOUS, params, read=read)
    except Refused as refused:
        status = refused.error.status
        if refused.error is UNKNOWN_UPLOAD or status == 429 or status >= 500:
            return refused  # Another attempt can succeed.
        outcome = refused
        # Its bytes were counted once, so the client must not send others to the same address.
        with suppress(Refused):
            whose = {"user_id": pending.user_id, "upload_filename": pending.name}
            await call(world, OPERATIONS["forget_upload"], SYSTEM, whose)
    with suppress(StorageAway):  # The hourly job deletes it.
        await direct.delete(pending.name)
    return outcome


async def _received(world: World, direct: Direct, pending: PendingUpload) -> Upload:
    try:
        size = await direct.size(pending.name)
        if size is None:
            raise NoBlob
        if size > pending.size:
            raise Refused(FILE_TOO_LARGE)
        chunks = direct.read(pending.name, size)
        return await receive(world, None, "file", pending.filename, None, chunks, pending.size)
    except NoBlob:
        raise Refused(UNKNOWN_UPLOAD) from None
    except StorageAway as error:
        raise error.refused() from error


async def collect_direct(world: World) -> int:
    """Delete the objects of clients that no upload waits for; return their number."""
    direct, gone = world.direct, 0
    if direct is not None:
        async for name in direct.names():
            if name.startswith(DIRECT):
                # An upload has its row before a client gets its address.
                pending = await world.directory.upload(name)
                if pending is None or pending.blob is not None:
                    await direct.delete(name)
                    gone += 1
    if gone:
        logger.info("direct uploads collected=%d", gone)
    return gone
