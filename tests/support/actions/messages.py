"""Helpers that post, address and search messages."""

from typing import Any

from hearth.actions.messages.consumers import search
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, GUILD, TEXT, AppHarness
from tests.support.samples.components import Json


def at(shown: Any) -> dict[str, int]:
    return {"channel_id": TEXT, "message_id": int(shown["id"])}


async def post(app: AppHarness, who: int, channel: int, body: Json, *uploads: Any) -> Json:
    app.clock.seconds += 1
    created = await app.call("create_message", who, body, uploads=uploads, channel_id=channel)
    assert response_errors("create_message", created) == []
    app.take_events()
    return created


def question(*texts: str, **more: Any) -> Json:
    answers = [{"poll_media": {"text": text}} for text in texts or ("Tea", "Coffee", "Water")]
    return {"question": {"text": "Drink?"}, "answers": answers, **more}


async def say(app: AppHarness, who: int, content: str, channel: int = TEXT, **more: Any) -> int:
    body = {"content": content, **more}
    sent = await app.call("create_message", who, body, channel_id=channel)
    app.clock.seconds += 10
    return int(sent["id"])


async def run_search(app: AppHarness, who: int = ANN, **query: Any) -> dict[str, Any]:
    """Search in the guild, after indexing all messages."""
    await search.catch_up(app.leader)
    app.clock.seconds += 10
    requested = {name: str(value) for name, value in query.items()}
    return await app.call("guild_search", who, query=requested, guild_id=GUILD)


async def result_ids(app: AppHarness, who: int = ANN, **query: Any) -> list[int]:
    """Return the IDs of the results, and check that the total counts all of them."""
    reply = await run_search(app, who, **query)
    ids = [int(message["id"]) for (message,) in reply["messages"]]
    assert reply["total_results"] == len(ids)
    return ids
