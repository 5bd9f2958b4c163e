"""Listed guilds, live stages and the widget: what outsiders see; in one World and in two."""

import base64
import io
from typing import Any

from PIL import Image

from hearth.core.errors import (
    BANNED,
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_GUILD,
    UNKNOWN_INVITE,
    WIDGET_DISABLED,
)
from hearth.core.models.presence import Presence
from hearth.core.models.users import User
from hearth.core.models.voice import VoiceState
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.pictures import data_uri, still

DAN = 1004
LISTED = {"features": ["DISCOVERABLE"]}
LOCKED = [{"id": GUILD, "deny": P.CONNECT}]


async def listed(house: House, **more: Any) -> None:
    await house.owner.save([User(id=DAN, username="dan")])
    await house.call("update_guild", ANN, LISTED | more, guild_id=GUILD)
    house.told()


async def found(house: House, query: str = "") -> list[str]:
    page = await house.call("list_discoverable_guilds", DAN, query={"query": query})
    return [each["name"] for each in page["guilds"]]


async def room(house: House, name: str, kind: int, overwrites: Any = ()) -> int:
    body = {"name": name, "type": kind, "permission_overwrites": overwrites}
    return int((await house.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def test_only_listed_guilds_are_found(house: House) -> None:
    rights = {"permissions": P.MANAGE_GUILD}
    await house.call("update_guild_role", ANN, rights, guild_id=GUILD, role_id=MODS)
    house.told()
    await house.refused(MISSING_PERMISSIONS, "update_guild", CAT, LISTED, guild_id=GUILD)
    for name in ("get_guild_preview", "join_listed_guild"):
        await house.refused(UNKNOWN_GUILD, name, DAN, guild_id=GUILD)
    other = int((await house.call("create_my_guild", BOB, {"name": "Café"}))["id"])
    assert await found(house) == []
    await listed(house, description="Cafes and tea")
    await house.call("update_guild", BOB, LISTED, guild_id=other)
    assert await found(house) == ["Den", "Café"]
    assert await found(house, "CAFE") == ["Café", "Den"]
    assert (await found(house, "tea den"), await found(house, "tea x")) == (["Den"], [])
    preview = await house.call("get_guild_preview", DAN, guild_id=GUILD)
    assert preview["approximate_member_count"] == 3


async def test_the_operator_turns_discovery_off(house: House) -> None:
    await listed(house)
    house.owner.settings.discovery = False
    assert await found(house) == []
    await house.refused(UNKNOWN_GUILD, "join_listed_guild", DAN, guild_id=GUILD)
    await house.call("update_guild", ANN, {"features": []}, guild_id=GUILD)
    house.told()
    await house.refused(INVALID_FORM, "update_guild", ANN, LISTED, guild_id=GUILD)


async def test_joining_follows_the_rules_of_invites(house: House) -> None:
    await listed(house)
    for _ in range(2):
        assert (await house.call("join_listed_guild", DAN, guild_id=GUILD))["is_member"]
    assert house.told().count("GUILD_MEMBER_ADD") == 1
    await house.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=DAN)
    house.told()
    await house.refused(BANNED, "join_listed_guild", DAN, guild_id=GUILD)


async def test_outsiders_find_public_stages_only(house: House) -> None:
    for name, level, overwrites in (("open", 1, ()), ("inner", 2, ()), ("locked", 1, LOCKED)):
        stage = {"topic": name, "channel_id": await room(house, name, 13, overwrites)}
        await house.call("create_stage_instance", ANN, stage | {"privacy_level": level})

    async def topics(who: int) -> list[str]:
        return [each["instance"]["topic"] for each in await house.call("list_live_stages", who)]

    assert (await topics(BOB), await topics(DAN)) == (["open", "inner", "locked"], [])
    await listed(house)
    assert await topics(DAN) == ["open"]


async def test_the_widget_shows_open_channels_and_its_own_invite(house: House) -> None:
    async def settings(**body: Any) -> None:
        await house.call("update_guild_widget_settings", ANN, body, guild_id=GUILD)
        house.told()

    await house.refused(WIDGET_DISABLED, "get_guild_widget", DAN, guild_id=GUILD)
    rooms = {BOB: await room(house, "open", 2), ANN: await room(house, "locked", 2, LOCKED)}
    seat: Any = {
        "home_id": GUILD,
        "session_id": "",
        "session": "",
        "endpoint": "",
        "joined_at_ms": 0,
    }
    await settings(enabled=True, channel_id=TEXT)
    for who, channel in rooms.items():
        online = Presence(user_id=who, status="idle", activities=b"[]", clients={})
        there = VoiceState(user_id=who, channel_id=channel, **seat)
        house.owner.publish(await house.owner.home(GUILD), [online, there])
    shown = await house.call("get_guild_widget", DAN, guild_id=GUILD)
    assert [each["name"] for each in shown["channels"]] == ["open"]
    members = [(each["id"], each["username"], each.get("channel_id")) for each in shown["members"]]
    assert members == [("0", "bob", str(rooms[BOB])), ("1", "ann", None)]
    code = shown["instant_invite"].rpartition("/")[2]
    assert (await house.call("invite_resolve", DAN, code=code))["channel"]["id"] == str(TEXT)
    await settings(enabled=False)
    await house.refused(UNKNOWN_INVITE, "invite_resolve", DAN, code=code)
    await house.refused(WIDGET_DISABLED, "get_guild_widget_png", DAN, guild_id=GUILD)
    await settings(enabled=True)
    await house.call("delete_channel", ANN, channel_id=TEXT)
    assert (await house.call("get_guild_widget", DAN, guild_id=GUILD))["instant_invite"] is None


async def test_the_widget_has_five_pictures(house: House) -> None:
    looks = {"name": "Gärten 🌱 " * 10, "icon": data_uri(still())}
    await house.call("update_guild", ANN, looks, guild_id=GUILD)
    await house.call("update_guild_widget_settings", ANN, {"enabled": True}, guild_id=GUILD)
    heights: list[int] = []
    for style in ("shield", "banner1", "banner2", "banner3", "banner4"):
        made = await house.call("get_guild_widget_png", DAN, query={"style": style}, guild_id=GUILD)
        with Image.open(io.BytesIO(base64.b64decode(made["data"])), formats=["PNG"]) as picture:
            heights.append(picture.height)
            if style == "banner2":
                assert picture.getpixel((20, 38)) != (0xC2, 0x41, 0x0C, 255), "the icon is missing"
    assert heights == [20, 160, 76, 140, 270]
