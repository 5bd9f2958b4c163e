"""Parsing feeds, and the rules for URLs."""

import json
from pathlib import Path

import pytest

from hearth.core.text.markdown import parse
from hearth.core.webhooks.feeds.messages import entry_message
from hearth.core.webhooks.feeds.models import MAX_FEED_BYTES, FeedDocument, FeedEntry
from hearth.core.webhooks.feeds.urls import normalize_url
from hearth.store.feeds import MAX_DEPTH, parse_feed
from tests.support.feed_site import item, rss

URL = "https://kiln.example/blog/feed"
NOW_MS = 1_800_000_000_000
CHANNEL = "UC" + "a" * 22
VIDEOS = "https://www.youtube.com/feeds/videos.xml"
JSON_FEED = {"version": "https://jsonfeed.org/version/1.1", "title": "Kiln news"}


def read(text: str, url: str = URL, encoding: str = "utf-8") -> FeedDocument:
    return parse_feed(text.encode(encoding), "text/xml", url, "")


ATOM = """<feed xmlns="http://www.w3.org/2005/Atom"><title>Kiln news</title><entry><id>1</id>
<title>Glaze &amp; fire</title><link href="glaze"/><updated>2027-01-15T08:00:00Z</updated>
<author><name>ann</name></author><content type="xhtml"><div xmlns="http://www.w3.org/1999/xhtml">
<p>It <b>crack</b>ed.</p><p>Twice.<img src="/a.png"/></p></div></content></entry></feed>"""
RSS = rss("""<item><title><![CDATA[Glaze &amp; fire]]></title><link>glaze</link>
<pubDate>Fri, 15 Jan 2027 09:00:00 +0100</pubDate><author>a@kiln.example (ann)</author>
<description><![CDATA[<script>x</script><img width="1" src="/pixel">It cracked.<br>Twice.
<img src="/a.png">]]></description></item>""")
JSON_ITEM = {
    "id": 1,
    "url": "glaze",
    "title": "Glaze & fire",
    "content_html": "<p>It cracked.</p>Twice.",
    "image": "/a.png",
    "date_published": "2027-01-15T08:00:00Z",
    "authors": [{"name": "ann"}],
}


@pytest.mark.parametrize(
    "text",
    [ATOM, RSS, f"\n<b>Warning</b>: x\n{RSS}", json.dumps(JSON_FEED | {"items": [JSON_ITEM, 7]})],
    ids=["atom", "rss", "rss after a warning", "json"],
)
def test_each_format_gives_the_same_plain_entry(text: str) -> None:
    document = read(text)
    (entry,) = document.entries
    assert document.title == "Kiln news"
    assert entry == FeedEntry(
        fingerprint=entry.fingerprint,
        signature=entry.signature,
        title="Glaze & fire",
        summary="It cracked. Twice.",
        url="https://kiln.example/blog/glaze",
        image_url="https://kiln.example/a.png",
        published_ms=NOW_MS,
    )


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1251", "koi8-r"])
def test_encodings(encoding: str) -> None:
    text = rss(item("a", title="Глина")).replace("?>", f" encoding='{encoding}'?>")
    assert read(text, encoding=encoding).entries[0].title == "Глина"


@pytest.mark.parametrize(
    ("written", "title"),
    [
        ("&#55357;&#56832;", "😀"),
        ("&#xD83D;&#xde00;", "😀"),
        ("&amp;#55357;&amp;#56832;", "😀"),
        ("&#128512;&#x003C;&#55357;", "😀<\ufffd"),
        ("&#x110000;", "\ufffd"),
    ],
)
def test_an_invalid_character_reference_breaks_no_feed(written: str, title: str) -> None:
    assert read(rss(item("a", title=written))).entries[0].title == title


def test_entities_are_not_expanded_and_no_file_is_read(tmp_path: Path) -> None:
    file = tmp_path / "local.xml"
    file.write_text(rss(item("local")))
    entities = f'<!ENTITY a "expanded">\n<!ENTITY b SYSTEM "{file.as_uri()}">'
    text = rss(item("a", title="&a; &b;")).replace("?>", f"?>\n<!DOCTYPE rss [\n{entities}\n]>")
    title = read(text).entries[0].title
    assert "expanded" not in title
    assert "local" not in title
    assert read(str(file)).problem == "no_feed"


