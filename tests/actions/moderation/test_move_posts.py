"""A whole post moves to another forum, and is the same post there."""

from typing import Any

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.moderation.moves import posts
from hearth.core.errors import INVALID_FORM, MESSAGE_NOT_MOVABLE, ErrorSpec
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness
from tests.support.actions.messages import say
from tests.support.actions.moves import call, channel, contents, form, move, thread, undo

CLOSED = [{"id": str(GUILD), "type": 0, "deny": str(P.VIEW_CHANNEL)}]


async def ask(app: AppHarness, forum: int, who: int = BOB, **fields: Any) -> int:
    return await thread(app, forum, who, message={"content": "question"}, **fields)


async def list_posts(app: AppHarness, forum: int) -> list[dict[str, Any]]:
    await app.run_job(unread.step)
    return (await call(app, "thread_search", ANN, channel_id=forum))["threads"]


async def refuse(app: AppHarness, error: ErrorSpec, post: int, forum: int) -> str | None:
    app.clock.seconds += 3
    app.take_events()
    refused = await app.expect_error(
        error, "move_messages", ANN, form(None, forum), channel_id=post
    )
    return refused.extra.get("reason")


@pytest.mark.parametrize("archived", [False, True])
async def test_a_post_keeps_all_but_its_tags(app: AppHarness, archived: bool) -> None:
    settings = {"type": 15, "questions": True, "available_tags": [{"name": "tag"}]}
    old, new = await channel(app, **settings), await channel(app, **settings)
    old_tags, new_tags = [
        [(await call(app, "get_channel", ANN, channel_id=id))["available_tags"][0]["id"]]
        for id in (old, new)
    ]
    post = await ask(app, old, applied_tags=old_tags)
    answer = {"message_id": str(await say(app, CAT, "answer", post))}
    await call(app, "set_post_answer", BOB, answer, channel_id=post)
    await call(app, "update_channel", ANN, {"archived": archived}, channel_id=post)
    (before,) = await list_posts(app, old)
    app.take_events()

    moved = await move(app, None, new, post, ANN, applied_tags=new_tags)
    events = [name for name in app.take_events() if name.startswith("THREAD")]
    assert events == ["THREAD_DELETE", "THREAD_CREATE"]
    after = before | {"parent_id": str(new), "applied_tags": new_tags}
    assert (await list_posts(app, old), await list_posts(app, new)) == ([], [after])
    assert [each.kind for each in await app.leader.metadata.list_notices(BOB, 9)] == [
        "messages_moved"
    ]
    await undo(app, moved)
    assert (await list_posts(app, old), await list_posts(app, new)) == ([before], [])

    await move(app, None, new, post, ANN)
    await call(app, "delete_channel", ANN, channel_id=old)
    assert await contents(app, post) == ["question", "answer"]


async def test_a_post_gains_no_readers_and_loses_no_authors(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    forum, adult = await channel(app, type=15), await channel(app, type=15, nsfw=True)
    closed = await channel(app, type=15, permission_overwrites=CLOSED)
    for narrow in adult, closed:
        post = await ask(app, narrow, ANN)
        assert await refuse(app, MESSAGE_NOT_MOVABLE, post, forum) == "wider_forum"
    post = await ask(app, forum)
    assert await refuse(app, MESSAGE_NOT_MOVABLE, post, closed) == "author_access"
    await refuse(app, INVALID_FORM, post, forum)
    monkeypatch.setattr(posts, "bridged_root", lambda snapshot, channel: channel)
    assert await refuse(app, MESSAGE_NOT_MOVABLE, post, adult) == "synced"


@pytest.mark.parametrize("since", ["nothing", "reply", "edit", "move", "rename"])
async def test_an_undo_shows_nobody_what_was_written_since(app: AppHarness, since: str) -> None:
    post = await ask(app, await channel(app, type=15), ANN)
    closed = await channel(app, type=15, permission_overwrites=CLOSED)
    staff_post = await ask(app, closed, ANN)
    older = await say(app, ANN, "secret", staff_post)
    moved = await move(app, None, closed, post, ANN)
    if since == "move":
        await move(app, [older], post, staff_post, ANN)
    elif since == "rename":
        await call(app, "update_channel", ANN, {"name": "secret"}, channel_id=post)
    elif since == "reply":
        await say(app, ANN, "secret", post)
    elif since == "edit":
        at = {"channel_id": post, "message_id": post}
        await call(app, "update_message", ANN, {"content": "secret"}, **at)
    assert bool((await undo(app, moved))["undone"]) == (since == "nothing")


@pytest.mark.parametrize(
    ("end", "denied"),
    [(0, 0), (0, P.MANAGE_MESSAGES), (1, P.MANAGE_MESSAGES), (1, P.MANAGE_THREADS)],
)
async def test_an_undo_needs_both_forums(app: AppHarness, end: int, denied: int) -> None:
    forums = [await channel(app, type=15) for _ in range(2)]

    async def overwrite(forum: int, deny: int) -> None:
        body = {"type": 1, "allow": str(P.MANAGE_THREADS & ~deny), "deny": str(deny)}
        at = {"channel_id": forum, "overwrite_id": CAT}
        await call(app, "set_channel_permission_overwrite", ANN, body, **at)

    for forum in forums:
        await overwrite(forum, deny=0)
    moved = await move(app, None, forums[1], await ask(app, forums[0]))
    await overwrite(forums[end], deny=denied)
    assert bool((await undo(app, moved, who=CAT))["undone"]) == (not denied)


async def test_a_post_that_has_moved_on_stays(app: AppHarness) -> None:
    first, second, third = [await channel(app, type=15) for _ in range(3)]
    post = await ask(app, first)
    moved = await move(app, None, second, post, ANN)
    await move(app, None, third, post, ANN)
    assert (await undo(app, moved))["undone"] == []
