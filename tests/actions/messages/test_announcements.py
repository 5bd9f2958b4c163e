"""Following announcement channels and publishing."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.render import try_fetch_message
from hearth.actions.webhooks import crossposts
from hearth.core.errors import (
    ALREADY_CROSSPOSTED,
    INVALID_FORM,
    INVALID_MESSAGE_TYPE,
    INVALID_WEBHOOK_TOKEN,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    RATE_LIMITED,
    UNKNOWN_WEBHOOK,
    WEBHOOK_WITHOUT_TOKEN,
    WRONG_CHANNEL_TYPE,
)
from hearth.core.permissions import P
from tests.conformance.facts import response_errors
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.messages import post, question
from tests.support.actions.onboarding import call_in_guild
from tests.support.actions.undo import undo
from tests.support.samples.components import Json


class AnnouncementEnv:
    """The channel #news of the test guild, which a guild of Bob follows."""

    news: int
    inbox: int
    webhook: int

    def __init__(self, app: AppHarness) -> None:
        self.app = app

    async def publish(self, *uploads: Any, **body: Any) -> Any:
        """Publish a new message of Ann, and return its place."""
        created = await post(self.app, ANN, self.news, body or {"content": "News"}, *uploads)
        at: Any = {"channel_id": self.news, "message_id": int(created["id"])}
        assert (await self.app.call("crosspost_message", ANN, **at))["flags"] == 1
        assert self.app.take_events() == ["MESSAGE_UPDATE"]
        return at

    async def copies(self) -> list[Json]:
        """Follow the journal, and return the copies that Bob reads."""
        while await self.app.run_job(crossposts.step):
            pass
        found = await self.app.call("list_messages", BOB, channel_id=self.inbox)
        assert response_errors("list_messages", found) == []
        self.app.take_events()
        return [item for item in found if item["flags"] & 2]

    async def shown(self) -> Json:
        """Return the webhook."""
        found = await self.app.call("get_webhook", BOB, webhook_id=self.webhook)
        assert response_errors("get_webhook", found) == []
        return found


@pytest.fixture
async def news_env(app: AppHarness) -> AnnouncementEnv:
    env = AnnouncementEnv(app)
    news = {"name": "news", "type": 5}
    env.news = int((await app.call("create_guild_channel", ANN, news, guild_id=GUILD))["id"])
    env.inbox = int((await app.call("create_my_guild", BOB, {"name": "Club"}))["system_channel_id"])
    body = {"webhook_channel_id": env.inbox}
    followed = await app.call("follow_channel", BOB, body, channel_id=env.news)
    assert followed["channel_id"] == str(env.news)
    env.webhook = int(followed["webhook_id"])
    assert app.take_events()[-3:] == [
        "WEBHOOKS_UPDATE",
        "GUILD_AUDIT_LOG_ENTRY_CREATE",
        "MESSAGE_CREATE",
    ]
    return env


async def test_following_creates_one_webhook_without_a_token(news_env: AnnouncementEnv) -> None:
    app, shown = news_env.app, await news_env.shown()
    assert (shown["type"], shown["name"], "token" in shown) == (2, "Den #news", False)
    assert (shown["source_guild"]["name"], shown["source_channel"]["name"]) == ("Den", "news")
    note = (await app.call("list_messages", BOB, channel_id=news_env.inbox))[0]
    source = {"type": 0, "channel_id": str(news_env.news), "guild_id": str(GUILD)}
    assert (note["type"], note["content"], note["message_reference"]) == (12, "Den #news", source)
    body = {"webhook_channel_id": news_env.inbox}
    again = await app.call("follow_channel", BOB, body, channel_id=news_env.news)
    assert again["webhook_id"] == shown["id"]
    at: Any = {"webhook_id": news_env.webhook}
    await app.expect_error(WEBHOOK_WITHOUT_TOKEN, "replace_webhook_token", BOB, **at)
    await app.expect_error(INVALID_WEBHOOK_TOKEN, "execute_webhook", 0, {}, webhook_token="", **at)
    for error, who, source_id, target_id in (
        (WRONG_CHANNEL_TYPE, BOB, TEXT, news_env.inbox),
        (MISSING_PERMISSIONS, BOB, news_env.news, TEXT),
        (MISSING_ACCESS, ANN, news_env.news, news_env.inbox),
        (INVALID_FORM, ANN, news_env.news, news_env.news),
    ):
        body = {"webhook_channel_id": target_id}
        await app.expect_error(error, "follow_channel", who, body, channel_id=source_id)


