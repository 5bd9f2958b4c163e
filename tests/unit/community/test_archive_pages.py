"""Users' text stays text in the archive's HTML, JSON-LD and XML, and crawlers are limited."""

import random
import re
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest
from msgspec.structs import replace

from hearth.core.community.archive import views
from hearth.core.messages.files.attachments import Attachment
from hearth.core.operator.identity import ServerIdentity
from hearth.core.text.references import PageLink
from hearth.net.rest.archive import routes, style, throttle
from hearth.net.rest.archive.pages import PAGE_BUDGET_BYTES, Pages
from tests.support.html_page import HtmlPage
from tests.support.paths import ROOT
from tests.support.sizes import size

PIECES = [
    "<evil>", "</script><evil>", "</title><evil>", '" evil="', "' evil='", '"evil="', "<!--", "]]>",
    "<script>", "&", "&lt;", "{name}", "\\", "\x00", "\x1b", "\uffff", "\u202e", "\u2028", "😀",
    " ", "\n", "**", "||", "`", "```", "> ", "- ", "[", "](https://a.test/", "](javascript:", ")",
    "https://a.test/", "<mailto:", ">", "<@1>", "<#1>", "<:e:1>", "</", ":1>", "../",
    "```js\n",
]  # fmt: skip
ORIGIN = "https://chat.test"


@pytest.fixture
def runtime():
    return SimpleNamespace(
        clock=SimpleNamespace(now=lambda: 0),
        settings=SimpleNamespace(scale=1),
        shedder=SimpleNamespace(running=0),
    )


@pytest.fixture
def limits(runtime, monkeypatch):
    monkeypatch.setattr(throttle, "PAUSE_FACTOR", 0)
    return throttle.Throttle(runtime, routes.PAGES_PER_ADDRESS, routes.PAGES_IN_TOTAL, 1)


def sample(name, text, types=("image/png", "video/mp4", "text/html"), kinds=()):
    """Return a post and a list of posts, with `name` in every plain field."""
    files = [
        Attachment(id=5, filename=name, size=1, blob=b"", content_type=type, description=name)
        for type in types
    ]
    message = views.ArchiveMessage(
        id=3, author=name, is_bot=True, text=text, names={1: name}, files=files, edited_at_ms=1,
        reply_to=3, links={"1/0": PageLink("/archive/1", name)},
        parts=[views.ArchivePart(kind, text, url) for kind in kinds for url in ("", text)],
    )  # fmt: skip
    channel = views.ArchiveChannel(
        id=2, name=name, topic=text, is_forum=True, guild_id=1, guild_name=name, locale="en-US",
        invite_code="code",
    )  # fmt: skip
    post = views.ArchivePost(id=3, title=name, tags=[name], first=message)
    return (
        views.ArchivePostPage(
            channel=channel, post=post, replies=[message], hidden=1, next_after=4
        ),
        views.ArchivePostList(channel=channel, posts=[post], next_before=3),
    )


def parse_inert(html):
    page = HtmlPage(html)
    assert "<!--" not in html
    for element in page.root.iter():
        assert "evil" not in "".join([element.tag, *element.attrib])
        assert element.tag != "script" or element.get("type") == "application/ld+json"
        assert re.match(rf"({ORIGIN})?/\w", element.get("src", "/none"))
        if not re.match(rf"#|({ORIGIN})?/(?!/)", href := element.get("href", "/")):
            assert href.startswith(("https://", "mailto:"))
            assert "nofollow ugc" in element.attrib["rel"]
    return page


@pytest.mark.parametrize(
    ("changes", "target"),
    [
        ({}, "/invite/code?channel=3"),
        ({"is_forum": False}, "/invite/code?channel=2&message=3"),
        ({"invite_code": None}, "/login?next=/channels/1/3"),
    ],
)
async def test_the_header_has_the_icon_and_leads_to_the_post(limits, changes, target):
    pages, (post, _) = Pages(ServerIdentity(name="Den"), ORIGIN, "en", limits), sample("a", "b")
    post.channel = replace(post.channel, guild_icon="abc", **changes)
    page = parse_inert(await pages.post(post, 0))
    assert page.values("a[@class='join']") == [target]
    assert page.values("header//img", "src") == ["/cdn/icons/1/abc.png?size=128"]


def test_the_font_subsets_are_those_of_the_client():
    source = (ROOT / "hearth/web/src/ui/typeface.ts").read_text()
    assert re.findall(r'([\w-]+)"?: "(U\+.*)"', source) == [*style.FONT_SUBSETS.items()]


async def test_a_later_page_links_to_the_one_before(limits):
    pages, (post, _) = Pages(ServerIdentity(name="Den"), ORIGIN, "en", limits), sample("a", "b")
    for cursor, links in ((0, []), (7, ["/archive/2/3?after=7#replies"])):
        page = HtmlPage(await pages.post(replace(post, previous_after=cursor), 9))
        assert page.values("a[@rel='prev']") == links


