"""Applies each kind of sanction to bob."""

from typing import Any

from msgspec.structs import replace

from hearth.core.guilds.members import Hold
from hearth.core.serialization import timestamp
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness
from tests.support.actions.onboarding import call_in_guild

HOLDS = {"rules": Hold.RULES, "queue": Hold.QUEUE, "automod": Hold.AUTOMOD}


async def set_member(app: AppHarness, user_id: int, **fields: Any) -> None:
    """Store fields of a member."""
    aggregate = await app.leader.load_aggregate(GUILD)
    assert aggregate.snapshot is not None
    async with aggregate.call_state.lock:
        await app.leader.commit(
            aggregate, save=[replace(aggregate.snapshot.members[user_id], **fields)]
        )


async def sanction(app: AppHarness, kind: str) -> None:
    """Sanction bob, and forget the events."""
    now = app.leader.wall_ms()
    match kind:
        case "timeout":
            body = {"communication_disabled_until": timestamp(now + 3_600_000)}
            await call_in_guild(app, "update_guild_member", ANN, body, user_id=BOB)
        case "unverified":
            await set_member(app, BOB, joined_at_ms=now)
            await call_in_guild(app, "update_guild", ANN, {"verification_level": 3})
        case "kick":
            await call_in_guild(app, "delete_guild_member", user_id=BOB)
        case "ban":
            await call_in_guild(app, "ban_user_from_guild", user_id=BOB)
        case "block":
            await app.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
        case "privacy" | "own privacy":
            user_id = ANN if kind == "privacy" else BOB
            await app.call("update_user_settings", user_id, {"restricted_guilds": [GUILD]})
        case "suspend":
            await operate(app, "suspend_user", {"user": "bob"})
        case _:
            await set_member(app, BOB, holds=HOLDS[kind])
    app.take_events()


async def set_everyone_permissions(app: AppHarness, permissions: int) -> None:
    """Set the permissions of @everyone."""
    await call_in_guild(app, "update_guild_role", ANN, {"permissions": permissions}, role_id=GUILD)
