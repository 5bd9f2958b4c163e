"""Settings of forums and media channels: tags, default reaction, order, layout and flags."""

from typing import Any

import pytest

from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS, TAG_NAMES_NOT_UNIQUE
from hearth.core.models.forums import ChannelFlag
from tests.actions.house import ANN, BOB, GUILD, TEXT, House

TAGS = [{"name": "bug", "emoji_name": "🐛"}, {"name": "idea"}, {"name": "done", "moderated": True}]


async def make_forum(house: House, **more: Any) -> dict[str, Any]:
    """Create a forum with the tags bug, idea, and the moderated tag done."""
    body = {"name": "Help Desk", "type": 15, "available_tags": TAGS, **more}
    made = await house.call("create_guild_channel", ANN, body, guild_id=GUILD)
    house.commits.clear()
    return made


async def patch(house: House, forum: dict[str, Any], **body: Any) -> dict[str, Any]:
    return await house.call("update_channel", ANN, body, channel_id=int(forum["id"]))


@pytest.mark.parametrize("kind", [15, 16])
async def test_a_forum_keeps_its_settings(house: House, kind: int) -> None:
    settings = {
        "topic": "x" * 4096,
        "default_reaction_emoji": {"emoji_id": None, "emoji_name": "👍"},
        "default_sort_order": 1,
        "default_forum_layout": 2,
        "default_tag_setting": "match_all",
    }
    made = await make_forum(house, type=kind, **settings)
    assert made.items() >= {"name": "help-desk", "type": kind, **settings}.items()
    assert [(t["name"], t["emoji_name"], t["moderated"]) for t in made["available_tags"]] == [
        ("bug", "🐛", False),
        ("idea", None, False),
        ("done", None, True),
    ]
    assert await house.call("get_channel", BOB, channel_id=int(made["id"])) == made
    await house.snapshot()
    reset = await patch(house, made, **dict.fromkeys(settings), available_tags=None)
    assert [reset[name] for name in settings] == [None, None, None, 0, "match_some"]
    assert reset["available_tags"] == []


async def test_a_tag_keeps_its_id_and_the_audit_log_keeps_the_old_tags(house: House) -> None:
    forum = await make_forum(house)
    bug, idea, _ = forum["available_tags"]
    wanted = [{**idea, "name": "wish"}, {"id": "5", "name": "new"}, {**idea, "name": "twin"}]
    await house.refused(
        MISSING_PERMISSIONS,
        "update_channel",
        BOB,
        {"available_tags": wanted},
        channel_id=int(forum["id"]),
    )
    tags = (await patch(house, forum, available_tags=wanted))["available_tags"]
    assert house.told().count("CHANNEL_UPDATE") == 1
    assert tags[0] == {**idea, "name": "wish"}
    assert len({"5", bug["id"], *(tag["id"] for tag in tags)}) == 5
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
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
async def test_a_wrong_setting_is_named(house: House, body: dict[str, Any], path: str) -> None:
    forum = int((await make_forum(house))["id"])
    refused = await house.refused(INVALID_FORM, "update_channel", ANN, body, channel_id=forum)
    errors = refused.body["errors"]
    for step in path.split("."):
        errors = errors[step]
    assert errors["_errors"]


async def test_tag_names_are_unique(house: House) -> None:
    body = {"name": "help", "type": 15, "available_tags": [{"name": "Bug"}, {"name": "bug"}]}
    await house.refused(TAG_NAMES_NOT_UNIQUE, "create_guild_channel", ANN, body, guild_id=GUILD)


async def test_each_type_of_channel_takes_its_own_flags(house: House) -> None:
    forum, media = await make_forum(house), await make_forum(house, type=16)
    assert (await patch(house, forum, flags=0xFFFF))["flags"] == ChannelFlag.REQUIRE_TAG
    assert (await patch(house, media, flags=0xFFFF))["flags"] == 1 << 15 | 1 << 4
    text = await patch(house, {"id": TEXT}, flags=0xFFFF, available_tags=TAGS)
    assert (text["flags"], text.get("available_tags")) == (0, None)
