"""Listed guilds, live stages and the widget: what outsiders see."""

import base64
import io
from typing import Any

import pytest
from PIL import Image

from hearth.core.errors import (
    BANNED,
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_GUILD,
    UNKNOWN_INVITE,
    WIDGET_DISABLED,
)
from hearth.core.permissions import P
from hearth.core.users.models import User
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.core.voice.models import VoiceState
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.samples.images import data_uri, still

DAN = 1004
LISTED = {"features": ["DISCOVERABLE"]}
LOCKED = [{"id": GUILD, "deny": P.CONNECT}]


async def listed(app: AppHarness, **more: Any) -> None:
    await app.leader.save([User(id=DAN, username="dan")])
    await app.call("update_guild", ANN, LISTED | more, guild_id=GUILD)
    app.take_events()


async def found(app: AppHarness, query: str = "") -> list[str]:
    page = await app.call("list_discoverable_guilds", DAN, query={"query": query})
    return [guild["name"] for guild in page["guilds"]]


async def room(app: AppHarness, name: str, kind: int, overwrites: Any = ()) -> int:
    body = {"name": name, "type": kind, "permission_overwrites": overwrites}
    return int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def test_only_listed_guilds_are_found(app: AppHarness) -> None:
    rights = {"permissions": P.MANAGE_GUILD}
    await app.call("update_guild_role", ANN, rights, guild_id=GUILD, role_id=MODS)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", CAT, LISTED, guild_id=GUILD)
    for name in ("get_guild_preview", "join_listed_guild"):
        await app.expect_error(UNKNOWN_GUILD, name, DAN, guild_id=GUILD)
    other = int((await app.call("create_my_guild", BOB, {"name": "Café"}))["id"])
    assert await found(app) == []
    await listed(app, description="Cafes and tea")
    await app.call("update_guild", BOB, LISTED, guild_id=other)
    assert await found(app) == ["Den", "Café"]
    assert await found(app, "CAFE") == ["Café", "Den"]
    assert (await found(app, "tea den"), await found(app, "tea x")) == (["Den"], [])
    preview = await app.call("get_guild_preview", DAN, guild_id=GUILD)
    assert preview["approximate_member_count"] == 3


async def test_the_operator_turns_discovery_off(app: AppHarness) -> None:
    await listed(app)
    app.leader.settings.discovery = False
    assert await found(app) == []
    await app.expect_error(UNKNOWN_GUILD, "join_listed_guild", DAN, guild_id=GUILD)
    await app.call("update_guild", ANN, {"features": []}, guild_id=GUILD)
    app.take_events()
    await app.expect_error(INVALID_FORM, "update_guild", ANN, LISTED, guild_id=GUILD)


async def test_joining_follows_the_rules_of_invites(app: AppHarness) -> None:
    await listed(app)
    for _ in range(2):
        assert (await app.call("join_listed_guild", DAN, guild_id=GUILD))["is_member"]
    assert app.take_events().count("GUILD_MEMBER_ADD") == 1
    await app.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=DAN)
    app.take_events()
    await app.expect_error(BANNED, "join_listed_guild", DAN, guild_id=GUILD)


async def test_outsiders_find_public_stages_only(app: AppHarness) -> None:
    for name, level, overwrites in (("open", 1, ()), ("inner", 2, ()), ("locked", 1, LOCKED)):
        stage = {"topic": name, "channel_id": await room(app, name, 13, overwrites)}
        await app.call("create_stage_instance", ANN, stage | {"privacy_level": level})

    async def topics(who: int) -> list[str]:
        return [item["instance"]["topic"] for item in await app.call("list_live_stages", who)]

    assert (await topics(BOB), await topics(DAN)) == (["open", "inner", "locked"], [])
    await listed(app)
    assert await topics(DAN) == ["open"]
    (live,) = await app.call("list_live_stages", DAN)
    await app.call("update_channel", ANN, {"nsfw": True}, channel_id=int(live["channel"]["id"]))
    assert await topics(DAN) == []


async def test_the_widget_shows_open_channels_and_its_own_invite(app: AppHarness) -> None:
    async def settings(**body: Any) -> None:
        await app.call("update_guild_widget_settings", ANN, body, guild_id=GUILD)
        app.take_events()

    await app.expect_error(WIDGET_DISABLED, "get_guild_widget", DAN, guild_id=GUILD)
    rooms = {BOB: await room(app, "open", 2), ANN: await room(app, "locked", 2, LOCKED)}
    participant: Any = {
        "home_id": GUILD,
        "session_id": "",
        "session": "",
        "endpoint": "",
        "joined_at_ms": 0,
    }
    await settings(enabled=True, channel_id=TEXT)
    for who, channel in rooms.items():
        app.leader.presence.report(
            SessionPresence(who, "s", "web", PresencePut(status="idle")), [GUILD]
        )
        there = VoiceState(user_id=who, channel_id=channel, **participant)
        app.leader.publish(await app.leader.load_aggregate(GUILD), [there])
    result = await app.call("get_guild_widget", DAN, guild_id=GUILD)
    assert [channel["name"] for channel in result["channels"]] == ["open"]
    members = [
        (member["id"], member["username"], member.get("channel_id")) for member in result["members"]
    ]
    assert members == [("0", "bob", str(rooms[BOB])), ("1", "ann", None)]
    code = result["instant_invite"].rpartition("/")[2]
    assert (await app.call("invite_resolve", DAN, code=code))["channel"]["id"] == str(TEXT)
    await settings(enabled=False)
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", DAN, code=code)
    await app.expect_error(WIDGET_DISABLED, "get_guild_widget_png", DAN, guild_id=GUILD)
    await settings(enabled=True)
    await app.call("delete_channel", ANN, channel_id=TEXT)
    assert (await app.call("get_guild_widget", DAN, guild_id=GUILD))["instant_invite"] is None


@pytest.mark.low_thresholds
async def test_a_widget_that_no_font_can_render_is_english(app: AppHarness) -> None:
    await app.call("update_guild_widget_settings", ANN, {"enabled": True}, guild_id=GUILD)
    english = await app.call("get_guild_widget_png", DAN, guild_id=GUILD)
    await app.call("update_guild", ANN, {"preferred_locale": "ja"}, guild_id=GUILD)
    assert await app.call("get_guild_widget_png", DAN, guild_id=GUILD) == english


async def test_the_widget_has_five_images(app: AppHarness) -> None:
    looks = {"name": "Gärten 🌱 " * 10, "icon": data_uri(still())}
    await app.call("update_guild", ANN, looks, guild_id=GUILD)
    await app.call("update_guild_widget_settings", ANN, {"enabled": True}, guild_id=GUILD)
    heights: list[int] = []
    for style in ("shield", "banner1", "banner2", "banner3", "banner4"):
        created = await app.call(
            "get_guild_widget_png", DAN, query={"style": style}, guild_id=GUILD
        )
        with Image.open(io.BytesIO(base64.b64decode(created["data"])), formats=["PNG"]) as image:
            heights.append(image.height)
            if style == "banner2":
                assert image.getpixel((20, 38)) != (0xC2, 0x41, 0x0C, 255), "the icon is missing"
    assert heights == [20, 160, 76, 140, 270]
