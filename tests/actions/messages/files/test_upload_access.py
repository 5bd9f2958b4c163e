"""Each way to upload a file ends with its token, its permissions and its quotas."""

import asyncio
import base64
from collections.abc import AsyncIterator, Awaitable, Callable
from unittest.mock import AsyncMock, Mock

import pytest
from aiohttp import StreamReader
from aiohttp.test_utils import make_mocked_request
from msgspec.structs import replace

from hearth.actions.messages.files import resumable_uploads
from hearth.actions.messages.files.attachments import CHECK_INTERVAL_S
from hearth.actions.users.auth.tokens import issue_token
from hearth.core.errors import BODY_TOO_LARGE, ApiError
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.messages.files.blobs import CHUNK_BYTES
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.net.rest import uploads
from hearth.net.rest.api import RestApi
from tests.support.actions.accounts import call_with_token
from tests.support.actions.app import ANN, BOB, CAT, TEXT, AppHarness
from tests.support.actions.attachments import announce_upload, post, put_upload, uploaded_file
from tests.support.actions.sanctions import sanction, set_everyone_permissions
from tests.support.contract.blobs import pieces

PIECE_BYTES = 2 * CHUNK_BYTES
FILE_BYTES = 4 * PIECE_BYTES
PATHS = ("PUT", "PATCH", "bucket", "multipart")

_TUS_HEADERS = {
    "Tus-Resumable": "1.0.0",
    "Content-Type": "application/offset+octet-stream",
    "Upload-Offset": "0",
}


