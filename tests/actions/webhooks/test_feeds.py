"""Feeds: real requests to a site on this machine, and what their checks post."""

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import suppress
from itertools import count
from math import inf
from typing import NoReturn

import pytest
from msgspec.structs import replace

from hearth.actions.imports.feeds import export_feeds
from hearth.actions.messages.previews.fetch import PreviewFetcher
from hearth.actions.messages.previews.unfurl import LinkUnfurler
from hearth.actions.webhooks.feeds import polling
from hearth.core import errors
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError
from hearth.core.threads.forums import ChannelFlag
from hearth.core.webhooks.feeds.models import Feed, FeedDocument, FeedError
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.feeds import MAX_CONCURRENT_PER_GUILD, MAX_CONCURRENT_PER_HOST
from hearth.store.feeds import parse_feed
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.crashes import KillSwitch, restart
from tests.support.actions.feeds import DAY, HOUR, MINUTE, FeedEnv, parse_here
from tests.support.actions.forums import make_forum, patch
from tests.support.actions.previews import look_up
from tests.support.actions.sanctions import set_member
from tests.support.actions.undo import create_role, set_mod_permissions
from tests.support.feed_site import rss, serve_feeds
from tests.support.samples.images import still


@pytest.fixture
async def env(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FeedEnv]:
    """Turn feeds on. Starting a worker takes long, so only the first test parses in one."""
    monkeypatch.setattr(app.leader.images, "parse_feed", parse_here)
    async with serve_feeds() as site:
        for leader in app.leaders:
            leader.feeds.web = HttpWebClient(OutboundPolicy([site.host], look_up))
        yield FeedEnv(app, site)


