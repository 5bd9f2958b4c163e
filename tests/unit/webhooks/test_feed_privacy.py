"""Which URLs of feeds are public, and what a private feed may post."""

import sqlite3
from contextlib import closing
from html import escape
from importlib.resources import files

import pytest

from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.core.webhooks.feeds.privacy import (
    decide_is_public,
    find_home_page,
    find_shown_parts,
    is_public_url,
)
from hearth.store import migrations
from hearth.store.feeds import parse_feed
from tests.support.feed_site import rss

UUID = "0b9c1a52-7d3e-4f60-8a11-5c2e9d7f4b36"
CHANNEL = "UC" + "a1" * 11

# Each case is a feed's URL, the link to its website, and the link of an entry.
PUBLIC = [
    "a.example/@ann.rss a.example/@ann a.example/@ann/1",
    "github.com/ann/kiln2/releases.atom github.com github.com/ann/kiln2/releases/tag/v1",
    "www.reddit.com/r/Pottery/.rss www.reddit.com www.reddit.com/r/Pottery/comments/1/a/",
    "www.reddit.com/r/Pottery/top/.rss?t=week a.example www.reddit.com/r/Pottery/comments/1/a_week",
    "store.steampowered.com/feeds/news/app/4400/ a.example store.steampowered.com/news/app/4400/1",
    f"www.youtube.com/feeds/videos.xml?channel_id={CHANNEL} a.example www.youtube.com/watch?v=a",
]
# These could have a secret, but their links don't repeat it.
UNKNOWN = [
    "a.example/feed/ a.example a.example/2027/01/feed-the-kiln/",
    "a.example/?feed=rss2 a.example a.example/?p=12",
    "a.example/blog/index.xml a.example/blog/ a.example/blog/glaze",
    "a.example/news.html?rss a.example a.example/2027/glaze.html",
    "a.example/projects/kiln/issues.atom?key=7f3a9c2e a.example a.example/issues/1",
    "a.example/podcast/7f3a9c2e/feed a.example www.a.example/podcast/1",
    "a.example/writing/rss.xml a.example/writing a.example/writing/glaze",
    "a.example/my-game-2/all.rss a.example/my-game-2 a.example/my-game-2/devlog/1",
    "a.example/category/glaze/feed/ a.example a.example/a-blue-glaze/",
    "a.example/feed.php?f=5 a.example a.example/viewtopic.php?f=5&t=1",
    "a.example/rss/kiln kiln.example kiln.example/1",
]
# SECRET stands for each kind of token. Their links work, unless they repeat it.
PRIVATE = {
    "patreon": "www.patreon.com/rss/kiln?auth=SECRET www.patreon.com/kiln www.patreon.com/posts/1",
    "substack": "api.substack.com/feed/podcast/123/private/SECRET.rss a.example a.example/p/glaze",
    "supercast": "kiln.supercast.com/feeds/SECRET kiln.supercast.com kiln.supercast.com/episodes/1",
    "github": "github.com/ann.private.atom?token=SECRET github.com/ann github.com/ann/kiln/pull/1",
    "gitlab": "a.example/kiln/-/issues.atom?feed_token=SECRET a.example/kiln a.example/kiln/-/1",
    "reddit": "www.reddit.com/.rss?feed=SECRET&user=potter www.reddit.com www.reddit.com/r/a/1",
    "discourse": "a.example/c/staff/3.rss?api_key=SECRET&api_username=bot a.example a.example/t/1",
    "jellyfin": "a.example/Items/Latest?api_key=SECRET a.example a.example/web/#/details?id=1",
    "redmine": "a.example/projects/kiln/issues.atom?key=SECRET a.example a.example/news/1",
    "directory": "a.example/SECRET/feed a.example a.example/posts/1",
    "bare query": "a.example/feed?SECRET a.example a.example/posts/1",
    "password": "ann:SECRET@a.example/feed a.example a.example/posts/1",
    "link to itself": "a.example/SECRET/feed a.example/SECRET/feed a.example/posts/1",
}
SECRETS = ["k3x9", "sunshine", "blue-clay-pot", "48151623", "xKqPzRtW", UUID, "aB3%2Bx_9%3D"]


