"""Forum channels."""

from typing import Any

from tests.support.actions.app import ANN, GUILD, AppHarness

TAGS = [{"name": "bug", "emoji_name": "🐛"}, {"name": "idea"}, {"name": "done", "moderated": True}]


async def make_forum(app: AppHarness, **more: Any) -> dict[str, Any]:
    """Create a forum with the tags bug, idea, and the moderated tag done."""
    body = {"name": "Help Desk", "type": 15, "available_tags": TAGS, **more}
    created = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
    app.commits.clear()
    return created


async def patch(app: AppHarness, forum: dict[str, Any], **body: Any) -> dict[str, Any]:
    return await app.call("update_channel", ANN, body, channel_id=int(forum["id"]))
