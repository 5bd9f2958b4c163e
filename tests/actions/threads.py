"""Helpers for tests of threads."""

from typing import Any

from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, GUILD, MODS, TEXT, House

PUBLIC, PRIVATE = 11, 12


async def start(house: House, who: int = BOB, kind: int = PUBLIC, **more: Any) -> int:
    """Start a thread without a message, and return its ID."""
    channel_id = more.pop("channel_id", TEXT)
    body = {"name": "aside", "type": kind, **more}
    made = await house.call("create_thread", who, body, channel_id=channel_id)
    house.told()
    return int(made["id"])


async def say(house: House, who: int, channel_id: int, content: str = "hi") -> int:
    """Send a message, and return its ID. Rate limits begin anew."""
    house.clock.seconds += 5
    body = {"content": content}
    made = await house.call("create_message", who, body, channel_id=channel_id)
    house.owner.counting.due = True  # No consumer runs here that would notice.
    return int(made["id"])


async def change(house: House, who: int, thread_id: int, **body: Any) -> Any:
    """Change a thread, and forget the events."""
    changed = await house.call("update_channel", who, body, channel_id=thread_id)
    house.told()
    return changed


async def put_away(house: House, thread_id: int) -> None:
    """Archive a thread, and let it leave the snapshot."""
    await change(house, ANN, thread_id, archived=True)
    for _ in range(2):
        house.owner.threads.unload(house.owner.homes.values())
        house.clock.seconds += 301
    await house.call("get_guild", ANN, guild_id=GUILD)
    assert (await house.snapshot()).thread(thread_id) is None


async def member_ids(house: House, thread_id: int) -> list[int]:
    """Return the members of a thread."""
    members = await house.call("list_thread_members", ANN, channel_id=thread_id)
    return [int(each["user_id"]) for each in members]


async def let_cat_moderate(house: House) -> None:
    """Give the role of cat MANAGE_THREADS."""
    body = {"permissions": str(P.MANAGE_THREADS)}
    await house.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    house.told()
