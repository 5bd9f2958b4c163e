"""Shorthands for the tests of moving messages."""

from typing import Any

from tests.support.actions.app import ANN, CAT, GUILD, TEXT, AppHarness

ALL_WARNINGS = ["readers", "age_restriction", "archive", "retention"]


async def call(app: AppHarness, name: str, who: int, body: Any = None, **params: Any) -> Any:
    app.clock.seconds += 3
    return await app.call(name, who, body, **params)


async def channel(app: AppHarness, **fields: Any) -> int:
    body = {"name": "other", **fields}
    return int((await call(app, "create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def thread(app: AppHarness, parent_id: int = TEXT, who: int = ANN, **fields: Any) -> int:
    body = {"name": "thread", **fields}
    return int((await call(app, "create_thread", who, body, channel_id=parent_id))["id"])


def form(ids: list[int] | None, to: int, **fields: Any) -> dict[str, Any]:
    return {"channel_id": str(to), "messages": ids and [*map(str, ids)], **fields}


async def move(
    app: AppHarness, ids: list[int] | None, to: int, source: int = TEXT, who: int = CAT, **more: Any
) -> dict[str, Any]:
    body = form(ids, to, accepted_warnings=ALL_WARNINGS, **more)
    return await call(app, "move_messages", who, body, channel_id=source)


async def undo(app: AppHarness, *moves: dict[str, Any], who: int = ANN) -> dict[str, Any]:
    body = {"action_ids": [each["action_id"] for each in moves]}
    return await call(app, "undo_moderator_actions", who, body, guild_id=GUILD)


async def listed(app: AppHarness, channel_id: int, who: int = ANN) -> list[dict[str, Any]]:
    """Return a channel's messages, oldest first."""
    return (await call(app, "list_messages", who, channel_id=channel_id))[::-1]


async def contents(app: AppHarness, channel_id: int) -> list[str]:
    return [message["content"] for message in await listed(app, channel_id)]


async def locate(app: AppHarness, message_id: int, who: int = ANN) -> int | None:
    """Return the channel that an old link leads a user to."""
    found = await call(app, "get_moved_message", who, guild_id=GUILD, message_id=message_id)
    return found["channel_id"] and int(found["channel_id"])
