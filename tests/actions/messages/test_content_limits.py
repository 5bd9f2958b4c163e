"""The operator's limits for messages and expressions."""

import pytest

from hearth.actions.messages.expressions.availability import apply_expression_limits
from hearth.actions.messages.scheduled import send_due_messages
from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.limits import ContentLimits
from hearth.core.serialization import timestamp
from hearth.server.runtime_settings import build_runtime_settings
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness


def set_limits(app: AppHarness, **limits: int) -> None:
    for leader in app.leaders:
        leader.settings.limits = ContentLimits(**limits)


async def writers(app: AppHarness, text: str):
    """Return each request with a message's text. The edited messages start as `text`."""
    forum = await app.call("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    later = {"channel_id": TEXT, "scheduled_at": timestamp(app.leader.wall_ms() + 60_000)}
    message = await app.call("create_message", BOB, {"content": text}, channel_id=TEXT)
    scheduled = await app.call("schedule_message", BOB, later | {"content": text})
    return {
        "send": lambda body: app.call("create_message", BOB, body, channel_id=TEXT),
        "edit": lambda body: app.call(
            "update_message", BOB, body, channel_id=TEXT, message_id=int(message["id"])
        ),
        "post": lambda body: app.call(
            "create_thread", BOB, {"name": "p", "message": body}, channel_id=int(forum["id"])
        ),
        "schedule": lambda body: app.call("schedule_message", BOB, later | body),
        "reschedule": lambda body: app.call(
            "update_scheduled_message", BOB, body, scheduled_id=int(scheduled["id"])
        ),
    }


async def assert_limit(write, length: int) -> None:
    with pytest.raises(ApiError) as caught:
        await write({"content": "🔥" * (length + 1)})
    assert f"Must be {length} or fewer" in str(caught.value.body)
    await write({"content": "🔥" * length})


def test_the_defaults_are_discords_highest() -> None:
    highest = ContentLimits(message_length=4000, emojis=250, stickers=60, sounds=48)
    assert build_runtime_settings(Config(), b"").limits == ContentLimits() == highest


@pytest.mark.parametrize("length", [500, 16_000])
async def test_users_follow_the_length_setting(app: AppHarness, length: int) -> None:
    set_limits(app, message_length=length)
    for write in (await writers(app, "hi")).values():
        await assert_limit(write, length)


@pytest.mark.parametrize("length", [500, 16_000])
async def test_bots_keep_2000_characters(app: AppHarness, length: int) -> None:
    set_limits(app, message_length=length)
    requests = await writers(app, "hi")
    app.bots.add(BOB)
    for name in ("send", "edit", "post"):
        await assert_limit(requests[name], 2000)


async def test_a_lower_length_loses_nothing(app: AppHarness) -> None:
    requests = await writers(app, "x" * 3000)
    set_limits(app, message_length=500)
    await assert_limit(requests["edit"], 3000)
    await assert_limit(requests["reschedule"], 3000)
    app.clock.seconds += 61
    await app.run_job(send_due_messages)
    history = await app.call("list_messages", BOB, query={}, channel_id=TEXT)
    assert [message["content"] for message in history] == ["🔥" * 3000] * 2


async def test_unavailable_expressions_fill_free_slots(app: AppHarness) -> None:
    async def available(kind: str) -> list[int]:
        items = await app.call(f"list_guild_{kind}", ANN, guild_id=GUILD)
        return sorted(int(item["id"]) for item in items if item["available"])

    shared = {"guild_id": GUILD, "name": "old", "available": False}
    rows = [Emoji(id=id, animated=id == 4, **shared) for id in (1, 2, 3, 4)]
    rows += [Sticker(id=id, tags="x", format_type=1, **shared) for id in (5, 6)]
    guild = await app.leader.load_aggregate(GUILD)
    async with guild.call_state.lock:
        await app.leader.commit(guild, save=rows)
    set_limits(app, emojis=2, stickers=1)
    await app.run_job(apply_expression_limits)
    assert app.take_events() == ["GUILD_EMOJIS_UPDATE", "GUILD_STICKERS_UPDATE"]
    assert (await available("emojis"), await available("stickers")) == ([1, 2, 4], [5])
    await app.call("delete_guild_emoji", ANN, guild_id=GUILD, emoji_id=1)
    set_limits(app, emojis=0, stickers=0)
    await app.run_job(apply_expression_limits)
    assert (await available("emojis"), await available("stickers")) == ([2, 3, 4], [5])
