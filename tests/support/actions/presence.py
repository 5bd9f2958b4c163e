"""Reports a session's presence as the gateway does, for tests that have no gateway."""

from hearth.core.users.presence import PresencePut, SessionPresence
from tests.support.actions.app import AppHarness


async def report_presence(
    app: AppHarness,
    user_id: int,
    put: PresencePut | None,
    session_id: str = "s",
    client: str = "web",
) -> None:
    """Start or update a session, or end it if `put` is None."""
    runtime = app.leader_of(user_id)
    runtime.presence.report(SessionPresence(user_id, session_id, client, put))
    if put is not None:
        for guild_id in await runtime.metadata.user_guild_ids(user_id):
            runtime.presence.set_member(user_id, guild_id, is_member=True)