async def test_a_site_is_previewed_added_and_posts_only_new_entries(
    env: FeedEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    app, site = env.app, env.site
    monkeypatch.undo()
    previews = LinkUnfurler(app.leader, PreviewFetcher(app.leader, app.leader.feeds.web))
    app.leader.webhooks.download = previews.fetch_image
    site.pages["/icon.png"] = still()
    site.pages["/blog"] = (
        "<html><link rel=alternate type=application/rss+xml href=feed>"
        "<link rel=apple-touch-icon href=icon.png>"
    )
    env.publish("old")
    preview = await app.call("preview_feed", ANN, {"url": site.url("/blog")}, channel_id=TEXT)
    assert (preview["name"], preview["entry"]["title"]) == ("Kiln news", "old")
    await env.add(url=site.url("/blog"), is_public=True, name="News", role_id=MODS)
    assert await env.wait(14 * MINUTE) == []
    assert await env.wait(5 * MINUTE) == [304]
    assert await env.titles() == []

    env.publish("a", title=f"@everyone &lt;@{BOB}&gt;")
    env.publish("b", more="<description>About b</description>")
    assert await env.wait() == [200]
    first, second = await env.messages()
    assert (first["mention_roles"], first["mentions"]) == ([str(MODS)], [])
    assert not first["mention_everyone"]
    assert (second["content"], second["author"]["username"]) == ("", "News")
    assert second["author"]["avatar"]
    (embed,) = second["embeds"]
    assert (embed["url"], embed["description"]) == (site.url("/posts/b"), "About b")
    feed = await env.listed()
    assert (feed["url"], feed["problem"]) == (site.url(), None)


async def test_a_home_page_without_a_link_and_other_previews(env: FeedEnv) -> None:
    async def problem(url: str) -> str | None:
        return (await env.app.call("preview_feed", ANN, {"url": url}, channel_id=TEXT))["problem"]

    site = env.site
    site.pages |= {"/": "<html>", "/about": "<html>"}
    site.replies["/away"] = 302, {"Location": site.url().replace("127.0.0.1", "localhost")}
    assert await problem(site.url("/")) is None
    assert await problem(site.url("/about")) == "no_feed"
    assert await problem(site.url("/away")) == "blocked"
    assert await problem("kiln.invalid") == "unreachable"
    assert await problem("ftp://kiln.invalid") == "invalid_url"


async def test_a_site_that_a_proxy_cannot_reach_with_https_is_explained(env: FeedEnv) -> None:
    # As a proxy, the site refuses every tunnel.
    outside = OutboundPolicy([], look_up, proxy=f"http://{env.site.host}")
    for leader in env.app.leaders:
        leader.feeds.web = HttpWebClient(outside)
    body = {"url": "http://kiln.example/feed"}
    preview = await env.app.call("preview_feed", ANN, body, channel_id=TEXT)
    assert preview["problem"] == "https_required"


async def test_the_operators_switch_stops_all_requests(env: FeedEnv) -> None:
    feed_id = await env.add()
    env.app.leader.feeds.web = None
    assert await env.wait() == []
    assert (await env.app.call("check_feed", ANN, webhook_id=feed_id))["problem"] == "disabled"
    preview = await env.app.call("preview_feed", ANN, {"url": env.site.url()}, channel_id=TEXT)
    assert (preview["problem"], env.site.log) == ("disabled", [])


async def test_failures_back_off_and_a_gone_feed_waits_for_a_manager(env: FeedEnv) -> None:
    feed_id = await env.add()
    env.site.replies["/feed"] = 404, {}
    waits = [await env.wait(minutes * MINUTE) for minutes in (20, 20, 29, 8, 59, 14)]
    assert waits == [[404], [404], [], [404], [], [404]]
    assert (await env.listed())["problem"] == "not_found"
    env.site.replies["/feed"] = 410, {}
    assert [await env.wait(DAY), await env.wait(30 * DAY)] == [[410], []]
    env.site.replies.clear()
    assert (await env.app.call("check_feed", ANN, webhook_id=feed_id))["problem"] is None
    assert await env.wait() == [304]


async def test_retry_after_holds_back_the_feed_and_its_host(env: FeedEnv) -> None:
    feed_id = await env.add()
    env.site.replies["/feed"] = 429, {"Retry-After": str(10 * HOUR)}
    assert await env.wait() == [429]
    env.site.pages["/other"] = rss()
    await env.add(url=env.site.url("/other"))
    assert env.site.log == []
    assert await env.wait(9 * HOUR) == []
    assert (await env.app.call("check_feed", ANN, webhook_id=feed_id))["problem"] == "busy"
    assert env.site.log == []
    env.site.replies.clear()
    assert sorted(await env.wait(HOUR + MINUTE) + await env.wait(5)) == [200, 304]


async def test_a_moved_feed_is_followed(env: FeedEnv) -> None:
    env.site.replies["/old"] = 301, {"Location": "/feed"}
    await env.add(url=env.site.url("/old"))
    assert await env.wait() == [301, 304]


@pytest.mark.low_thresholds
async def test_one_host_gets_few_requests_at_a_time(
    env: FeedEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.runtime.state.feeds.MAX_CONCURRENT_PER_GUILD", 100)
    for number in range(MAX_CONCURRENT_PER_HOST + 2):
        await env.add(url=env.site.url(f"/feed?n={number}"))
    release, requested = asyncio.Event(), asyncio.Event()

    async def parse_later(data: bytes, *args: str) -> FeedDocument:
        requested.set()
        await release.wait()
        return parse_feed(data, *args)

    monkeypatch.setattr(env.app.leader.images, "parse_feed", parse_later)
    env.publish("a")
    waiting = asyncio.create_task(env.wait())
    await requested.wait()
    await asyncio.sleep(0.05)
    requests = len(env.site.log)
    release.set()
    assert len(await waiting) == MAX_CONCURRENT_PER_HOST + 2
    assert requests <= MAX_CONCURRENT_PER_HOST


async def test_one_guild_cannot_take_all_checks(
    env: FeedEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    running, most = 0, 0

    async def respond_slowly(runtime: Runtime, feed: Feed) -> NoReturn:
        nonlocal running, most
        running += 1
        most = max(most, running)
        await asyncio.sleep(0.05)
        running -= 1
        raise FeedError("unreachable")

    monkeypatch.setattr(polling, "read_feed", respond_slowly)
    for number in range(MAX_CONCURRENT_PER_GUILD + 2):
        body = {"url": f"https://site{number}.invalid/feed"}
        await env.app.call("create_feed", ANN, body, channel_id=TEXT)
    await env.wait(0)
    assert 0 < most <= MAX_CONCURRENT_PER_GUILD


async def test_a_redirect_does_not_make_a_paid_feed_public(env: FeedEnv) -> None:
    env.site.replies["/paid"] = 302, {"Location": "/feed"}
    await env.add(url=env.site.url("/paid?auth=hunter2"))
    file = "<enclosure url='/a.mp3?auth=hunter2' type='audio/mpeg'/>"
    env.site.pages["/feed"] = rss(f"<item><title>a</title>{file}</item>")
    await env.wait()
    assert await env.titles() == ["a"]
    assert "hunter2" not in repr(await env.messages())


@pytest.mark.parametrize(
    ("pasted", "is_public"), [("/", True), ("/sunshine/", False), ("/sunshine/feed", False)]
)
async def test_a_found_feed_is_as_public_as_the_pasted_address(
    env: FeedEnv, pasted: str, is_public: bool
) -> None:
    site = env.site
    page = "<html><link rel=alternate type=application/rss+xml href=/sunshine/feed>"
    site.pages |= {"/": page, "/sunshine/": page, "/sunshine/feed": rss()}
    await env.add(url=site.url(pasted))
    site.pages["/sunshine/feed"] = rss("<item><title>a</title><link>first</link></item>")
    await env.wait()
    assert await env.titles() == ["a"]
    exported = await export_feeds(env.app.leader, await env.app.snapshot())
    for place in await env.messages(), await env.listed(), exported:
        assert ("sunshine" in repr(place)) == is_public


async def test_a_burst_is_finished_although_the_feed_stays_the_same(env: FeedEnv) -> None:
    env.publish("old")
    await env.add()
    for name in "abcdefg":
        env.publish(name)
    assert [await env.wait() for _ in range(3)] == [[200], [200], [304]]
    assert await env.titles() == list("abcdefg")


async def test_a_clock_that_was_ahead_delays_nothing(env: FeedEnv) -> None:
    env.app.clock.seconds += 400 * DAY
    await env.add()
    env.app.clock.seconds -= 400 * DAY
    env.publish("a")
    await env.wait(0)
    assert await env.titles() == ["a"]


@pytest.mark.parametrize("is_forum", [False, True], ids=["channel", "forum"])
async def test_a_crash_at_any_step_loses_no_entry_and_repeats_none(
    env: FeedEnv, monkeypatch: pytest.MonkeyPatch, is_forum: bool
) -> None:
    channel = int((await make_forum(env.app))["id"]) if is_forum else TEXT
    await env.add(channel=channel)
    switch = KillSwitch(monkeypatch)
    for step in count():
        env.publish(str(step))
        switch.left = step
        with suppress(StorageError):
            await env.wait()
        was_killed, switch.left = switch.left < 0, inf
        await restart(env.app)
        await env.wait()
        if not was_killed:
            break
    places = [int(post["id"]) for post in await env.posts(channel)] if is_forum else [TEXT]
    titles = [title for place in sorted(places) for title in await env.titles(place)]
    assert titles == [str(number) for number in range(step + 1)]
    assert len(places) in (1, len(titles))


async def test_older_state_and_another_leader_repeat_no_entry(env: FeedEnv) -> None:
    app = env.app
    feed_id = await env.add()
    older = await app.leader.metadata.get_feed(feed_id)
    env.publish("a")
    await env.wait()
    (message,) = await env.messages()
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=int(message["id"]))
    await app.leader.write([older])
    if app.cluster:
        await app.move(GUILD, app.coordinator)
    env.publish("b")
    assert await env.wait() == [200]
    assert await env.titles() == ["b"]


async def test_forum_posts_get_the_tag_and_a_missing_one_is_reported(env: FeedEnv) -> None:
    app = env.app
    forum = await make_forum(app, flags=int(ChannelFlag.REQUIRE_TAG))
    forum_id, (bug, idea, done) = int(forum["id"]), forum["available_tags"]
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS)
    app.take_events()
    body = {"url": env.site.url()}
    await app.expect_error(errors.TAG_REQUIRED, "create_feed", ANN, body, channel_id=forum_id)
    body["tag_id"] = done["id"]
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "create_feed", CAT, body, channel_id=forum_id
    )
    feed_id = await env.add(channel=forum_id, tag_id=bug["id"])
    await patch(app, forum, available_tags=[idea, done])
    env.publish("a", title="x" * 150)
    await env.wait()
    assert (await env.listed())["problem"] == "tag_required"
    await app.call("update_feed", ANN, {"tag_id": done["id"]}, webhook_id=feed_id)
    await env.wait()
    (post,) = await env.posts(forum_id)
    assert (post["name"], post["applied_tags"]) == ("x" * 99 + "…", [done["id"]])