def split(case: str) -> list[str]:
    return [f"https://{address}" for address in case.split()]


def read(url: str, site: str, *fields: str, redirect: str = "") -> FeedDocument:
    items = (f"<item><guid>{index}</guid>{each}</item>" for index, each in enumerate(fields))
    text = rss(*items, more=f"<link>{escape(site)}</link><title>For {escape(url)}</title>")
    return parse_feed(text.encode(), "text/xml", redirect or url, "" if is_public_url(url) else url)


def link_to(url: str) -> str:
    return f"<title>a</title><link>{escape(url)}</link>"


@pytest.mark.parametrize("case", PUBLIC + UNKNOWN)
def test_a_public_feed_keeps_its_links(case: str) -> None:
    url, site, link = split(case)
    assert is_public_url(url) == (case in PUBLIC)
    assert read(url, site, link_to(link)).entries[0].url == link


@pytest.mark.parametrize("case", PRIVATE.values(), ids=PRIVATE)
def test_a_private_feed_keeps_its_links_but_never_repeats_its_secret(case: str) -> None:
    for secret in SECRETS:
        url, site, link = split(case.replace("SECRET", secret))
        repeats = [
            *map(link_to, [url, "#top", f"/{secret}/1", f"/a?t={secret}", f"/e/{secret}.html"]),
            link_to(f"https://ann:{secret}@b.example/"),
            link_to(f"https://b.example/?next=%2Fa%3Fkey%3D{secret}"),
            f"<title>{escape(url)}</title>",
            f"<description>{'x' * 270} {escape(url)}</description>",
            f"<title>a</title><enclosure url='/a.png?key={secret}' type='image/png'/>",
        ]
        document = read(url, site, link_to(link), *repeats)
        assert not is_public_url(url)
        assert document.entries[0].url == link
        assert len(document.entries) == 1 + len(repeats)
        texts = [(each.title, each.summary, each.url, each.image_url) for each in document.entries]
        assert secret[:4] not in repr([document.title, texts])


@pytest.mark.parametrize("secret", ["k3x9", UUID, "qwzrtplkjhgfdsamnb"])
def test_a_token_is_hidden_anywhere_even_if_the_websites_link_has_it(secret: str) -> None:
    url, site = split(f"a.example/{secret}/feed a.example/{secret}/")
    links = f"{site}1", f"/a_{secret}-1", f"https://{secret}.b.example/"
    document = read(url, site, *map(link_to, links), f"<title>Key: {secret}.</title>")
    assert secret not in repr(document)


@pytest.mark.parametrize("secret", ["kqzvbwxrtplm", "482913", "correct-horse-battery"])
@pytest.mark.parametrize("address", ["a.example/feed/{}.xml", "a.example/rss?key={}"])
def test_a_long_word_or_number_is_hidden_anywhere(address: str, secret: str) -> None:
    url, site = split(f"{address.format(secret)} a.example/")
    document = read(url, site, link_to(f"/e/{secret}-2"), f"<title>Your key: {secret}.</title>")
    assert secret not in repr(document)


def test_a_withheld_link_leads_to_the_website() -> None:
    url, site, moved = split("a.example/feed?key=sunshine a.example/ b.example/moonlight/feed")
    file = "<title>a</title><enclosure url='https://b.example/other-token.mp3' type='audio/mpeg'/>"
    fields = (
        link_to("https://c.example/?key=sunshine"),
        link_to("next"),
        file,
        "<title>Sunshine</title>",
    )
    entries = read(url, site, *fields, redirect=moved).entries
    assert [entry.url for entry in entries] == [site, site, site, ""]
    assert entries[-1].title == "Sunshine"


