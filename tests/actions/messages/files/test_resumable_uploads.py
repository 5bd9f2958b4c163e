"""Uploads with tus: interruptions, stale requests, quotas, and what happens to parts."""

import asyncio
import math
from collections.abc import Mapping
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from aiohttp import StreamReader
from aiohttp.test_utils import make_mocked_request

from hearth.actions.messages.files import finishing, resumable_uploads
from hearth.actions.messages.files.garbage_collection import (
    BLOB_GRACE_S,
    UPLOAD_TTL_S,
    collect_blobs,
    collect_files,
)
from hearth.actions.messages.files.upload_parts import PART_GRACE_S
from hearth.actions.operator.account_deletion import erase_user
from hearth.core.errors import ApiError
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.operations import SYSTEM
from hearth.core.ports.errors import StorageFullError
from hearth.net.rest import uploads
from hearth.runtime.dispatch import dispatch
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness
from tests.support.actions.attachments import announce_upload, post, uploaded_file
from tests.support.actions.sanctions import sanction
from tests.support.contract.blobs import pieces
from tests.support.memory_stores import MemoryBlobStore
from tests.support.samples.images import SECRET, photograph


@pytest.fixture
def short_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resumable_uploads, "FINISH_WAIT_S", 0.01)
    monkeypatch.setattr(finishing, "POLL_INTERVAL_S", 0.002)


def open_body(data: bytes = b"") -> StreamReader:
    """Return a request body that hangs after `data`."""
    body = StreamReader(Mock(), 1 << 20, loop=asyncio.get_running_loop())
    body.feed_data(data)
    return body


def whole_body(data: bytes) -> StreamReader:
    body = open_body(data)
    body.feed_eof()
    return body


async def call(
    app: AppHarness, method: str, name: str, headers: Mapping[str, str] = {}, body: Any = None
) -> tuple[int, Mapping[str, str]]:
    defaults = {"Tus-Resumable": "1.0.0", "Content-Type": "application/offset+octet-stream"}
    request = make_mocked_request(method, f"/upload/{name}", {**defaults, **headers}, payload=body)
    try:
        response = await uploads.respond(app.entry, request, "")
    except ApiError as exc:
        return exc.error.status, exc.headers
    return response.status, response.headers


async def patch(app: AppHarness, name: str, offset: int, data: bytes | StreamReader) -> int:
    body = whole_body(data) if isinstance(data, bytes) else data
    status, _ = await call(app, "PATCH", name, {"Upload-Offset": str(offset)}, body)
    return status


async def read_offset(app: AppHarness, name: str) -> int:
    _, headers = await call(app, "HEAD", name)
    return int(headers["Upload-Offset"])


async def read_blob(app: AppHarness, blob: bytes) -> bytes:
    return b"".join([chunk async for chunk in app.leader.blobs.read(blob)])


async def post_upload(app: AppHarness, name: str, who: int = BOB) -> bytes:
    message = await post(app, who=who, attachments=[{"id": 0, "uploaded_filename": name}])
    file = await app.leader.metadata.file(int(message["attachments"][0]["id"]))
    assert file is not None
    return await read_blob(app, file.blob)


async def start_upload(app: AppHarness) -> tuple[str, bytes]:
    """Send the first two bytes of "hello", and return the upload's name and the part's blob."""
    name = await announce_upload(app)
    assert await patch(app, name, 0, b"he") == 204
    (part,) = await app.leader.metadata.upload_parts(name)
    return name, part.blob


def set_limits(app: AppHarness, **limits: Any) -> None:
    for runtime in (app.entry, app.leader, app.leader_of(BOB)):
        runtime.settings.media = MediaLimits(**limits)


async def test_a_cut_photo_resumes_and_its_location_is_never_readable(app: AppHarness) -> None:
    photo = photograph()
    cut = len(photo) - 9
    assert SECRET in photo[:cut]
    name = await announce_upload(app, size=len(photo), name="a.jpg")
    body = open_body(photo[:cut])
    body.set_exception(ConnectionResetError())
    await patch(app, name, 0, body)
    assert await read_offset(app, name) == cut
    (part,) = await app.leader.metadata.upload_parts(name)
    assert SECRET not in await read_blob(app, part.blob)
    with pytest.raises(ApiError, match="50035"):
        await post_upload(app, name)

    assert await patch(app, name, cut, photo[cut:]) == 204
    _, headers = await call(app, "HEAD", name)
    assert headers["Upload-Offset"] == headers["Upload-Length"] == str(len(photo))
    assert await patch(app, name, len(photo), b"") == 204
    await app.entry.tasks.wait("delete-upload-parts")
    assert await app.leader.blobs.size(part.blob) is None
    with pytest.raises(ApiError, match="50035"):
        await post_upload(app, name, who=ANN)
    assert SECRET not in await post_upload(app, name)