async def test_the_role_is_mentioned_only_while_the_creator_may(env: FeedEnv) -> None:
    async def mentions(name: str) -> list[str]:
        env.publish(name)
        await env.wait()
        assert (await env.titles())[-1] == name
        return (await env.messages())[-1]["mention_roles"]

    app, body = env.app, {"url": env.site.url(), "role_id": MODS}
    await app.call("update_guild_role", ANN, {"permissions": "3072"}, guild_id=GUILD, role_id=GUILD)
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS)
    app.take_events()
    await app.expect_error(errors.MISSING_PERMISSIONS, "create_feed", CAT, body, channel_id=TEXT)
    everyone = body | {"role_id": GUILD}
    await app.expect_error(errors.UNKNOWN_ROLE, "create_feed", ANN, everyone, channel_id=TEXT)
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS | P.MENTION_EVERYONE)
    feed_id = await env.add(CAT, role_id=MODS)
    assert await mentions("a") == [str(MODS)]
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS)
    assert await mentions("b") == []
    assert (await env.listed())["mention_denied"]
    await app.call("leave_guild", CAT, guild_id=GUILD)
    assert (await env.listed())["paused"]
    await app.call("update_feed", ANN, {"role_id": MODS}, webhook_id=feed_id)
    assert await mentions("d") == [str(MODS)]
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=MODS)
    assert await mentions("e") == []
    assert (await env.listed())["role_id"] is None


