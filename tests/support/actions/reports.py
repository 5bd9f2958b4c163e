"""Reports and their queue."""

from typing import Any

from tests.support.actions.app import GUILD, TEXT, AppHarness

SPAM = {"category": "spam", "comment": "Again"}


async def say(app: AppHarness, who: int, text: str, channel: int = TEXT) -> dict[str, int]:
    app.clock.seconds += 10
    sent = await app.call("create_message", who, {"content": text}, channel_id=channel)
    return {"channel_id": channel, "message_id": int(sent["id"])}


async def queue(app: AppHarness, who: int, name: str = "list_reports", **query: str) -> list[Any]:
    return await app.call(name, who, query=query, guild_id=GUILD)