@pytest.mark.parametrize("late_bytes", [b"X", b"XXX"])
async def test_a_stale_request_neither_blocks_nor_corrupts_its_successor(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, late_bytes: bytes
) -> None:
    monkeypatch.setattr(resumable_uploads, "FLUSH_INTERVAL_S", 0.01)
    name = await announce_upload(app)
    body = open_body(b"he")
    stale = asyncio.create_task(patch(app, name, 0, body))
    while await read_offset(app, name) < 2:  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    assert await patch(app, name, 2, b"") == 204
    body.feed_data(late_bytes)
    assert await stale == 409
    assert await patch(app, name, 2, b"llo") == 204
    assert await post_upload(app, name) == b"hello"


async def test_a_silent_request_ends(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resumable_uploads, "IDLE_TIMEOUT_S", 0.01)
    assert await patch(app, await announce_upload(app), 0, open_body()) == 408


async def test_bad_requests_change_nothing(app: AppHarness) -> None:
    name, _ = await start_upload(app)
    for header, value, expected in (
        ("Upload-Offset", "0", 409),
        ("Upload-Offset", "3", 409),
        ("Upload-Offset", "-2", 400),
        ("Upload-Offset", "", 400),
        ("Content-Length", "4", 400),
        ("Content-Type", "text/plain", 415),
        ("Tus-Resumable", "0.2.2", 412),
        ("X-HTTP-Method-Override", "GET", 404),
    ):
        sent = {"Upload-Offset": "2", header: value}
        status, headers = await call(app, "PATCH", name, sent, whole_body(b"l"))
        assert (status, headers["Tus-Resumable"]) == (expected, "1.0.0"), header
    assert await patch(app, name, 2, b"llo!") == 400
    assert await patch(app, "unknown", 0, b"h") == 404
    assert await read_offset(app, name) == 2


async def test_an_empty_file_is_complete_after_either_request(app: AppHarness) -> None:
    for method in ("HEAD", "PATCH"):
        name = await announce_upload(app, size=0)
        await call(app, method, name, {"Upload-Offset": "0"}, whole_body(b""))
        assert await post_upload(app, name) == b""


@pytest.mark.parametrize("quota", ["user_bytes", "guild_bytes"])
async def test_parts_count_toward_storage_quotas_once(app: AppHarness, quota: str) -> None:
    set_limits(app, **{quota: 5})
    name, _ = await start_upload(app)
    assert await patch(app, await announce_upload(app, size=4), 0, b"a") == 413
    with pytest.raises(ApiError, match="40005"):
        await post(app, await uploaded_file(app, data=b"four"))
    assert await patch(app, name, 2, b"llo") == 204
    assert await post_upload(app, name) == b"hello"


async def test_parts_count_toward_the_hourly_quota(app: AppHarness) -> None:
    set_limits(app, user_bytes_per_hour=resumable_uploads.DISK_BLOCK_BYTES + 3)
    name, _ = await start_upload(app)
    assert await patch(app, name, 2, b"l") == 429
    assert await patch(app, name, 2, b"llo") == 204
    assert await patch(app, await announce_upload(app, size=1), 0, b"a") == 429


@pytest.mark.parametrize("end", ["expiry", "termination", "rejection", "account deletion"])
async def test_parts_last_as_long_as_their_upload(app: AppHarness, end: str) -> None:
    name, blob = await start_upload(app)
    app.clock.seconds += BLOB_GRACE_S + 1
    await collect_blobs(app.coordinator)
    assert await read_offset(app, name) == 2
    if end == "expiry":
        app.clock.seconds += UPLOAD_TTL_S
        await app.run_job(collect_files)
    elif end == "termination":
        await call(app, "DELETE", name)
    elif end == "rejection":
        set_limits(app, denied=(".txt",))
        assert await patch(app, name, 2, b"llo") == 400
    else:
        await dispatch(app.entry, erase_user, SYSTEM, {"user_id": BOB})
    assert await patch(app, name, 2, b"llo") == 404
    await collect_blobs(app.coordinator)
    assert await app.leader.blobs.size(blob) is None


@pytest.mark.parametrize("is_damaged", [False, True])
async def test_an_upload_without_its_parts_starts_over(app: AppHarness, is_damaged: bool) -> None:
    name, blob = await start_upload(app)
    assert await app.leader.metadata.referenced_blobs(b"", 9) == [], "backups omit parts"
    await app.leader.blobs.delete(blob, math.inf)
    if is_damaged:
        await app.leader.blobs.put(pieces(bytes(35)), 35, under=blob)
        assert await patch(app, name, 2, b"llo") == 409
    assert await read_offset(app, name) == 0
    assert await patch(app, name, 0, b"hello") == 204
    assert await post_upload(app, name) == b"hello"


