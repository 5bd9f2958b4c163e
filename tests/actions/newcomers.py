"""Helpers for tests of the ways into a guild."""

import asyncio
from typing import Any

from hearth.core.errors import INVALID_FORM
from hearth.core.models.members import Member
from hearth.core.models.users import User
from tests.actions.house import ANN, GUILD, MODS, TEXT, House

DAN, EVE = 1004, 1005
DAY_MS = 86_400_000


async def in_guild(house: House, name: str, who: int = ANN, body: Any = None, **more: Any) -> Any:
    """Call an operation of the guild."""
    return await house.call(name, who, body, guild_id=GUILD, **more)


async def faults(house: House, name: str, who: int, body: Any, **more: Any) -> str:
    """Return the errors of a call with an invalid form, as text."""
    house.told()
    refused = await house.refused(INVALID_FORM, name, who, body, **{"guild_id": GUILD, **more})
    return str(refused.body["errors"])


async def accounts(house: House, first: int = DAN, count: int = 2) -> list[int]:
    """Create accounts that are no members."""
    ids = list(range(first, first + count))
    await house.owner.save([User(id=each, username=f"u{each}") for each in ids])
    return ids


async def old_members(house: House, ages_ms: list[int]) -> list[int]:
    """Add members who joined this long ago."""
    ids, now = await accounts(house, 10_000, len(ages_ms)), house.owner.wall_ms()
    members = [
        Member(guild_id=GUILD, user_id=each, joined_at_ms=now - age)
        for each, age in zip(ids, ages_ms, strict=True)
    ]
    home = await house.owner.home(GUILD)
    async with home.busy.turn:
        await house.owner.commit(home, members, [], [])
    await asyncio.sleep(0)
    return ids


async def invite(house: House, who: int = ANN, **body: Any) -> str:
    """Return the code of a new invite."""
    body = {"max_age": 0, "unique": True, **body}
    return (await house.call("create_channel_invite", who, body, channel_id=TEXT))["code"]


async def let_mods(house: House, permissions: int) -> None:
    """Set the permissions of cat's role."""
    await in_guild(house, "update_guild_role", ANN, {"permissions": permissions}, role_id=MODS)


async def member(house: House, user_id: int) -> Any:
    """Return a member as the API shows it."""
    return await in_guild(house, "get_guild_member", user_id=user_id)


async def finish(*names: str) -> None:
    """Wait for the background tasks with these names."""
    await asyncio.gather(*(task for task in asyncio.all_tasks() if task.get_name() in names))
    await asyncio.sleep(0)
