"""Saved messages and reminders."""

from collections.abc import AsyncIterator

import pytest

from hearth.actions.notifications import saved_messages
from hearth.actions.notifications.saved_messages import send_due_reminders
from hearth.core.errors import INVALID_FORM, MISSING_ACCESS, UNKNOWN_MESSAGE
from hearth.core.messages.saved.events import MessageReminderDue
from hearth.core.serialization import timestamp
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness

HOUR_S = 3600


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    yield env
    await env.close()


async def say(app: AppHarness, content: str, channel: int = TEXT) -> dict[str, int]:
    """Write a message as Ann, and return its place."""
    sent = await app.call("create_message", ANN, {"content": content}, channel_id=channel)
    return {"channel_id": channel, "message_id": int(sent["id"])}


async def listed(app: AppHarness, who: int = BOB) -> list[tuple[str | None, str | None]]:
    """Return the text and the reminder of the saved messages."""
    found = await app.call("list_saved_messages", who)
    return [
        (item["message"] and item["message"]["content"], item["save_data"]["due_at"])
        for item in found
    ]


def reminders(app: AppHarness) -> list[MessageReminderDue]:
    """Return the events of the last reminders. There must be some."""
    received = [event for commit in app.commits for event in commit.events]
    assert received
    return [event for event in received if isinstance(event, MessageReminderDue)]


async def test_messages_are_saved_and_removed(app: AppHarness) -> None:
    one, two = await say(app, "one"), await say(app, "two")
    app.take_events()
    result = await app.call("save_message", BOB, {}, **one)
    assert result["message"]["content"] == result["save_data"]["message_summary"] == "one"
    assert result["save_data"]["guild_id"] == str(GUILD)
    assert app.take_events() == ["SAVED_MESSAGE_CREATE"]
    app.clock.seconds += 1
    await app.call("save_message", BOB, {}, **two)
    assert await listed(app) == [("two", None), ("one", None)]
    assert await listed(app, CAT) == []
    app.take_events()
    await app.call("delete_saved_message", BOB, **two)
    assert app.take_events() == ["SAVED_MESSAGE_DELETE"]
    assert await listed(app) == [("one", None)]
    await app.expect_error(UNKNOWN_MESSAGE, "delete_saved_message", BOB, **two)


async def test_only_readable_messages_can_be_saved(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    hidden, seen = await say(app, "secret", HIDDEN), await say(app, "hi")
    more = await say(app, "more")
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "save_message", BOB, {}, **hidden)
    nowhere = {"channel_id": TEXT, "message_id": hidden["message_id"]}
    await app.expect_error(UNKNOWN_MESSAGE, "save_message", BOB, {}, **nowhere)
    await app.expect_error(INVALID_FORM, "save_message", BOB, {"due_at": "soon"}, **seen)
    monkeypatch.setattr(saved_messages, "MAX_SAVED_MESSAGES", 1)
    await app.call("save_message", BOB, {}, **seen)
    await app.call("save_message", BOB, {}, **seen)
    app.take_events()
    await app.expect_error(INVALID_FORM, "save_message", BOB, {}, **more)


async def test_a_lost_message_leaves_no_text(app: AppHarness) -> None:
    deleted, kept = await say(app, "deleted"), await say(app, "kept")
    later = timestamp(app.leader.wall_ms() + HOUR_S * 1000)
    for place in (deleted, kept):
        await app.call("save_message", BOB, {"due_at": later}, **place)
    await app.call("delete_message", ANN, **deleted)
    assert sorted(await listed(app), key=str) == [("kept", later), (None, later)]
    # A user who has left the community cannot read its messages any more.
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await listed(app) == [(None, later), (None, later)]
    app.clock.seconds += HOUR_S
    app.take_events()
    await app.run_job(send_due_reminders)
    for event in reminders(app):
        assert b'"message":null' in event.saved
        assert b"kept" not in event.saved


async def test_a_reminder_comes_once_at_its_time(app: AppHarness) -> None:
    place = await say(app, "water the plants")
    later = timestamp(app.leader.wall_ms() + HOUR_S * 1000)
    await app.call("save_message", BOB, {"due_at": later}, **place)
    app.take_events()
    await app.run_job(send_due_reminders)
    assert app.take_events() == []
    app.clock.seconds += HOUR_S
    await app.run_job(send_due_reminders)
    (event,) = reminders(app)
    assert event.user_id == BOB
    assert b"water the plants" in event.saved
    app.take_events()
    await app.run_job(send_due_reminders)
    assert app.take_events() == []
    # Saving again changes no reminder. A new time reminds again, and null removes the reminder.
    await app.call("save_message", BOB, {}, **place)
    assert await listed(app) == [("water the plants", later)]
    await app.call("save_message", BOB, {"due_at": None}, **place)
    assert await listed(app) == [("water the plants", None)]
    again = timestamp(app.leader.wall_ms())
    await app.call("save_message", BOB, {"due_at": again}, **place)
    app.take_events()
    await app.run_job(send_due_reminders)
    assert app.take_events() == ["MESSAGE_REMINDER_DUE"]