async def test_edits_and_the_deletion_reach_the_copy(news_env: AnnouncementEnv) -> None:
    app = news_env.app
    await post(app, ANN, news_env.news, {"content": "Not published"})
    at = await news_env.publish(await uploaded_file(app), content=f"@everyone <@{BOB}>")
    (copy,) = await news_env.copies()
    assert (copy["author"]["username"], copy["webhook_id"]) == ("Den #news", str(news_env.webhook))
    assert (copy["mention_everyone"], copy["mentions"]) == (False, [])
    assert copy["message_reference"]["message_id"] == str(at["message_id"])
    assert "referenced_message" not in copy
    await app.call("update_message", ANN, {"content": "Corrected"}, **at)
    (edited,) = await news_env.copies()
    assert (edited["id"], edited["content"]) == (copy["id"], "Corrected")
    assert edited["edited_timestamp"]
    assert edited["attachments"] == copy["attachments"] != []
    await app.call("delete_message", ANN, **at)
    (gone,) = await news_env.copies()
    assert (gone["content"], gone["flags"]) == ("[Original Message Deleted]", 2 | 8)
    assert gone["attachments"] == []
    assert await app.leader.metadata.file(int(copy["attachments"][0]["id"])) is None


async def test_a_restored_original_fills_its_copy_again(news_env: AnnouncementEnv) -> None:
    app, at = news_env.app, await news_env.publish()
    before = await news_env.copies()
    await app.call("delete_message", CAT, **at)
    assert await news_env.copies() != before
    await undo(app)
    assert await news_env.copies() == before


async def test_a_crash_neither_loses_nor_repeats_a_copy(news_env: AnnouncementEnv) -> None:
    runtime, at = news_env.app.leader, await news_env.publish()
    rows = await news_env.app.journal()
    await crossposts.derive(runtime, rows)
    # The copy is posted, but neither its row nor the consumer's cursor were stored.
    (row,) = await runtime.metadata.list_crossposts([at["message_id"]])
    await runtime.write([replace(row, copy_id=None)])
    await news_env.app.call("update_message", ANN, {"content": "Later"}, **at)
    assert [item["content"] for item in await news_env.copies()] == ["Later"]
    assert await runtime.metadata.list_crossposts([at["message_id"]]) == [row]


async def test_a_deleted_copy_stays_deleted(news_env: AnnouncementEnv) -> None:
    app, at = news_env.app, await news_env.publish()
    (copy,) = await news_env.copies()
    await app.call("delete_message", BOB, channel_id=news_env.inbox, message_id=int(copy["id"]))
    await app.call("update_message", ANN, {"content": "Again"}, **at)
    assert await news_env.copies() == []


@pytest.mark.low_thresholds
async def test_each_of_several_followers_gets_a_copy(news_env: AnnouncementEnv) -> None:
    app = news_env.app
    guild = await app.call("create_my_guild", CAT, {"name": "Choir"})
    inbox = int(guild["system_channel_id"])
    await app.call("follow_channel", CAT, {"webhook_channel_id": inbox}, channel_id=news_env.news)
    app.take_events()
    await news_env.publish()
    assert [copy["content"] for copy in await news_env.copies()] == ["News"]
    newest, *_ = await app.call("list_messages", CAT, channel_id=inbox)
    assert newest["content"] == "News"


async def test_only_deletions_arrive_after_following_has_stopped(news_env: AnnouncementEnv) -> None:
    app, at = news_env.app, await news_env.publish()
    before = await news_env.copies()
    await app.call("delete_webhook", BOB, webhook_id=news_env.webhook)
    await news_env.publish()
    await app.call("update_message", ANN, {"content": "News Buy now"}, **at)
    assert await news_env.copies() == before
    await app.call("delete_message", ANN, **at)
    assert [item["flags"] for item in await news_env.copies()] == [2 | 8]


async def test_a_closed_channel_reaches_only_followers_who_see_it(
    news_env: AnnouncementEnv,
) -> None:
    app = news_env.app

    async def rule(id: int, kind: int, **bits: int) -> None:
        at: Any = {"channel_id": news_env.news, "overwrite_id": id}
        await app.call("set_channel_permission_overwrite", ANN, {"type": kind, **bits}, **at)

    await rule(GUILD, 0, deny=P.VIEW_CHANNEL)
    await news_env.publish(content="Secret")
    assert await news_env.copies() == []
    assert "source_channel" not in await news_env.shown()
    await rule(BOB, 1, allow=P.VIEW_CHANNEL)
    await news_env.publish(content="For Bob")
    await news_env.copies()
    await rule(GUILD, 0)
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    await news_env.publish(content="For all")
    assert [item["content"] for item in await news_env.copies()] == ["For Bob"]


