"""Link previews: real pages from a web server on this machine, read in the background."""

import gzip
import zlib
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
import zstandard
from aiohttp import web

from hearth.actions.messages.previews import fetch
from hearth.actions.messages.previews.fetch import MAX_IMAGE_SIDE, MAX_PAGE_BYTES, PreviewFetcher
from hearth.actions.messages.previews.unfurl import HOURLY_FETCHES_PER_USER, LinkUnfurler
from hearth.core.messages.models import MessageFlag
from hearth.core.messages.previews import oembed
from hearth.core.permissions import P
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import MAX_REDIRECTS, HttpWebClient
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import follow
from tests.support.actions.pages import Page
from tests.support.actions.previews import PreviewEnv, Site, look_up, site
from tests.support.harness import wait_until
from tests.support.samples.images import animation, noise

__all__ = ["site"]

Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]


@pytest.fixture
def shown(app: AppHarness, site: Site) -> "PreviewEnv":
    """Turn previews on, with this machine as an allowed host."""
    outside = OutboundPolicy([site.url.removeprefix("http://")], look_up)
    previews = LinkUnfurler(app.leader, PreviewFetcher(app.leader, HttpWebClient(outside)))
    app.leader.messages.preview_links = previews.enqueue
    return PreviewEnv(app, previews)


def page(title: str, more: str = "") -> str:
    return f"<html><head><title>{title}</title>{more}</head><body>"


async def test_a_link_gets_title_description_and_image(
    app: AppHarness, site: Site, shown: PreviewEnv
):
    site.add("/cat.png", noise(1200, 600), "image/png")
    tags = (
        "<meta property=og:description content='All about it'><meta property=og:image "
        "content=cat.png><meta property=og:site_name content=News><meta property=og:image:alt "
        "content='A cat'><meta name=theme-color content='#102030'>"
    )
    url = site.add("/a", page("Cats & dogs", tags))
    message = await shown.post(f"look: {url}")
    (embed,) = message["embeds"]
    thumbnail = embed.pop("thumbnail")
    assert embed == {
        "type": "link",
        "url": url,
        "title": "Cats & dogs",
        "description": "All about it",
        "provider": {"name": "News"},
        "color": 0x102030,
    }
    assert thumbnail["url"].startswith(f"http://localhost/cdn/attachments/{TEXT}/")
    assert thumbnail["proxy_url"].startswith(f"http://localhost/media/attachments/{TEXT}/")
    assert (thumbnail["width"], thumbnail["height"]) == (MAX_IMAGE_SIDE, MAX_IMAGE_SIDE // 2)
    assert (thumbnail["content_type"], thumbnail["description"]) == ("image/webp", "A cat")
    assert message["attachments"] == []
    assert message["edited_timestamp"] is None
    assert app.take_events() == ["MESSAGE_CREATE", "MESSAGE_UPDATE"]
    assert site.asked == ["/a", "/cat.png"]
    for headers in site.headers:
        assert not {"Cookie", "Referer", "Authorization"} & set(headers)

    # Another message with the same link uses the page again, with an image of its own.
    second = await shown.post(url)
    assert second["embeds"][0]["thumbnail"]["url"].split("?")[0] != thumbnail["url"].split("?")[0]
    assert len(site.asked) == 2

    # The image goes with its message.
    await follow(app)
    number = int(thumbnail["url"].split("/")[6])
    assert await app.leader.metadata.file(number) is not None
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=int(message["id"]))
    assert await app.leader.metadata.file(number) is None


async def test_previews_follow_the_text_of_a_message(
    app: AppHarness, site: Site, shown: PreviewEnv
):
    a, b = site.add("/a", page("A")), site.add("/b", page("B"))

    def titles(message: dict[str, Any]) -> list[str]:
        return [embed["title"] for embed in message["embeds"]]

    message = await shown.post(f"{a} <{b}>", embeds=[{"title": "own"}])
    assert titles(message) == ["own", "A"]
    message = await shown.edit(message, content=f"{a} {b}")
    assert titles(message) == ["own", "A", "B"]
    message = await shown.edit(message, embeds=[{"title": "new"}], attachments=[])
    assert titles(message) == ["new", "A", "B"]
    message = await shown.edit(message, content=b)
    assert titles(message) == ["new", "B"]
    # Hiding the embeds deletes the previews; showing them again reads the links again.
    message = await shown.edit(message, ANN, flags=int(MessageFlag.SUPPRESS_EMBEDS))
    assert titles(message) == []
    message = await shown.edit(message, ANN, flags=0)
    assert titles(message) == ["new", "B"]
    # All places in a page share its request.
    message = await shown.post(f"{a}#top {a}#end")
    assert [embed["url"] for embed in message["embeds"]] == [f"{a}#top", f"{a}#end"]
    assert site.asked == ["/a", "/b"]


