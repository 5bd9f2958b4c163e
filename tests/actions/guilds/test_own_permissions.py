"""Only people grant the permissions that Discord lacks."""

import pytest

from hearth.core.permissions import (
    ALL_PERMISSIONS,
    DEFAULT_PERMISSIONS,
    DISCORD_PERMISSIONS,
    HEARTH_PERMISSIONS,
    P,
)
from hearth.net.outbound.discord.parsing import DISCORD_CDN_URL, DiscordParser
from tests.support.actions.app import ANN, GUILD, TEXT, AppHarness
from tests.support.actions.oauth import APP, add_bot, create_application

EVERY_BIT = (1 << 63) - 1


@pytest.fixture
async def bot_role(app: AppHarness) -> int:
    """Install a bot whose link asks for every bit, and return its role."""
    await create_application(app)
    await add_bot(app, ANN, EVERY_BIT)
    app.bots.add(APP)
    return next(role.id for role in (await app.snapshot()).roles.values() if role.bot_id == APP)


async def set_role(app: AppHarness, who: int, role_id: int, bits: int) -> int:
    body = {"permissions": str(bits)}
    role = await app.call("update_guild_role", who, body, guild_id=GUILD, role_id=role_id)
    return int(role["permissions"])


async def set_overwrite(app: AppHarness, who: int, allow: int, deny: int) -> tuple[int, int]:
    body = {"type": 0, "allow": str(allow), "deny": str(deny)}
    path = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", who, body, **path)
    (overwrite,) = (await app.snapshot()).channels[TEXT].overwrites
    return overwrite.allow, overwrite.deny


def test_a_new_community_lacks_them() -> None:
    assert not DEFAULT_PERMISSIONS & HEARTH_PERMISSIONS


async def test_an_install_neither_grants_nor_revokes_them(app: AppHarness, bot_role: int) -> None:
    assert (await app.snapshot()).roles[bot_role].permissions == DISCORD_PERMISSIONS
    assert await set_role(app, ANN, bot_role, EVERY_BIT) == ALL_PERMISSIONS
    await add_bot(app, ANN, P.SPEAK)
    assert (await app.snapshot()).roles[bot_role].permissions == P.SPEAK | HEARTH_PERMISSIONS


@pytest.mark.usefixtures("bot_role")
async def test_a_bot_leaves_them_unchanged_in_roles(app: AppHarness) -> None:
    role = await app.call("create_guild_role", APP, {"permissions": str(EVERY_BIT)}, guild_id=GUILD)
    assert int(role["permissions"]) == DISCORD_PERMISSIONS
    await set_role(app, ANN, GUILD, P.USE_CHARACTERS)
    assert await set_role(app, APP, GUILD, P.SPEAK | P.INVITE_GUESTS) == P.SPEAK | P.USE_CHARACTERS


@pytest.mark.usefixtures("bot_role")
async def test_a_bot_leaves_them_unchanged_in_overwrites(app: AppHarness) -> None:
    assert await set_overwrite(app, APP, P.INVITE_GUESTS, P.USE_CHARACTERS) == (0, P.USE_CHARACTERS)
    await set_overwrite(app, ANN, P.USE_CHARACTERS, P.INVITE_GUESTS)
    # discord.py rebuilds an overwrite from the names that it knows.
    locked = await set_overwrite(app, APP, 0, P.SEND_MESSAGES)
    assert locked == (P.USE_CHARACTERS, P.SEND_MESSAGES | P.INVITE_GUESTS)


@pytest.mark.usefixtures("bot_role")
async def test_a_bots_new_community_lacks_them(app: AppHarness) -> None:
    overwrite = {"id": "0", "type": 0, "allow": str(HEARTH_PERMISSIONS | P.SPEAK)}
    body = {
        "name": "Made",
        "roles": [{"id": 0, "permissions": str(EVERY_BIT)}],
        "channels": [{"name": "talk", "permission_overwrites": [overwrite]}],
    }
    guild = await app.call("create_my_guild", APP, body)
    assert int(guild["roles"][0]["permissions"]) == DISCORD_PERMISSIONS
    (channel,) = await app.call("list_guild_channels", APP, guild_id=int(guild["id"]))
    assert int(channel["permission_overwrites"][0]["allow"]) == P.SPEAK


def test_the_same_bits_on_discord_grant_nothing() -> None:
    bits = str(HEARTH_PERMISSIONS | P.SPEAK)
    raw = {"id": "1", "name": "Club", "roles": [{"id": "1", "permissions": bits}]}
    overwrite = {"id": "1", "type": 0, "allow": bits}
    channel = {"id": "2", "type": 0, "name": "talk", "permission_overwrites": [overwrite]}
    guild = DiscordParser(DISCORD_CDN_URL).parse_guild(raw, [channel])
    assert guild.roles[0].permissions == P.SPEAK
    assert [each.allow for each in guild.channels[0].permission_overwrites or ()] == [P.SPEAK]
