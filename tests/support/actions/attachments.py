"""Uploads and attachments."""

from collections.abc import AsyncIterator
from typing import Any

from hearth.actions.messages.consumers import attachments
from hearth.actions.messages.files.assets import store_blob
from hearth.actions.messages.files.pending_uploads import upload_reader
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import ANONYMOUS, OPERATIONS
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from tests.support.actions.app import BOB, TEXT, AppHarness


async def uploaded_file(
    app: AppHarness, part: str = "files[0]", data: bytes = b"hello", **more: Any
) -> Upload:
    """Return a file as the HTTP API passes it to an operation."""
    blob = await store_blob(app.leader, data)
    values = {"filename": "a.txt", "content_type": "text/plain", **more}
    return Upload(part=part, blob=blob.hash, size=blob.size, **values)


async def post(app: AppHarness, *uploads: Upload, who: int = BOB, **body: Any) -> Any:
    return await app.call("create_message", who, body, uploads=uploads, channel_id=TEXT)


async def put_upload(runtime: Runtime, name: str, chunks: AsyncIterator[bytes]) -> None:
    """Upload an announced file as the HTTP API does."""
    params, read = {"upload_filename": name}, upload_reader(runtime, name, chunks)
    await dispatch_operation(runtime, OPERATIONS["put_upload"], ANONYMOUS, params, read=read)


async def follow(app: AppHarness) -> None:
    while await app.run_job(attachments.step):
        pass


async def announce_upload(
    app: AppHarness, who: int = BOB, size: int = 5, name: str = "a.txt"
) -> str:
    wish = {"files": [{"id": "7", "filename": name, "file_size": size}]}
    created = await app.call("create_attachments", who, wish, channel_id=TEXT)
    (place,) = created["attachments"]
    assert place["id"] == "7"
    assert place["upload_url"] == f"http://localhost/upload/{place['upload_filename']}"
    return place["upload_filename"]
