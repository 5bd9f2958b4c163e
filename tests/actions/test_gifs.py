"""GIF and video links, favorites, and search through a provider."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp.test_utils import make_mocked_request

from hearth.actions.messages import gifs
from hearth.actions.messages.previews import LinkPreviews
from hearth.config.sections import Config, Gifs, Outside
from hearth.core import gif_errors as errors
from hearth.core.errors import Error, Refused
from hearth.core.models.attachments import IS_ANIMATED, VALID_S
from hearth.core.permissions import P
from hearth.net.rest.files import Files
from hearth.server.gifs import configure_gifs, start_gifs
from hearth.server.previews import reader_of
from hearth.server.stored_settings import LiveSettings
from tests.actions.house import ANN, BOB, GUILD, TEXT, House
from tests.actions.test_attachments import post, sent
from tests.actions.test_previews import Shown
from tests.gif_site import API_KEY, GifSite, gif_site
from tests.pictures import moving

SIZE = {"width": 24, "height": 16}


@pytest.fixture
async def site() -> AsyncIterator[GifSite]:
    async with gif_site() as running:
        yield running


def configure(house: House, site: GifSite, **settings: Any) -> Shown:
    outside = Outside(allowed_hosts=(site.host,))
    config = Config(outside=outside, gifs=Gifs(api_url=site.url, **settings))
    configure_gifs(config, house.owner)
    previews = LinkPreviews(house.owner, reader_of(config, house.owner))
    house.owner.preview_links = previews.add
    return Shown(house, previews)


async def served_type(house: House, src: str) -> str | None:
    """Return the content type under which the server serves a URL, or None if it refuses."""
    request = make_mocked_request("HEAD", src.removeprefix("http://localhost"))
    try:
        response = await Files(house.owner).answer(request, request.path.split("/", 2)[2])
    except Refused:
        return None
    return response.content_type


async def favorites(house: House) -> list[Any]:
    return (await house.call("list_my_gifs", BOB))["favorites"]


async def star_upload(house: House) -> Any:
    upload = await sent(house, data=moving(), filename="wave.gif", content_type="image/gif")
    message = await post(house, upload, who=ANN)
    await house.call("add_favorite_gif", BOB, {"src": message["attachments"][0]["url"], **SIZE})
    return message


async def delete(house: House, message: Any) -> None:
    await house.call("delete_message", ANN, channel_id=TEXT, message_id=int(message["id"]))


async def test_links_to_gifs_and_videos_play(house: House, site: GifSite) -> None:
    chat = configure(house, site)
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
        house.clock.seconds += 6
        message = await chat.post(site.url + path)
        (embed,) = message["embeds"]
        is_animated = embed.get("thumbnail", {}).get("flags") == IS_ANIMATED
        traits = embed["type"] + " animated" * is_animated + " playable" * ("video" in embed)
        assert (traits, message["attachments"]) == (expected, []), path
        if "video" in embed:
            assert await served_type(house, embed["video"]["url"]) == "video/webm"
            assert (await chat.edit(message, content="no link"))["embeds"] == []
            assert await served_type(house, embed["video"]["url"]) is None


async def test_a_favorite_upload_outlives_its_url_but_not_its_message(house: House) -> None:
    message = await star_upload(house)
    assert house.told()[-1] == "USER_GIFS_UPDATE"
    house.clock.seconds += VALID_S
    assert await served_type(house, message["attachments"][0]["url"]) is None
    (gif,) = await favorites(house)
    assert (gif["title"], await served_type(house, gif["src"])) == ("wave.gif", "image/gif")
    assert (await house.call("list_my_gifs", ANN))["favorites"] == []

    upload = await house.call("create_gif_upload", BOB, gif, channel_id=TEXT)
    files = [{"id": 0, "uploaded_filename": upload["upload_filename"]}]
    (copy,) = (await post(house, attachments=files))["attachments"]
    assert (copy["filename"], copy["flags"]) == ("wave.gif", IS_ANIMATED)
    await delete(house, message)
    assert await favorites(house) == []


async def test_favorites_obey_read_permissions(house: House) -> None:
    await star_upload(house)
    (gif,) = await favorites(house)
    denied = {"type": 0, "deny": str(int(P.READ_MESSAGE_HISTORY))}
    place = {"channel_id": TEXT, "overwrite_id": GUILD}
    await house.call("set_channel_permission_overwrite", ANN, denied, **place)
    assert await favorites(house) == []
    house.told()
    await house.refused(errors.UNKNOWN_GIF, "add_favorite_gif", BOB, gif)
    await house.refused(errors.UNKNOWN_GIF, "create_gif_upload", BOB, gif, channel_id=TEXT)


async def test_a_favorite_link_outlives_its_message(house: House, site: GifSite) -> None:
    url = f"{site.url}/p?image=a.gif&video=a.webm"
    message = await configure(house, site).post(url)
    src = message["embeds"][0]["video"]["url"]
    await house.call("add_favorite_gif", BOB, {"src": src, "url": url, "video": True, **SIZE})
    await delete(house, message)
    (gif,) = await favorites(house)
    assert (gif["url"], await served_type(house, gif["src"])) == (url, "video/webm")
    await house.call("delete_favorite_gif", BOB, key=gif["key"])
    assert await favorites(house) == []


async def test_lists_are_bounded(house: House, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gifs, "MAX_FAVORITES", 2)
    monkeypatch.setattr(gifs, "MAX_RECENT", 2)
    a, b, c = ({"src": "", "url": f"http://localhost/{name}", **SIZE} for name in "abc")
    await delete(house, await star_upload(house))
    for gif in (a, b, a):
        await house.call("add_favorite_gif", BOB, gif)
    house.told()
    await house.refused(errors.TOO_MANY_FAVORITE_GIFS, "add_favorite_gif", BOB, c)
    for gif in (a, b, c, b):
        await house.call("add_recent_gif", BOB, gif)
    recent = (await house.call("list_my_gifs", BOB))["recent"]
    assert [gif["url"] for gif in recent] == [b["url"], c["url"]]
    await house.call("clear_recent_gifs", BOB)
    library = await house.call("list_my_gifs", BOB)
    assert (len(library["favorites"]), library["recent"]) == (2, [])


@pytest.mark.parametrize(
    ("provider", "rating"), [("klipy", "content_filter=high"), ("giphy", "rating=g")]
)
async def test_search(house: House, site: GifSite, provider: str, rating: str) -> None:
    configure(house, site, provider=provider, api_key=API_KEY, rating="g")
    page = await house.call("search_gifs", BOB, query={"q": "Käse & co"})
    assert page == await house.call("search_gifs", ANN, query={"q": " käse & co"})
    (request,) = site.requests
    assert request.path.endswith("/gifs/search")
    assert rating in request.query_string
    assert API_KEY not in str(page)
    assert (len(page["gifs"]), page["has_more"]) == (4, True)
    gif = page["gifs"][0]
    assert (gif["title"], gif["url"]) == ("käse & co 0", f"{site.url}/media/0/full.gif")
    assert not (await house.call("search_gifs", BOB, query={"page": 2}))["has_more"]
    assert site.requests[-1].path.endswith("/gifs/trending")

    assert await served_type(house, gif["src"] + "?animated=false") == "image/webp"
    assert await served_type(house, gif["src"][:-4]) is None
    house.clock.seconds += VALID_S
    assert await served_type(house, gif["src"]) is None
    await house.call("add_favorite_gif", BOB, gif)
    assert await served_type(house, (await favorites(house))[0]["src"]) == "image/gif"
    assert site.requests[-1].path == "/media/0/small.gif"


async def test_a_key_from_the_console_applies_at_once(house: House, site: GifSite) -> None:
    config = Config(outside=Outside(allowed_hosts=(site.host,)), gifs=Gifs(api_url=site.url))
    house.owner.server_settings = live = await LiveSettings.open(config, house.owner)
    start_gifs(house.owner)
    await live.change({"gifs.api_key": API_KEY})
    assert (await house.call("list_my_gifs", BOB))["provider"] == "KLIPY"
    assert API_KEY not in str(live.show())
    with pytest.raises(Refused):  # The key must not go to another provider.
        await live.change({"gifs.provider": "giphy"})
    await live.change({"previews.enabled": False})
    assert (await house.call("list_my_gifs", BOB))["provider"] is None


async def test_provider_errors_are_named(house: House, caplog: pytest.LogCaptureFixture) -> None:
    async def fails_with(error: Error) -> None:
        await house.refused(error, "search_gifs", BOB, query={"q": "cat"})

    caplog.set_level("DEBUG")
    async with gif_site() as site:
        configure(house, site)
        await fails_with(errors.GIF_SEARCH_DISABLED)
        configure(house, site, api_key=API_KEY)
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