@pytest.mark.parametrize(("depth", "problem"), [(MAX_DEPTH, None), (MAX_DEPTH + 1, "too_complex")])
def test_nesting_is_limited(depth: int, problem: str | None) -> None:
    assert read(rss(more="<x>" * (depth - 2) + "</x>" * (depth - 2))).problem == problem
    lists = "[" * (depth - 1) + "]" * (depth - 1)
    assert read(json.dumps(JSON_FEED)[:-1] + f', "x": {lists}}}').problem == problem


def test_a_cut_feed_gives_its_whole_entries_if_they_are_the_newest() -> None:
    def cut(*items: str) -> FeedDocument:
        start = rss(*items).removesuffix("</channel></rss>")
        return read(f"{start}<item><title>cut".ljust(MAX_FEED_BYTES))

    new, old = item("new", 2e9), item("old", 1e9)
    assert [entry.title for entry in cut(new, old).entries] == ["new", "old"]
    assert cut(old, new).problem == "too_large"


def test_links_are_http_and_a_podcast_links_to_its_file() -> None:
    fields = ["<link>javascript:alert(1)</link>", "<enclosure url='/a.mp3' type='audio/mpeg'/>"]
    entries = read(rss(*(f"<item><title>a</title>{field}</item>" for field in fields))).entries
    assert [entry.url for entry in entries] == ["", "https://kiln.example/a.mp3"]


def test_a_page_names_its_first_feed() -> None:
    page = """<html><head><link rel=alternate type=application/json href=/api>
    <link rel=alternate type=application/atom+xml href=posts.xml>
    <link rel=alternate type=application/rss+xml href=comments.xml><body><feed>"""
    assert read(page).feed_urls[0] == "https://kiln.example/blog/posts.xml"
    page = f'<html><body><link rel="canonical" href="https://www.youtube.com/channel/{CHANNEL}">'
    assert read(page, "https://www.youtube.com/@a").feed_urls == [f"{VIDEOS}?channel_id={CHANNEL}"]


@pytest.mark.parametrize(
    ("pasted", "url"),
    [
        (" kiln.example/blog#top ", "https://kiln.example/blog"),
        ("feed://kiln.example/rss", "https://kiln.example/rss"),
        (f"youtube.com/channel/{CHANNEL}/videos", f"{VIDEOS}?channel_id={CHANNEL}"),
        ("https://m.youtube.com/@kiln/videos?si=x", "https://www.youtube.com/@kiln"),
        ("https://youtube.com/c/Kiln/featured", "https://www.youtube.com/c/Kiln"),
        ("https://www.youtube.com/user/kiln", f"{VIDEOS}?user=kiln"),
        ("https://www.youtube.com/playlist?list=PL1-x&si=y", f"{VIDEOS}?playlist_id=PL1-x"),
        ("ftp://kiln.example/rss", None),
        ("two words", None),
        ("https://kiln.example:x/", None),
        (" ", None),
    ],
)
def test_pasted_addresses(pasted: str, url: str | None) -> None:
    assert normalize_url(pasted) == url


def test_an_entry_adds_no_markup() -> None:
    text = "# @everyone <@1> <@&2> <#3> **a** ||b|| [c](https://a.example) <t:1> `d`"
    form = entry_message(FeedEntry(fingerprint=b"", title=text, summary=text), 9, with_image=True)
    (embed,) = form.embeds
    for markdown in (embed.title, embed.description, form.content.removeprefix("<@&9> ")):
        tokens = parse(markdown)
        assert {token.kind for token in tokens} == {"text", "url"}
        assert "".join(token.text for token in tokens).replace("\u200b", "") == text


@pytest.mark.parametrize(
    "text",
    [
        '<rss version="2.0"><channel><title>Kiln</title><item><title>Gla',
        '<rss version="2.0"><channel><title>Kiln</title><item></channel>',
        '<rss version="2.0"><channel><title>Kiln',
        '<feed xmlns="http://www.w3.org/2005/At',
        json.dumps(JSON_FEED)[:-1],
    ],
)
def test_a_broken_feed_is_not_an_empty_one(text: str) -> None:
    assert read(text).problem == "malformed"
    assert (read(rss()).problem, read(rss()).entries) == (None, [])
