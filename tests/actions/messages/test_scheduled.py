"""Messages that the server sends later."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages import scheduled
from hearth.actions.messages.consumers import unread
from hearth.actions.messages.files.garbage_collection import collect_files
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core.errors import INVALID_FORM, MISSING_ACCESS, MISSING_PERMISSIONS, UNKNOWN_MESSAGE
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.users.auth.models import SUSPENDED, Account
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import announce_upload, follow, put_upload
from tests.support.actions.stickers import make as make_sticker
from tests.support.contract.blobs import pieces

HOUR_S = 3600


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    yield env
    await env.close()


async def schedule(app: AppHarness, content: str, **more: Any) -> dict[str, Any]:
    """Schedule a message as Bob, in an hour."""
    later = timestamp(app.leader.wall_ms() + HOUR_S * 1000)
    body = {"channel_id": str(TEXT), "scheduled_at": later, "content": content, **more}
    return await app.call("schedule_message", BOB, body)


async def posted(app: AppHarness) -> list[str]:
    """Return the texts in the channel, newest first."""
    return [item["content"] for item in await app.call("list_messages", ANN, channel_id=TEXT)]


async def test_a_message_is_sent_once_at_its_time(app: AppHarness) -> None:
    first = await app.call("create_message", ANN, {"content": "who?"}, channel_id=TEXT)
    created = await schedule(app, " good morning ", reply_to=first["id"])
    assert (created["content"], created["error"]) == ("good morning", None)
    await app.run_job(send_due_messages)
    assert await posted(app) == ["who?"]
    app.clock.seconds += HOUR_S
    app.take_events()
    await app.run_job(send_due_messages)
    assert app.take_events() == ["MESSAGE_CREATE", "SCHEDULED_MESSAGE_DELETE"]
    await app.run_job(send_due_messages)
    newest = (await app.call("list_messages", ANN, channel_id=TEXT))[0]
    assert (newest["author"]["id"], newest["content"]) == (str(BOB), "good morning")
    assert newest["message_reference"]["message_id"] == first["id"]
    assert await posted(app) == ["good morning", "who?"]
    assert await app.call("list_scheduled_messages", BOB) == []


@pytest.mark.parametrize("has_backlog", [True, False])
async def test_a_message_leaves_its_author_as_far_behind_as_before(
    app: AppHarness, has_backlog: bool
) -> None:
    for author in (BOB, ANN) if has_backlog else (ANN, BOB):
        await app.call("create_message", author, {"content": "good night"}, channel_id=TEXT)
    await schedule(app, "good morning")
    app.clock.seconds += HOUR_S
    await unread.step(app.leader)
    await app.run_job(send_due_messages)
    await unread.step(app.leader)
    state = await app.call("get_unread_state", BOB, channel_id=TEXT)
    assert (state["last_read_id"] != state["last_message_id"]) == has_backlog


async def test_the_silent_prefix_suppresses_notifications(app: AppHarness) -> None:
    for content in ("@silent good night", "@silently"):
        await schedule(app, content)
    app.clock.seconds += HOUR_S
    await app.run_job(send_due_messages)
    messages = await app.call("list_messages", ANN, channel_id=TEXT)
    flags = {message["content"]: message["flags"] for message in messages}
    assert flags == {"good night": 1 << 12, "@silently": 0}


async def test_a_repeated_request_schedules_nothing_more(app: AppHarness) -> None:
    once = {"nonce": "n1", "enforce_nonce": True}
    name = await announce_upload(app)
    await put_upload(app.leader, name, pieces(b"hello"))
    files = [{"id": "0", "uploaded_filename": name}]
    created = await schedule(app, "once", attachments=files, **once)
    assert await schedule(app, "once", attachments=files, **once) == created
    assert len(await app.call("list_scheduled_messages", BOB)) == 1
    app.clock.seconds += HOUR_S
    # The message that is scheduled now is sent before its author asks again.
    now = timestamp(app.leader.wall_ms())
    soon = await schedule(app, "soon", scheduled_at=now, **once)
    await app.run_job(send_due_messages)
    assert await posted(app) == ["soon", "once"]
    assert await schedule(app, "soon", scheduled_at=now, **once) == soon
    await app.run_job(send_due_messages)
    assert await posted(app) == ["soon", "once"]
    # A nonce that is not enforced changes nothing.
    for _ in range(2):
        await schedule(app, "twice", nonce="n2")
    assert len(await app.call("list_scheduled_messages", BOB)) == 2


async def test_changes_before_the_time(app: AppHarness) -> None:
    one, two = await schedule(app, "one"), await schedule(app, "two")
    assert await app.call("list_scheduled_messages", ANN) == []
    app.take_events()
    await app.expect_error(
        UNKNOWN_MESSAGE, "delete_scheduled_message", ANN, scheduled_id=int(one["id"])
    )
    await app.call("delete_scheduled_message", BOB, scheduled_id=int(one["id"]))
    assert app.take_events() == ["SCHEDULED_MESSAGE_DELETE"]
    # A time in the past sends a message now.
    change = {"content": "2", "scheduled_at": timestamp(app.leader.wall_ms())}
    await app.call("update_scheduled_message", BOB, change, scheduled_id=int(two["id"]))
    await app.run_job(send_due_messages)
    assert await posted(app) == ["2"]


async def test_permissions_are_checked_again(app: AppHarness) -> None:
    """A rejection keeps the text and tells its author, who can try again."""
    app.take_events()
    await _refused(app, MISSING_ACCESS, channel_id=str(HIDDEN))
    await _refused(app, INVALID_FORM, scheduled_at="soon")
    await _refused(app, INVALID_FORM, content="  ")
    created = await schedule(app, "hello")
    mute = {"type": 0, "allow": "0", "deny": str(int(P.SEND_MESSAGES))}
    place: dict[str, Any] = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, mute, **place)
    app.clock.seconds += HOUR_S
    app.take_events()
    await app.run_job(send_due_messages)
    assert app.take_events() == ["SCHEDULED_MESSAGE_REFUSED"]
    (kept,) = await app.call("list_scheduled_messages", BOB)
    rejection = {"code": MISSING_PERMISSIONS.code, "message": MISSING_PERMISSIONS.text}
    assert kept == {**created, "error": rejection}
    await app.call("delete_channel_permission_overwrite", ANN, **place)
    await app.run_job(send_due_messages)
    assert await posted(app) == []
    await app.call("update_scheduled_message", BOB, {}, scheduled_id=int(created["id"]))
    await app.run_job(send_due_messages)
    assert await posted(app) == ["hello"]


async def _refused(app: AppHarness, error: Any, **more: Any) -> None:
    later = timestamp(app.leader.wall_ms())
    body = {"channel_id": str(TEXT), "scheduled_at": later, "content": "x", **more}
    await app.expect_error(error, "schedule_message", BOB, body)


async def test_a_crash_sends_nothing_twice(app: AppHarness) -> None:
    """The message was posted, and the server died before it noted that."""
    await schedule(app, "once")
    await schedule(app, "not yet")
    app.clock.seconds += HOUR_S
    directory, begun = app.leader.metadata, app.leader.wall_ms()
    rows = await directory.scheduled_messages(BOB)
    await directory.commit([replace(row, tried_at_ms=begun) for row in rows], [])
    await app.call("create_message", BOB, {"content": "once"}, channel_id=TEXT)
    app.clock.seconds += HOUR_S
    await app.run_job(send_due_messages)
    assert await posted(app) == ["not yet", "once"]
    assert await directory.scheduled_messages(BOB) == []


async def test_slow_mode_and_closed_accounts_delay(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await app.call("update_channel", ANN, {"rate_limit_per_user": 60}, channel_id=TEXT)
    await schedule(app, "one")
    await schedule(app, "two")
    app.clock.seconds += HOUR_S
    await app.run_job(send_due_messages)
    assert await posted(app) == ["one"]
    account = Account(user_id=BOB, disabled=SUSPENDED)
    await app.leader.metadata.commit([account], [])
    app.clock.seconds += 61
    await app.run_job(send_due_messages)
    assert await posted(app) == ["one"]
    await app.leader.metadata.commit([replace(account, disabled=0)], [])
    app.clock.seconds += HOUR_S
    await app.run_job(send_due_messages)
    assert await posted(app) == ["two", "one"]
    monkeypatch.setattr(scheduled, "MAX_SCHEDULED_MESSAGES", 0)
    app.take_events()
    await _refused(app, INVALID_FORM)


# Files and stickers


async def with_file(app: AppHarness, content: str = "", **more: Any) -> dict[str, Any]:
    """Schedule a message with an uploaded file."""
    name = await announce_upload(app)
    await put_upload(app.leader, name, pieces(b"hello"))
    files = [{"id": "0", "uploaded_filename": name, "description": "a note"}]
    created = await schedule(app, content, attachments=files, **more)
    assert await app.leader.metadata.upload(name) is None
    return created


async def test_files_and_stickers_wait_with_their_message(app: AppHarness) -> None:
    store = app.leader.metadata
    sticker = await make_sticker(app)
    created = await with_file(app, sticker_ids=[sticker["id"]])
    (file,) = created["attachments"]
    assert (file["size"], file["description"]) == (5, "a note")
    assert [item["name"] for item in created["sticker_items"]] == [sticker["name"]]
    assert await store.user_file_bytes(BOB) == 5
    # Only the author gets an address, and the file stays as long as the message.
    for who, found in ((ANN, 0), (BOB, 1)):
        wish = {"attachment_urls": [file["url"]]}
        (new,) = (await app.call("refresh_attachment_urls", who, wish))["refreshed_urls"]
        assert bool(new["refreshed"]) == found
    app.clock.seconds += 3 * 24 * HOUR_S
    assert await collect_files(app.leader) == 0

    await app.run_job(send_due_messages)
    (sent,) = await app.call("list_messages", ANN, channel_id=TEXT)
    assert sent["attachments"][0]["id"] == file["id"]
    assert sent["sticker_items"] == created["sticker_items"]
    assert await app.call("list_scheduled_messages", BOB) == []
    await follow(app)
    assert await collect_files(app.leader) == 0
    row = await store.file(int(file["id"]))
    assert row is not None
    assert (row.message_id, row.scheduled_id) == (int(sent["id"]), None)


async def test_automod_reads_the_descriptions_of_files(app: AppHarness) -> None:
    rule = {"name": "Notes", "event_type": 1, "trigger_type": 1, "enabled": True}
    rule |= {"trigger_metadata": {"keyword_filter": ["note"]}, "actions": [{"type": 1}]}
    await app.call("create_auto_moderation_rule", ANN, rule, guild_id=GUILD)
    await with_file(app, "look")
    app.clock.seconds += HOUR_S
    await app.run_job(send_due_messages)
    assert await posted(app) == []
    assert len(await app.call("list_scheduled_messages", BOB)) == 1


async def test_files_are_deleted_with_their_message(app: AppHarness) -> None:
    created = await with_file(app, "look")
    where = {"scheduled_id": int(created["id"])}
    blank = await app.call("update_scheduled_message", BOB, {"content": ""}, **where)
    assert (blank["content"], blank["attachments"][0]["id"]) == (
        "",
        created["attachments"][0]["id"],
    )
    await app.call("delete_scheduled_message", BOB, **where)
    assert await app.leader.metadata.user_file_bytes(BOB) == 0
    where = {"scheduled_id": int((await schedule(app, "text"))["id"])}
    app.take_events()
    await app.expect_error(INVALID_FORM, "update_scheduled_message", BOB, {"content": " "}, **where)
    unknown = [{"id": "0", "uploaded_filename": "x"}]
    await _refused(app, INVALID_FORM, attachments=unknown)


async def test_a_crash_sends_no_file_twice(app: AppHarness) -> None:
    """The server died after it had posted the message, and its author wrote the same text."""
    created = await with_file(app, "look")
    app.clock.seconds += HOUR_S
    directory, begun = app.leader.metadata, app.leader.wall_ms()
    (row,) = await directory.scheduled_messages(BOB)
    await app.call("create_message", BOB, {"content": "look"}, channel_id=TEXT)
    await directory.commit([replace(row, tried_at_ms=begun)], [])
    await app.run_job(send_due_messages)
    await directory.commit([replace(row, tried_at_ms=begun)], [])
    await app.run_job(send_due_messages)
    assert await posted(app) == ["look", "look"]
    (newest, _) = await app.call("list_messages", ANN, channel_id=TEXT)
    assert newest["attachments"][0]["id"] == created["attachments"][0]["id"]
    assert await directory.scheduled_messages(BOB) == []


async def test_an_error_after_sending_sends_nothing_twice(app: AppHarness) -> None:
    await schedule(app, "once")
    app.clock.seconds += HOUR_S

    def fail(*_: object) -> None:
        raise RuntimeError

    app.leader.messages.preview_links = fail
    await app.run_job(send_due_messages)
    assert await posted(app) == ["once"]
    assert await app.call("list_scheduled_messages", BOB) == []
