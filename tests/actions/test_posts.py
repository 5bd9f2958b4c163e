"""Posts in forums: their first message, tags, pins, search, unread state and webhooks."""

from typing import Any, cast

import pytest
from multidict import MultiDict

from hearth.actions.messages.consumers import unread
from hearth.actions.people.acks import personal_of
from hearth.core import errors
from hearth.core.errors import Error
from hearth.core.models.forums import ChannelFlag
from hearth.core.models.threads import PINNED
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, TEXT, House
from tests.actions.test_attachments import sent
from tests.actions.test_forums import make_forum, patch
from tests.actions.test_notifying import Phones, phones
from tests.actions.test_search import found
from tests.actions.threads import change, member_ids, put_away, say, start

assert phones


class Forum:
    """A forum with the tags bug, idea, and the moderated tag done."""

    def __init__(self, house: House, shown: dict[str, Any]) -> None:
        self.house, self.shown, self.id = house, shown, int(shown["id"])
        self.bug, self.idea, self.done = (tag["id"] for tag in shown["available_tags"])

    async def post(self, name: str = "Help", *tags: str, who: int = BOB) -> int:
        """Create a post, and return its ID."""
        self.house.clock.seconds += 1
        body = {"name": name, "message": {"content": f"About {name}"}, "applied_tags": tags}
        made = await self.house.call("create_thread", who, body, channel_id=self.id)
        self.house.told()
        return int(made["id"])

    async def refuses(self, error: Error, **body: Any) -> Any:
        """Try a post of bob's that must fail; return the errors of its fields."""
        self.house.told()
        body = {"name": "Help", "message": {"content": "x"}, **body}
        refused = await self.house.refused(error, "create_thread", BOB, body, channel_id=self.id)
        return refused.body.get("errors")

    async def search(self, **query: Any) -> Any:
        """Return the reply to bob's search."""
        return await self.house.call("thread_search", BOB, query=query, channel_id=self.id)

    async def names(self, **query: Any) -> list[str]:
        """Return the titles that a search finds."""
        return [each["name"] for each in (await self.search(**query))["threads"]]


@pytest.fixture
async def forum(house: House) -> Forum:
    return Forum(house, await make_forum(house))


async def test_a_post_is_a_thread_with_a_first_message(house: House, forum: Forum) -> None:
    await patch(house, forum.shown, default_thread_rate_limit_per_user=30)
    house.told()
    body = {"name": "Help", "message": {"content": f"<@{CAT}>?"}, "applied_tags": [forum.bug] * 2}
    made = await house.call("create_thread", BOB, body, channel_id=forum.id)
    told = house.told()
    assert told.index("THREAD_CREATE") < told.index("MESSAGE_CREATE")
    assert made["id"] == made["message"]["id"] == made["message"]["channel_id"]
    assert (made["type"], made["applied_tags"], made["rate_limit_per_user"]) == (
        11,
        [forum.bug],
        30,
    )
    post = int(made["id"])
    assert await member_ids(house, post) == [BOB, CAT]
    assert await house.call("list_messages", CAT, channel_id=post) == [made["message"]]
    await say(house, CAT, post)
    await unread.step(house.owner)
    assert (await house.call("get_channel", CAT, channel_id=post))["message_count"] == 1


async def test_a_refused_post_leaves_nothing_behind(house: House, forum: Forum) -> None:
    assert "message" in await forum.refuses(errors.INVALID_FORM, message=None)
    await forum.refuses(errors.EMPTY_MESSAGE, message={"content": " "})
    mentions = {"content": "x", "allowed_mentions": {"parse": ["users"], "users": ["1"]}}
    wrong = await forum.refuses(errors.INVALID_FORM, message=mentions)
    assert "allowed_mentions" in wrong["message"]
    wrong = await forum.refuses(errors.INVALID_FORM, applied_tags=[forum.bug, "7"])
    assert list(wrong["applied_tags"]) == ["1"]
    await forum.refuses(errors.MISSING_PERMISSIONS, applied_tags=[forum.done])
    await patch(house, forum.shown, flags=ChannelFlag.REQUIRE_TAG)
    await forum.refuses(errors.TAG_REQUIRED)
    assert await forum.names() == []
    body = {"name": "x", "message": {"content": "x"}}
    await house.refused(errors.INVALID_FORM, "create_thread", BOB, body, channel_id=TEXT)
    said = {"content": "x"}
    await house.refused(errors.NOT_A_TEXT_CHANNEL, "create_message", BOB, said, channel_id=forum.id)


