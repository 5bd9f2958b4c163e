"""Posts in forums: their first message, tags, pins, search, unread state and webhooks."""

from typing import Any, cast

import pytest
from multidict import MultiDict

from hearth.actions.messages.consumers import unread
from hearth.actions.users.mention_counts import load_user_state
from hearth.core import errors
from hearth.core.errors import ErrorSpec
from hearth.core.permissions import P
from hearth.core.threads.forums import ChannelFlag
from hearth.core.threads.models import PINNED
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.forums import make_forum, patch
from tests.support.actions.messages import result_ids
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.push import DeviceEnv, phones
from tests.support.actions.threads import (
    archive_and_evict,
    edit_thread,
    member_ids,
    send_message,
    start_thread,
)

assert phones


class Forum:
    """A forum with the tags bug, idea, and the moderated tag done."""

    def __init__(self, app: AppHarness, shown: dict[str, Any]) -> None:
        self.app, self.shown, self.id = app, shown, int(shown["id"])
        self.bug, self.idea, self.done = (tag["id"] for tag in shown["available_tags"])

    async def post(self, name: str = "Help", *tags: str, who: int = BOB) -> int:
        """Create a post, and return its ID."""
        self.app.clock.seconds += 1
        body = {"name": name, "message": {"content": f"About {name}"}, "applied_tags": tags}
        created = await self.app.call("create_thread", who, body, channel_id=self.id)
        self.app.take_events()
        return int(created["id"])

    async def refuses(self, error: ErrorSpec, **body: Any) -> Any:
        """Try a post of bob's that must fail; return the errors of its fields."""
        self.app.take_events()
        body = {"name": "Help", "message": {"content": "x"}, **body}
        refused = await self.app.expect_error(error, "create_thread", BOB, body, channel_id=self.id)
        return refused.body.get("errors")

    async def search(self, **query: Any) -> Any:
        """Return the reply to bob's search."""
        return await self.app.call("thread_search", BOB, query=query, channel_id=self.id)

    async def names(self, **query: Any) -> list[str]:
        """Return the titles that a search finds."""
        return [thread["name"] for thread in (await self.search(**query))["threads"]]


@pytest.fixture
async def forum(app: AppHarness) -> Forum:
    return Forum(app, await make_forum(app))


async def test_a_post_is_a_thread_with_a_first_message(app: AppHarness, forum: Forum) -> None:
    await patch(app, forum.shown, default_thread_rate_limit_per_user=30)
    app.take_events()
    body = {"name": "Help", "message": {"content": f"<@{CAT}>?"}, "applied_tags": [forum.bug] * 2}
    created = await app.call("create_thread", BOB, body, channel_id=forum.id)
    events = app.take_events()
    assert events.index("THREAD_CREATE") < events.index("MESSAGE_CREATE")
    assert created["id"] == created["message"]["id"] == created["message"]["channel_id"]
    assert (created["type"], created["applied_tags"], created["rate_limit_per_user"]) == (
        11,
        [forum.bug],
        30,
    )
    post = int(created["id"])
    assert await member_ids(app, post) == [BOB, CAT]
    assert await app.call("list_messages", CAT, channel_id=post) == [created["message"]]
    await send_message(app, CAT, post)
    await app.run_job(unread.step)
    assert (await app.call("get_channel", CAT, channel_id=post))["message_count"] == 1


async def test_a_rejected_post_leaves_nothing_behind(app: AppHarness, forum: Forum) -> None:
    assert "message" in await forum.refuses(errors.INVALID_FORM, message=None)
    await forum.refuses(errors.EMPTY_MESSAGE, message={"content": " "})
    mentions = {"content": "x", "allowed_mentions": {"parse": ["users"], "users": ["1"]}}
    wrong = await forum.refuses(errors.INVALID_FORM, message=mentions)
    assert "allowed_mentions" in wrong["message"]
    wrong = await forum.refuses(errors.INVALID_FORM, applied_tags=[forum.bug, "7"])
    assert list(wrong["applied_tags"]) == ["1"]
    await forum.refuses(errors.MISSING_PERMISSIONS, applied_tags=[forum.done])
    await patch(app, forum.shown, flags=ChannelFlag.REQUIRE_TAG)
    await forum.refuses(errors.TAG_REQUIRED)
    assert await forum.names() == []
    body = {"name": "x", "message": {"content": "x"}}
    await app.expect_error(errors.INVALID_FORM, "create_thread", BOB, body, channel_id=TEXT)
    reported = {"content": "x"}
    await app.expect_error(
        errors.NOT_A_TEXT_CHANNEL, "create_message", BOB, reported, channel_id=forum.id
    )


