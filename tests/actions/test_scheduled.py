"""Messages that the server sends later; in one World and in two."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages import scheduled
from hearth.actions.messages.collection import collect_files
from hearth.actions.messages.scheduled import send_due
from hearth.core.errors import INVALID_FORM, MISSING_ACCESS, MISSING_PERMISSIONS, UNKNOWN_MESSAGE
from hearth.core.models.accounts import SUSPENDED, Account
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from tests.actions.house import ANN, BOB, GUILD, HIDDEN, TEXT, House
from tests.actions.test_attachments import announced, follow, put_upload
from tests.actions.test_stickers import make as make_sticker
from tests.contract.test_blobs import pieces

HOUR_S = 3600


@pytest.fixture(params=[1, 2], ids=["one world", "two worlds"])
async def house(request: pytest.FixtureRequest) -> AsyncIterator[House]:
    made = await House.build(request.param)
    yield made
    await made.close()


async def schedule(house: House, content: str, **more: Any) -> dict[str, Any]:
    """Schedule a message as Bob, in an hour."""
    later = timestamp(house.owner.wall_ms() + HOUR_S * 1000)
    body = {"channel_id": str(TEXT), "scheduled_at": later, "content": content, **more}
    return await house.call("schedule_message", BOB, body)


async def posted(house: House) -> list[str]:
    """Return the texts in the channel, newest first."""
    return [each["content"] for each in await house.call("list_messages", ANN, channel_id=TEXT)]


async def test_a_message_is_sent_once_at_its_time(house: House) -> None:
    first = await house.call("create_message", ANN, {"content": "who?"}, channel_id=TEXT)
    made = await schedule(house, " good morning ", reply_to=first["id"])
    assert (made["content"], made["error"]) == ("good morning", None)
    await send_due(house.owner)
    assert await posted(house) == ["who?"]
    house.clock.seconds += HOUR_S
    house.told()
    await send_due(house.owner)
    assert house.told() == ["MESSAGE_CREATE", "SCHEDULED_MESSAGE_DELETE"]
    await send_due(house.owner)
    newest = (await house.call("list_messages", ANN, channel_id=TEXT))[0]
    assert (newest["author"]["id"], newest["content"]) == (str(BOB), "good morning")
    assert newest["message_reference"]["message_id"] == first["id"]
    assert await posted(house) == ["good morning", "who?"]
    assert await house.call("list_scheduled_messages", BOB) == []


async def test_the_silent_prefix_suppresses_notifications(house: House) -> None:
    for content in ("@silent good night", "@silently"):
        await schedule(house, content)
    house.clock.seconds += HOUR_S
    await send_due(house.owner)
    messages = await house.call("list_messages", ANN, channel_id=TEXT)
    flags = {message["content"]: message["flags"] for message in messages}
    assert flags == {"good night": 1 << 12, "@silently": 0}


async def test_a_repeated_request_schedules_nothing_more(house: House) -> None:
    once = {"nonce": "n1", "enforce_nonce": True}
    name = await announced(house)
    await put_upload(house.owner, name, pieces(b"hello"))
    files = [{"id": "0", "uploaded_filename": name}]
    made = await schedule(house, "once", attachments=files, **once)
    assert await schedule(house, "once", attachments=files, **once) == made
    assert len(await house.call("list_scheduled_messages", BOB)) == 1
    house.clock.seconds += HOUR_S
    # The message that is scheduled now is sent before its author asks again.
    now = timestamp(house.owner.wall_ms())
    soon = await schedule(house, "soon", scheduled_at=now, **once)
    await send_due(house.owner)
    assert await posted(house) == ["soon", "once"]
    assert await schedule(house, "soon", scheduled_at=now, **once) == soon
    await send_due(house.owner)
    assert await posted(house) == ["soon", "once"]
    # A nonce that is not enforced changes nothing.
    for _ in range(2):
        await schedule(house, "twice", nonce="n2")
    assert len(await house.call("list_scheduled_messages", BOB)) == 2


async def test_changes_before_the_time(house: House) -> None:
    one, two = await schedule(house, "one"), await schedule(house, "two")
    assert await house.call("list_scheduled_messages", ANN) == []
    house.told()
    await house.refused(
        UNKNOWN_MESSAGE, "delete_scheduled_message", ANN, scheduled_id=int(one["id"])
    )
    await house.call("delete_scheduled_message", BOB, scheduled_id=int(one["id"]))
    assert house.told() == ["SCHEDULED_MESSAGE_DELETE"]
    # A time in the past sends a message now.
    change = {"content": "2", "scheduled_at": timestamp(house.owner.wall_ms())}
    await house.call("update_scheduled_message", BOB, change, scheduled_id=int(two["id"]))
    await send_due(house.owner)
    assert await posted(house) == ["2"]


async def test_permissions_are_checked_again(house: House) -> None:
    """A refusal keeps the text and tells its author, who can try again."""
    house.told()
    await _refused(house, MISSING_ACCESS, channel_id=str(HIDDEN))
    await _refused(house, INVALID_FORM, scheduled_at="soon")
    await _refused(house, INVALID_FORM, content="  ")
    made = await schedule(house, "hello")
    mute = {"type": 0, "allow": "0", "deny": str(int(P.SEND_MESSAGES))}
    place: dict[str, Any] = {"channel_id": TEXT, "overwrite_id": GUILD}
    await house.call("set_channel_permission_overwrite", ANN, mute, **place)
    house.clock.seconds += HOUR_S
    house.told()
    await send_due(house.owner)
    assert house.told() == ["SCHEDULED_MESSAGE_REFUSED"]
    (kept,) = await house.call("list_scheduled_messages", BOB)
    refusal = {"code": MISSING_PERMISSIONS.code, "message": MISSING_PERMISSIONS.text}
    assert kept == {**made, "error": refusal}
    await house.call("delete_channel_permission_overwrite", ANN, **place)
    await send_due(house.owner)
    assert await posted(house) == []
    await house.call("update_scheduled_message", BOB, {}, scheduled_id=int(made["id"]))
    await send_due(house.owner)
    assert await posted(house) == ["hello"]


async def _refused(house: House, error: Any, **more: Any) -> None:
    later = timestamp(house.owner.wall_ms())
    body = {"channel_id": str(TEXT), "scheduled_at": later, "content": "x", **more}
    await house.refused(error, "schedule_message", BOB, body)


async def test_a_crash_sends_nothing_twice(house: House) -> None:
    """The message was posted, and the server died before it noted that."""
    await schedule(house, "once")
    await schedule(house, "not yet")
    house.clock.seconds += HOUR_S
    directory, begun = house.owner.directory, house.owner.wall_ms()
    rows = await directory.scheduled_messages(BOB)
    await directory.commit([replace(each, tried_at_ms=begun) for each in rows], [])
    await house.call("create_message", BOB, {"content": "once"}, channel_id=TEXT)
    house.clock.seconds += HOUR_S
    await send_due(house.owner)
    assert await posted(house) == ["not yet", "once"]
    assert await directory.scheduled_messages(BOB) == []


async def test_slow_mode_and_closed_accounts_delay(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    await house.call("update_channel", ANN, {"rate_limit_per_user": 60}, channel_id=TEXT)
    await schedule(house, "one")
    await schedule(house, "two")
    house.clock.seconds += HOUR_S
    await send_due(house.owner)
    assert await posted(house) == ["one"]
    account = Account(user_id=BOB, disabled=SUSPENDED)
    await house.owner.directory.commit([account], [])
    house.clock.seconds += 61
    await send_due(house.owner)
    assert await posted(house) == ["one"]
    await house.owner.directory.commit([replace(account, disabled=0)], [])
    house.clock.seconds += HOUR_S
    await send_due(house.owner)
    assert await posted(house) == ["two", "one"]
    monkeypatch.setattr(scheduled, "MOST_SCHEDULED", 0)
    house.told()
    await _refused(house, INVALID_FORM)


# Files and stickers


async def with_file(house: House, content: str = "", **more: Any) -> dict[str, Any]:
    """Schedule a message with an uploaded file."""
    name = await announced(house)
    await put_upload(house.owner, name, pieces(b"hello"))
    files = [{"id": "0", "uploaded_filename": name, "description": "a note"}]
    made = await schedule(house, content, attachments=files, **more)
    assert await house.owner.directory.upload(name) is None
    return made


async def test_files_and_stickers_wait_with_their_message(house: House) -> None:
    directory = house.owner.directory
    sticker = await make_sticker(house)
    made = await with_file(house, sticker_ids=[sticker["id"]])
    (file,) = made["attachments"]
    assert (file["size"], file["description"]) == (5, "a note")
    assert [each["name"] for each in made["sticker_items"]] == [sticker["name"]]
    assert await directory.file_bytes_by(BOB) == 5
    # Only the author gets an address, and the file stays as long as the message.
    for who, found in ((ANN, 0), (BOB, 1)):
        wish = {"attachment_urls": [file["url"]]}
        (new,) = (await house.call("refresh_attachment_urls", who, wish))["refreshed_urls"]
        assert bool(new["refreshed"]) == found
    house.clock.seconds += 3 * 24 * HOUR_S
    assert await collect_files(house.owner) == 0

    await send_due(house.owner)
    (sent,) = await house.call("list_messages", ANN, channel_id=TEXT)
    assert sent["attachments"][0]["id"] == file["id"]
    assert sent["sticker_items"] == made["sticker_items"]
    assert await house.call("list_scheduled_messages", BOB) == []
    await follow(house)
    assert await collect_files(house.owner) == 0
    row = await directory.file(int(file["id"]))
    assert row is not None
    assert (row.message_id, row.scheduled_id) == (int(sent["id"]), None)


async def test_automod_reads_the_descriptions_of_files(house: House) -> None:
    rule = {"name": "Notes", "event_type": 1, "trigger_type": 1, "enabled": True}
    rule |= {"trigger_metadata": {"keyword_filter": ["note"]}, "actions": [{"type": 1}]}
    await house.call("create_auto_moderation_rule", ANN, rule, guild_id=GUILD)
    await with_file(house, "look")
    house.clock.seconds += HOUR_S
    await send_due(house.owner)
    assert await posted(house) == []
    assert len(await house.call("list_scheduled_messages", BOB)) == 1


async def test_files_are_deleted_with_their_message(house: House) -> None:
    made = await with_file(house, "look")
    where = {"scheduled_id": int(made["id"])}
    blank = await house.call("update_scheduled_message", BOB, {"content": ""}, **where)
    assert (blank["content"], blank["attachments"][0]["id"]) == ("", made["attachments"][0]["id"])
    await house.call("delete_scheduled_message", BOB, **where)
    assert await house.owner.directory.file_bytes_by(BOB) == 0
    where = {"scheduled_id": int((await schedule(house, "text"))["id"])}
    house.told()
    await house.refused(INVALID_FORM, "update_scheduled_message", BOB, {"content": " "}, **where)
    unknown = [{"id": "0", "uploaded_filename": "x"}]
    await _refused(house, INVALID_FORM, attachments=unknown)


async def test_a_crash_sends_no_file_twice(house: House) -> None:
    """The server died after it had posted the message, and its author wrote the same text."""
    made = await with_file(house, "look")
    house.clock.seconds += HOUR_S
    directory, begun = house.owner.directory, house.owner.wall_ms()
    (row,) = await directory.scheduled_messages(BOB)
    await house.call("create_message", BOB, {"content": "look"}, channel_id=TEXT)
    await directory.commit([replace(row, tried_at_ms=begun)], [])
    await send_due(house.owner)
    await directory.commit([replace(row, tried_at_ms=begun)], [])
    await send_due(house.owner)
    assert await posted(house) == ["look", "look"]
    (newest, _) = await house.call("list_messages", ANN, channel_id=TEXT)
    assert newest["attachments"][0]["id"] == made["attachments"][0]["id"]
    assert await directory.scheduled_messages(BOB) == []


async def test_an_error_after_sending_sends_nothing_twice(house: House) -> None:
    await schedule(house, "once")
    house.clock.seconds += HOUR_S

    def fail(*_: object) -> None:
        raise RuntimeError

    house.owner.preview_links = fail
    await send_due(house.owner)
    assert await posted(house) == ["once"]
    assert await house.call("list_scheduled_messages", BOB) == []