async def test_a_ban_pauses_a_feed_until_it_is_taken_over(env: FeedEnv) -> None:
    app = env.app
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS)
    feed_id = await env.add(CAT)
    await app.call("ban_user_from_guild", ANN, {}, guild_id=GUILD, user_id=CAT)
    env.publish("a")
    await env.wait()
    assert (await env.titles(), (await env.listed())["paused"]) == ([], True)
    assert not (await app.call("update_feed", ANN, {}, webhook_id=feed_id))["paused"]
    await app.call("check_feed", ANN, webhook_id=feed_id)
    assert await env.titles() == ["a"]


async def test_a_feed_resumes_when_its_creators_timeout_ends(env: FeedEnv) -> None:
    app = env.app
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS)
    await env.add(CAT)
    await set_member(app, CAT, communication_disabled_until_ms=app.leader.wall_ms() + 1000 * DAY)
    env.publish("a")
    for _ in range(6):
        await env.wait(4 * HOUR - MINUTE)
    assert (await env.titles(), (await env.listed())["paused"]) == ([], True)
    app.clock.seconds += 10 * MINUTE
    feed = await env.listed()
    assert (feed["paused"], feed["problem"]) == (False, None)
    await env.wait(10 * MINUTE)
    assert await env.titles() == ["a"]


async def test_a_feed_follows_its_channel_and_its_webhook(env: FeedEnv) -> None:
    app = env.app
    feed_id = await env.add()
    await app.call("update_feed", ANN, {"channel_id": HIDDEN}, webhook_id=feed_id)
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    env.publish("a")
    assert await env.wait() == []
    (deletion, *_) = (await app.call("list_moderator_actions", ANN, guild_id=GUILD))["actions"]
    await app.call("undo_moderator_actions", ANN, {"action_ids": [deletion["id"]]}, guild_id=GUILD)
    await env.wait(0)
    assert await env.titles(HIDDEN) == ["a"]
    at = {"webhook_id": feed_id}
    await app.expect_error(errors.WEBHOOK_WITHOUT_TOKEN, "replace_webhook_token", ANN, **at)
    await app.call("delete_webhook", ANN, **at)
    assert await app.leader.metadata.get_feed(feed_id) is None


async def test_a_secret_url_leaks_nowhere(env: FeedEnv, caplog: pytest.LogCaptureFixture) -> None:
    app = env.app
    caplog.set_level(logging.DEBUG)
    feed_id = await env.add(url=env.site.url("/feed?auth=hunter2"))
    env.publish("a")
    await env.wait()
    env.site.replies["/feed"] = 500, {}
    await env.wait()
    audit = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (entry,) = audit["audit_log_entries"]
    assert {"key": "feed", "new_value": True} in entry["changes"]
    row = await app.leader.metadata.get_feed(feed_id)
    (webhook,) = await app.call("get_guild_webhooks", ANN, guild_id=GUILD)
    assert (webhook["feed"], "token" in webhook) == (True, False)
    places = [audit, row, webhook, await env.listed(), await env.messages(), caplog.text]
    assert "hunter2" not in repr(places)
    await app.leader.write([replace(row, sealed_url=b"sealed with another key")])
    assert (await env.wait(DAY), (await env.listed())["problem"]) == ([], "url_lost")


async def test_a_channel_has_each_feed_once(env: FeedEnv) -> None:
    app, site = env.app, env.site
    await env.add()
    again = {"url": f"{site.url()}/"}
    error = await app.expect_error(errors.INVALID_FORM, "create_feed", ANN, again, channel_id=TEXT)
    assert "FEED_DUPLICATE" in str(error.body)
    other_id = await env.add(channel=HIDDEN)
    move = {"channel_id": TEXT}
    await app.expect_error(errors.INVALID_FORM, "update_feed", ANN, move, webhook_id=other_id)

    # A web page's feed is known only after a request.
    site.pages["/blog"] = "<html><link rel=alternate type=application/rss+xml href=feed>"
    blog = {"url": site.url("/blog")}
    await create_role(app, "editor", BOB, permissions=P.MANAGE_WEBHOOKS)
    for who, channel_ids in (ANN, {TEXT, HIDDEN}), (BOB, {TEXT}):
        preview = await app.call("preview_feed", who, blog, channel_id=TEXT)
        assert {*map(int, preview["channel_ids"])} == channel_ids
    await env.add(**blog)
    env.publish("a")
    await env.wait()
    assert await env.titles() == ["a"]
    feeds = await app.call("list_guild_feeds", BOB, guild_id=GUILD)
    assert [feed["problem"] for feed in feeds] == [None, "duplicate"]