async def test_hidden_embeds_and_missing_permissions_send_no_request(
    app: AppHarness, site: Site, shown: PreviewEnv
):
    url = site.add("/a", page("A"))
    assert (await shown.post(url, flags=int(MessageFlag.SUPPRESS_EMBEDS)))["embeds"] == []
    app.leader.settings.origin = site.url
    assert (await shown.post(url))["embeds"] == []
    app.leader.settings.origin = "http://localhost"
    denied = {"type": 0, "deny": str(int(P.EMBED_LINKS))}
    await app.call(
        "set_channel_permission_overwrite", ANN, denied, channel_id=TEXT, overwrite_id=GUILD
    )
    assert (await shown.post(url))["embeds"] == []
    assert site.asked == []


async def test_the_links_of_a_shared_page_need_the_permission_of_its_editor(
    app: AppHarness, site: Site, shown: PreviewEnv
):
    url, shared = site.add("/a", page("A")), await Page.create(app)
    denied = {"permission_overwrites": [{"id": GUILD, "deny": int(P.EMBED_LINKS)}]}
    await app.call("update_channel", ANN, denied, channel_id=TEXT)
    assert (await shown.again(await shared.edit(BOB, url)))["embeds"] == []
    assert len((await shown.again(await shared.edit(ANN, f"See {url}")))["embeds"]) == 1


async def test_a_channel_can_turn_previews_off(app: AppHarness, site: Site, shown: PreviewEnv):
    url = site.add("/a", page("A"))
    off = await app.call("update_channel", ANN, {"link_previews": False}, channel_id=TEXT)
    assert off["link_previews"] is False
    assert (await shown.post(url))["embeds"] == []
    assert site.asked == []
    on = await app.call("update_channel", ANN, {"link_previews": None}, channel_id=TEXT)
    assert "link_previews" not in on
    assert len((await shown.post(url))["embeds"]) == 1


async def test_a_link_to_an_image_shows_the_image(site: Site, shown: PreviewEnv):
    url = site.add("/a", animation("gif"), "image/gif")
    (embed,) = (await shown.post(url))["embeds"]
    assert (embed["type"], embed["url"]) == ("image", url)
    assert embed["thumbnail"]["content_type"] == "image/gif"


async def test_pages_without_anything_to_show(site: Site, shown: PreviewEnv):
    site.add("/empty", "")
    site.add("/text", "<title>No page</title>", "text/plain")
    site.add("/broken.png", b"\x89PNG\r\n\x1a\nbroken", "image/png")
    paths = ["/missing", "/empty", "/text", "/broken.png"]
    assert (await shown.post(" ".join(site.url + path for path in paths)))["embeds"] == []
    assert (await shown.post("http://[a http://a..b/ http://%zz/ http://a:99999/"))["embeds"] == []
    assert sorted(site.asked) == sorted(paths)


async def test_a_page_with_a_bad_image_keeps_its_texts(site: Site, shown: PreviewEnv):
    elsewhere = site.add("/a.png", noise(9, 9), "image/png").replace("127.0.0.1", "localhost")
    for image in ("/missing.png", elsewhere, "ftp://localhost/a.png"):
        url = site.add(
            f"/{len(site.pages)}", page("A", f"<meta property=og:image content={image}>")
        )
        (embed,) = (await shown.post(url))["embeds"]
        assert (embed["title"], "thumbnail" in embed) == ("A", False)


async def test_huge_and_endless_pages_are_read_up_to_a_limit(site: Site, shown: PreviewEnv):
    huge = site.add(
        "/huge", page("Huge", " " * MAX_PAGE_BYTES + "<meta name=description content=a>")
    )
    found = (await shown.post(f"{huge} {site.url}/endless"))["embeds"]
    assert [(item["title"], "description" in item) for item in found] == [
        ("Huge", False),
        ("Endless", False),
    ]


async def test_redirects_are_followed_up_to_a_limit(site: Site, shown: PreviewEnv):
    site.add("/a", page("A"))
    start = site.url + "/to" * MAX_REDIRECTS
    (embed,) = (await shown.post(f"{start}/a"))["embeds"]
    assert (embed["title"], embed["url"]) == ("A", f"{start}/a")
    assert (await shown.post(f"{start}/to/a"))["embeds"] == []