@pytest.mark.parametrize(
    ("case", "posted"),
    [
        ("a.example/feed?key=7f3a9c2e a.example/1?p=2&key=7f3a9c2e", "https://a.example/1?p=2"),
        ("a.example/feed?sunshine a.example/1?sunshine", "https://a.example/1"),
        ("a.example/feed?key=7f3a9c2e b.example/1?key=7f3a9c2e", ""),
        ("a.example/feed?key=7f3a9c2e ann:other@a.example/1", ""),
        ("a.example/sunshine/feed?format=rss2 a.example/sunshine/1", ""),
        ("a.example/sunshine/podcast-mp3.xml a.example/sunshine/1", ""),
        (
            "a.example/subscriptions/7f3a9c2e a.example/subscriptions/1",
            "https://a.example/subscriptions/1",
        ),
        ("a.example/xKqPzRtW/feed?v=20270101a a.example/xKqPzRtW/1", ""),
        ("a.example/sunshine/feed?key=7f3a9c2e b.example/sunshine/1", ""),
    ],
)
def test_only_a_link_to_the_feeds_own_site_is_kept_without_its_secret(
    case: str, posted: str
) -> None:
    url, link = split(case)
    assert read(url, "", link_to(link)).entries[0].url == posted


@pytest.mark.parametrize(
    ("case", "is_kept"),
    [
        ("a.example/blog/category/glaze/feed a.example/blog/1", True),
        ("a.example/podcast/feed?key=7f3a9c2e b.example/podcast/1", True),
        ("a.example/feed?type=news&key=sunshine a.example/1?section=news", True),
        ("gitlab.com/ann/kiln2x/-/issues.atom?feed_token=7f3a9c2e gitlab.com/ann/kiln2x/1", True),
        ("gitlab.com/ann/kiln.atom?feed_token=7f3a9c2e gitlab.com/7f3a9c2e", False),
        ("a.example/blog/sunshine/feed a.example/blog/sunshine/1", False),
        ("news/sunshine/feed news/sunshine/1", False),
    ],
)
def test_a_feed_of_an_earlier_release_keeps_its_links_and_its_secret(
    case: str, is_kept: bool
) -> None:
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript("CREATE TABLE feeds (is_public); INSERT INTO feeds VALUES (0)")
        database.executescript((files(migrations) / "0100_feed_histories.sql").read_text())
        (public_parts,) = database.execute("SELECT public_parts FROM feeds").fetchone()
    url, link = split(case)
    text = rss(f"<item>{link_to(link)}</item>", more="<link>https://c.example/news/</link>")
    (entry,) = parse_feed(text.encode(), "text/xml", url, url, public_parts).entries
    assert entry.url == (link if is_kept else "https://c.example/news/")


@pytest.mark.parametrize(
    ("link", "shown"),
    [
        ("/tag/games", "games tag"),
        ("https://www.a.example/tag/games/2/?a", "games tag"),
        ("/tag/games-2/", "tag"),
        ("/games/sunshine/", ""),
        ("https://b.example/tag/games/", ""),
        ("//tag/games/", ""),
    ],
)
def test_a_home_page_shows_only_the_directories_that_it_links_to(link: str, shown: str) -> None:
    url = "https://ann:clay@a.example/tag/games/sunshine/feed?key=kiln"
    assert find_home_page(url) == "https://a.example/"
    assert find_shown_parts(url, f'<a href="{link}">'.encode()) == set(shown.split())


def test_only_an_answer_makes_a_url_with_room_for_a_secret_public() -> None:
    def decide(address: str) -> list[bool]:
        return [decide_is_public(f"https://{address}", answer) for answer in (None, True, False)]

    assert decide("a.example/") == [True, True, False]
    assert decide("a.example/feed") == [False, True, False]
    assert decide("ann:sunshine@a.example/") == [False, False, False]
