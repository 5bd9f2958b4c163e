"""Calls in DMs."""

from typing import Any

from hearth.core.guilds.models import Snapshot
from tests.support.actions.app import AppHarness


async def dm(app: AppHarness, one: int, other: int) -> int:
    """Open a DM between two users."""
    created = await app.call("create_dm", one, {"recipient_id": str(other)})
    app.take_events()
    return int(created["id"])


async def dial(app: AppHarness, who: int, channel: int, **more: Any) -> None:
    """Send op 4 without a guild, from a session of `who`."""
    body = {"channel_id": channel, **more}
    at = {"channel_id": channel, "session_id": f"s{who}", "endpoint": "here/voice"}
    await app.call("request_call_state", who, body, **at)


async def snapshot(app: AppHarness, channel: int) -> Snapshot:
    """Return the DM as the entry process sees it."""
    found = (await app.entry.load_aggregate(channel)).snapshot
    assert found is not None
    return found
