"""Exports of personal data: content, access, limits and interruptions."""

import asyncio
import base64
import json
import os
import tracemalloc
import zipfile
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.actions.operator.export_contents import PAGE_SIZE
from hearth.actions.operator.exports import EXPORT_INTERVAL_MS, prune_exports, resume_exports
from hearth.core.errors import (
    FEATURE_DISABLED,
    RATE_LIMITED,
    ROUTE_NOT_FOUND,
    STORAGE_FULL,
    USERS_ONLY,
    ApiError,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.operator.exports import COMPLETED, EXPORT_TTL_MS, FAILED, QUEUED, Harvest
from hearth.core.serialization import decode
from hearth.core.users.auth.models import Account
from hearth.core.users.models import Application, Credential, Token, User
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.exports import export, folder, made, read
from tests.support.samples.images import data_uri, still

__all__ = ["folder"]


def files(folder: Path) -> list[str]:
    """Return the sorted names of the files in a folder."""
    return sorted(path.name for path in folder.glob("*"))


async def test_an_export_contains_all_personal_data(app: AppHarness, folder: Path) -> None:
    for who, text in ((BOB, "mine"), (ANN, "not mine"), (BOB, "mine too")):
        await app.call("create_message", who, {"content": text}, channel_id=TEXT)
    await app.call("create_message", CAT, {"content": "secret"}, channel_id=HIDDEN)
    dm = await app.call("create_dm", BOB, {"recipient_id": CAT})
    dm_id = int(dm["id"])
    await app.call("create_message", BOB, {"content": "hi <@1003>"}, channel_id=dm_id)
    await app.call("create_message", CAT, {"content": "private"}, channel_id=dm_id)
    group = await app.call("create_dm", CAT, {"recipients": [str(ANN), str(BOB)]})
    group_id = int(group["id"])
    icon = {"icon": data_uri(still())}
    icon = (await app.call("update_channel", ANN, icon, channel_id=group_id))["icon"]
    await app.call("create_relationship", BOB, {}, user_id=ANN)
    await app.call("update_note", BOB, {"note": "the boss"}, user_id=ANN)
    await app.call("set_archive_consent", BOB, {"choice": "none"}, guild_id=GUILD)
    await app.call("update_user_settings", BOB, {"theme": "light"})
    await app.call("add_favorite_channel", BOB, channel_id=dm_id)
    await app.call("update_my_nick", BOB, {"nick": "Bobby"}, guild_id=GUILD)
    await app.leader.save(
        [
            Account(user_id=BOB, bio="I am bob"),
            Credential(user_id=BOB, password_hash="$argon2id$hash"),
            Token(
                hash=b"\xaa" * 32, user_id=BOB, created_at_ms=1, os="Linux", address=b"\xbb" * 16
            ),
            User(id=4001, username="helper", bot=True),
            Application(id=4001, bot_id=4001, owner_id=BOB, name="Helper"),
        ]
    )
    await made(app)
    found = await export(app, BOB)
    assert [message["content"] for message in found["messages"]] == [
        "mine",
        "mine too",
        "hi <@1003>",
    ]
    assert {message["author"]["id"] for message in found["messages"]} == {str(BOB)}
    assert found["account"]["user"]["bio"] == "I am bob"
    assert found["account"]["archive_consents"][0]["choice"] == "none"
    assert [session["os"] for session in found["account"]["sessions"]] == ["Linux"]
    assert [application["name"] for application in found["account"]["applications"]] == ["Helper"]
    (friend,) = found["relationships"]
    assert (friend["id"], friend["user"]["username"]) == (str(ANN), "ann")
    assert [note["note"] for note in found["notes"]] == ["the boss"]
    assert found["settings"]["0"]["theme"] == "light"
    assert found["settings"]["0"]["favorite_channels"] == [dm_id]
    (guild,) = found["guilds"]
    assert (guild["name"], guild["nick"], guild["owner"]) == ("Den", "Bobby", False)
    dms = {int(item["id"]): item for item in found["dms"]}
    assert {
        id: sorted(other["username"] for other in item["recipients"]) for id, item in dms.items()
    } == {dm_id: ["cat"], group_id: ["ann", "cat"]}
    assert icon
    assert dms[group_id]["icon"] == icon
    assert found["channels"] == [
        {"id": str(TEXT), "guild_id": str(GUILD), "name": "text"},
        {"id": str(dm_id), "guild_id": None, "name": None},
    ]
    # The export has no credentials, and no messages by others.
    text = json.dumps(found)
    for secret in ("argon2", "aaaaaaaa", "qqqqqq", "u7u7u7", "not mine", "secret", "private"):
        assert secret not in text, secret


async def test_an_export_contains_images_of_the_user_and_their_groups(
    app: AppHarness, folder: Path
) -> None:
    avatar, banner = still("png"), still("webp", 30, 10)
    uri = f"data:image/png;base64,{base64.b64encode(avatar).decode()}"
    await app.call("update_my_user", BOB, {"avatar": uri})
    uri = f"data:image/webp;base64,{base64.b64encode(banner).decode()}"
    await app.call("update_my_guild_member", BOB, {"banner": uri}, guild_id=GUILD)
    icon = still("png", 20, 20)
    ids: list[int] = []
    for _ in range(2):
        group = await app.call("create_dm", CAT, {"recipients": [str(ANN), str(BOB)]})
        ids.append(int(group["id"]))
        await app.call("update_channel", CAT, {"icon": data_uri(icon)}, channel_id=ids[-1])
    await app.call("delete_channel", BOB, channel_id=ids[1])  # Bob leaves this group.
    await app.call("create_harvest", BOB)
    await made(app)
    with zipfile.ZipFile(folder / files(folder)[0]) as archive:
        found = {
            name: archive.read(name) for name in archive.namelist() if name.startswith("pictures/")
        }
    assert found == {
        "pictures/avatar.png": avatar,
        f"pictures/{GUILD}-banner.webp": banner,
        f"pictures/{ids[0]}-icon.png": icon,
    }


async def post(app: AppHarness, who: int, *sent: Attachment) -> None:
    """Save a message with files, in the form that the log stores."""
    id = app.leader.make_id()
    message = Message(id=id, channel_id=TEXT, author_id=who, type=0, content="", attachments=sent)
    entry = LogEntry(EntryKind.CREATE, TEXT, id, encode_record(message))
    await app.leader.append(await app.leader.load_aggregate(GUILD), entry)


async def attachment(app: AppHarness, id: int, data: bytes, **more: Any) -> Attachment:
    async def chunks() -> AsyncIterator[bytes]:
        yield data

    blob = await app.leader.blobs.put(chunks(), len(data))
    return Attachment(id=id, size=len(data), blob=blob.hash, **more)


async def test_exported_files_keep_their_names(app: AppHarness, folder: Path) -> None:
    mine = await attachment(app, 70, b"eggs", filename="pdf", title="報告書.pdf")
    empty = await attachment(app, 71, b"", filename="empty.txt")
    theirs = await attachment(app, 72, b"secret", filename="theirs.txt")
    gone = Attachment(id=73, filename="gone.txt", size=1, blob=b"?" * 32)
    await post(app, BOB, mine, empty)
    await post(app, ANN, theirs)
    await post(app, BOB, gone)
    with zipfile.ZipFile(await operate(app, "bob")) as archive:
        found = {name: archive.read(name) for name in archive.namelist() if "files/" in name}
        missing = archive.read("missing_files.txt").decode()
    assert found == {"files/70/報告書.pdf": b"eggs", "files/71/empty.txt": b""}
    assert missing == "files/73/gone.txt\n"


async def test_large_files_are_exported_in_chunks(app: AppHarness, folder: Path) -> None:
    size = 64 << 20
    await post(app, BOB, await attachment(app, 70, bytes(size), filename="film.mkv"))
    tracemalloc.start()
    try:
        path = await operate(app, "bob")
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert path.stat().st_size > size
    assert peak < size / 8


async def test_an_export_has_only_own_messages_of_channels_without_access(
    app: AppHarness, folder: Path
) -> None:
    await app.call("create_message", CAT, {"content": "once"}, channel_id=HIDDEN)
    await app.call("delete_guild_member", ANN, user_id=CAT, guild_id=GUILD)
    app.take_events()
    found = await export(app, CAT)
    assert [message["content"] for message in found["messages"]] == ["once"]
    assert found["channels"] == [{"id": str(HIDDEN), "guild_id": None, "name": None}]
    assert found["guilds"] == []
    assert "hidden" not in json.dumps(found)


async def test_an_export_contains_messages_of_every_page(app: AppHarness, folder: Path) -> None:
    posted: list[asyncio.Future[None]] = []
    for i in range(2 * PAGE_SIZE + 1):
        author = BOB if i % 2 else ANN
        message = Message(id=9000 + i, channel_id=TEXT, author_id=author, type=0, content=str(i))
        entry = LogEntry(EntryKind.CREATE, TEXT, message.id, encode_record(message))
        aggregate = await app.leader.load_aggregate(GUILD)
        posted.append(app.leader.append(aggregate, entry))
    await asyncio.gather(*posted)
    found = await export(app, BOB)
    assert [int(message["content"]) for message in found["messages"]] == [
        *range(1, 2 * PAGE_SIZE + 1, 2)
    ]


async def test_one_export_a_day_is_allowed_and_kept_for_a_week(
    app: AppHarness, folder: Path
) -> None:
    assert await app.call("get_harvest", BOB) is None
    first = await app.call("create_harvest", BOB)
    error = await app.expect_error(RATE_LIMITED, "create_harvest", BOB)
    assert error.extra["retry_after"] == EXPORT_INTERVAL_MS / 1000
    await made(app)
    await app.expect_error(RATE_LIMITED, "create_harvest", BOB)
    assert files(folder) == [f"{first['harvest_id']}.zip"]
    app.clock.seconds += EXPORT_INTERVAL_MS / 1000
    second = await app.call("create_harvest", BOB)
    await made(app)
    # Each user has at most one export file.
    assert files(folder) == [f"{second['harvest_id']}.zip"]
    await app.expect_error(
        ROUTE_NOT_FOUND, "download_harvest", BOB, harvest_id=int(first["harvest_id"])
    )
    app.clock.seconds += EXPORT_TTL_MS / 1000 - 1
    await app.run_job(prune_exports)
    assert files(folder)
    app.clock.seconds += 1
    await app.run_job(prune_exports)
    assert files(folder) == []
    assert await app.call("get_harvest", BOB) is None


async def test_users_cannot_download_exports_of_others(app: AppHarness, folder: Path) -> None:
    requested = await app.call("create_harvest", BOB)
    id = int(requested["harvest_id"])
    assert f"{id}.zip" not in files(folder)
    await made(app)
    await app.expect_error(ROUTE_NOT_FOUND, "download_harvest", ANN, harvest_id=id)
    await app.expect_error(ROUTE_NOT_FOUND, "download_harvest", BOB, harvest_id=id + 1)
    assert await app.call("get_harvest", ANN) is None
    app.bots.add(CAT)
    for name, more in (
        ("create_harvest", {}),
        ("get_harvest", {}),
        ("download_harvest", {"harvest_id": id}),
    ):
        await app.expect_error(USERS_ONLY, name, CAT, **more)
    assert [os.stat(path).st_mode & 0o777 for path in (folder, folder / f"{id}.zip")] == [
        0o700,
        0o600,
    ]


async def test_an_interrupted_export_restarts_with_the_server(
    app: AppHarness, folder: Path
) -> None:
    now = app.leader.wall_ms()
    waiting = Harvest(user_id=BOB, id=app.leader.make_id(), created_at_ms=now)
    gone = Harvest(user_id=CAT, id=app.leader.make_id(), created_at_ms=now, status=COMPLETED)
    await app.leader.metadata.commit([waiting, gone], [])
    os.mkdir(folder)
    for name in (f"{waiting.id}.zip.new", "12.zip", f"{gone.id}.zip"):
        (folder / name).write_bytes(b"half")
    app.clock.seconds += 1
    await app.run_job(resume_exports)
    assert files(folder) == sorted([f"{waiting.id}.zip", f"{gone.id}.zip"])
    assert read(folder / f"{waiting.id}.zip")["account"]["user"]["username"] == "bob"
    result = await app.call("get_harvest", BOB)
    assert result["status"] == COMPLETED


async def test_a_stopped_export_leaves_no_partial_file(app: AppHarness, folder: Path) -> None:
    log, reached = app.leader_of(BOB).log, asyncio.Event()

    async def held(*args: Any, **more: Any) -> list[bytes]:
        reached.set()
        await asyncio.Event().wait()
        return []

    await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    page, fetch, log.page, log.fetch = log.page, log.fetch, held, held
    requested = await app.call("create_harvest", BOB)
    await reached.wait()
    assert files(folder) == [f"{requested['harvest_id']}.zip.new"]
    await app.leader.tasks.close()
    assert files(folder) == []
    log.page, log.fetch = page, fetch
    received = await app.leader.metadata.harvest(BOB)
    assert received is not None
    assert received.status == QUEUED


async def test_an_export_can_be_repeated_after_a_full_disk(app: AppHarness, folder: Path) -> None:
    app.leader.settings.reserve_bytes = 1 << 62
    await app.call("create_harvest", BOB)
    await made(app)
    result = await app.call("get_harvest", BOB)
    assert (result["status"], result["download_url"]) == (FAILED, None)
    assert files(folder) == []
    with pytest.raises(ApiError) as caught:
        await operate(app, "bob")
    assert caught.value.error is STORAGE_FULL
    app.leader.settings.reserve_bytes = 0
    assert (await export(app, BOB))["account"]


async def test_deleting_an_account_deletes_its_export(app: AppHarness, folder: Path) -> None:
    await export(app, BOB)
    operation = OPERATIONS["delete_user"]
    form = decode(operation.body, msgspec.json.encode({"user": "bob"}))
    await dispatch_operation(app.entry, operation, OPERATOR, {}, form)
    assert files(folder) == []
    assert await app.leader.metadata.harvest(BOB) is None


async def operate(app: AppHarness, user: str) -> Path:
    """Start the operator's export, at the process that owns the data."""
    operation = OPERATIONS["export_user"]
    form = decode(operation.body, msgspec.json.encode({"user": user}))
    reply = await dispatch_operation(app.leader, operation, OPERATOR, {"uid": 7}, form)
    return Path(reply.value.path)


async def test_exports_by_the_operator_are_logged(app: AppHarness, folder: Path) -> None:
    await app.call("create_message", BOB, {"content": "mine"}, channel_id=TEXT)
    path = await operate(app, "bob")
    assert [message["content"] for message in read(path)["messages"]] == ["mine"]
    (entry,) = await app.leader.metadata.operator_log(5)
    assert (entry.uid, entry.action, entry.target_id) == (7, "export_user", BOB)
    # An export that nobody downloads is deleted after a day.
    app.clock.seconds += EXPORT_INTERVAL_MS / 1000 - 1
    await app.run_job(prune_exports)
    assert files(folder) == [path.name]
    app.clock.seconds += 2
    await app.run_job(prune_exports)
    assert files(folder) == []


async def test_exports_need_a_data_directory(app: AppHarness) -> None:
    await app.expect_error(FEATURE_DISABLED, "create_harvest", BOB)
    with pytest.raises(ApiError) as caught:
        await operate(app, "bob")
    assert caught.value.error is FEATURE_DISABLED