async def test_posting_and_answering_are_two_permissions(app: AppHarness, forum: Forum) -> None:
    async def deny(bits: int) -> None:
        rule = {"id": str(GUILD), "type": 0, "deny": str(bits)}
        await patch(app, forum.shown, permission_overwrites=[rule])
        app.take_events()

    await deny(P.SEND_MESSAGES_IN_THREADS | P.CREATE_PUBLIC_THREADS)
    post = await forum.post()
    reported = {"content": "x"}
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "create_message", BOB, reported, channel_id=post
    )
    await deny(P.SEND_MESSAGES)
    await forum.refuses(errors.MISSING_PERMISSIONS)
    await send_message(app, BOB, post)


async def test_slow_mode_limits_new_posts(app: AppHarness, forum: Forum) -> None:
    await patch(app, forum.shown, rate_limit_per_user=60)
    await send_message(app, BOB, await forum.post())
    await forum.refuses(errors.SLOWMODE)
    app.clock.seconds += 60
    await forum.post()


async def test_moderated_tags_stay_when_the_author_changes_others(
    app: AppHarness, forum: Forum
) -> None:
    post = await forum.post("Help", forum.bug)

    async def refused(error: ErrorSpec, who: int, *tags: str) -> None:
        await app.expect_error(
            error, "update_channel", who, {"applied_tags": tags}, channel_id=post
        )

    await refused(errors.MISSING_PERMISSIONS, CAT, forum.idea)
    await refused(errors.MISSING_PERMISSIONS, BOB, forum.bug, forum.done)
    await edit_thread(app, ANN, post, applied_tags=[forum.bug, forum.done])
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert log["audit_log_entries"][0]["changes"] == [
        {"key": "applied_tags", "old_value": [forum.bug], "new_value": [forum.bug, forum.done]}
    ]
    await refused(errors.MISSING_PERMISSIONS, BOB, forum.bug)
    # The ID of a deleted tag may be sent back.
    kept = forum.shown["available_tags"][1:]
    await patch(app, forum.shown, available_tags=kept, flags=ChannelFlag.REQUIRE_TAG)
    changed = await edit_thread(app, BOB, post, applied_tags=[forum.bug, forum.done, forum.idea])
    assert changed["applied_tags"] == [forum.done, forum.idea]
    await refused(errors.TAG_REQUIRED, ANN)


async def test_pinned_posts_come_first_until_they_are_archived(
    app: AppHarness, forum: Forum
) -> None:
    posts = [await forum.post(name) for name in "abcdef"]
    pin = {"flags": PINNED}
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "update_channel", BOB, pin, channel_id=posts[0]
    )
    for post in posts[:5]:
        await edit_thread(app, ANN, post, **pin)
    await app.expect_error(
        errors.MAX_PINNED_THREADS, "update_channel", ANN, pin, channel_id=posts[5]
    )
    assert await forum.names() == list("edcbaf")
    assert (await edit_thread(app, ANN, posts[4], archived=True))["flags"] == 0
    assert await forum.names() == list("dcbafe")


async def test_the_search_filters_by_tags_and_has_first_messages(
    app: AppHarness, forum: Forum
) -> None:
    old = await forum.post("old", forum.bug)
    await forum.post("both", forum.bug, forum.idea)
    bare = await forum.post("bare")
    await app.call("add_my_message_reaction", BOB, channel_id=old, message_id=old, emoji_name="👍")
    await archive_and_evict(app, old)
    await app.call("delete_message", BOB, channel_id=bare, message_id=bare)
    first = (await forum.search())["first_messages"]
    assert [item["content"] for item in first] == ["About both", "About old"]
    assert first[1]["reactions"][0]["me"]
    tags = MultiDict([("tag", forum.bug), ("tag", forum.idea)])
    for setting, names in (("match_some", ["both", "old"]), ("match_all", ["both"])):
        await patch(app, forum.shown, default_tag_setting=setting)
        reply = await app.call("thread_search", BOB, query=cast("Any", tags), channel_id=forum.id)
        assert [thread["name"] for thread in reply["threads"]] == names


async def test_the_search_for_messages_in_a_forum_covers_its_posts(
    app: AppHarness, forum: Forum
) -> None:
    posts = [await forum.post(), await forum.post()]
    await archive_and_evict(app, posts[0])
    await send_message(app, BOB, await start_thread(app), "About something else")
    assert await result_ids(app, CAT, content="about", channel_id=forum.id) == posts[::-1]


