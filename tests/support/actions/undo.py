"""Shorthands for the tests of undo."""

import asyncio
from typing import Any

from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.core.permissions import P
from tests.support.actions.app import ANN, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.thresholds.lowering import IS_LOWERED

GUILD_PARAMS = {"guild_id": GUILD}
WEEK_S = 7 * 24 * 3600
MOD_PERMISSIONS = P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS | P.MANAGE_MESSAGES


async def set_mod_permissions(app: AppHarness, permissions: int) -> None:
    """Give cat's role exactly these permissions."""
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, role_id=MODS, **GUILD_PARAMS)


async def create_role(
    app: AppHarness, name: str, *members: int, permissions: int = 0, by: int = ANN
) -> int:
    """Create a role below cat's, and give it to some members."""
    body = {"name": name, "permissions": str(permissions)}
    id = int((await app.call("create_guild_role", by, body, **GUILD_PARAMS))["id"])
    for user_id in members:
        await app.call("add_guild_member_role", by, user_id=user_id, role_id=id, **GUILD_PARAMS)
    return id


async def send_message(
    app: AppHarness, who: int, text: str, channel_id: int = TEXT, **more: Any
) -> int:
    """Post a message, and return its ID."""
    app.clock.seconds += 1
    sent = await app.call("create_message", who, {"content": text}, channel_id=channel_id, **more)
    return int(sent["id"])


async def history(app: AppHarness, channel_id: int = TEXT) -> list[Any]:
    """Return the messages of a channel as ann reads them."""
    return await app.call("list_messages", ANN, channel_id=channel_id)


async def list_undoable(app: AppHarness, who: int = ANN, **query: object) -> list[Any]:
    """Return the actions that can be undone; without a query, those of cat."""
    requested = {name: str(value) for name, value in (query or {"user_id": CAT}).items()}
    return (await app.call("list_moderator_actions", who, query=requested, **GUILD_PARAMS))[
        "actions"
    ]


def outlooks(actions: list[Any]) -> list[tuple[str, str]]:
    """Return the kind and the outlook of each effect."""
    return [
        (effect["kind"], effect["outlook"]) for action in actions for effect in action["effects"]
    ]


async def undo(app: AppHarness, who: int = ANN, **body: object) -> Any:
    """Undo the selected actions, or all of cat's."""
    app.clock.seconds += 2
    chosen = body if "action_ids" in body else {"user_id": str(CAT), **body}
    response = await app.call("undo_moderator_actions", who, chosen, **GUILD_PARAMS)
    if IS_LOWERED:  # Every message returns in the background then.
        await app.leader.tasks.wait("restore-messages")
    return response


async def wait_for_deletions(app: AppHarness) -> None:
    """Wait for deletions that run in the background."""
    names = ("ban-sweep", "purge-channels", "erase-copies", "restore-messages")
    await asyncio.gather(*(item for item in asyncio.all_tasks() if item.get_name() in names))
    await asyncio.sleep(0)


async def capture_state(app: AppHarness) -> dict[str, Any]:
    """Return what an undo must bring back. Memory and SQL must agree on it."""
    stored = await app.leader.metadata.load_snapshot(GUILD)
    assert stored is not None
    found = [
        {
            "guild": item.guild,
            "channels": {
                id: (one.name, one.topic, one.parent_id, one.position, frozenset(one.overwrites))
                for id, one in item.channels.items()
            },
            "threads": {id: (one.channel, one.members) for id, one in item.threads.items()},
            "roles": dict(item.roles),
            "members": dict(item.members),
            "webhooks": dict(item.webhooks),
            "bans": await app.leader.metadata.bans(GUILD, 100),
        }
        for item in (await app.snapshot(), stored)
    ]
    assert found[0] == found[1]
    assert await app.leader.metadata.check() == []
    return found[0]


async def expire(app: AppHarness) -> None:
    """Advance past the retention period, and erase what was deleted."""
    app.clock.seconds += WEEK_S + 1
    await erase_expired(app.leader)
    await wait_for_deletions(app)
