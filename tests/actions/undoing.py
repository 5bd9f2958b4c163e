"""Shorthands for the tests of undo."""

import asyncio
from typing import Any

from hearth.actions.moderation.expiry import erase_expired
from hearth.core.permissions import P
from tests.actions.house import ANN, CAT, GUILD, MODS, TEXT, House

HERE = {"guild_id": GUILD}
WEEK_S = 7 * 24 * 3600
MODERATING = P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS | P.MANAGE_MESSAGES


async def mods_may(house: House, permissions: int) -> None:
    """Give cat's role exactly these permissions."""
    body = {"permissions": str(permissions)}
    await house.call("update_guild_role", ANN, body, role_id=MODS, **HERE)


async def role(house: House, name: str, *members: int, permissions: int = 0, by: int = ANN) -> int:
    """Create a role below cat's, and give it to some members."""
    body = {"name": name, "permissions": str(permissions)}
    id = int((await house.call("create_guild_role", by, body, **HERE))["id"])
    for user_id in members:
        await house.call("add_guild_member_role", by, user_id=user_id, role_id=id, **HERE)
    return id


async def say(house: House, who: int, text: str, channel_id: int = TEXT, **more: Any) -> int:
    """Post a message, and return its ID."""
    house.clock.seconds += 1
    sent = await house.call("create_message", who, {"content": text}, channel_id=channel_id, **more)
    return int(sent["id"])


async def history(house: House, channel_id: int = TEXT) -> list[Any]:
    """Return the messages of a channel as ann reads them."""
    return await house.call("list_messages", ANN, channel_id=channel_id)


async def listed(house: House, who: int = ANN, **query: object) -> list[Any]:
    """Return the actions that can be undone; without a query, those of cat."""
    asked = {name: str(value) for name, value in (query or {"user_id": CAT}).items()}
    return (await house.call("list_moderator_actions", who, query=asked, **HERE))["actions"]


def outlooks(actions: list[Any]) -> list[tuple[str, str]]:
    """Return the kind and the outlook of each effect."""
    return [(each["kind"], each["outlook"]) for action in actions for each in action["effects"]]


async def undo(house: House, who: int = ANN, **body: object) -> Any:
    """Take actions back; without a choice, all of cat's."""
    house.clock.seconds += 2
    chosen = body if "action_ids" in body else {"user_id": str(CAT), **body}
    return await house.call("undo_moderator_actions", who, chosen, **HERE)


async def settled(house: House) -> None:
    """Wait for deletions that run in the background."""
    names = ("ban-sweep", "purge-channels", "erase-copies", "restore-messages")
    await asyncio.gather(*(each for each in asyncio.all_tasks() if each.get_name() in names))
    await asyncio.sleep(0)


async def state(house: House) -> dict[str, Any]:
    """Return what an undo must bring back. Memory and SQL must agree on it."""
    stored = await house.owner.directory.home(GUILD)
    assert stored is not None
    found = [
        {
            "guild": each.guild,
            "channels": {
                id: (one.name, one.topic, one.parent_id, one.position, frozenset(one.overwrites))
                for id, one in each.channels.items()
            },
            "threads": {id: (one.channel, one.members) for id, one in each.threads.items()},
            "roles": dict(each.roles),
            "members": dict(each.members),
            "webhooks": dict(each.webhooks),
            "bans": await house.owner.directory.bans(GUILD, 100),
        }
        for each in (await house.snapshot(), stored)
    ]
    assert found[0] == found[1]
    assert await house.owner.directory.check() == []
    return found[0]


async def expire(house: House) -> None:
    """Let the time pass for which deleted things are kept, and erase them."""
    house.clock.seconds += WEEK_S + 1
    await erase_expired(house.owner)
    await settled(house)
