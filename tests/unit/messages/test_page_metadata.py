"""Title, description and image of web pages, in every encoding and without any order."""

import gzip
from unittest.mock import Mock

import pytest

from hearth.core.messages.previews import html_tags
from hearth.core.messages.previews.open_graph import (
    MAX_DESCRIPTION_LENGTH,
    OEMBED_TYPE,
    PageMetadata,
    parse_page,
)

URL = "https://a.example/news/1"


def page(html: str, content_type: str = "text/html", encoding: str = "utf-8") -> PageMetadata:
    return parse_page(html.encode(encoding), content_type, URL)


def test_a_page_with_every_tag():
    found = page("""<!doctype html><html><head><title>Not this</title>
        <meta property="og:title" content="Caf&eacute; &amp; bar"><meta name=description content=No>
        <meta property="og:description" content=" Two
        lines "><meta property="og:site_name" content="Site">
        <meta property="og:image" content="/a b.png"><meta property="og:image" content="/2.png">
        <meta property="og:image:alt" content="A cat"><meta name="theme-color" content="#F80">
        <meta name="twitter:card" content="summary_large_image"></head><body>""")
    assert found == PageMetadata(
        title="Café & bar",
        description="Two lines",
        site="Site",
        picture="https://a.example/a b.png",
        picture_text="A cat",
        large=True,
        color=0xFF8800,
    )


PAGES = {
    "": PageMetadata(),
    "plain text": PageMetadata(),
    "<title>Only this</title>": PageMetadata(title="Only this"),
    "<TITLE>One</TITLE><svg><title>Two</title></svg>": PageMetadata(title="One"),
    "<title>a</title><body><title>b</title><meta name=description "
    "content=c>": PageMetadata(title="a"),
    "<title>cut": PageMetadata(title="cut"),
    "<meta name='twitter:title' content='t'><meta name='twitter:image' content='//b.example/i'>":
        PageMetadata(title="t", picture="https://b.example/i"),
    "<base href='/x/'><meta property=og:image content=i.png>":
        PageMetadata(picture="https://a.example/x/i.png"),
    "<meta property=og:image content='http://[bad'>": PageMetadata(),
    "<meta property=og:title content='a\x00\x07\x7fb'>": PageMetadata(title="ab"),
    "<meta property=og:title><meta property=og:title content=' "
    "'><title>t</title>": PageMetadata(title="t"),
    "<meta name=theme-color content='rgb(1,2,3)'><meta content=x>": PageMetadata(),
    "<script>w('<body onload=a><title>b')</script><title>a</title>": PageMetadata(title="a"),
    "<body><svg><title>Icon</title></svg><svg/><title>a</title>": PageMetadata(title="a"),
    "<title>a</title><body><meta property=og:title content=b>": PageMetadata(title="b"),
    "<![x]><!-- <title>b</title> --><!--><title>a <b></title>": PageMetadata(title="a <b>"),
    "<title>a<meta name=description content='b > c'>": PageMetadata(title="a", description="b > c"),
    "<title>Q&amp;amp;A &amp;#8211; R&D</title>": PageMetadata(title="Q&A \N{EN DASH} R&D"),
    "<meta property='dc:title og:title' name=x content=It's>": PageMetadata(title="It's"),
    "<meta property=og:title content='cut": PageMetadata(),
    "<meta name=og:image content=data:,><link rel=image_src href='/i?a&timestamp=1&amp;copy=2'>":
        PageMetadata(picture="https://a.example/i?a&timestamp=1&copy=2"),
    "<link type=application/json+oembed href=http://a.example/o>":
        PageMetadata(oembed="https://a.example/o"),
    "<noscript><meta http-equiv=refresh content='0;url=/enable-js'></noscript>": PageMetadata(),
    "<meta http-equiv=refresh content='300; url=/logout'>": PageMetadata(),
}  # fmt: skip


@pytest.mark.parametrize("html", PAGES)
def test_missing_and_broken_tags(html: str):
    assert page(html) == PAGES[html]


def test_long_texts_are_shortened():
    text = page(f"<meta name=description content='{'word ' * 200}'>").description
    assert len(text) <= MAX_DESCRIPTION_LENGTH
    assert text.endswith("…")


@pytest.mark.parametrize(
    ("text", "encoding", "content_type", "meta"),
    [
        ("日本語", "shift_jis", "text/html; charset=Shift_JIS", ""),
        ("日本語", "euc_jp", "text/html", "<meta charset='EUC-JP'>"),
        ("中文", "gb18030", "text/html", "<meta http-equiv=a content='a; charset=gb2312'>"),
        ("Привет", "cp1251", 'text/html; charset="windows-1251"', ""),
        ("“Grüße”", "cp1252", "text/html; charset=iso-8859-1", ""),
        ("“Grüße”", "cp1252", "text/html", ""),
        ("Grüße 日本", "utf-8", "text/html", ""),
        ("Grüße 日本", "utf-8-sig", "text/html; charset=latin-1", ""),
        ("Grüße 日本", "utf-16", "text/html", ""),
        ("Grüße", "utf-8", "text/html; charset=no-such", "<meta charset=hex>"),
        ("Grüße", "cp1252", "text/html; charset=no-such", "<meta charset=hex>"),
        ("Hello", "ascii", "text/html", "<meta charset=utf-16>"),
        ("Привет", "koi8_r", "text/html", "<script charset=gbk></script><meta charset=koi8-r>"),
        ("Łódź", "iso8859-2", "text/html", "<?xml encoding='iso-8859-2'?>"),
        ("W mieście otwarto dziś nową bibliotekę, która już działa", "cp1250", "text/html", ""),
        ("日本語", "cp932", "text/html; charset=Windows-31J", ""),
        ("ไทย", "cp874", "text/html; charset=windows-874", ""),
        ("Сегодня в городе открылась новая библиотека", "cp1251", "text/html", ""),
        ("今日は新しい図書館が町の中心にできました", "euc_jp", "text/html", ""),
    ],
)  # fmt: skip
def test_other_encodings(text: str, encoding: str, content_type: str, meta: str):
    assert page(f"{meta}<title>{text}</title>", content_type, encoding).title == text


def test_a_page_cut_within_a_character_is_still_read():
    data = "<title>Grüße</title> é".encode()[:-1]
    assert parse_page(data, "text/html", URL).title == "Grüße"


def test_a_compressed_page_is_unpacked_up_to_a_limit():
    packed = gzip.compress(b"<title>a</title>" + bytes(50 << 20))
    assert parse_page(packed[:10_000], "text/html", URL).title == "a"
    assert parse_page(b"\x1f\x8bbroken", "text/html", URL) == PageMetadata()


def test_oembed_yields_only_text():
    post = '{"author_name": "Ann", "title": 7, "html": "<blockquote><p>a<br><i>&lt;3</i></p>"}'
    assert page(post, OEMBED_TYPE) == PageMetadata(title="Ann", description="a <3")
    assert page("[]", OEMBED_TYPE) == page("Not found", OEMBED_TYPE) == PageMetadata()


def test_a_missing_end_tag_is_searched_for_once(monkeypatch: pytest.MonkeyPatch):
    pattern = Mock(wraps=html_tags._END_TAGS["title"])
    monkeypatch.setitem(html_tags._END_TAGS, "title", pattern)
    found = page("<title>a<script></script>" * 50 + "<meta name=description content=b>")
    assert (found.title, found.description, pattern.search.call_count) == ("a", "b", 1)
