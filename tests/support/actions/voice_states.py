"""Voice channels and voice states."""

from typing import Any

from tests.support.actions.app import ANN, BOB, GUILD, AppHarness

WHERE = {"guild_id": GUILD}


async def channel(app: AppHarness, **more: Any) -> int:
    """Create a channel as ann: a voice channel, unless the fields say otherwise."""
    body = {"name": "talk", "type": 2, **more}
    created = await app.call("create_guild_channel", ANN, body, **WHERE)
    app.take_events()
    return int(created["id"])


async def send_voice_state(
    app: AppHarness, who: int, where: int | None, session: str = "", **more: Any
) -> None:
    """Send op 4 from a session of `who`."""
    body = {"guild_id": GUILD, "channel_id": where, **more}
    at = {**WHERE, "session_id": session or f"s{who}", "client": "web", "endpoint": "here/voice"}
    await app.call("request_voice_state", who, body, **at)


async def grant(app: AppHarness, permissions: int) -> None:
    """Give bob a role with these permissions."""
    created = await app.call(
        "create_guild_role", ANN, {"name": "r", "permissions": str(permissions)}, **WHERE
    )
    await app.call("add_guild_member_role", ANN, user_id=BOB, role_id=int(created["id"]), **WHERE)
    app.take_events()
