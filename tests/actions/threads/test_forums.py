"""Settings of forums and media channels: tags, default reaction, order, layout and flags."""

from typing import Any

import pytest

from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS, TAG_NAMES_NOT_UNIQUE
from hearth.core.threads.forums import ChannelFlag
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.forums import TAGS, make_forum, patch


@pytest.mark.parametrize("kind", [15, 16])
async def test_a_forum_keeps_its_settings(app: AppHarness, kind: int) -> None:
    settings = {
        "topic": "x" * 4096,
        "default_reaction_emoji": {"emoji_id": None, "emoji_name": "👍"},
        "default_sort_order": 1,
        "default_forum_layout": 2,
        "default_tag_setting": "match_all",
    }
    created = await make_forum(app, type=kind, **settings)
    assert created.items() >= {"name": "help-desk", "type": kind, **settings}.items()
    assert [(t["name"], t["emoji_name"], t["moderated"]) for t in created["available_tags"]] == [
        ("bug", "🐛", False),
        ("idea", None, False),
        ("done", None, True),
    ]
    assert await app.call("get_channel", BOB, channel_id=int(created["id"])) == created
    await app.snapshot()
    reset = await patch(app, created, **dict.fromkeys(settings), available_tags=None)
    assert [reset[name] for name in settings] == [None, None, None, 0, "match_some"]
    assert reset["available_tags"] == []


async def test_a_tag_keeps_its_id_and_the_audit_log_keeps_the_old_tags(app: AppHarness) -> None:
    forum = await make_forum(app)
    bug, idea, _ = forum["available_tags"]
    wanted = [{**idea, "name": "wish"}, {"id": "5", "name": "new"}, {**idea, "name": "twin"}]
    await app.expect_error(
        MISSING_PERMISSIONS,
        "update_channel",
        BOB,
        {"available_tags": wanted},
        channel_id=int(forum["id"]),
    )
    tags = (await patch(app, forum, available_tags=wanted))["available_tags"]
    assert app.take_events().count("CHANNEL_UPDATE") == 1
    assert tags[0] == {**idea, "name": "wish"}
    assert len({"5", bug["id"], *(tag["id"] for tag in tags)}) == 5
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert log["audit_log_entries"][0]["changes"] == [
        {"key": "available_tags", "old_value": forum["available_tags"], "new_value": tags}
    ]


@pytest.mark.parametrize(
    ("body", "path"),
    [
        ({"available_tags": [{"name": "a" * 51}]}, "available_tags.0.name"),
        ({"available_tags": [{"name": "a", "emoji_name": "bug"}]}, "available_tags.0.emoji_name"),
        ({"available_tags": [{"name": str(i)} for i in range(21)]}, "available_tags"),
        ({"default_reaction_emoji": {"emoji_id": "77"}}, "default_reaction_emoji.emoji_id"),
        ({"available_tags": TAGS[2:], "flags": ChannelFlag.REQUIRE_TAG}, "available_tags"),
        ({"type": 0}, "type"),
    ],
)
async def test_a_wrong_setting_is_named(app: AppHarness, body: dict[str, Any], path: str) -> None:
    forum = int((await make_forum(app))["id"])
    error = await app.expect_error(INVALID_FORM, "update_channel", ANN, body, channel_id=forum)
    errors = error.body["errors"]
    for step in path.split("."):
        errors = errors[step]
    assert errors["_errors"]


async def test_tag_names_are_unique(app: AppHarness) -> None:
    body = {"name": "help", "type": 15, "available_tags": [{"name": "Bug"}, {"name": "bug"}]}
    await app.expect_error(TAG_NAMES_NOT_UNIQUE, "create_guild_channel", ANN, body, guild_id=GUILD)


async def test_each_type_of_channel_takes_its_own_flags(app: AppHarness) -> None:
    forum, media = await make_forum(app), await make_forum(app, type=16)
    assert (await patch(app, forum, flags=0xFFFF))["flags"] == ChannelFlag.REQUIRE_TAG
    assert (await patch(app, media, flags=0xFFFF))["flags"] == 1 << 15 | 1 << 4
    text = await patch(app, {"id": TEXT}, flags=0xFFFF, available_tags=TAGS)
    assert (text["flags"], text.get("available_tags")) == (0, None)