async def test_posting_and_answering_are_two_permissions(house: House, forum: Forum) -> None:
    async def deny(bits: int) -> None:
        rule = {"id": str(GUILD), "type": 0, "deny": str(bits)}
        await patch(house, forum.shown, permission_overwrites=[rule])
        house.told()

    await deny(P.SEND_MESSAGES_IN_THREADS | P.CREATE_PUBLIC_THREADS)
    post = await forum.post()
    said = {"content": "x"}
    await house.refused(errors.MISSING_PERMISSIONS, "create_message", BOB, said, channel_id=post)
    await deny(P.SEND_MESSAGES)
    await forum.refuses(errors.MISSING_PERMISSIONS)
    await say(house, BOB, post)


async def test_slow_mode_limits_new_posts(house: House, forum: Forum) -> None:
    await patch(house, forum.shown, rate_limit_per_user=60)
    await say(house, BOB, await forum.post())
    await forum.refuses(errors.SLOWMODE)
    house.clock.seconds += 60
    await forum.post()


async def test_moderated_tags_stay_when_the_author_changes_others(
    house: House, forum: Forum
) -> None:
    post = await forum.post("Help", forum.bug)

    async def refused(error: Error, who: int, *tags: str) -> None:
        await house.refused(error, "update_channel", who, {"applied_tags": tags}, channel_id=post)

    await refused(errors.MISSING_PERMISSIONS, CAT, forum.idea)
    await refused(errors.MISSING_PERMISSIONS, BOB, forum.bug, forum.done)
    await change(house, ANN, post, applied_tags=[forum.bug, forum.done])
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert log["audit_log_entries"][0]["changes"] == [
        {"key": "applied_tags", "old_value": [forum.bug], "new_value": [forum.bug, forum.done]}
    ]
    await refused(errors.MISSING_PERMISSIONS, BOB, forum.bug)
    # The ID of a deleted tag may be sent back.
    kept = forum.shown["available_tags"][1:]
    await patch(house, forum.shown, available_tags=kept, flags=ChannelFlag.REQUIRE_TAG)
    changed = await change(house, BOB, post, applied_tags=[forum.bug, forum.done, forum.idea])
    assert changed["applied_tags"] == [forum.done, forum.idea]
    await refused(errors.TAG_REQUIRED, ANN)


async def test_pinned_posts_come_first_until_they_are_archived(house: House, forum: Forum) -> None:
    posts = [await forum.post(name) for name in "abcdef"]
    pin = {"flags": PINNED}
    await house.refused(errors.MISSING_PERMISSIONS, "update_channel", BOB, pin, channel_id=posts[0])
    for post in posts[:5]:
        await change(house, ANN, post, **pin)
    await house.refused(errors.MAX_PINNED_THREADS, "update_channel", ANN, pin, channel_id=posts[5])
    assert await forum.names() == list("edcbaf")
    assert (await change(house, ANN, posts[4], archived=True))["flags"] == 0
    assert await forum.names() == list("dcbafe")