@pytest.mark.parametrize("listed", [False, True])
@pytest.mark.parametrize("how", ["leave_guild", "ban_user_from_guild", "suspend_user"])
async def test_following_ends_with_the_followers_access(
    news_env: AnnouncementEnv, how: str, listed: bool
) -> None:
    app = news_env.app
    if listed:
        app.leader.settings = replace(app.leader.settings, discovery=True)
        await call_in_guild(app, "update_guild", ANN, {"features": ["DISCOVERABLE"]})
    if how == "suspend_user":
        await operate(app, how, {"user": "bob"})
    else:
        await call_in_guild(app, how, BOB if how == "leave_guild" else ANN, user_id=BOB)
    await news_env.publish()
    continues = listed and how == "leave_guild"
    assert bool(await news_env.copies()) == continues
    (follower,) = await app.call("list_channel_followers", ANN, channel_id=news_env.news)
    assert follower["paused"] != continues


async def test_a_banned_user_cannot_publish_into_the_guild(news_env: AnnouncementEnv) -> None:
    app = news_env.app
    club = int((await news_env.shown())["guild_id"])
    invite = await app.call("create_channel_invite", BOB, channel_id=news_env.inbox)
    await app.call("accept_invite", ANN, code=invite["code"])
    wish = {"permissions": P.ADMINISTRATOR}
    await app.call("update_guild_role", BOB, wish, guild_id=club, role_id=club)
    await app.call(
        "follow_channel", ANN, {"webhook_channel_id": news_env.inbox}, channel_id=news_env.news
    )
    await app.call("ban_user_from_guild", BOB, guild_id=club, user_id=ANN)
    await news_env.publish()
    assert await news_env.copies() == []


async def test_managers_list_and_remove_followers(news_env: AnnouncementEnv) -> None:
    app, remove = news_env.app, "delete_channel_follower"
    (follower,) = await app.call("list_channel_followers", ANN, channel_id=news_env.news)
    assert (follower["guild"]["name"], follower["user"]["username"]) == ("Club", "bob")
    app.take_events()
    await app.expect_error(
        UNKNOWN_WEBHOOK, remove, ANN, channel_id=TEXT, webhook_id=news_env.webhook
    )
    await app.call(remove, ANN, channel_id=news_env.news, webhook_id=news_env.webhook)
    await news_env.publish()
    assert await news_env.copies() == []
    assert await app.call("list_channel_followers", ANN, channel_id=news_env.news) == []
    assert await app.call("list_channel_webhooks", BOB, channel_id=news_env.inbox) == []


async def test_publishing_has_its_rules(news_env: AnnouncementEnv) -> None:
    app, at = news_env.app, await news_env.publish()
    await app.expect_error(ALREADY_CROSSPOSTED, "crosspost_message", ANN, **at)

    async def place(who: int, channel: int, body: Json) -> Any:
        created = await post(app, who, channel, body)
        return {"channel_id": channel, "message_id": int(created["id"])}

    for error, who, channel, body in (
        (MISSING_PERMISSIONS, BOB, news_env.news, {"content": "x"}),
        (WRONG_CHANNEL_TYPE, ANN, TEXT, {"content": "x"}),
        (INVALID_MESSAGE_TYPE, ANN, news_env.news, {"poll": question()}),
    ):
        await app.expect_error(error, "crosspost_message", who, **await place(ANN, channel, body))
    for who in (BOB, CAT):
        await app.call(
            "crosspost_message", who, **await place(BOB, news_env.news, {"content": "x"})
        )
    for _ in range(9):
        await news_env.publish()
    last = await place(ANN, news_env.news, {"content": "x"})
    await app.expect_error(RATE_LIMITED, "crosspost_message", ANN, **last)
    assert len(await news_env.copies()) == 12


async def test_a_late_delivery_does_not_restore_deleted_text(news_env: AnnouncementEnv) -> None:
    app, at = news_env.app, await news_env.publish()
    (row,) = await app.leader.metadata.list_crossposts([at["message_id"]])
    late = crossposts.CrosspostDelivery(row, await try_fetch_message(app.leader, *at.values()))
    await news_env.copies()
    await app.call("delete_message", ANN, **at)
    blanked = await news_env.copies()
    await crossposts._deliver(app.leader, [late])
    assert await news_env.copies() == blanked


async def test_only_age_restricted_channels_follow_one(news_env: AnnouncementEnv) -> None:
    app, body = news_env.app, {"webhook_channel_id": news_env.inbox}
    earlier = await news_env.publish(content="mild")
    await news_env.copies()
    await app.call("update_channel", ANN, {"nsfw": True}, channel_id=news_env.news)
    await app.call("update_message", ANN, {"content": "explicit"}, **earlier)
    await news_env.publish(content="explicit")
    assert [copy["content"] for copy in await news_env.copies()] == ["[Edited]"]
    await app.expect_error(INVALID_FORM, "follow_channel", BOB, body, channel_id=news_env.news)
    await app.call("update_channel", BOB, {"nsfw": True}, channel_id=news_env.inbox)
    await news_env.publish(content="gated")
    assert [copy["content"] for copy in await news_env.copies()] == ["gated", "[Edited]"]
