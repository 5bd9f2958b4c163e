"""Where a feed comes from: its address and that address's privacy, its host's pace, its health."""

from collections.abc import AsyncIterator, Mapping
from contextlib import AbstractAsyncContextManager
from typing import Any, NoReturn

import pytest

from hearth.actions.imports.feeds import export_feeds
from hearth.actions.webhooks.feeds.manage import FETCH_RATE
from hearth.core import errors
from hearth.core.messages.previews.ports import WebResponse
from hearth.core.permissions import P
from hearth.core.threads.forums import ChannelFlag
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.store.feeds import parse_feed
from tests.support.actions.app import ANN, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.feeds import DAY, HOUR, MINUTE, FeedEnv, parse_here
from tests.support.actions.forums import make_forum, patch
from tests.support.actions.previews import look_up
from tests.support.actions.undo import set_mod_permissions
from tests.support.feed_site import FeedSite, item, rss, serve_feeds

REDDIT, VIDEOS = "/www.reddit.com/r", "/www.youtube.com/feeds/videos.xml"


class LocalWeb(HttpWebClient):
    """Serves `https://HOST/PATH` from the site's `/HOST/PATH`."""

    def __init__(self, site: FeedSite) -> None:
        super().__init__(OutboundPolicy([site.host], look_up))
        self._site = site

    def get(
        self, url: str, timeout_s: float | None = None, headers: Mapping[str, str] | None = None
    ) -> AbstractAsyncContextManager[WebResponse]:
        return super().get(url.replace("https://", self._site.url("/")), timeout_s, headers)


@pytest.fixture
async def env(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FeedEnv]:
    async with serve_feeds() as site:
        for leader in app.leaders:
            monkeypatch.setattr(leader.images, "parse_feed", parse_here)
            leader.feeds.web = LocalWeb(site)
        yield FeedEnv(app, site)


async def preview(env: FeedEnv, url: str, **body: Any) -> Any:
    return await env.app.call("preview_feed", ANN, {"url": url, **body}, channel_id=TEXT)


async def update(env: FeedEnv, feed_id: int, who: int = ANN, **body: Any) -> Any:
    feed = await env.app.call("update_feed", who, body, webhook_id=feed_id)
    env.app.take_events()
    return feed


async def test_the_preview_shows_the_link_that_each_answer_gives(env: FeedEnv) -> None:
    site = env.site
    site.pages["/games/feed"] = rss("<item><title>a</title><link>/games/a</link></item>")
    site.pages["/"] = "<html>"
    answers = None, True, False
    found = [await preview(env, site.url("/games/feed"), is_public=each) for each in answers]
    assert [each["entry"]["url"] for each in found] == [None, site.url("/games/a"), None]
    assert found[0]["may_be_secret"]
    assert site.log == [("/games/feed", 200), ("/", 200)]
    site.pages["/"] = rss()
    assert not (await preview(env, site.url("/")))["may_be_secret"]


async def test_a_private_feed_links_to_a_section_that_its_home_page_shows(env: FeedEnv) -> None:
    async def publish(*links: str) -> list[tuple[str, int]]:
        items = (f"<item><title>{link}</title><link>{link}</link></item>" for link in links)
        site.pages["/sport/sunshine/feed"] = rss(*items, item("old"))
        await env.wait()
        return site.log[1:]

    site = env.site
    await publish()
    await env.add(url=site.url("/sport/sunshine/feed"))
    assert await publish("/sport/1") == [("/", 404)]
    site.pages["/"] = "<a href='/sport/'>Sport</a>"
    assert await publish("/sport/2") == [("/", 200)]
    assert await publish("/sport/3") == []
    await publish("/sport/sunshine/4")
    links = [message["embeds"][0].get("url") for message in await env.messages()]
    assert links == [None, site.url("/sport/2"), site.url("/sport/3"), None]


async def test_the_rate_limit_does_not_confirm_a_guessed_url(env: FeedEnv) -> None:
    feed_id, body = await env.add(), {"url": env.site.url()}
    for _ in range(FETCH_RATE.limit - 1):
        await update(env, feed_id, **body)
    with pytest.raises(errors.ApiError) as raised:
        await update(env, feed_id, **body)
    assert raised.value.error.status == 429


