"""A feed's entry has the title, text, link, picture and date that a visitor would see."""

import json
from html import escape

import pytest

from hearth.core.webhooks.feeds.decoding import parse_date
from hearth.core.webhooks.feeds.models import FeedEntry
from hearth.store.feeds import parse_feed
from tests.support.feed_site import item, rss

SITE = "https://kiln.example"
PHOTO = f"{SITE}/bowl.jpg"
NOW_MS = 1_800_000_000_000
MEDIA = 'xmlns:media="http://search.yahoo.com/mrss/"'


def read_all(text: str | bytes, content_type: str = "text/xml") -> list[FeedEntry]:
    data = text.encode() if isinstance(text, str) else text
    return parse_feed(data, content_type, f"{SITE}/blog/feed", "").entries


def in_rss(fields: str, channel: str = "") -> FeedEntry:
    (entry,) = read_all(rss(f"<item {MEDIA}>{fields}</item>", more=channel))
    return entry


def in_atom(fields: str, attributes: str = "") -> FeedEntry:
    root = f'<feed xmlns="http://www.w3.org/2005/Atom" {MEDIA} {attributes}>'
    (entry,) = read_all(f"{root}<entry>{fields}</entry></feed>")
    return entry


def in_json(**fields: object) -> FeedEntry:
    feed = {"version": "https://jsonfeed.org/version/1.1", "items": [fields]}
    (entry,) = read_all(json.dumps(feed))
    return entry


def in_each_format(html: str, title: str = "") -> list[FeedEntry]:
    heading = f"<title>{escape(title)}</title>"
    return [
        in_rss(f"{heading}<description>{escape(html)}</description>"),
        in_atom(f"{heading}<content type='html'>{escape(html)}</content>"),
        in_json(title=title, content_html=html),
    ]


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("Tea &amp; cake &#8211; back", "Tea & cake \u2013 back"),
        ("The <dialog> element &amp; you", "The <dialog> element & you"),
        ("R&D &copy=1", "R&D &copy=1"),
    ],
)
def test_titles(written: str, shown: str) -> None:
    assert {entry.title for entry in in_each_format("", written)} == {shown}


@pytest.mark.parametrize("stray", ["", "<category>A & B</category>"], ids=["valid", "malformed"])
@pytest.mark.parametrize(
    "nested",
    [
        "<card><image>/a.png</image></card><author><title>Engineer</title></author>",
        "<image><url>/a.png</url><title>Logo</title><link>/logo</link></image>",
        "<related><item><title>Other</title><link>/other</link><guid>9</guid></item></related>",
        "<media:content><media:title>A</media:title><media:description>B</media:description>"
        "</media:content>",
    ],
)
def test_nested_fields_are_not_the_entrys_own(nested: str, stray: str) -> None:
    own = "<title>Glaze</title><link>/glaze</link><description>Text</description>"
    for fields in (stray + nested + own, stray + own + nested):
        entry = in_rss(fields)
        assert (entry.title, entry.url, entry.summary) == ("Glaze", f"{SITE}/glaze", "Text")


def test_a_video_has_its_text_in_its_media() -> None:
    texts = "<media:title>Glaze</media:title><media:description>1 &lt; 2</media:description>"
    entry = in_atom(f"<media:group>{texts}<media:thumbnail url='{PHOTO}'/></media:group>")
    assert (entry.title, entry.summary, entry.image_url) == ("Glaze", "1 < 2", PHOTO)


@pytest.mark.parametrize(
    "decoration",
    [
        "<img src='/a.gif' width='1' height='1'>",
        "<img src='/a.png' height='20px'>",
        "<img src='/a.png' style='display: none'>",
        "<img src='/a.png' class='avatar photo'>",
        "<img src='/a.png' class='wp-smiley'>",
        "<img src='https://secure.gravatar.com/1'>",
        "<img src='/share/twitter_icon_large.png'>",
        "<img src='/_/stat?event=view'>",
        "<img src='data:image/gif;base64,AAAA'>",
        "<!--[if IE]><img src='/a.png'><![endif]--><![unknown]>",
    ],
)
def test_decorations_are_not_the_picture(decoration: str) -> None:
    entries = in_each_format(f"{decoration}<img alt='1 > 0' src='{PHOTO}'>", "Glaze")
    assert {entry.image_url for entry in entries} == {PHOTO}


@pytest.mark.parametrize(
    "fields",
    [
        f"<media:thumbnail width='30' url='/me.png'/><image>{PHOTO}</image>",
        f"<media:content url='/a.mp4' type='video/mp4'/><media:content url='{PHOTO}'/>",
        f"<description><![CDATA[<img src='/wait.png' data-src='{PHOTO}'>]]></description>",
        f"<media:thumbnail url='/logo.png'/><enclosure url='{PHOTO}' type='image/jpeg'/>",
    ],
)
def test_places_of_a_picture(fields: str) -> None:
    assert in_rss(f"<title>Glaze</title>{fields}").image_url == PHOTO


@pytest.mark.parametrize(
    ("html", "title", "shown"),
    [
        ("<p><strong>Warnung:</strong>Blut</p><hr /><p>Hand</p>", "", "Warnung: Blut"),
        ("<p>Content warning: injury</p><p>Hand</p>", "Burn", "Content warning: injury"),
        ("<details><summary>Ending</summary>Hand", "Film", "Ending"),
        ("It was <span class='md-spoiler-text'>Hand", "Film", "It was …"),
    ],
)
def test_a_warning_hides_the_text_and_the_picture(html: str, title: str, shown: str) -> None:
    entries = in_each_format(f"{html}<img src='{PHOTO}'>", title)
    assert {(entry.summary, entry.image_url) for entry in entries} == {(shown, "")}