async def test_text_stays_text(limits):
    for seed in range(size(150, 20_000)):
        print("seed", seed)  # noqa: T201
        rng = random.Random(seed)
        name, text = ("".join(rng.choices(PIECES, k=count)) for count in (5, 40))
        shown = re.sub("[\x00\x1b\uffff]", "\ufffd", name)
        pages = Pages(ServerIdentity(name=name), ORIGIN, "en", limits)
        kinds = rng.sample(["markdown", "title", "question", "answer", "plain"], 2)
        post, posts = sample(name, text, kinds=kinds)
        page = parse_inert(await pages.post(post, 0))
        assert page.texts("h1") == page.values("*[@property='og:title']", "content") == [shown]
        data = page.structured_data()
        assert data["headline"] == data["comment"][0]["author"]["name"] == name
        assert parse_inert(await pages.channel(posts, 0)).texts("section/h2") == [shown]
        assert parse_inert(await pages.directory([post.channel])).texts("h2/bdi") == [shown]
        feed = XML((await pages.feed(posts)).encode())
        assert feed.findtext("{*}entry/{*}title") == shown
        content = parse_inert(f"<div>{feed.findtext('{*}entry/{*}content')}</div>")
        assert shown in content.values("img", "alt")
        post.post.title = ""
        parse_inert(await pages.post(post, 0))


async def test_spoilers_stay_out_of_previews_and_feeds(limits):
    pages = Pages(ServerIdentity(), ORIGIN, "en", limits)
    post, posts = sample("SPOILER_a.png", "He ||dies||")
    head, _, body = (await pages.post(post, 0)).partition("<body>")
    for secret in ("dies", "?preview"):
        assert secret in body
        assert secret not in head + await pages.feed(posts)


@pytest.mark.parametrize(
    ("name", "text", "title", "summary"),
    [
        ("Ann", "@everyone <@&0>\n# <:logo:1> **2.4** is out\nGet it", "2.4 is out", "Get it"),
        ("Ann", "Thanks <@1> and <@0> :tada:", "Thanks @Ann and @member 🎉", ""),
        ("Ann", "He ||dies\nearly||", "He (spoiler)", ""),
        ("Ann", "Version 2.4 is out today. " + "x" * 99, "Version 2.4 is out today.", "x" * 99),
        ("Ann", "x" * 101, "x" * 99 + "…", "x" * 101),
        ("a.png", "@here", "a.png", ""),
        ("SPOILER_dies.png", "", "news", ""),
    ],
)
async def test_an_untitled_post_is_named_after_its_start(limits, name, text, title, summary):
    pages = Pages(ServerIdentity(), ORIGIN, "en", limits)
    post, posts = sample(name, text)
    post.post.title, post.channel.name = "", "news"
    cards = HtmlPage(await pages.channel(posts, 0))
    assert cards.texts("section/h2") + cards.texts("section/p") == [title, summary]
    assert len(cards.values("section/img", "src")) == ("SPOILER" not in name)
    page = HtmlPage(await pages.post(post, 0))
    assert (page.texts("h1"), page.structured_data().get("headline")) == ([title], None)
    assert XML(await pages.feed(posts)).findtext("{*}entry/{*}title") == title


async def test_structured_data_has_no_empty_items(limits):
    post, _ = sample("Logs", "", ["application/zip"])
    html = await Pages(ServerIdentity(), ORIGIN, "en", limits).post(post, 0)
    assert HtmlPage(html).structured_data().items() >= {"text": "Logs", "comment": []}.items()


@pytest.mark.parametrize(("is_forum", "is_bot"), [(True, False), (False, True)])
async def test_structured_data_says_who_wrote_it(limits, is_forum, is_bot):
    post, _ = sample("Ann", "Text")
    post.channel.is_forum, post.post.first.is_bot = is_forum, is_bot
    page = HtmlPage(await Pages(ServerIdentity(), ORIGIN, "en", limits).post(post, 0))
    data = page.structured_data()
    assert data["@type"] == ("DiscussionForumPosting" if is_forum else "Article")
    source = "https://schema.org/AlgorithmicMediaDigitalSource" if is_bot else None
    assert data.get("digitalSourceType") == data["comment"][0].get("digitalSourceType") == source


@pytest.mark.parametrize("markup", ["<:a:1>", "||a|| ", "<#1>", '"', "😀"])
async def test_no_markup_makes_a_document_large(limits, markup):
    pages = Pages(ServerIdentity(), ORIGIN, "en", limits)
    post, posts = sample("<" * 100, markup * (16_000 // len(markup)))
    post.replies *= 50
    posts.posts *= 10
    post.channel.topic = post.channel.topic[:4096]
    feed = await pages.feed(posts)
    for document in (await pages.post(post, 0), await pages.channel(posts, 0), feed):
        assert len(document.encode()) < 3 * PAGE_BUDGET_BYTES
    assert feed.count("<entry>") == 10


async def test_the_directory_continues_on_another_page(limits):
    channel = sample("<" * 100, "")[0].channel
    channels = [replace(channel, guild_id=id) for id in (1, 2, 3) for _ in range(500)]
    page = HtmlPage(await Pages(ServerIdentity(), ORIGIN, "en", limits).directory(channels))
    assert (len(page.texts("h2")), page.values("a[@rel='next']")) == (2, ["/archive?after=2"])


def test_one_address_cannot_use_up_the_total(limits, runtime):
    own, total = routes.PAGES_PER_ADDRESS, routes.PAGES_IN_TOTAL
    assert [limits.admit("a") for _ in range(own.limit + 99)] == [0] * own.limit + [own.per] * 99
    assert [limits.admit(str(n)) for n in range(99)].count(0) == total.limit - own.limit > 0
    runtime.clock.now = lambda: own.per
    assert limits.admit("a") == 0
