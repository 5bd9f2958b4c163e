"""Which feed an address leads to, and when a host may get its next request."""

from collections import Counter
from itertools import pairwise

import pytest

from hearth.core.webhooks.feeds.candidates import is_wider_than_page, list_candidates
from hearth.core.webhooks.feeds.pace import GRACE_S, HostQueue, parse_rate_limit
from hearth.core.webhooks.feeds.privacy import is_public_url
from hearth.core.webhooks.feeds.sites import explain_missing_feed, is_stuck_playlist
from hearth.core.webhooks.feeds.urls import normalize_url
from hearth.store.feed_discovery import find_feeds

CHANNEL, VIDEO = "UC" + "a" * 22, "aB3-x_9aB3x"
VIDEOS = "www.youtube.com/feeds/videos.xml"
SITE = "https://a.example"

# Each URL, and the addresses that lead to it.
ADDRESSES = {
    f"{VIDEOS}?playlist_id=PL1": f"""
        youtu.be/{VIDEO}?list=PL1 music.youtube.com/playlist?list=PL1
        youtube.com/watch?v={VIDEO}&list=PL1&index=2""",
    f"www.youtube.com/watch?v={VIDEO}": f"""
        youtu.be/{VIDEO}?si=x youtube.com/shorts/{VIDEO} m.youtube.com/live/{VIDEO}
        youtube.com/watch?v={VIDEO}&list=RD{VIDEO}""",
    "www.reddit.com/r/pottery/.rss": """
        r/pottery /r/pottery/ old.reddit.com/r/pottery reddit.com/r/pottery/s/AbC
        www.reddit.com/r/pottery/comments/1a/my_bowl/?utm_source=share""",
    "www.reddit.com/r/a+b/top/.rss?t=week": "reddit.com/r/a+b/top/?t=week&rdt=1",
    "www.reddit.com/r/a/search/.rss?q=kiln&restrict_sr=1": "reddit.com/r/a/search/?q=kiln&cId=1",
    "www.reddit.com/user/ann/.rss": "u/ann reddit.com/u/ann/ www.reddit.com/user/ann",
    "www.reddit.com/user/ann/submitted/.rss": "reddit.com/user/ann/submitted/",
    "github.com/ann/kiln.js/releases.atom": """
        github.com/ann/kiln.js www.github.com/ann/kiln.js.git git@github.com:ann/kiln.js.git
        github.com/ann/kiln.js/releases/tag/v1 github.com/ann/kiln.js?tab=readme-ov-file#readme
        github.com/ann/kiln.js/tree/main/docs""",
    "github.com/ann/kiln/tags.atom": "github.com/ann/kiln/tags",
    "github.com/ann/kiln/commits/fix/a.atom": "github.com/ann/kiln/commits/fix/a/",
    "github.com/ann/kiln/raw/main/feed.xml": "",
    "github.com/ann/kiln/releases/latest/download/appcast.xml": "",
    "github.com/ann.atom": "github.com/ann?tab=repositories github.com/orgs/ann",
    "store.steampowered.com/feeds/news/app/44/": """
        store.steampowered.com/app/44/Kiln/?snr=1 store.steampowered.com/agecheck/app/44/
        store.steampowered.com/news/app/44/view/1 steamcommunity.com/app/44/discussions/
        s.team/a/44""",
    "steamcommunity.com/groups/kiln/rss/": "steamcommunity.com/groups/kiln/announcements",
    "a.example/@ann": """
        @ann@a.example ann@a.example b.example/@ann@a.example b.example/deck/@ann@a.example/12""",
}


@pytest.mark.parametrize("url", ADDRESSES)
def test_a_sites_addresses_lead_to_its_feed_without_a_question(url: str) -> None:
    pasted = [*ADDRESSES[url].split(), url]
    assert {normalize_url(address) for address in pasted} == {f"https://{url}"}
    assert is_public_url(f"https://{url}")


def test_a_login_in_a_reddit_address_is_kept_and_secret() -> None:
    url = normalize_url("reddit.com/r/a?feed=7f3a&user=ann")
    assert url == "https://www.reddit.com/r/a/.rss?feed=7f3a&user=ann"
    assert not is_public_url(url)


def test_pages_that_are_known_to_have_no_feed_say_why() -> None:
    pasted = "github.com/ann/kiln/issues", "youtube.com/playlist?list=WL"
    problems = [explain_missing_feed(normalize_url(address) or "") for address in pasted]
    assert problems == ["github_webhook", "playlist_personal"]
    assert normalize_url("@ann") is None


def link(href: str, kind: str = "rss+xml", rel: str = "alternate") -> str:
    return f"<link rel='{rel}' type='application/{kind}' href='{href}'>"


BLOG = link("/comments/feed/") + link("/feed/") + link("/wp-json/wp/v2/posts/1", "json")
POST = "<link rel=shortlink href='/?p=1'>"


