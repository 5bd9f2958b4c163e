"""Files in messages: uploads, limits, edits, deletion and renewed URLs."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.assets import keep
from hearth.actions.messages.attachments import upload_reader
from hearth.actions.messages.collection import GRACE_S, LAPSE_S, collect_blobs, collect_files
from hearth.actions.messages.consumers import attachments
from hearth.core.errors import (
    BODY_TOO_LARGE,
    EMPTY_MESSAGE,
    FILE_TOO_LARGE,
    INVALID_FORM,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    RATE_LIMITED,
    UNKNOWN_UPLOAD,
    Refused,
)
from hearth.core.models.attachments import MediaLimits, Upload
from hearth.core.models.channels import ChannelPatch
from hearth.core.models.messages import MessageCreate
from hearth.core.operations import ANONYMOUS, OPERATIONS, Principal
from hearth.core.permissions import P
from hearth.world.gate import Check, Sent, call
from hearth.world.world import World
from tests.actions.house import ANN, BOB, GUILD, HIDDEN, TEXT, House
from tests.actions.undoing import expire
from tests.contract.test_blobs import pieces
from tests.pictures import SECRET, photograph
from tests.sounds import box, mp4


async def sent(house: House, part: str = "files[0]", data: bytes = b"hello", **more: Any) -> Upload:
    """Return a file as the HTTP API passes it to an operation."""
    blob = await keep(house.owner, data)
    values = {"filename": "a.txt", "content_type": "text/plain", **more}
    return Upload(part=part, blob=blob.hash, size=blob.size, **values)


async def post(house: House, *uploads: Upload, who: int = BOB, **body: Any) -> Any:
    return await house.call("create_message", who, body, uploads=uploads, channel_id=TEXT)


async def put_upload(world: World, name: str, chunks: AsyncIterator[bytes]) -> None:
    """Upload an announced file as the HTTP API does."""
    params, read = {"upload_filename": name}, upload_reader(world, name, chunks)
    await call(world, OPERATIONS["put_upload"], ANONYMOUS, params, read=read)


async def stored(house: House, shown: Any) -> list[Any]:
    return [await house.owner.directory.file(int(each["id"])) for each in shown["attachments"]]


async def follow(house: House) -> None:
    while await attachments.step(house.owner):
        pass


async def test_a_message_can_consist_of_a_file_only(house: House) -> None:
    upload = await sent(house, width=3, height=2, placeholder="AA", content_type="image/png")
    shown = await post(house, upload, attachments=[{"id": 0, "description": "what it is"}])
    (file,) = shown["attachments"]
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
        ("get_message", {"message_id": int(shown["id"])}),
        ("list_messages", {}),
    ):
        again = await house.call(name, ANN, channel_id=TEXT, **more)
        again = again[0] if isinstance(again, list) else again
        assert again["attachments"][0]["url"] == url, "the same for an hour"
    house.clock.seconds += 7200
    again = await house.call("get_message", ANN, channel_id=TEXT, message_id=int(shown["id"]))
    assert again["attachments"][0]["url"] != url
    event = next(each for commit in house.commits for each in commit.tell)
    assert event.data(house.owner.homes[GUILD]).attachments[0].id == file["id"]
    assert event.blank(house.owner.homes[GUILD]).attachments == ()


async def test_files_keep_their_names_and_order(house: House) -> None:
    uploads = [
        await sent(house, "files[7]", b"7", filename="sev en.txt"),
        await sent(house, "files[3]", b"3", filename="drei€.txt"),
        await sent(house, "file", b"x", filename="../../etc/passwd"),
    ]
    wishes = [
        {"id": 3, "is_spoiler": True, "title": "Dr\u202eei\n"},
        {"id": "7", "filename": "x.md"},
    ]
    shown = await post(house, *uploads, attachments=wishes)
    names = [each["filename"] for each in shown["attachments"]]
    assert names == ["SPOILER_drei.txt", "x.md", "passwd"]
    assert shown["attachments"][0]["title"] == "Drei"
    assert [each.message_id for each in await stored(house, shown)] == [None] * 3
    await follow(house)
    assert [each.message_id for each in await stored(house, shown)] == [int(shown["id"])] * 3


async def test_an_edit_hides_and_shows_a_file(house: House) -> None:
    shown = await post(house, await sent(house, filename="Überraschung.txt"))
    (file,) = shown["attachments"]
    assert (file["filename"], file["title"]) == ("Uberraschung.txt", "Überraschung.txt")
    where = {"channel_id": TEXT, "message_id": int(shown["id"])}
    for spoiler in (True, False):
        body = {"attachments": [{"id": file["id"], "is_spoiler": spoiler}]}
        edited = await house.call("update_message", BOB, body, **where)
        (now,) = edited["attachments"]
        assert (now.get("flags", 0) & 1 << 3 > 0) == spoiler
        assert now["filename"] == "SPOILER_" * spoiler + "Uberraschung.txt"
        assert now["title"] == "Überraschung.txt"
        await follow(house)
        assert (await stored(house, edited))[0].filename == now["filename"]


@pytest.mark.parametrize("wish", [{"id": 1}, {"id": 5 << 22}, {}, {"uploaded_filename": "nope"}])
async def test_references_to_unknown_files_are_refused(house: House, wish: Any) -> None:
    upload = await sent(house)
    with pytest.raises(Refused) as caught:
        await post(house, upload, attachments=[wish])
    assert caught.value.error is INVALID_FORM
    assert list(caught.value.more["errors"]) == ["attachments"]


async def test_permissions(house: House) -> None:
    upload = await sent(house)
    body = {"permissions": str(P.VIEW_CHANNEL | P.SEND_MESSAGES | P.READ_MESSAGE_HISTORY)}
    await house.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=GUILD)
    house.told()
    await house.refused(
        MISSING_PERMISSIONS, "create_message", BOB, {}, uploads=[upload], channel_id=TEXT
    )
    wish = {"files": [{"filename": "a", "file_size": 5}]}
    await house.refused(MISSING_PERMISSIONS, "create_attachments", BOB, wish, channel_id=TEXT)
    own = await house.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    house.told()
    where = {"channel_id": TEXT, "message_id": int(own["id"])}
    await house.refused(MISSING_PERMISSIONS, "update_message", BOB, {}, uploads=[upload], **where)


async def test_an_edit_keeps_adds_and_removes_files(house: House) -> None:
    shown = await post(house, await sent(house), await sent(house, "files[1]", b"two"))
    await follow(house)
    first, second = shown["attachments"]
    where = {"channel_id": TEXT, "message_id": int(shown["id"])}
    edited = await house.call("update_message", BOB, {"content": "x"}, **where)
    assert [each["id"] for each in edited["attachments"]] == [first["id"], second["id"]]
    more = await sent(house, "files[0]", b"three", filename="c.txt")
    body = {"attachments": [{"id": second["id"], "description": "kept"}, {"id": 0}]}
    edited = await house.call("update_message", BOB, body, uploads=[more], **where)
    assert [each["filename"] for each in edited["attachments"]] == ["a.txt", "c.txt"]
    assert edited["attachments"][0]["description"] == "kept"
    await follow(house)
    assert await house.owner.directory.file(int(first["id"])) is None
    assert None not in await stored(house, edited)
    house.told()
    await house.call("update_message", BOB, {"attachments": []}, **where)
    house.told()
    await house.refused(EMPTY_MESSAGE, "update_message", BOB, {"content": ""}, **where)


async def test_a_message_has_up_to_ten_files(house: House) -> None:
    uploads = [await sent(house, f"files[{i}]", bytes([i])) for i in range(10)]
    shown = await post(house, *uploads)
    where = {"channel_id": TEXT, "message_id": int(shown["id"])}
    more = [await sent(house)]
    house.told()
    await house.refused(INVALID_FORM, "update_message", BOB, {}, uploads=more, **where)


async def test_files_are_deleted_with_their_message_and_blobs_later(house: House) -> None:
    world = house.owner
    kept, gone = (
        await post(house, await sent(house)),
        await post(house, await sent(house, data=b"y")),
    )
    await follow(house)
    await house.call("delete_message", BOB, channel_id=TEXT, message_id=int(gone["id"]))
    await follow(house)
    assert await stored(house, gone) == [None]
    (file,) = await stored(house, kept)
    house.clock.seconds += GRACE_S + 1
    assert await collect_blobs(world) == 1
    assert await world.blobs.size(file.blob) == 5
    await house.call("delete_channel", ANN, channel_id=TEXT)
    assert await stored(house, kept) == [None]
    assert await collect_blobs(world) == 0
    await expire(house)
    assert await collect_blobs(world) == 1


async def test_a_file_without_a_message_is_deleted_after_a_day(house: House) -> None:
    world = house.owner
    shown = await post(house, await sent(house))
    (row,) = await stored(house, shown)
    orphan = replace(row, id=world.make_id())
    await world.write([orphan])
    house.clock.seconds += LAPSE_S + 1
    assert await collect_files(world) == 0, "the journal was not followed yet"
    await follow(house)
    assert await collect_files(world) == 1
    assert await world.directory.file(orphan.id) is None
    assert await stored(house, shown) != [None]


async def announced(house: House, who: int = BOB, size: int = 5, name: str = "a.txt") -> str:
    wish = {"files": [{"id": "7", "filename": name, "file_size": size}]}
    made = await house.call("create_attachments", who, wish, channel_id=TEXT)
    (place,) = made["attachments"]
    assert place["id"] == "7"
    assert place["upload_url"] == f"http://localhost/upload/{place['upload_filename']}"
    return place["upload_filename"]


async def test_a_file_sent_before_its_message(house: House) -> None:
    name = await announced(house, size=5000, name="p.jpg")
    wish = {"attachments": [{"id": "0", "filename": "p.jpg", "uploaded_filename": name}]}
    await house.refused(INVALID_FORM, "create_message", BOB, wish, channel_id=TEXT)
    await put_upload(house.owner, name, pieces(photograph()))
    await house.refused(INVALID_FORM, "create_message", ANN, wish, channel_id=TEXT)
    shown = await house.call("create_message", BOB, wish, channel_id=TEXT)
    (file,) = shown["attachments"]
    assert (file["filename"], file["content_type"]) == ("p.jpg", "image/jpeg")
    assert (file["width"], file["height"]) == (40, 20)
    (row,) = await stored(house, shown)
    data = b"".join([piece async for piece in house.owner.blobs.read(row.blob)])
    assert SECRET not in data
    house.told()
    await house.refused(INVALID_FORM, "create_message", BOB, wish, channel_id=TEXT)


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
    house: House, name: str
) -> None:
    data = ODD_FILES[name]
    place = await announced(house, size=len(data), name=name)
    await put_upload(house.owner, place, pieces(data))
    wish = {"attachments": [{"id": "0", "filename": name, "uploaded_filename": place}]}
    shown = await house.call("create_message", BOB, wish, channel_id=TEXT)
    (file,) = shown["attachments"]
    assert "width" not in file
    assert "placeholder" not in file
    (row,) = await stored(house, shown)
    kept = b"".join([piece async for piece in house.owner.blobs.read(row.blob)])
    assert SECRET not in kept
    assert SECRET in data or kept == data


async def test_announced_files_expire_or_are_deleted(house: House) -> None:
    world = house.owner
    name, other = await announced(house), await announced(house)
    await house.refused(UNKNOWN_UPLOAD, "delete_attachment", ANN, upload_filename=name)
    await house.call("delete_attachment", BOB, upload_filename=name)
    for unknown in (name, "nope"):
        with pytest.raises(Refused):
            await put_upload(world, unknown, pieces(b"hello"))
    with pytest.raises(Refused) as caught:
        await put_upload(world, other, pieces(b"longer"))
    assert caught.value.error is FILE_TOO_LARGE
    house.clock.seconds += LAPSE_S + 1
    assert await collect_files(world) == 1
    assert await world.directory.upload(other) is None


async def test_limits_by_size_user_and_guild(house: House) -> None:
    world = house.owner
    world.settings.media = MediaLimits(file_bytes=10, user_bytes_per_hour=12, guild_bytes=9)
    house.entry.settings.media = world.settings.media
    wish = {"files": [{"filename": "a", "file_size": 11}]}
    await house.refused(FILE_TOO_LARGE, "create_attachments", BOB, wish, channel_id=TEXT)
    await put_upload(world, await announced(house, size=10), pieces(b"x" * 10))
    name = await announced(house, size=3)
    with pytest.raises(Refused) as caught:
        await put_upload(world, name, pieces(b"abc"))
    assert caught.value.error is RATE_LIMITED
    house.clock.seconds += 3600
    await put_upload(world, name, pieces(b"abc"))
    shown = await post(house, await sent(house), await sent(house, "files[1]", b"1234"))
    assert len(shown["attachments"]) == 2
    with pytest.raises(Refused) as caught:
        await post(house, await sent(house))
    assert caught.value.error is BODY_TOO_LARGE


async def test_total_size_per_person(house: House) -> None:
    world = house.owner
    world.settings.media = house.entry.settings.media = MediaLimits(user_bytes=12)
    shown = await post(house, await sent(house), await sent(house, "files[1]", b"12345"))
    for more in (b"abc", b"12345"):
        with pytest.raises(Refused) as caught:
            await post(house, await sent(house, data=more))
        assert caught.value.error is BODY_TOO_LARGE
    await post(house, await sent(house, data=b"abc"), who=ANN)
    await post(house, await sent(house, data=b"ab"))
    await follow(house)
    where = {"channel_id": TEXT, "message_id": int(shown["id"])}
    await house.call("delete_message", BOB, **where)
    await follow(house)
    await post(house, await sent(house, data=b"abc"))


async def test_allowed_and_denied_types(house: House) -> None:
    world = house.owner
    await post(house, await sent(house, filename="a.exe"))
    name = await announced(house, size=100)
    world.settings.media = house.entry.settings.media = MediaLimits(denied=(".exe", "text/*"))

    async def refusal(*uploads: Upload, **body: Any) -> list[str]:
        with pytest.raises(Refused) as caught:
            await post(house, *uploads, **body)
        assert caught.value.error is INVALID_FORM
        return list(caught.value.more["errors"])

    assert await refusal(await sent(house, filename="A.EXE", content_type=None)) == ["attachments"]
    plain = await sent(house, filename="a.bin", content_type=None)
    assert await refusal(plain, attachments=[{"id": 0, "filename": "b.exe"}]) == ["attachments"]
    assert await refusal(await sent(house)) == ["attachments"]
    await post(house, plain)
    # The type is checked again when the bytes arrive.
    with pytest.raises(Refused) as caught:
        await put_upload(world, name, pieces(b"hello"))
    assert caught.value.more["errors"]["file"]["_errors"][0]["code"] == "FILE_TYPE_NOT_ALLOWED"
    assert (await world.directory.upload(name)).blob is None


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
    assert MediaLimits(allowed=allowed, denied=denied).takes(filename, kind) == taken


async def test_addresses_are_renewed_for_readers_of_the_channel(house: House) -> None:
    shown = await post(house, await sent(house))
    hidden = await house.call(
        "create_message", ANN, {}, uploads=[await sent(house)], channel_id=HIDDEN
    )
    urls = [each["attachments"][0]["url"] for each in (shown, hidden)]
    asked = [*urls, "http://x/cdn/attachments/1/2/a", "nonsense", "http://[", urls[0].split("?")[0]]
    house.clock.seconds += 86_400 * 3
    for who, seen in ((ANN, 2), (BOB, 1)):
        made = await house.call("refresh_attachment_urls", who, {"attachment_urls": asked})
        fresh = made["refreshed_urls"]
        assert [each["original"] for each in fresh] == asked
        assert [bool(each["refreshed"]) for each in fresh] == [
            True, seen == 2, False, False, False, True,
        ]  # fmt: skip
        assert fresh[0]["refreshed"] not in asked


class Client:
    """A request whose files are still being uploaded. It counts how often it was read."""

    def __init__(self, house: House, needs: int = P.ATTACH_FILES) -> None:
        self.house, self.needs, self.read = house, needs, 0

    async def send(self, check: Check) -> Sent:
        """Send a form with one file, as the reader of the HTTP API does."""
        await check(self.needs)
        self.read += 1
        form = MessageCreate(content="look")
        return Sent(body=form, uploads=(await sent(self.house),))

    async def post(self, who: int, channel_id: int) -> Any:
        """Post a message with the file."""
        principal, at = Principal(kind="user", user_id=who), {"channel_id": channel_id}
        operation = OPERATIONS["create_message"]
        return (await call(self.house.entry, operation, principal, at, read=self.send)).value


async def test_files_are_read_only_for_callers_who_may_send_them(house: House) -> None:
    client = Client(house)
    for who, channel_id in ((BOB, HIDDEN), (1, TEXT)):
        with pytest.raises(Refused):
            await client.post(who, channel_id)
    await house.call(
        "set_channel_permission_overwrite",
        ANN,
        {"type": 0, "deny": str(P.ATTACH_FILES)},
        channel_id=TEXT,
        overwrite_id=GUILD,
    )
    with pytest.raises(Refused) as caught:
        await client.post(BOB, TEXT)
    assert caught.value.error is MISSING_PERMISSIONS
    assert client.read == 0
    await house.call(
        "delete_channel_permission_overwrite", ANN, channel_id=TEXT, overwrite_id=GUILD
    )
    await client.post(BOB, TEXT)
    assert client.read == 1


async def test_each_upload_counts_once_and_none_is_read_past_the_limit() -> None:
    house = await House.build(1)
    client = Client(house)
    for _ in range(5):
        await client.post(BOB, TEXT)
    with pytest.raises(Refused) as caught:
        await client.post(BOB, TEXT)
    assert caught.value.error is RATE_LIMITED
    assert client.read == 5
    await house.close()


async def test_permissions_are_checked_again_after_an_upload(house: House) -> None:
    class Slow(Client):
        async def send(self, check: Check) -> Sent:
            made = await super().send(check)
            await self.house.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
            return made

    with pytest.raises(Refused) as caught:
        await Slow(house).post(BOB, TEXT)
    assert caught.value.error is MISSING_ACCESS


async def test_a_slow_request_does_not_hold_the_lock(house: House) -> None:
    started, go_on = asyncio.Event(), asyncio.Event()

    async def read(check: Check) -> Sent:
        started.set()
        await go_on.wait()
        return Sent(body=ChannelPatch(topic="slow"))

    ann, at = Principal(kind="user", user_id=ANN), {"channel_id": TEXT}
    slow = asyncio.ensure_future(
        call(house.owner, OPERATIONS["update_channel"], ann, at, read=read)
    )
    await started.wait()
    await house.call("update_channel", ANN, {"name": "quick"}, channel_id=TEXT)
    go_on.set()
    await slow
    channel = (await house.snapshot()).channels[TEXT]
    assert (channel.name, channel.topic) == ("quick", "slow")