async def test_a_user_has_a_limit(app: AppHarness, site: Site, shown: PreviewEnv):
    for i in range(HOURLY_FETCHES_PER_USER // 5 + 1):
        links = " ".join(f"{site.url}/{i}/{n}" for n in range(5))
        await shown.post(links)
        app.clock.seconds += 6
    assert len(site.asked) == HOURLY_FETCHES_PER_USER
    app.clock.seconds += 3600
    url = site.add("/a", page("A"))
    assert len((await shown.post(url))["embeds"]) == 1


async def test_a_message_deleted_meanwhile_leaves_no_file(
    app: AppHarness, site: Site, shown: PreviewEnv
):
    site.add("/cat.png", noise(30, 30), "image/png")
    url = site.add("/a", page("A", "<meta property=og:image content=cat.png>"))
    body = {"content": url}
    created = await app.call("create_message", BOB, body, channel_id=TEXT)
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=int(created["id"]))
    await wait_until(lambda: not shown.previews.pending)
    assert site.asked == ["/a", "/cat.png"]
    assert await app.leader.metadata.unclaimed_files(1 << 62, 10) == []


@pytest.mark.low_thresholds
async def test_untidy_sites_get_previews(
    app: AppHarness, site: Site, shown: PreviewEnv, monkeypatch: pytest.MonkeyPatch
):
    html, png = page("A").encode(), noise(9, 9)
    for path in ("/a", "/paywall", "/signed", "/grüße"):
        site.add(path, html)
    site.add("/oembed", '{"title": "A"}', "text/javascript")
    monkeypatch.setattr(oembed, "ENDPOINTS", {".*/bots-get-404": f"{site.url}/oembed"})
    refresh = "<meta http-equiv=Refresh content=\"0; URL='/a'\">"
    responses = {
        "/late": ("<head></head><body>" + "<p>menu" * 160_000 + "<title>A</title>", {}),
        "/untyped": (html, {"Content-Type": ""}),
        "/two-types": ("<p><title>A</title>", {"Content-Type": "text/html, text/html"}),
        "/gzip": (gzip.compress(html + bytes(2 * MAX_PAGE_BYTES)), {"Content-Encoding": "gzip"}),
        "/not-gzip": (html, {"Content-Encoding": "gzip"}),
        "/deflate": (zlib.compress(html), {"Content-Encoding": "deflate"}),
        "/raw-deflate": (zlib.compress(html, wbits=-15), {"Content-Encoding": "deflate"}),
        "/zstd": (zstandard.compress(html), {"Content-Encoding": "zstd"}),
        "/to-signed": ("", {"Location": "/signed?key=a%2Fb%3A%7E"}),
        "/to-unescaped": ("", {"Location": "/grüße?a b"}),
        "/moved": (page("Redirecting", refresh), {}),
        "/short": (page("https://a.example", f"<noscript>{refresh}</noscript>"), {}),
        "/dead-end": (page("A", refresh.replace("/a", "/gone")), {}),
        "/app": (page("Loading", "<link type=application/json+oembed href=/oembed>"), {}),
        "/bucket.png": (png, {"Content-Type": "binary/octet-stream"}),
        "/viewer.png": (png, {}),
        "/gzip.png": (gzip.compress(png), {"Content-Encoding": "gzip"}),
    }
    for path, (body, headers) in responses.items():
        site.add(path, body)
        site.extra_headers[path] = headers
    for path in (*responses, "/paywall", "/bots-get-404"):
        app.clock.seconds += 6
        embeds = (await shown.post(site.url + path))["embeds"]
        expected = ("image", None) if path.endswith(".png") else ("link", "A")
        assert [(embed["type"], embed.get("title")) for embed in embeds] == [expected], path


async def test_redirects_and_oembed_obey_the_outbound_policy(site: Site, shown: PreviewEnv):
    unlisted = site.add("/unlisted", page("B")).replace("127.0.0.1", "localhost")
    site.extra_headers["/redirect"] = {"Location": unlisted}
    tags = f"<meta http-equiv=refresh content=0;{unlisted}>"
    tags += f"<link type=application/json+oembed href={unlisted}>"
    message = await shown.post(f"{site.add('/redirect', '')} {site.add('/a', page('A', tags))}")
    assert [embed["title"] for embed in message["embeds"]] == ["A"]
    assert "/unlisted" not in site.asked


async def test_a_placeholder_is_skipped_and_a_large_image_shrinks(
    site: Site, shown: PreviewEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(fetch, "MAX_IMAGE_BYTES", 20_000)
    pixel, large = site.add("/pixel", noise(1, 1)), site.add("/large", noise(1600, 10))
    tags = f"<meta name=og:image content={pixel}><meta name=twitter:image content={large}>"
    message = await shown.post(f"{site.add('/a', tags)} {large}")
    assert [embed["thumbnail"]["width"] for embed in message["embeds"]] == [MAX_IMAGE_SIDE] * 2
