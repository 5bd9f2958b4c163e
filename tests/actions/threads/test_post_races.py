"""Changes that happen while a forum post is being created."""

import asyncio
from typing import Any

import pytest

from hearth.actions.threads import forum_posts
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness
from tests.support.harness import WAIT_TIMEOUT_S


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_an_unblock_during_a_post_does_not_deadlock_the_guild(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    forum = await app.call("create_guild_channel", ANN, {"name": "x", "type": 15}, guild_id=GUILD)
    await app.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    start_thread = forum_posts.start_thread

    async def start_and_unblock(*args: Any, **more: Any) -> None:
        await start_thread(*args, **more)
        await app.call("delete_relationship", BOB, user_id=ANN)

    monkeypatch.setattr(forum_posts, "start_thread", start_and_unblock)
    body = {"name": "x", "message": {"content": f"<@{BOB}>"}}
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        post = await app.call("create_thread", ANN, body, channel_id=int(forum["id"]))
    assert post["member_count"] == 1
