"""Helpers for tests of threads."""

from typing import Any

from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, GUILD, MODS, TEXT, AppHarness

PUBLIC, PRIVATE = 11, 12


async def start_thread(app: AppHarness, who: int = BOB, kind: int = PUBLIC, **more: Any) -> int:
    """Start a thread without a message, and return its ID."""
    channel_id = more.pop("channel_id", TEXT)
    body = {"name": "aside", "type": kind, **more}
    created = await app.call("create_thread", who, body, channel_id=channel_id)
    app.take_events()
    return int(created["id"])


async def send_message(app: AppHarness, who: int, channel_id: int, content: str = "hi") -> int:
    """Send a message, and return its ID. Rate limits begin anew."""
    app.clock.seconds += 5
    body = {"content": content}
    created = await app.call("create_message", who, body, channel_id=channel_id)
    app.leader.mentions.is_dirty = True  # No consumer runs here that would notice.
    return int(created["id"])


async def edit_thread(app: AppHarness, who: int, thread_id: int, **body: Any) -> Any:
    """Change a thread, and forget the events."""
    changed = await app.call("update_channel", who, body, channel_id=thread_id)
    app.take_events()
    return changed


async def archive_and_evict(app: AppHarness, thread_id: int) -> None:
    """Archive a thread, and evict it from the snapshot."""
    await edit_thread(app, ANN, thread_id, archived=True)
    for _ in range(2):
        app.leader.archived_threads.unload(app.leader.aggregates.values())
        app.clock.seconds += 301
    await app.call("get_guild", ANN, guild_id=GUILD)
    assert (await app.snapshot()).thread(thread_id) is None


async def member_ids(app: AppHarness, thread_id: int) -> list[int]:
    """Return the members of a thread."""
    members = await app.call("list_thread_members", ANN, channel_id=thread_id)
    return [int(member["user_id"]) for member in members]


async def let_cat_moderate(app: AppHarness) -> None:
    """Give the role of cat MANAGE_THREADS."""
    body = {"permissions": str(P.MANAGE_THREADS)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    app.take_events()
