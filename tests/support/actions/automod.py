"""AutoMod rules and alerts."""

from typing import Any

from tests.support.actions.app import ANN, GUILD, HIDDEN, MODS, AppHarness

BLOCK, HOLD = {"type": 1}, {"type": 4}
ALERT = {"type": 2, "metadata": {"channel_id": str(HIDDEN)}}
CATS = {
    "name": "Cats",
    "event_type": 1,
    "trigger_type": 1,
    "trigger_metadata": {"keyword_filter": ["cat"]},
    "actions": [BLOCK],
    "enabled": True,
}
NAMES = {**CATS, "event_type": 2, "trigger_type": 6, "actions": [HOLD, ALERT]}


async def rule(app: AppHarness, who: int = ANN, **more: Any) -> dict[str, Any]:
    created = await app.call("create_auto_moderation_rule", who, {**CATS, **more}, guild_id=GUILD)
    app.take_events()
    return {"guild_id": GUILD, "rule_id": int(created["id"])}


async def alerts(app: AppHarness, channel: int = HIDDEN) -> list[dict[str, str]]:
    found = await app.call("list_messages", ANN, channel_id=channel)
    embeds = [item["embeds"][0] for item in found if item["type"] == 24]
    return [
        {"text": embed.get("description")}
        | {field["name"]: field["value"] for field in embed["fields"]}
        for embed in embeds
    ]


async def mods(app: AppHarness, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    app.take_events()
