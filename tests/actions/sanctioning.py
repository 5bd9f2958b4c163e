"""Applies each kind of sanction to bob."""

from typing import Any

from msgspec.structs import replace

from hearth.core.models.members import Hold
from hearth.core.wire import timestamp
from tests.actions.accounts import operate
from tests.actions.house import ANN, BOB, GUILD, House
from tests.actions.newcomers import in_guild

HOLDS = {"rules": Hold.RULES, "queue": Hold.QUEUE, "automod": Hold.AUTOMOD}


async def set_member(house: House, user_id: int, **fields: Any) -> None:
    """Store fields of a member."""
    home = await house.owner.home(GUILD)
    assert home.snapshot is not None
    async with home.busy.turn:
        await house.owner.commit(home, [replace(home.snapshot.members[user_id], **fields)], (), ())


async def sanction(house: House, kind: str) -> None:
    """Sanction bob, and forget the events."""
    now = house.owner.wall_ms()
    match kind:
        case "timeout":
            body = {"communication_disabled_until": timestamp(now + 3_600_000)}
            await in_guild(house, "update_guild_member", ANN, body, user_id=BOB)
        case "unverified":
            await set_member(house, BOB, joined_at_ms=now)
            await in_guild(house, "update_guild", ANN, {"verification_level": 3})
        case "kick":
            await in_guild(house, "delete_guild_member", user_id=BOB)
        case "ban":
            await in_guild(house, "ban_user_from_guild", user_id=BOB)
        case "block":
            await house.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
        case "suspend":
            await operate(house, "suspend_user", {"user": "bob"})
        case _:
            await set_member(house, BOB, holds=HOLDS[kind])
    house.told()


async def let_everyone(house: House, permissions: int) -> None:
    """Set the permissions of @everyone."""
    await in_guild(house, "update_guild_role", ANN, {"permissions": permissions}, role_id=GUILD)
