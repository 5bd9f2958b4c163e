"""Files in messages: uploads, limits, edits, deletion and renewed URLs."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.files.garbage_collection import (
    BLOB_GRACE_S,
    UPLOAD_TTL_S,
    collect_blobs,
    collect_files,
)
from hearth.core.errors import (
    BODY_TOO_LARGE,
    EMPTY_MESSAGE,
    FILE_TOO_LARGE,
    INVALID_FORM,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    RATE_LIMITED,
    UNKNOWN_UPLOAD,
    ApiError,
)
from hearth.core.guilds.channels import ChannelPatch
from hearth.core.messages.files.attachments import MediaLimits, Upload
from hearth.core.messages.models import MessageCreateForm
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import P
from hearth.runtime.dispatch import PermissionCheck, RequestContent, dispatch_operation
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import (
    announce_upload,
    follow,
    post,
    put_upload,
    uploaded_file,
)
from tests.support.actions.undo import expire
from tests.support.contract.blobs import pieces
from tests.support.samples.audio_video import box, mp4
from tests.support.samples.images import SECRET, photograph


async def stored(app: AppHarness, shown: Any) -> list[Any]:
    return [
        await app.leader.metadata.file(int(attachment["id"])) for attachment in shown["attachments"]
    ]


async def test_a_message_can_consist_of_a_file_only(app: AppHarness) -> None:
    upload = await uploaded_file(app, width=3, height=2, placeholder="AA", content_type="image/png")
    result = await post(app, upload, attachments=[{"id": 0, "description": "what it is"}])
    (file,) = result["attachments"]
    url = file.pop("url")
    assert url.startswith(f"http://localhost/cdn/attachments/{TEXT}/{file['id']}/a.txt?ex=")
    assert file.pop("proxy_url") == url.replace("/cdn/", "/media/")
    assert file == {
        "id": file["id"],
        "filename": "a.txt",
        "size": 5,
        "content_type": "image/png",
        "width": 3,
        "height": 2,
        "placeholder": "AA",
        "placeholder_version": 1,
        "description": "what it is",
    }
    for name, more in (
        ("get_message", {"message_id": int(result["id"])}),
        ("list_messages", {}),
    ):
        again = await app.call(name, ANN, channel_id=TEXT, **more)
        again = again[0] if isinstance(again, list) else again
        assert again["attachments"][0]["url"] == url, "the same for an hour"
    app.clock.seconds += 7200
    again = await app.call("get_message", ANN, channel_id=TEXT, message_id=int(result["id"]))
    assert again["attachments"][0]["url"] != url
    event = next(event for commit in app.commits for event in commit.events)
    assert event.data(app.leader.aggregates[GUILD]).attachments[0].id == file["id"]
    assert event.redacted_data(app.leader.aggregates[GUILD]).attachments == ()


async def test_files_keep_their_names_and_order(app: AppHarness) -> None:
    uploads = [
        await uploaded_file(app, "files[7]", b"7", filename="sev en.txt"),
        await uploaded_file(app, "files[3]", b"3", filename="drei€.txt"),
        await uploaded_file(app, "file", b"x", filename="../../etc/passwd"),
    ]
    wishes = [
        {"id": 3, "is_spoiler": True, "title": "Dr\u202eei\n"},
        {"id": "7", "filename": "x.md"},
    ]
    result = await post(app, *uploads, attachments=wishes)
    names = [attachment["filename"] for attachment in result["attachments"]]
    assert names == ["SPOILER_drei.txt", "x.md", "passwd"]
    assert result["attachments"][0]["title"] == "Drei"
    assert [item.message_id for item in await stored(app, result)] == [None] * 3
    await follow(app)
    assert [item.message_id for item in await stored(app, result)] == [int(result["id"])] * 3


async def test_an_edit_hides_and_shows_a_file(app: AppHarness) -> None:
    result = await post(app, await uploaded_file(app, filename="Überraschung.txt"))
    (file,) = result["attachments"]
    assert (file["filename"], file["title"]) == ("Uberraschung.txt", "Überraschung.txt")
    where = {"channel_id": TEXT, "message_id": int(result["id"])}
    for spoiler in (True, False):
        body = {"attachments": [{"id": file["id"], "is_spoiler": spoiler}]}
        edited = await app.call("update_message", BOB, body, **where)
        (now,) = edited["attachments"]
        assert (now.get("flags", 0) & 1 << 3 > 0) == spoiler
        assert now["filename"] == "SPOILER_" * spoiler + "Uberraschung.txt"
        assert now["title"] == "Überraschung.txt"
        await follow(app)
        assert (await stored(app, edited))[0].filename == now["filename"]


@pytest.mark.parametrize("wish", [{"id": 1}, {"id": 5 << 22}, {}, {"uploaded_filename": "nope"}])
async def test_references_to_unknown_files_are_rejected(app: AppHarness, wish: Any) -> None:
    upload = await uploaded_file(app)
    with pytest.raises(ApiError) as caught:
        await post(app, upload, attachments=[wish])
    assert caught.value.error is INVALID_FORM
    assert list(caught.value.extra["errors"]) == ["attachments"]


async def test_permissions(app: AppHarness) -> None:
    upload = await uploaded_file(app)
    body = {"permissions": str(P.VIEW_CHANNEL | P.SEND_MESSAGES | P.READ_MESSAGE_HISTORY)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=GUILD)
    app.take_events()
    await app.expect_error(
        MISSING_PERMISSIONS, "create_message", BOB, {}, uploads=[upload], channel_id=TEXT
    )
    wish = {"files": [{"filename": "a", "file_size": 5}]}
    await app.expect_error(MISSING_PERMISSIONS, "create_attachments", BOB, wish, channel_id=TEXT)
    own = await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    app.take_events()
    where = {"channel_id": TEXT, "message_id": int(own["id"])}
    await app.expect_error(
        MISSING_PERMISSIONS, "update_message", BOB, {}, uploads=[upload], **where
    )


async def test_an_edit_keeps_adds_and_removes_files(app: AppHarness) -> None:
    result = await post(app, await uploaded_file(app), await uploaded_file(app, "files[1]", b"two"))
    await follow(app)
    first, second = result["attachments"]
    where = {"channel_id": TEXT, "message_id": int(result["id"])}
    edited = await app.call("update_message", BOB, {"content": "x"}, **where)
    assert [attachment["id"] for attachment in edited["attachments"]] == [first["id"], second["id"]]
    more = await uploaded_file(app, "files[0]", b"three", filename="c.txt")
    body = {"attachments": [{"id": second["id"], "description": "kept"}, {"id": 0}]}
    edited = await app.call("update_message", BOB, body, uploads=[more], **where)
    assert [attachment["filename"] for attachment in edited["attachments"]] == ["a.txt", "c.txt"]
    assert edited["attachments"][0]["description"] == "kept"
    await follow(app)
    assert await app.leader.metadata.file(int(first["id"])) is None
    assert None not in await stored(app, edited)
    app.take_events()
    await app.call("update_message", BOB, {"attachments": []}, **where)
    app.take_events()
    await app.expect_error(EMPTY_MESSAGE, "update_message", BOB, {"content": ""}, **where)


async def test_a_message_has_up_to_ten_files(app: AppHarness) -> None:
    uploads = [await uploaded_file(app, f"files[{i}]", bytes([i])) for i in range(10)]
    result = await post(app, *uploads)
    where = {"channel_id": TEXT, "message_id": int(result["id"])}
    more = [await uploaded_file(app)]
    app.take_events()
    await app.expect_error(INVALID_FORM, "update_message", BOB, {}, uploads=more, **where)


async def test_files_are_deleted_with_their_message_and_blobs_later(app: AppHarness) -> None:
    runtime = app.leader
    kept, gone = (
        await post(app, await uploaded_file(app)),
        await post(app, await uploaded_file(app, data=b"y")),
    )
    await follow(app)
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=int(gone["id"]))
    await follow(app)
    assert await stored(app, gone) == [None]
    (file,) = await stored(app, kept)
    app.clock.seconds += BLOB_GRACE_S + 1
    assert await app.run_job(collect_blobs) == 1
    assert await runtime.blobs.size(file.blob) == 5
    await app.call("delete_channel", ANN, channel_id=TEXT)
    assert await stored(app, kept) == [None]
    assert await app.run_job(collect_blobs) == 0
    await expire(app)
    assert await app.run_job(collect_blobs) == 1


@pytest.mark.low_thresholds
async def test_a_file_without_a_message_is_deleted_after_a_day(app: AppHarness) -> None:
    runtime = app.leader
    result = await post(app, await uploaded_file(app))
    (row,) = await stored(app, result)
    orphan = replace(row, id=runtime.make_id())
    await runtime.write([orphan])
    app.clock.seconds += UPLOAD_TTL_S + 1
    assert await collect_files(runtime) == 0, "the journal was not followed yet"
    await follow(app)
    assert await collect_files(runtime) == 1
    assert await runtime.metadata.file(orphan.id) is None
    assert await stored(app, result) != [None]


@pytest.mark.low_thresholds
async def test_a_file_sent_before_its_message(app: AppHarness) -> None:
    name = await announce_upload(app, size=5000, name="p.jpg")
    wish = {"attachments": [{"id": "0", "filename": "p.jpg", "uploaded_filename": name}]}
    await app.expect_error(INVALID_FORM, "create_message", BOB, wish, channel_id=TEXT)
    await put_upload(app.leader, name, pieces(photograph()))
    await app.expect_error(INVALID_FORM, "create_message", ANN, wish, channel_id=TEXT)
    result = await app.call("create_message", BOB, wish, channel_id=TEXT)
    (file,) = result["attachments"]
    assert (file["filename"], file["content_type"]) == ("p.jpg", "image/jpeg")
    assert (file["width"], file["height"]) == (40, 20)
    (row,) = await stored(app, result)
    data = b"".join([piece async for piece in app.leader.blobs.read(row.blob)])
    assert SECRET not in data
    app.take_events()
    await app.expect_error(INVALID_FORM, "create_message", BOB, wish, channel_id=TEXT)


ODD_FILES = {
    "cut short.png": photograph("png")[:-30],
    "header only.gif": b"GIF89a\x10\0\x10\0\xf0\0\0",
    "huge.png": photograph("png").replace((40).to_bytes(4), (1 << 30).to_bytes(4)),
    "phone.heic": photograph("avif").replace(b"ftypavif", b"ftypheic"),
    "article.txt": b"GIF89a is how this text begins.",
    "half a video.mp4": mp4()[:60],
    "no movie.mp4": mp4()[:20] + box(b"moov", box(b"udta", box(b"loci", SECRET))),
    "noise.jpg": b"\xff\xd8\xff" + bytes(range(256)),
    "empty.webp": b"",
}


@pytest.mark.parametrize("name", ODD_FILES)
async def test_files_that_cannot_be_read_are_kept_without_a_preview(
    app: AppHarness, name: str
) -> None:
    data = ODD_FILES[name]
    place = await announce_upload(app, size=len(data), name=name)
    await put_upload(app.leader, place, pieces(data))
    wish = {"attachments": [{"id": "0", "filename": name, "uploaded_filename": place}]}
    result = await app.call("create_message", BOB, wish, channel_id=TEXT)
    (file,) = result["attachments"]
    assert "width" not in file
    assert "placeholder" not in file
    (row,) = await stored(app, result)
    kept = b"".join([piece async for piece in app.leader.blobs.read(row.blob)])
    assert SECRET not in kept
    assert SECRET in data or kept == data


async def test_announced_files_expire_or_are_deleted(app: AppHarness) -> None:
    runtime = app.leader
    name, other = await announce_upload(app), await announce_upload(app)
    await app.expect_error(UNKNOWN_UPLOAD, "delete_attachment", ANN, upload_filename=name)
    await app.call("delete_attachment", BOB, upload_filename=name)
    for unknown in (name, "nope"):
        with pytest.raises(ApiError):
            await put_upload(runtime, unknown, pieces(b"hello"))
    with pytest.raises(ApiError) as caught:
        await put_upload(runtime, other, pieces(b"longer"))
    assert caught.value.error is FILE_TOO_LARGE
    app.clock.seconds += UPLOAD_TTL_S + 1
    assert await collect_files(runtime) == 1
    assert await runtime.metadata.upload(other) is None


async def test_limits_by_size_user_and_guild(app: AppHarness) -> None:
    runtime = app.leader
    runtime.settings.media = MediaLimits(file_bytes=10, user_bytes_per_hour=12, guild_bytes=22)
    app.entry.settings.media = runtime.settings.media
    wish = {"files": [{"filename": "a", "file_size": 11}]}
    await app.expect_error(FILE_TOO_LARGE, "create_attachments", BOB, wish, channel_id=TEXT)
    await put_upload(runtime, await announce_upload(app, size=10), pieces(b"x" * 10))
    name = await announce_upload(app, size=3)
    with pytest.raises(ApiError) as caught:
        await put_upload(runtime, name, pieces(b"abc"))
    assert caught.value.error is RATE_LIMITED
    app.clock.seconds += 3600
    await put_upload(runtime, name, pieces(b"abc"))
    result = await post(
        app, await uploaded_file(app), await uploaded_file(app, "files[1]", b"1234")
    )
    assert len(result["attachments"]) == 2
    with pytest.raises(ApiError) as caught:
        await post(app, await uploaded_file(app))
    assert caught.value.error is BODY_TOO_LARGE


async def test_total_size_per_user(app: AppHarness) -> None:
    runtime = app.leader
    runtime.settings.media = app.entry.settings.media = MediaLimits(user_bytes=12)
    result = await post(
        app, await uploaded_file(app), await uploaded_file(app, "files[1]", b"12345")
    )
    for more in (b"abc", b"12345"):
        with pytest.raises(ApiError) as caught:
            await post(app, await uploaded_file(app, data=more))
        assert caught.value.error is BODY_TOO_LARGE
    await post(app, await uploaded_file(app, data=b"abc"), who=ANN)
    await post(app, await uploaded_file(app, data=b"ab"))
    await follow(app)
    where = {"channel_id": TEXT, "message_id": int(result["id"])}
    await app.call("delete_message", BOB, **where)
    await follow(app)
    await post(app, await uploaded_file(app, data=b"abc"))


async def test_allowed_and_denied_types(app: AppHarness) -> None:
    runtime = app.leader
    await post(app, await uploaded_file(app, filename="a.exe"))
    name = await announce_upload(app, size=100)
    runtime.settings.media = app.entry.settings.media = MediaLimits(denied=(".exe", "text/*"))

    async def refusal(*uploads: Upload, **body: Any) -> list[str]:
        with pytest.raises(ApiError) as caught:
            await post(app, *uploads, **body)
        assert caught.value.error is INVALID_FORM
        return list(caught.value.extra["errors"])

    assert await refusal(await uploaded_file(app, filename="A.EXE", content_type=None)) == [
        "attachments"
    ]
    plain = await uploaded_file(app, filename="a.bin", content_type=None)
    assert await refusal(plain, attachments=[{"id": 0, "filename": "b.exe"}]) == ["attachments"]
    assert await refusal(await uploaded_file(app)) == ["attachments"]
    await post(app, plain)
    # The type is checked again when the bytes arrive.
    with pytest.raises(ApiError) as caught:
        await put_upload(runtime, name, pieces(b"hello"))
    assert caught.value.extra["errors"]["file"]["_errors"][0]["code"] == "FILE_TYPE_NOT_ALLOWED"
    assert (await runtime.metadata.upload(name)).blob is None


@pytest.mark.parametrize(
    ("allowed", "denied", "filename", "kind", "taken"),
    [
        ((), (), "a.exe", None, True),
        ((), (".exe",), "a.exe", None, False),
        ((), (".exe",), "a.EXE. ", None, False),
        ((), (".exe",), "a.exe.txt", "text/plain", True),
        ((), ("application/octet-stream",), "a", None, False),
        (("image/*",), (), "a.png", "image/png", True),
        (("image/*",), (), "a.png", None, False),
        (("image/*", ".pdf"), (), "a.pdf", "application/pdf", True),
        (("image/*",), ("image/gif",), "a.gif", "image/gif", False),
        (("image/*",), ("image/gif",), "a.png", "image/png", True),
        ((".pdf",), (), "報告書.PDF", "application/pdf", True),
        ((".док",), (), "файл.док", None, True),
        ((), (".exe",), "報告書.exe", None, False),
        ((), (".exe",), "a.\uff45\uff58\uff45", None, False),
        ((), (".exe",), "a.ex\u200be", None, False),
    ],
)
def test_types_match_content_type_or_ending(
    allowed: tuple[str, ...], denied: tuple[str, ...], filename: str, kind: str | None, taken: bool
) -> None:
    assert MediaLimits(allowed=allowed, denied=denied).allows(filename, kind) == taken


async def test_addresses_are_renewed_for_readers_of_the_channel(app: AppHarness) -> None:
    result = await post(app, await uploaded_file(app))
    hidden = await app.call(
        "create_message", ANN, {}, uploads=[await uploaded_file(app)], channel_id=HIDDEN
    )
    urls = [item["attachments"][0]["url"] for item in (result, hidden)]
    requested = [
        *urls,
        "http://x/cdn/attachments/1/2/a",
        "nonsense",
        "http://[",
        urls[0].split("?")[0],
    ]
    app.clock.seconds += 86_400 * 3
    for who, seen in ((ANN, 2), (BOB, 1)):
        created = await app.call("refresh_attachment_urls", who, {"attachment_urls": requested})
        fresh = created["refreshed_urls"]
        assert [item["original"] for item in fresh] == requested
        assert [bool(item["refreshed"]) for item in fresh] == [
            True, seen == 2, False, False, False, True,
        ]  # fmt: skip
        assert fresh[0]["refreshed"] not in requested


class Client:
    """A request whose files are still being uploaded. It counts how often it was read."""

    def __init__(self, app: AppHarness, needs: int = P.ATTACH_FILES) -> None:
        self.app, self.needs, self.read = app, needs, 0

    async def send(self, check: PermissionCheck) -> RequestContent:
        """Send a form with one file, as the reader of the HTTP API does."""
        await check(self.needs)
        self.read += 1
        form = MessageCreateForm(content="look")
        return RequestContent(body=form, uploads=(await uploaded_file(self.app),))

    async def post(self, who: int, channel_id: int) -> Any:
        """Post a message with the file."""
        principal, at = Principal(kind="user", user_id=who), {"channel_id": channel_id}
        operation = OPERATIONS["create_message"]
        return (
            await dispatch_operation(self.app.entry, operation, principal, at, read=self.send)
        ).value


async def test_files_are_read_only_for_callers_who_may_send_them(app: AppHarness) -> None:
    client = Client(app)
    for who, channel_id in ((BOB, HIDDEN), (1, TEXT)):
        with pytest.raises(ApiError):
            await client.post(who, channel_id)
    await app.call(
        "set_channel_permission_overwrite",
        ANN,
        {"type": 0, "deny": str(P.ATTACH_FILES)},
        channel_id=TEXT,
        overwrite_id=GUILD,
    )
    with pytest.raises(ApiError) as caught:
        await client.post(BOB, TEXT)
    assert caught.value.error is MISSING_PERMISSIONS
    assert client.read == 0
    await app.call("delete_channel_permission_overwrite", ANN, channel_id=TEXT, overwrite_id=GUILD)
    await client.post(BOB, TEXT)
    assert client.read == 1


async def test_each_upload_counts_once_and_none_is_read_past_the_limit() -> None:
    app = await AppHarness.build(1)
    client = Client(app)
    for _ in range(5):
        await client.post(BOB, TEXT)
    with pytest.raises(ApiError) as caught:
        await client.post(BOB, TEXT)
    assert caught.value.error is RATE_LIMITED
    assert client.read == 5
    await app.close()


async def test_permissions_are_checked_again_after_an_upload(app: AppHarness) -> None:
    class Slow(Client):
        async def send(self, check: PermissionCheck) -> RequestContent:
            created = await super().send(check)
            await self.app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
            return created

    with pytest.raises(ApiError) as caught:
        await Slow(app).post(BOB, TEXT)
    assert caught.value.error is MISSING_ACCESS


async def test_a_slow_request_does_not_hold_the_lock(app: AppHarness) -> None:
    started, go_on = asyncio.Event(), asyncio.Event()

    async def read(check: PermissionCheck) -> RequestContent:
        started.set()
        await go_on.wait()
        return RequestContent(body=ChannelPatch(topic="slow"))

    ann, at = Principal(kind="user", user_id=ANN), {"channel_id": TEXT}
    slow = asyncio.ensure_future(
        dispatch_operation(app.leader, OPERATIONS["update_channel"], ann, at, read=read)
    )
    await started.wait()
    await app.call("update_channel", ANN, {"name": "quick"}, channel_id=TEXT)
    go_on.set()
    await slow
    channel = (await app.snapshot()).channels[TEXT]
    assert (channel.name, channel.topic) == ("quick", "slow")