def test_an_article_can_start_like_a_warning() -> None:
    entry, *_ = in_each_format("<p><strong>Update:</strong> fixed</p><hr>Text", "Glaze")
    assert entry.summary == "Update: fixed Text"


def test_an_adult_picture_is_left_out() -> None:
    def picture(rating: str) -> str:
        tag = f"<media:rating scheme='urn:simple'>{rating}</media:rating>"
        return f"<title>Glaze</title><media:content url='{PHOTO}'>{tag}</media:content>"

    assert in_rss(picture("nonadult")).image_url == PHOTO
    assert in_rss(picture("adult") + picture("nonadult")).image_url == ""
    channel = f"<media:rating {MEDIA}>adult</media:rating>"
    assert in_rss(picture("nonadult"), channel).image_url == ""


def test_relative_links() -> None:
    content = "<content type='html' xml:base='files/'>&lt;img src='a.png'></content>"
    entry = in_atom(f"<link href='a'/>{content}", "xml:base='https://b.example/x/'")
    assert entry.url == "https://b.example/x/a"
    assert entry.image_url == "https://b.example/x/files/a.png"
    assert in_atom("<link href='a'/>", "xml:base='/x/'").url == f"{SITE}/x/a"
    assert in_rss("<link>/a</link>", "<link>https://b.example</link>").url == "https://b.example/a"
    assert in_rss("<link>www.b.example/a</link>").url == "https://www.b.example/a"


def test_the_link_is_the_entrys_page() -> None:
    links = "<link rel='replies' href='/c'/><link href='/a'/><link hreflang='de' href='/de/a'/>"
    assert in_atom(links).url == f"{SITE}/a"
    assert in_atom(f"<link href=''/><id>{SITE}/a</id>", f"xml:base='{SITE}/'").url == f"{SITE}/a"
    assert in_rss(f"<guid>{SITE}/a</guid><link></link>").url == f"{SITE}/a"
    assert in_rss(f"<title>a</title><guid isPermaLink='false'>{SITE}/a</guid>").url == ""


def test_an_episode_without_a_page_links_to_its_audio() -> None:
    files = (
        f"<enclosure url='{PHOTO}' type='image/jpeg'/><enclosure url='/a.mp3' type='audio/mpeg'/>"
    )
    home = f"<link>{SITE}/</link>"
    entries = [
        in_rss(f"<guid>Show-1</guid>{files}"),
        in_rss(home + files, home),
        in_atom("<link rel='enclosure' href='/a.mp3' type='audio/mpeg'/>"),
        in_json(attachments=[{"url": "/a.mp3", "mime_type": "audio/mpeg"}]),
    ]
    assert {entry.url for entry in entries} == {f"{SITE}/a.mp3"}


@pytest.mark.parametrize(
    "text",
    [
        "Fri, 15 Jan 2027 09:00:00 CET",
        "Fri, 15 Jan 2027 17:00 JST",
        "Fri, 15 Jan 2027 13:30:00 +05:30",
        "15 Jan 2027 10:00:00 GMT+2",
        "Fri, Jan 15 2027 05:00:00 PM KST",
        "2027-01-15 19:00:00 AEDT",
        "2027/1/15 8:00:00",
    ],
)
def test_dates(text: str) -> None:
    assert in_rss(f"<title>a</title><pubDate>{text}</pubDate>").published_ms == NOW_MS
    assert in_json(title="a", date_published=text).published_ms == NOW_MS


@pytest.mark.parametrize("text", ["", "soon", "1 Jan 99999999999 1:00", "Fri, 15 Jan 2027 a:b"])
def test_invalid_dates(text: str) -> None:
    assert parse_date(text) is None


@pytest.mark.parametrize(
    ("more", "content_type"),
    [
        (b"\x92", "text/xml"),
        (b"<![CDATA[<meta charset='koi8-r'>]]>", "text/xml"),
        (b"", "text/xml; charset=iso-8859-1"),
    ],
    ids=["invalid byte", "meta", "server's default"],
)
def test_undeclared_utf8_is_not_garbled(more: bytes, content_type: str) -> None:
    data = rss(item("a", title="Café", more="<description>?</description>")).encode()
    (entry,) = read_all(data.replace(b">?<", b">" + more + b"<"), content_type)
    assert entry.title == "Café"


def test_an_undeclared_older_encoding_is_detected() -> None:
    meta = "<description><![CDATA[<meta charset='utf-8'>]]></description>"
    (entry,) = read_all(rss(item("a", title="Café für später", more=meta)).encode("cp1252"))
    assert entry.title == "Café für später"


def test_an_empty_feed_survives_a_stray_character() -> None:
    assert parse_feed(rss(more="<x>A & B</x>").encode(), "", SITE, "").problem is None


@pytest.mark.parametrize("step", [1, -1], ids=["oldest first", "newest first"])
def test_a_long_feed_is_read_at_its_ends(step: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hearth.store.feeds.MAX_FEED_ENTRIES", 3)
    items = [item(str(day), 1e9 + 86_400 * day) for day in range(9)][::step]
    items.insert(4, item("unread", 2e9))
    entries = read_all(rss(*items))
    assert [(entry.title, entry.position) for entry in entries] == [("8", 0), ("7", 1), ("6", 2)]