async def test_the_search_filters_by_tags_and_has_first_messages(
    house: House, forum: Forum
) -> None:
    old = await forum.post("old", forum.bug)
    await forum.post("both", forum.bug, forum.idea)
    bare = await forum.post("bare")
    await house.call(
        "add_my_message_reaction", BOB, channel_id=old, message_id=old, emoji_name="👍"
    )
    await put_away(house, old)
    await house.call("delete_message", BOB, channel_id=bare, message_id=bare)
    first = (await forum.search())["first_messages"]
    assert [each["content"] for each in first] == ["About both", "About old"]
    assert first[1]["reactions"][0]["me"]
    tags = MultiDict([("tag", forum.bug), ("tag", forum.idea)])
    for setting, names in (("match_some", ["both", "old"]), ("match_all", ["both"])):
        await patch(house, forum.shown, default_tag_setting=setting)
        reply = await house.call("thread_search", BOB, query=cast("Any", tags), channel_id=forum.id)
        assert [each["name"] for each in reply["threads"]] == names


async def test_the_search_for_messages_in_a_forum_covers_its_posts(
    house: House, forum: Forum
) -> None:
    posts = [await forum.post(), await forum.post()]
    await put_away(house, posts[0])
    await say(house, BOB, await start(house), "About something else")
    assert await found(house, CAT, content="about", channel_id=forum.id) == posts[::-1]


async def test_a_new_post_makes_its_forum_unread(house: House, forum: Forum) -> None:
    async def read_up_to(user_id: int) -> list[int]:
        states = (await personal_of(house.owner, user_id)).read_states
        return [each.last_message_id for each in states if each.channel_id == forum.id]

    post = await forum.post()
    shown = await house.call("get_channel", CAT, channel_id=forum.id)
    assert shown["last_message_id"] == str(post)
    assert (await read_up_to(BOB), await read_up_to(CAT)) == ([post], [])
    await house.call("ack_guild", CAT, guild_id=GUILD)
    assert await read_up_to(CAT) == [post]


async def test_a_new_post_notifies_the_forum_and_a_reply_its_followers(
    house: House, forum: Forum, phones: Phones
) -> None:
    post = await forum.post()
    assert CAT in [to for to, _ in await phones.new(600)]
    await say(house, ANN, post)
    assert [to for to, _ in await phones.new(600)] == [BOB]


async def test_a_post_takes_the_files_that_were_sent_to_its_forum(
    house: House, forum: Forum
) -> None:
    body: dict[str, Any] = {"name": "Help", "message": {}}
    upload = await sent(house)
    made = await house.call("create_thread", BOB, body, uploads=[upload], channel_id=forum.id)
    (file,) = made["message"]["attachments"]
    stored = await house.owner.directory.file(int(file["id"]))
    assert stored is not None
    assert stored.channel_id == int(made["id"])


async def test_a_webhook_creates_a_post_and_answers_in_it(house: House, forum: Forum) -> None:
    hook = await house.call("create_webhook", ANN, {"name": "Builds"}, channel_id=forum.id)
    at: dict[str, Any] = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    house.told()

    async def refused(error: Error, query: dict[str, str], **body: Any) -> None:
        house.clock.seconds += 2
        await house.refused(
            error, "execute_webhook", 0, {"content": "x", **body}, query=query, **at
        )

    await refused(errors.NO_THREAD_NAME, {}, thread_name=" ")
    await refused(errors.MISSING_PERMISSIONS, {}, thread_name="a", applied_tags=[forum.done])
    body = {"content": "Failed", "thread_name": "Build 7", "applied_tags": [forum.bug]}
    first = await house.call("execute_webhook", 0, body, query={"wait": "true"}, **at)
    assert (first["id"], first["webhook_id"]) == (first["channel_id"], hook["id"])
    house.told()
    inside = {"thread_id": first["id"]}
    await refused(errors.THREAD_NAME_AND_ID, inside, thread_name="a")
    await house.call("execute_webhook", 0, {"content": "Passed"}, query=inside, **at)
    await unread.step(house.owner)
    (post,) = (await forum.search(tag=forum.bug))["threads"]
    assert (post["name"], post["owner_id"], post["message_count"]) == ("Build 7", hook["id"], 1)
    await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert await house.owner.directory.check() == []