class Transfer:
    """One of bob's files, which arrives in four pieces."""

    def __init__(self, app: AppHarness, path: str, token: str, channel_id: int = TEXT) -> None:
        self.app = app
        self.path = path
        self.token = token
        self.channel_id = channel_id
        self.name = ""
        self.sent_pieces = 0
        self.before_piece: dict[int, Callable[[], Awaitable[object]]] = {}

    async def announce(self) -> "Transfer":
        if self.path == "bucket":
            bucket = Mock(
                accepts_uploads=AsyncMock(return_value=True),
                upload_url=Mock(return_value="https://bucket.example"),
                size=AsyncMock(return_value=FILE_BYTES),
                read=lambda name, size: self._pieces(),
                delete=AsyncMock(),
            )
            for runtime in (self.app.entry, *self.app.leaders):
                runtime.files.presigner = bucket
        if self.path != "multipart":
            body = {"files": [{"filename": "a.txt", "file_size": FILE_BYTES}]}
            created = await call_with_token(
                self.app, self.token, "create_attachments", body, channel_id=self.channel_id
            )
            self.name = created["attachments"][0]["upload_filename"]
        return self

    async def send(self) -> int:
        """Send the file, and return the status of a refusal, or 200."""
        try:
            await (self._post_message() if self.path == "multipart" else self._send_to_url())
        except ApiError as exc:
            return exc.error.status
        return 200

    async def _pieces(self) -> AsyncIterator[bytes]:
        for number in range(4):
            if number in self.before_piece:
                await self.before_piece[number]()
                await asyncio.sleep(0)
            self.sent_pieces += 1
            yield id(self).to_bytes(8) * (PIECE_BYTES // 8)

    def _body(self, head: bytes = b"", tail: bytes = b"") -> StreamReader:
        """Return a request body that takes the next piece when the server waits for it."""
        remaining = self._pieces()

        class LazyBody(StreamReader):
            async def _wait(self, func_name: str) -> None:
                piece = await anext(remaining, None)
                self.feed_data(piece or tail)
                if piece is None:
                    self.feed_eof()

        body = LazyBody(Mock(), 1 << 24, loop=asyncio.get_running_loop())
        body.feed_data(head)
        return body

    async def _send_to_url(self) -> None:
        method = "POST" if self.path == "bucket" else self.path
        url = f"/upload/{self.name}"
        request = make_mocked_request(method, url, _TUS_HEADERS, payload=self._body())
        await uploads.respond(self.app.entry, request, "")

    async def _post_message(self) -> None:
        head = b'--b\r\nContent-Disposition: form-data; name="files[0]"; filename="a.txt"\r\n\r\n'
        body = self._body(head, b"\r\n--b--\r\n")
        headers = {"Authorization": self.token, "Content-Type": "multipart/form-data; boundary=b"}
        url = f"/api/v10/channels/{self.channel_id}/messages"
        api = RestApi(self.app.entry, Mock(), Mock(), Mock())
        request = make_mocked_request("POST", url, headers, payload=body)
        await api.call(request, api.route("POST", url))


@pytest.fixture(autouse=True)
def store_each_piece(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resumable_uploads, "PART_BYTES", PIECE_BYTES)


async def log_in(app: AppHarness) -> str:
    await app.leader_of(BOB).load_users([BOB])
    return await issue_token(app.leader_of(BOB), app.leader_of(BOB).user(BOB), "password")


async def count_stored_files(app: AppHarness) -> int:
    blobs = app.leader.blobs
    hashes = [hash async for batch in blobs.iter_older_than(float("inf")) for hash in batch]
    return [await blobs.size(hash) for hash in hashes].count(FILE_BYTES)


def set_limits(app: AppHarness, **limits: int) -> None:
    for runtime in (app.entry, *app.leaders):
        runtime.settings.media = MediaLimits(**limits)


async def restrict(transfer: Transfer, kind: str) -> None:
    app = transfer.app
    match kind:
        case "logout":
            await call_with_token(app, transfer.token, "logout")
        case "lost permission":
            await set_everyone_permissions(app, DEFAULT_PERMISSIONS & ~P.ATTACH_FILES)
        case "deleted channel":
            await app.call("delete_channel", ANN, channel_id=TEXT)
        case "user_bytes" | "guild_bytes":
            set_limits(app, **{kind: 1})
        case _:
            await sanction(app, kind)


RESTRICTIONS = (
    *("logout", "suspend", "ban", "kick", "timeout", "automod", "unverified"),
    *("lost permission", "deleted channel", "user_bytes", "guild_bytes"),
)


@pytest.mark.parametrize("path", PATHS)
@pytest.mark.parametrize("kind", RESTRICTIONS)
async def test_a_restriction_stops_a_running_upload(app: AppHarness, path: str, kind: str) -> None:
    transfer = await Transfer(app, path, await log_in(app)).announce()

    async def interrupt() -> None:
        await restrict(transfer, kind)
        app.clock.seconds += CHECK_INTERVAL_S

    transfer.before_piece[1] = interrupt
    assert await transfer.send() in (401, 403, 404, 413)
    assert transfer.sent_pieces in (2, 3)

    transfer.before_piece.clear()
    assert await transfer.send() in range(400, 500)
    assert await count_stored_files(app) == 0


@pytest.mark.parametrize("path", PATHS)
async def test_an_upload_ends_with_its_token(app: AppHarness, path: str) -> None:
    set_limits(app, user_bytes=FILE_BYTES)
    other_token = await log_in(app)
    transfer = await Transfer(app, path, await log_in(app)).announce()
    transfer.before_piece[3] = lambda: restrict(transfer, "logout")
    assert await transfer.send() == (401 if path == "multipart" else 404)
    assert await count_stored_files(app) == 0

    again = await Transfer(app, path, other_token).announce()
    assert await again.send() == 200, "another login has the whole quota"
    assert await count_stored_files(app) == 1


@pytest.mark.parametrize("path", PATHS)
async def test_a_block_stops_an_upload_to_a_dm(app: AppHarness, path: str) -> None:
    dm = await app.call("create_dm", BOB, {"recipient_id": str(ANN)})
    transfer = await Transfer(app, path, await log_in(app), int(dm["id"])).announce()
    transfer.before_piece[1] = lambda: sanction(app, "block")
    assert await transfer.send() == 403
    assert await count_stored_files(app) == 0


async def test_a_resumable_upload_continues_after_a_timeout(app: AppHarness) -> None:
    transfer = await Transfer(app, "PATCH", await log_in(app)).announce()
    transfer.before_piece[3] = lambda: sanction(app, "timeout")
    assert await transfer.send() == 403
    app.clock.seconds += 3601
    upload = await resumable_uploads.inspect_upload(app.entry, transfer.name)
    assert upload.offset == 3 * PIECE_BYTES


async def test_an_upload_url_does_not_reveal_its_token(app: AppHarness) -> None:
    transfer = await Transfer(app, "PUT", await log_in(app)).announce()
    caller = await app.entry.tokens.authenticate(transfer.token)
    assert caller.token not in base64.urlsafe_b64decode(transfer.name + "==")


async def test_the_url_of_an_earlier_version_works_until_a_suspension(app: AppHarness) -> None:
    upload = await app.leader.metadata.upload(await announce_upload(app))
    old = replace(upload, name="a" * 32)
    await app.leader.write([old])
    await put_upload(app.entry, old.name, pieces(b"hello"))
    await sanction(app, "suspend")
    with pytest.raises(ApiError, match="Unknown Upload"):
        await put_upload(app.entry, old.name, pieces(b"hello"))


@pytest.mark.parametrize("quota", ["user_bytes", "guild_bytes"])
@pytest.mark.parametrize("path", ["PUT", "PATCH"])
async def test_parallel_uploads_share_the_quota(app: AppHarness, path: str, quota: str) -> None:
    set_limits(app, **{quota: 2 * FILE_BYTES})
    token = await log_in(app)
    transfers = [await Transfer(app, path, token).announce() for _ in range(5)]
    statuses = await asyncio.gather(*(transfer.send() for transfer in transfers))
    assert sorted(statuses) == [200, 200, 413, 413, 413]
    assert await count_stored_files(app) == 2


async def test_a_presigned_url_takes_its_quota_at_once(app: AppHarness) -> None:
    set_limits(app, user_bytes=FILE_BYTES)
    token = await log_in(app)
    announcements = (Transfer(app, "bucket", token).announce() for _ in range(3))
    results = await asyncio.gather(*announcements, return_exceptions=True)
    refusals = [result.error for result in results if isinstance(result, ApiError)]
    assert refusals == [BODY_TOO_LARGE] * 2


async def test_parallel_senders_share_the_guild_quota(app: AppHarness) -> None:
    set_limits(app, guild_bytes=9)
    name = await announce_upload(app, CAT)
    file = await uploaded_file(app)
    results = await asyncio.gather(
        put_upload(app.entry, name, pieces(b"12345")),
        *(post(app, file, who=who) for who in (ANN, BOB, BOB)),
        return_exceptions=True,
    )
    refusals = [result.error for result in results if isinstance(result, ApiError)]
    assert refusals == [BODY_TOO_LARGE] * 3
