"""The routes that compute a member's or role's permissions."""

from typing import Any

from hearth.core import errors
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.permissions import ALL_PERMISSIONS, P
from hearth.core.users.models import User
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness, overwrite

ROOM, ROBOT = 2010, 2011


async def add_room(app: AppHarness, kind: int, *overwrites: Overwrite) -> None:
    entities = [
        Channel(id=ROOM, guild_id=GUILD, type=kind, name="room", overwrites=overwrites),
        User(id=ROBOT, username="robot", bot=True),
        Member(guild_id=GUILD, user_id=ROBOT, joined_at_ms=0),
    ]
    await app.leader.write(entities)
    app.leader.publish(await app.leader.load_aggregate(GUILD), entities)


async def in_guild(app: AppHarness, kind: str, **params: Any) -> int:
    found = await app.call(f"get_guild_{kind}_permissions", BOB, guild_id=GUILD, **params)
    return int(found["permissions"])


async def in_room(app: AppHarness, kind: str, **params: Any) -> int:
    found = await app.call(f"get_channel_{kind}_permissions", ANN, channel_id=ROOM, **params)
    return int(found["permissions"])


async def test_a_role_includes_everyone_and_the_owner_has_all(app: AppHarness) -> None:
    roles = (await app.snapshot()).roles
    everyone, mods = roles[GUILD].permissions, roles[MODS].permissions
    assert await in_guild(app, "role", role_id=GUILD) == everyone
    assert await in_guild(app, "role", role_id=MODS) == everyone | mods
    assert await in_guild(app, "member", user_id=CAT) == everyone | mods
    assert await in_guild(app, "member", user_id=ANN) == ALL_PERMISSIONS


async def test_a_hidden_channel_masks_all_unless_asked_or_for_a_bot(app: AppHarness) -> None:
    view = P.VIEW_CHANNEL
    await add_room(
        app, ChannelType.GUILD_TEXT, overwrite(GUILD, deny=view), Overwrite(MODS, 0, view)
    )
    unmasked = await in_guild(app, "role", role_id=GUILD) & ~view
    assert await in_room(app, "member", user_id=BOB) == 0
    assert await in_room(app, "role", role_id=GUILD) == 0
    assert await in_room(app, "role", role_id=MODS) & view
    assert await in_room(app, "member", user_id=BOB, query={"implicit": False}) == unmasked
    assert await in_room(app, "role", role_id=GUILD, query={"implicit": False}) == unmasked
    assert await in_room(app, "member", user_id=ROBOT) == unmasked


async def test_connect_masks_but_send_messages_does_not(app: AppHarness) -> None:
    denials = Overwrite(BOB, 1, deny=P.CONNECT), overwrite(GUILD, deny=P.SEND_MESSAGES)
    await add_room(app, ChannelType.GUILD_VOICE, *denials)
    dependent = P.SPEAK | P.ATTACH_FILES
    assert await in_room(app, "role", role_id=GUILD) & dependent == dependent
    assert await in_room(app, "member", user_id=BOB) & dependent == 0
    unmasked = await in_room(app, "member", user_id=BOB, query={"implicit": False})
    assert unmasked & dependent == dependent
    at = {"channel_id": ROOM, "role_id": GUILD}
    await app.expect_error(errors.MISSING_ACCESS, "get_channel_role_permissions", BOB, **at)