async def test_only_somebody_who_knows_a_secret_url_can_make_it_public(env: FeedEnv) -> None:
    async def shown() -> set[str | None]:
        (exported,) = await export_feeds(app.leader, await app.snapshot())
        return {exported.url, (await env.listed())["url"]}

    app, url = env.app, env.site.url()
    feed_id = await env.add()
    assert await shown() == {None}
    body = {"is_public": True}
    await app.expect_error(errors.INVALID_FORM, "update_feed", ANN, body, webhook_id=feed_id)
    await update(env, feed_id, url=url)
    assert await shown() == {None}
    env.publish("a")
    await update(env, feed_id, url=url, is_public=True)
    assert await shown() == {url}
    await env.wait()
    assert await env.titles() == ["a"]
    await update(env, feed_id, is_public=False)
    assert await shown() == {None}
    audit = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    change = {"key": "feed_is_public", "old_value": True, "new_value": False}
    assert audit["audit_log_entries"][0]["changes"] == [change]


async def test_a_running_check_does_not_undo_a_change_of_privacy(
    env: FeedEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    feed_id = await env.add(is_public=True)

    async def change_and_parse(data: bytes, *args: str) -> FeedDocument:
        await update(env, feed_id, is_public=False)
        return parse_feed(data, *args)

    monkeypatch.setattr(env.app.leader.images, "parse_feed", change_and_parse)
    env.publish("a")
    await env.wait()
    assert (await env.listed())["url"] is None


async def test_a_new_url_starts_afresh_and_its_chooser_answers_for_it(env: FeedEnv) -> None:
    app, site = env.app, env.site
    feed_id = await env.add(is_public=True)
    site.pages["/sunshine"] = rss(item("old", app.clock.wall()))
    await set_mod_permissions(app, P.MANAGE_WEBHOOKS)
    assert (await update(env, feed_id, CAT, url=site.url("/sunshine")))["url"] is None
    assert (await env.wait(0), await env.titles()) == ([200], [])
    assert (await app.snapshot()).webhooks[feed_id].user_id == CAT
    other_id = await env.add()
    body = {"url": site.url("/sunshine")}
    await app.expect_error(errors.INVALID_FORM, "update_feed", ANN, body, webhook_id=other_id)


async def test_a_new_feed_starts_from_its_preview(env: FeedEnv) -> None:
    path = f"{REDDIT}/pottery/.rss"
    old = item("old", env.app.clock.wall())
    env.site.pages[path] = rss(old)
    await preview(env, "r/pottery")
    env.site.pages[path] = rss(item("new", env.app.clock.wall() + 1), old)
    await env.add(url="r/pottery")
    feed = await env.listed()
    assert (env.site.log, feed["problem"], feed["waiting_until"]) == ([], None, None)
    await env.wait()
    assert await env.titles() == ["new"]


async def test_reddit_gets_one_request_a_minute_and_a_preview_goes_first(env: FeedEnv) -> None:
    app = env.app
    for name in "abcd":
        env.site.pages[f"{REDDIT}/{name}/.rss"] = rss()
    await env.add(url="r/a")
    await env.add(url="r/b")
    await env.add(url="old.reddit.com/r/c")
    feeds = await app.call("list_guild_feeds", ANN, guild_id=GUILD)
    assert [feed["problem"] for feed in feeds] == [None] * 3
    assert [bool(feed["waiting_until"]) for feed in feeds] == [False, True, True]
    waiting = await preview(env, "r/d")
    assert (waiting["problem"], round(waiting["retry_after"])) == ("busy", 62)
    assert await env.wait(63) == []
    assert (await preview(env, "r/d"))["problem"] is None
    assert [await env.wait(63) for _ in range(3)] == [[200], [200], []]


async def test_a_used_up_quota_holds_back_the_host_and_a_long_wait_shows(env: FeedEnv) -> None:
    await env.add()
    quota = {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": str(2 * HOUR)}
    env.site.replies["/feed"] = 304, quota
    assert [await env.wait(), await env.wait()] == [[304], []]
    assert (await env.listed())["problem"] == "busy"
    env.site.replies.clear()
    assert (await env.wait(2 * HOUR), (await env.listed())["problem"]) == ([304], None)


async def test_a_playlist_that_fills_up_says_so(env: FeedEnv) -> None:
    def fill(count: int) -> None:
        entries = "".join(
            f"<entry><id>{day}</id><title>{day}</title>"
            f"<published>2026-01-{day:02}T00:00:00Z</published></entry>"
            for day in range(1, count + 1)
        )
        author = f"<author><name>Kiln</name><uri>{channel}</uri></author>"
        feed = f"<feed xmlns='http://www.w3.org/2005/Atom'>{author}{entries}</feed>"
        env.site.pages[VIDEOS] = feed

    url, channel = "youtube.com/playlist?list=PL1", "https://www.youtube.com/channel/UC1"
    fill(14)
    await env.add(url=url)
    assert (await env.listed())["problem"] is None
    fill(15)
    for _ in range(2):
        await env.wait()
        assert (await env.listed())["problem"] == "playlist_full"
    found = await preview(env, url)
    assert (found["problem"], found["suggested_url"]) == ("playlist_full", channel)


async def test_youtube_is_tried_hourly_during_an_outage(env: FeedEnv) -> None:
    await env.add(url="youtube.com/user/kiln")
    assert [await env.wait(55 * MINUTE) for _ in range(5)] == [[404]] * 5
    assert (await env.listed())["problem"] == "youtube_unavailable"


async def test_discovery_skips_what_is_no_feed_but_not_a_feed_that_fails(env: FeedEnv) -> None:
    site = env.site
    links = ("json", "/games/index.json"), ("rss+xml", "/feed")
    html = "".join(f"<link rel=alternate type=application/{k} href={url}>" for k, url in links)
    site.pages |= {"/games/": html, "/games/index.json": "{}"}
    assert (await preview(env, site.url("/games/")))["is_site_feed"]
    site.replies["/games/index.json"] = 500, {}
    assert (await preview(env, site.url("/games/")))["problem"] == "server_error"


async def test_a_handle_leads_to_an_account_on_another_domain(env: FeedEnv) -> None:
    profile = '{"rel": "http://webfinger.net/rel/profile-page", "href": "https://b.example/@ann"}'
    env.site.pages["/a.example/.well-known/webfinger"] = f'{{"links": [{profile}]}}'
    env.site.pages["/b.example/@ann.rss"] = rss()
    assert (await preview(env, "@ann@a.example"))["name"] == "Kiln news"
    assert (await preview(env, "@ann@c.example"))["problem"] == "not_found"


async def test_an_unknown_subreddit_is_not_followed_as_a_search(env: FeedEnv) -> None:
    env.site.replies[f"{REDDIT}/potery/.rss"] = 302, {"Location": "/subreddits/search.rss"}
    env.site.pages["/subreddits/search.rss"] = rss(item("pottery"))
    assert (await preview(env, "r/potery"))["problem"] == "not_found"


async def test_a_slow_parse_is_not_blamed_on_the_site(
    env: FeedEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def time_out(*args: object) -> NoReturn:
        raise TimeoutError

    monkeypatch.setattr(env.app.leader.images, "parse_feed", time_out)
    assert (await preview(env, env.site.url()))["problem"] == "too_slow"


async def test_problems_show_before_any_entry_is_lost(env: FeedEnv) -> None:
    forum = await make_forum(env.app)
    await env.add(channel=int(forum["id"]))
    env.app.clock.seconds += DAY
    assert (await env.listed())["problem"] == "delayed"
    env.site.pages["/feed"] = rss("<item><guid isPermaLink='false'>a</guid></item>")
    await env.wait()
    assert (await env.listed())["problem"] == "no_entries"
    await patch(env.app, forum, flags=int(ChannelFlag.REQUIRE_TAG))
    assert (await env.listed())["problem"] == "tag_required"
