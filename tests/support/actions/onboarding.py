"""Helpers for tests of joining a guild."""

import asyncio
from typing import Any

from hearth.core.errors import INVALID_FORM
from hearth.core.guilds.members import Member
from hearth.core.users.models import User
from tests.support.actions.app import ANN, GUILD, MODS, TEXT, AppHarness

DAN, EVE = 1004, 1005
DAY_MS = 86_400_000


async def call_in_guild(
    app: AppHarness, name: str, who: int = ANN, body: Any = None, **more: Any
) -> Any:
    """Call an operation of the guild."""
    return await app.call(name, who, body, guild_id=GUILD, **more)


async def form_errors(app: AppHarness, name: str, who: int, body: Any, **more: Any) -> str:
    """Return the errors of a call with an invalid form, as text."""
    app.take_events()
    error = await app.expect_error(INVALID_FORM, name, who, body, **{"guild_id": GUILD, **more})
    return str(error.body["errors"])


async def create_accounts(app: AppHarness, first: int = DAN, count: int = 2) -> list[int]:
    """Create accounts that are not members."""
    ids = list(range(first, first + count))
    await app.leader.save([User(id=item, username=f"u{item}") for item in ids])
    return ids


async def add_old_members(app: AppHarness, ages_ms: list[int]) -> list[int]:
    """Add members who joined this long ago."""
    ids, now = await create_accounts(app, 10_000, len(ages_ms)), app.leader.wall_ms()
    members = [
        Member(guild_id=GUILD, user_id=item, joined_at_ms=now - age)
        for item, age in zip(ids, ages_ms, strict=True)
    ]
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=members)
    await asyncio.sleep(0)
    return ids


async def create_invite(app: AppHarness, who: int = ANN, **body: Any) -> str:
    """Return the code of a new invite."""
    body = {"max_age": 0, "unique": True, **body}
    return (await app.call("create_channel_invite", who, body, channel_id=TEXT))["code"]


async def set_mod_permissions(app: AppHarness, permissions: int) -> None:
    """Set the permissions of cat's role."""
    await call_in_guild(app, "update_guild_role", ANN, {"permissions": permissions}, role_id=MODS)


async def get_member(app: AppHarness, user_id: int) -> Any:
    """Return a member as the API shows it."""
    return await call_in_guild(app, "get_guild_member", user_id=user_id)


async def wait_for_tasks(*names: str) -> None:
    """Wait for the background tasks with these names."""
    await asyncio.gather(*(task for task in asyncio.all_tasks() if task.get_name() in names))
    await asyncio.sleep(0)


RULES = {"field_type": "TERMS", "label": "Rules", "values": ["Be kind"]}


def offer(*role_ids: Any, **prompt: Any) -> dict[str, Any]:
    options = [{"title": f"Role {i}", "role_ids": [item]} for i, item in enumerate(role_ids)]
    return {"enabled": True, "prompts": [{"id": 0, "title": "Pick", "options": options, **prompt}]}