@pytest.mark.parametrize(
    ("path", "html", "first"),
    [
        ("/", BLOG, "/feed/"),
        ("/games/", BLOG + link("/games/feed/"), "/games/feed/"),
        ("/games/page/2/", BLOG + link("/games/feed/"), "/games/feed/"),
        ("/?cat=3", BLOG + link("/?feed=rss2&cat=3"), "/?feed=rss2&cat=3"),
        ("/category/games/", BLOG, "/category/games/feed/"),
        ("/2027/new-map/", BLOG + POST + link("/2027/new-map/feed/"), "/feed/"),
        ("/search/label/games", BLOG, "/feeds/posts/default/-/games"),
        ("/", link("/index.json", "json") + link("/index.xml"), "/index.xml"),
        ("/", link("feed.json", "json"), "/feed.json"),
        ("/", link("/me.rdf", "rdf+xml", "meta") + link("/index.rdf", "rdf+xml"), "/index.rdf"),
        ("/", link("/feeds/1/comments/default") + link("/feeds/posts/a"), "/feeds/posts/a"),
        ("/articles", BLOG + link("/articles?format=rss"), "/articles?format=rss"),
        ("/@ann/1123", "", "/@ann.rss"),
        ("/users/ann", "", "/@ann.rss"),
    ],
)
def test_the_feed_that_is_tried_first_for_a_page(path: str, html: str, first: str) -> None:
    linked = find_feeds(html, SITE + path).feed_urls
    assert list_candidates(SITE + path, linked)[0] == SITE + first
    assert is_wider_than_page(SITE + path, SITE + first) == (POST in html)


def test_a_videos_page_leads_to_its_own_channel() -> None:
    html = f'''<script>{{"channelId":"UC{"b" * 22}","externalChannelId":"{CHANNEL}"}}</script>'''
    page = find_feeds(html, f"https://www.youtube.com/watch?v={VIDEO}")
    assert page.feed_urls == [f"https://{VIDEOS}?channel_id={CHANNEL}"]


@pytest.mark.parametrize(
    ("query", "dates", "is_stuck"),
    [
        ("playlist_id=PL1", [*range(15)], True),
        ("playlist_id=PL1", [7 * number % 15 for number in range(15)], True),
        ("playlist_id=PL1", [*range(14)], False),
        ("playlist_id=PL1", [14, 15, *range(13, 0, -1)], False),
        ("playlist_id=UULF1", [*range(15)], False),
        (f"channel_id={CHANNEL}", [*range(15)], False),
    ],
)
def test_a_full_playlist_is_stuck_unless_it_grows_at_its_top(
    query: str, dates: list[int], is_stuck: bool
) -> None:
    assert is_stuck_playlist(f"https://{VIDEOS}?{query}", dates) == is_stuck


@pytest.mark.parametrize(
    ("headers", "seconds"),
    [
        ({"x-ratelimit-remaining": "0.0", "x-ratelimit-reset": "42"}, 42),
        ({"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "1800000042"}, 42),
        ({"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "2027-01-15T08:00:42.000Z"}, 42),
        ({"RateLimit-Remaining": "0", "RateLimit-Reset": "1800000042000"}, 42),
        ({"RateLimit": '"day";r=9;t=900, "minute";r=0;t=42'}, 42),
        ({"RateLimit": "limit=10, remaining=0, reset=42"}, 42),
        ({"X-RateLimit-Remaining": "10", "X-RateLimit-Reset": "42"}, 0),
        ({"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "soon"}, 0),
        ({"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "9" * 400}, 86_400),
    ],
)
def test_rate_limit_headers(headers: dict[str, str], seconds: int) -> None:
    assert parse_rate_limit(headers, 1_800_000_000) == seconds


def test_guilds_share_a_hosts_turns_and_no_feed_starves() -> None:
    queue, served = HostQueue(60), list[tuple[float, tuple[str, int]]]()
    due = {("large", number): 0.0 for number in range(30)} | {("small", 0): 1.0, ("small", 1): 2.0}
    while len(served) < 70:
        feed = min(due, key=due.__getitem__)
        now = due[feed]
        wait_s = queue.take_turn(*feed, now)
        due[feed] = now + (wait_s or 900) + 0.5
        if not wait_s:
            served.append((now, feed))
    times = [now for now, _ in served]
    assert all(60 <= later - now < 125 for now, later in pairwise(times))
    assert times[-1] < 70 * 70
    assert [guild for _, (guild, _) in served[:4]] == ["large", "small", "large", "small"]
    turns = Counter(feed for _, feed in served)
    assert turns.keys() == due.keys()
    assert turns["small", 0] >= 4


def test_an_abandoned_turn_goes_to_the_next_request() -> None:
    queue = HostQueue(60)
    assert [queue.take_turn(guild, 0, 0) for guild in "abc"] == [0, 60, 120]
    assert queue.take_turn("c", 0, 61) > 0
    assert queue.take_turn("c", 0, 61 + GRACE_S) == 0