@pytest.mark.parametrize("end", ["an hour", "a kick"])
async def test_an_abandoned_upload_stops_blocking_the_guild(app: AppHarness, end: str) -> None:
    set_limits(app, guild_bytes=5)
    await start_upload(app)
    file = await uploaded_file(app, data=b"four")
    with pytest.raises(ApiError, match="40005"):
        await post(app, file, who=ANN)
    if end == "a kick":
        await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    else:
        app.clock.seconds += 3601
        with pytest.raises(ApiError, match="40005"):
            await post(app, file, who=BOB)
    assert (await post(app, file, who=ANN))["attachments"]


async def test_the_last_byte_cannot_have_a_file_processed_without_limit(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_limits(app, user_bytes_per_hour=12_000)
    name = await announce_upload(app, size=5001)
    await patch(app, name, 0, bytes(5000))
    with monkeypatch.context() as failing:
        failing.setattr(type(app.entry.images), "store", Mock(side_effect=InvalidImageError("")))
        assert [await patch(app, name, 5000, b"\0") for _ in range(3)] == [503, 503, 429]
    app.clock.seconds += 3601
    assert await patch(app, name, 5000, b"\0") == 204
    assert await post_upload(app, name) == bytes(5001)


async def test_a_put_replaces_the_parts(app: AppHarness) -> None:
    name, _ = await start_upload(app)
    await call(app, "PUT", name, body=whole_body(b"HELLO"))
    assert await read_offset(app, name) == 5
    assert await patch(app, name, 2, b"llo") == 409
    assert await post_upload(app, name) == b"HELLO"


async def test_packets_share_a_part_in_their_order(app: AppHarness) -> None:
    name = await announce_upload(app)
    read = AsyncMock(side_effect=[b"h", b"e", b"ll", b"", b""])
    await resumable_uploads.append_to_upload(app.entry, name, 0, read, "")
    assert len(await app.leader.metadata.upload_parts(name)) == 1
    assert await patch(app, name, 4, b"o") == 204
    assert await post_upload(app, name) == b"hello"


async def test_a_full_disk_only_pauses_an_upload(app: AppHarness) -> None:
    name, _ = await start_upload(app)
    with pytest.MonkeyPatch.context() as failing:
        swap = AsyncMock(side_effect=StorageFullError("full"))
        failing.setattr(type(app.leader.metadata), "swap_upload", swap)
        assert await patch(app, name, 2, b"llo") == 503
    assert await patch(app, name, 2, b"llo") == 204
    assert await post_upload(app, name) == b"hello"


# Finishing


class SlowBucket:
    """Holds back each whole file until `release`. The parts are on a local disk."""

    def __init__(self, app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.app = app
        self.attempts = 0
        self.error: Exception | None = None
        self.has_file = asyncio.Event()
        self.is_open = asyncio.Event()
        self.parts = MemoryBlobStore(wall=app.clock.wall)
        for runtime in (app.entry, *app.leaders):
            runtime.files.store_parts_in(self.parts)
        self._put = app.entry.blobs.put
        monkeypatch.setattr(app.entry.blobs, "put", self.put)

    async def put(self, chunks: Any, max_bytes: int) -> Any:
        data = [chunk async for chunk in chunks]
        self.attempts += 1
        self.has_file.set()
        await self.is_open.wait()
        if self.error is not None:
            raise self.error
        return await self._put(pieces(*data), max_bytes)

    async def begin(self) -> str:
        """Send "hello" as a page does, and return the name of its upload."""
        name = await announce_upload(self.app)
        assert await patch(self.app, name, 0, b"he") == 204
        headers = {"Upload-Offset": "2", "Prefer": "respond-async"}
        status, headers = await call(self.app, "PATCH", name, headers, whole_body(b"llo"))
        assert (status, headers["Upload-Offset"]) == (204, "4")
        await self.has_file.wait()
        return name

    async def release(self) -> None:
        self.is_open.set()
        await self.app.entry.tasks.wait("finish-upload")
        await self.app.entry.tasks.wait("delete-upload-parts")


@pytest.fixture
def bucket(app: AppHarness, monkeypatch: pytest.MonkeyPatch, short_waits: None) -> SlowBucket:
    return SlowBucket(app, monkeypatch)


async def repeat_last_byte(app: AppHarness, name: str) -> int:
    """Send the last byte of "hello" until the upload is complete."""
    while await read_offset(app, name) < 5:
        if (status := await patch(app, name, 4, b"o")) != 204:
            return status
    return 204


@pytest.mark.parametrize("is_cluster", [False, True])
async def test_retries_join_a_slow_finish(
    app: AppHarness, bucket: SlowBucket, is_cluster: bool
) -> None:
    app.entry.files.has_remote_parts = is_cluster
    name = await bucket.begin()
    assert len(await app.leader.metadata.upload_parts(name)) == (1 if is_cluster else 2)
    assert await patch(app, name, 2, b"llo") == 409
    assert await patch(app, name, 4, b"o") == 204
    assert await patch(app, name, 4, b"o!") == 400
    assert await read_offset(app, name) == 4
    await bucket.release()
    status, headers = await call(app, "PATCH", name, {"Upload-Offset": "4"}, whole_body(b"o"))
    assert (status, headers["Upload-Offset"]) == (204, "5")
    assert await post_upload(app, name) == b"hello"
    assert bucket.attempts == 1
    assert not any([batch async for batch in bucket.parts.iter_older_than(math.inf)])


async def test_a_plain_client_gets_the_full_offset(app: AppHarness, bucket: SlowBucket) -> None:
    name = await announce_upload(app)
    request = asyncio.create_task(
        call(app, "PATCH", name, {"Upload-Offset": "0"}, whole_body(b"hello"))
    )
    await bucket.has_file.wait()
    assert await patch(app, name, 4, b"o") == 204
    await bucket.release()
    _, headers = await request
    assert headers["Upload-Offset"] == "5"


@pytest.mark.parametrize("status", [400, 503])
async def test_a_waiting_retry_gets_the_error(
    app: AppHarness, bucket: SlowBucket, monkeypatch: pytest.MonkeyPatch, status: int
) -> None:
    name = await bucket.begin()
    if status == 400:
        set_limits(app, denied=(".txt",))
    else:
        bucket.error = StorageFullError("full")

    async def wait_and_release(*args: Any) -> None:
        await bucket.release()
        await finishing.wait_for_finish(*args)

    monkeypatch.setattr(resumable_uploads, "wait_for_finish", wait_and_release)
    assert await patch(app, name, 4, b"o") == status
    bucket.error = None
    if status == 503:
        assert await repeat_last_byte(app, name) == 204
        assert await post_upload(app, name) == b"hello"


async def test_a_finish_is_repeated_once_its_worker_is_gone(
    app: AppHarness, bucket: SlowBucket
) -> None:
    name = await bucket.begin()
    (task,) = [task for task in asyncio.all_tasks() if task.get_name() == "finish-upload"]
    task.cancel()
    await bucket.release()
    assert await patch(app, name, 4, b"o") == 204
    assert bucket.attempts == 1
    app.clock.seconds += finishing.LEASE_S
    assert await repeat_last_byte(app, name) == 204
    assert await post_upload(app, name) == b"hello"


@pytest.mark.parametrize("end", ["termination", "ban", "late ban"])
async def test_a_finish_stops_with_its_upload(
    app: AppHarness, bucket: SlowBucket, monkeypatch: pytest.MonkeyPatch, end: str
) -> None:
    if end != "late ban":
        monkeypatch.setattr(finishing, "RENEWAL_INTERVAL_S", 0.005)
    name = await bucket.begin()
    await (call(app, "DELETE", name) if end == "termination" else sanction(app, "ban"))
    if end == "late ban":
        bucket.is_open.set()
    await app.entry.tasks.wait("finish-upload")
    upload = await app.leader.metadata.upload(name)
    assert upload is None or upload.blob is None


async def test_parts_of_an_earlier_version_continue_on_the_local_disk(app: AppHarness) -> None:
    name, blob = await start_upload(app)
    app.entry.files.store_parts_in(MemoryBlobStore(wall=app.clock.wall))
    assert await read_offset(app, name) == 2
    assert await patch(app, name, 2, b"llo") == 204
    assert await post_upload(app, name) == b"hello"
    await app.entry.tasks.wait("delete-upload-parts")
    assert await app.leader.blobs.size(blob) is None


async def test_abandoned_local_parts_are_collected(app: AppHarness, bucket: SlowBucket) -> None:
    _, kept = await start_upload(app)
    name, abandoned = await start_upload(app)
    await app.call("delete_attachment", BOB, upload_filename=name)
    app.clock.seconds += PART_GRACE_S + 1
    await collect_blobs(app.leader)
    assert await bucket.parts.size(kept)
    assert await bucket.parts.size(abandoned) is None


async def test_a_cluster_asks_for_large_chunks_and_stores_each_whole(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resumable_uploads, "PART_BYTES", 1)
    app.entry.files.store_parts_in(None)
    name = await announce_upload(app)
    read = AsyncMock(side_effect=[b"h", b"e", b"ll", b"", b""])
    await resumable_uploads.append_to_upload(app.entry, name, 0, read, "")
    assert len(await app.leader.metadata.upload_parts(name)) == 1
    _, headers = await call(app, "HEAD", name)
    assert headers["X-Hearth-Large-Chunks"] == "1"