async def test_a_new_post_makes_its_forum_unread(app: AppHarness, forum: Forum) -> None:
    async def read_up_to(user_id: int) -> list[int]:
        states = (await load_user_state(app.leader, user_id)).read_states
        return [state.last_message_id for state in states if state.channel_id == forum.id]

    post = await forum.post()
    result = await app.call("get_channel", CAT, channel_id=forum.id)
    assert result["last_message_id"] == str(post)
    assert (await read_up_to(BOB), await read_up_to(CAT)) == ([post], [])
    await app.call("ack_guild", CAT, guild_id=GUILD)
    assert await read_up_to(CAT) == [post]


async def test_a_new_post_notifies_the_forum_and_a_reply_its_followers(
    app: AppHarness, forum: Forum, phones: DeviceEnv
) -> None:
    post = await forum.post()
    assert CAT in [to for to, _ in await phones.new(600)]
    await send_message(app, ANN, post)
    assert [to for to, _ in await phones.new(600)] == [BOB]


async def test_a_post_takes_the_files_that_were_sent_to_its_forum(
    app: AppHarness, forum: Forum
) -> None:
    body: dict[str, Any] = {"name": "Help", "message": {}}
    upload = await uploaded_file(app)
    created = await app.call("create_thread", BOB, body, uploads=[upload], channel_id=forum.id)
    (file,) = created["message"]["attachments"]
    stored = await app.leader.metadata.file(int(file["id"]))
    assert stored is not None
    assert stored.channel_id == int(created["id"])


async def test_a_webhook_creates_a_post_and_answers_in_it(app: AppHarness, forum: Forum) -> None:
    hook = await app.call("create_webhook", ANN, {"name": "Builds"}, channel_id=forum.id)
    at: dict[str, Any] = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    app.take_events()

    async def refused(error: ErrorSpec, query: dict[str, str], **body: Any) -> None:
        app.clock.seconds += 2
        await app.expect_error(
            error, "execute_webhook", 0, {"content": "x", **body}, query=query, **at
        )

    await refused(errors.MISSING_PERMISSIONS, {}, thread_name="a", applied_tags=[forum.done])
    body = {"content": "Failed", "thread_name": "Build 7", "applied_tags": [forum.bug]}
    first = await app.call("execute_webhook", 0, body, query={"wait": "true"}, **at)
    assert (first["id"], first["webhook_id"]) == (first["channel_id"], hook["id"])
    app.take_events()
    inside = {"thread_id": first["id"]}
    await refused(errors.THREAD_NAME_AND_ID, inside, thread_name="a")
    await app.call("execute_webhook", 0, {"content": "Passed"}, query=inside, **at)
    await app.run_job(unread.step)
    (post,) = (await forum.search(tag=forum.bug))["threads"]
    assert (post["name"], post["owner_id"], post["message_count"]) == ("Build 7", hook["id"], 1)
    await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert await app.leader.metadata.check() == []


@pytest.mark.parametrize(
    ("operation", "body", "title"),
    [
        ("execute_webhook", {"content": "## **Build** 7 ||failed||\nDetails"}, "Build 7"),
        ("execute_webhook", {"content": f"<@{BOB}>", "embeds": [{"title": "Disk"}]}, "Disk"),
        ("execute_webhook", {"content": "||Secret||", "thread_name": " "}, "Builds"),
        ("execute_slack_compatible_webhook", {"text": "*Backup* done"}, "Backup done"),
    ],
)
async def test_a_message_without_a_title_becomes_a_post_even_if_tags_are_required(
    app: AppHarness, forum: Forum, operation: str, body: Any, title: str
) -> None:
    await app.call("update_channel", ANN, {"flags": ChannelFlag.REQUIRE_TAG}, channel_id=forum.id)
    hook = await app.call("create_webhook", ANN, {"name": "Builds"}, channel_id=forum.id)
    at: dict[str, Any] = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    app.take_events()
    titled = {"content": "x", "thread_name": "Untagged"}
    await app.expect_error(errors.TAG_REQUIRED, "execute_webhook", 0, titled, **at)
    await app.call(operation, 0, body, **at)
    assert [post["name"] for post in (await forum.search())["threads"]] == [title]


async def test_a_bots_webhook_needs_a_title_as_on_discord(app: AppHarness, forum: Forum) -> None:
    await create_application(app)
    await add_bot(app, ANN, P.MANAGE_WEBHOOKS)
    hook = await app.call("create_webhook", APP, {"name": "Builds"}, channel_id=forum.id)
    at: dict[str, Any] = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    app.take_events()
    await app.expect_error(errors.NO_THREAD_NAME, "execute_webhook", 0, {"content": "x"}, **at)
