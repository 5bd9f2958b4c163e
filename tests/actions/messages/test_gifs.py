"""GIF and video links, favorites, and search through a provider."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from hearth.actions.messages.gifs import picker
from hearth.commands.doctor.services import check_gifs
from hearth.config.sections import Config, GifsConfig, OutboundConfig
from hearth.core import errors
from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.messages.files.attachments import IS_ANIMATED, SIGNED_URL_TTL_S
from hearth.core.messages.gifs.models import GIF_LIBRARY
from hearth.core.permissions import P
from hearth.net.outbound.policy import OutboundPolicy
from hearth.server.gifs import start_gifs
from hearth.server.operator.stored_settings import LiveSettings
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import post, uploaded_file
from tests.support.actions.exports import export
from tests.support.actions.gifs import configure, delete, served_type
from tests.support.actions.retention import run_for, set_rule
from tests.support.fakes.gif_site import API_KEY, GIPHY_OUTAGE, GifSite, gif_site
from tests.support.samples.images import animation

SIZE = {"width": 24, "height": 16}


@pytest.fixture
async def site() -> AsyncIterator[GifSite]:
    async with gif_site() as running:
        yield running


async def favorites(app: AppHarness) -> list[Any]:
    return (await app.call("list_my_gifs", BOB))["favorites"]


async def star_upload(app: AppHarness) -> Any:
    upload = await uploaded_file(
        app, data=animation(), filename="wave.gif", content_type="image/gif"
    )
    message = await post(app, upload, who=ANN)
    await app.call("add_favorite_gif", BOB, {"src": message["attachments"][0]["url"], **SIZE})
    return message


async def test_links_to_gifs_and_videos_play(app: AppHarness, site: GifSite) -> None:
    chat = configure(app, site)
    for path, expected in {
        "/a.gif": "image animated",
        "/p?type=video.other&image=a.gif": "image animated",
        "/p?type=article&image=a.gif": "article animated",
        "/p?image=a.gif&video=a.webm": "gifv playable",
        "/a.gifv?image=a.png&video=a.webm": "gifv playable",
        "/p?image=a.png&video=a.webm": "video playable",
        "/a.webm": "video playable",
        "/p?image=a.png&video=player&video:type=text/html": "article",
        "/p?image=a.gif&video=damaged.mp4": "image animated",
        "/p?video=truncated.webm": "link",
    }.items():
        app.clock.seconds += 6
        message = await chat.post(site.url + path)
        (embed,) = message["embeds"]
        is_animated = embed.get("thumbnail", {}).get("flags") == IS_ANIMATED
        traits = embed["type"] + " animated" * is_animated + " playable" * ("video" in embed)
        assert (traits, message["attachments"]) == (expected, []), path
        if "video" in embed:
            assert await served_type(app, embed["video"]["url"]) == "video/webm"
            assert (await chat.edit(message, content="no link"))["embeds"] == []
            assert await served_type(app, embed["video"]["url"]) is None


async def test_a_favorite_upload_outlives_its_url_but_not_its_message(app: AppHarness) -> None:
    message = await star_upload(app)
    assert app.take_events()[-1] == "USER_GIFS_UPDATE"
    app.clock.seconds += SIGNED_URL_TTL_S
    assert await served_type(app, message["attachments"][0]["url"]) is None
    (gif,) = await favorites(app)
    assert (gif["title"], await served_type(app, gif["src"])) == ("wave.gif", "image/gif")
    assert (await app.call("list_my_gifs", ANN))["favorites"] == []

    with patch.object(app.leader.blobs, "put", side_effect=AssertionError("stored again")):
        upload = await app.call("create_gif_upload", BOB, gif, channel_id=TEXT)
    files = [{"id": 0, "uploaded_filename": upload["upload_filename"]}]
    (copy,) = (await post(app, attachments=files))["attachments"]
    assert (copy["filename"], copy["flags"]) == ("wave.gif", IS_ANIMATED)
    await delete(app, message)
    assert await favorites(app) == []


async def test_favorites_obey_read_permissions(app: AppHarness) -> None:
    await star_upload(app)
    (gif,) = await favorites(app)
    denied = {"type": 0, "deny": str(int(P.READ_MESSAGE_HISTORY))}
    place = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, denied, **place)
    assert await favorites(app) == []
    app.take_events()
    await app.expect_error(errors.UNKNOWN_GIF, "add_favorite_gif", BOB, gif)
    await app.expect_error(errors.UNKNOWN_GIF, "create_gif_upload", BOB, gif, channel_id=TEXT)


async def test_a_favorite_link_outlives_its_message(app: AppHarness, site: GifSite) -> None:
    url = f"{site.url}/p?image=a.gif&video=a.webm"
    message = await configure(app, site).post(url)
    src = message["embeds"][0]["video"]["url"]
    await app.call("add_favorite_gif", BOB, {"src": src, "url": url, "video": True, **SIZE})
    await delete(app, message)
    (gif,) = await favorites(app)
    assert (gif["url"], await served_type(app, gif["src"])) == (url, "video/webm")
    await app.call("delete_favorite_gif", BOB, key=gif["key"])
    assert await favorites(app) == []


async def test_lists_are_bounded(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(picker, "MAX_FAVORITES", 2)
    monkeypatch.setattr(picker, "MAX_RECENT", 2)
    a, b, c = ({"src": "", "url": f"http://localhost/{name}", **SIZE} for name in "abc")
    await delete(app, await star_upload(app))
    for gif in (a, b, a):
        await app.call("add_favorite_gif", BOB, gif)
    app.take_events()
    await app.expect_error(errors.TOO_MANY_FAVORITE_GIFS, "add_favorite_gif", BOB, c)
    for gif in (a, b, c, b):
        await app.call("add_recent_gif", BOB, gif)
    recent = (await app.call("list_my_gifs", BOB))["recent"]
    assert [gif["url"] for gif in recent] == [b["url"], c["url"]]
    await app.call("clear_recent_gifs", BOB)
    library = await app.call("list_my_gifs", BOB)
    assert (len(library["favorites"]), library["recent"]) == (2, [])


@pytest.mark.parametrize(
    ("provider", "rating"), [("klipy", "content_filter=high"), ("giphy", "rating=g")]
)
@pytest.mark.low_thresholds
async def test_search(app: AppHarness, site: GifSite, provider: str, rating: str) -> None:
    configure(app, site, provider=provider, api_key=API_KEY, rating="g")
    page = await app.call("search_gifs", CAT, query={"q": "Käse & co"})
    assert page == await app.call("search_gifs", ANN, query={"q": " käse & co"})
    (request,) = site.requests
    assert request.path.endswith("/gifs/search")
    assert rating in request.query_string
    assert API_KEY not in str(page)
    assert (len(page["gifs"]), page["has_more"]) == (4, True)
    gif = page["gifs"][0]
    assert (gif["title"], gif["url"]) == ("käse & co 0", f"{site.url}/media/0/full.gif")
    assert not (await app.call("search_gifs", BOB, query={"page": 2}))["has_more"]
    assert site.requests[-1].path.endswith("/gifs/trending")

    assert await served_type(app, gif["src"] + "?animated=false") == "image/webp"
    assert await served_type(app, gif["src"][:-4]) is None
    app.clock.seconds += SIGNED_URL_TTL_S
    assert await served_type(app, gif["src"]) is None
    await app.call("add_favorite_gif", BOB, gif)
    assert await served_type(app, (await favorites(app))[0]["src"]) == "image/gif"
    assert site.requests[-1].path == "/media/0/small.gif"


@pytest.mark.low_thresholds
async def test_a_gif_is_served_again_after_others(app: AppHarness, site: GifSite) -> None:
    configure(app, site, provider="klipy", api_key=API_KEY)
    first, second, *_ = (await app.call("search_gifs", CAT))["gifs"]
    for gif in first, second, first:
        assert await served_type(app, gif["src"]) == "image/gif"


async def test_a_key_from_the_console_applies_at_once(app: AppHarness, site: GifSite) -> None:
    config = Config(
        outside=OutboundConfig(allowed_hosts=(site.host,)), gifs=GifsConfig(api_url=site.url)
    )
    for leader in app.leaders:
        leader.operator.settings = await LiveSettings.open(config, leader)
        start_gifs(leader)
    live = app.coordinator.operator.settings
    assert live is not None
    await live.change({"gifs.api_key": API_KEY})
    assert (await app.call("list_my_gifs", BOB))["provider"] == "KLIPY"
    assert API_KEY not in str(live.show())
    with pytest.raises(ApiError):  # The key must not go to another provider.
        await live.change({"gifs.provider": "giphy"})
    shared = await app.call("get_server_config", BOB)
    assert (shared["gif_provider"], shared["direct_gifs"]) == ("KLIPY", None)
    assert "approval" in check_gifs(live.config)[0].text

    await live.change({"gifs.client_key": "public"})
    shared = await app.call("get_server_config", BOB)
    assert (shared["direct_gifs"]["key"], check_gifs(live.config)[0].state) == ("public", "ok")
    assert API_KEY not in str(shared)
    await live.change({"previews.enabled": False})
    assert (await app.call("get_server_config", BOB))["direct_gifs"] is None
    assert "no previews" in check_gifs(live.config)[0].text
    await live.change({"gifs.client_key": None})
    assert (await app.call("list_my_gifs", BOB))["provider"] is None


async def test_provider_errors_are_named(app: AppHarness, caplog: pytest.LogCaptureFixture) -> None:
    async def fails_with(error: ErrorSpec) -> None:
        await app.expect_error(error, "search_gifs", BOB, query={"q": "cat"})

    caplog.set_level("DEBUG")
    async with gif_site() as site:
        configure(app, site)
        await fails_with(errors.GIF_SEARCH_DISABLED)
        configure(app, site, api_key=API_KEY)
        for status, body, error in (
            (401, API_KEY, errors.GIF_KEY_REJECTED),
            (429, "", errors.GIF_QUOTA_EXCEEDED),
            (503, "", errors.GIF_PROVIDER_DOWN),
            (200, "<html>", errors.GIF_BAD_RESPONSE),
            (200, '{"data": []}', errors.GIF_BAD_RESPONSE),
            (200, '{"data": {"data": [null]}}', errors.GIF_BAD_RESPONSE),
        ):
            site.failure = status, body
            await fails_with(error)
    await fails_with(errors.GIF_PROVIDER_DOWN)
    assert "rejected" in caplog.text
    assert API_KEY not in caplog.text


async def test_errors_with_status_200_are_not_cached(app: AppHarness, site: GifSite) -> None:
    configure(app, site, provider="giphy", api_key=API_KEY)
    site.failure = GIPHY_OUTAGE
    await app.expect_error(errors.GIF_PROVIDER_DOWN, "search_gifs", BOB, query={"q": "cat"})
    site.failure = 200, '{"data": [], "meta": {"status": 429}}'
    await app.expect_error(errors.GIF_QUOTA_EXCEEDED, "search_gifs", BOB, query={"q": "cat"})
    site.failure = None
    assert (await app.call("search_gifs", BOB, query={"q": "cat"}))["gifs"]


@pytest.mark.parametrize("provider", ["klipy", "giphy"])
async def test_direct_mode_never_contacts_the_provider(
    app: AppHarness, site: GifSite, provider: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    lookups: list[str] = []

    async def record_lookup(policy: OutboundPolicy, host: str, port: int) -> list[str]:
        lookups.append(host)
        raise OSError

    monkeypatch.setattr(OutboundPolicy, "resolve", record_lookup)
    configure(app, site, provider=provider, api_key=API_KEY)
    proxied = (await app.call("search_gifs", BOB, query={}))["gifs"][0]
    await app.call("add_favorite_gif", BOB, proxied)
    site.requests.clear()
    app.take_events()

    chat = configure(app, site, provider=provider, api_key=API_KEY, client_key="public")
    await app.expect_error(errors.GIF_SEARCH_IS_DIRECT, "search_gifs", BOB, query={})
    assert await served_type(app, proxied["src"]) is None
    small, full = f"{site.url}/small.gif?cid=1", f"{site.url}/full.gif?cid=1&ct=g"
    await app.call("add_favorite_gif", BOB, {"src": small, "url": full, **SIZE})
    assert [gif["src"] for gif in await favorites(app)] == [small, f"{site.url}/media/0/small.gif"]
    video, page = f"{site.url}/a.webm", f"https://{provider}.com/gifs/happy-cat-a1B2"
    message = await chat.post(f"{full} {video} {page} <{small}>")
    credit = {"provider": {"name": provider.upper()}}
    assert message["embeds"] == [
        {"type": "image", "url": full, "thumbnail": {"url": full}, **credit},
        {"type": "gifv", "url": video, "video": {"url": video}, **credit},
        {"type": "image", "url": page, **credit},
    ]
    assert (await chat.edit(message, content="no link"))["embeds"] == []
    assert site.requests == []

    # Other sites can lead to the provider.
    chat = configure(app, site, provider=provider, client_key="public", api_url=None)
    file = f"https://cdn.{provider}.com/a.gif"
    await chat.post(f"{site.url}/redirect?to={file} {site.url}/p?image={file} {file}")
    assert ({request.path for request in site.requests}, lookups) == ({"/redirect", "/p"}, [])


@pytest.mark.parametrize("limit", ["message_days", "file_days"])
async def test_retention_removes_a_favorite_upload(app: AppHarness, limit: str) -> None:
    await star_upload(app)
    await set_rule(app, GUILD, **{limit: 2})
    await run_for(app, 1.9)
    (gif,) = await favorites(app)
    await run_for(app, 0.2)
    assert (await favorites(app), await served_type(app, gif["src"])) == ([], None)


async def test_favorites_are_exported_and_end_with_the_account(
    app: AppHarness, tmp_path: Path
) -> None:
    for leader in app.leaders:
        leader.settings.data = tmp_path
    await star_upload(app)
    (gif,) = await favorites(app)
    assert gif["key"] in str((await export(app, BOB))["settings"])
    await operate(app, "delete_user", {"user": "bob"})
    assert await app.leader.metadata.setting(BOB, GIF_LIBRARY) is None
