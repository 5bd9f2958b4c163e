"""External images in embeds are copied, and follow their message."""

from collections.abc import AsyncIterator
from typing import Any
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.messages.files import quotas
from hearth.core.messages.files.attachments import IS_ANIMATED
from hearth.core.messages.previews.embed_images import MAX_COPIES, portable_embeds
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import follow, uploaded_file
from tests.support.actions.gifs import configure, delete, served_type
from tests.support.fakes.gif_site import GifSite, gif_site


@pytest.fixture
async def site() -> AsyncIterator[GifSite]:
    async with gif_site() as running:
        yield running


def card(image: str, icon: str) -> dict[str, Any]:
    return {"image": {"url": image}, "author": {"name": "Feed", "icon_url": icon}}


async def test_copies_follow_edits_and_deletion(app: AppHarness, site: GifSite) -> None:
    chat, gif, png = configure(app, site), f"{site.url}/a.gif", f"{site.url}/a.png"
    page = {"url": f"{site.url}/page?image=b.png"}
    message = await chat.post("", embeds=[card(gif, png) | {"thumbnail": page}])
    (embed,) = message["embeds"]
    image, icon = embed["image"], embed["author"]["proxy_icon_url"]
    assert (image["url"], image["width"], image["flags"]) == (gif, 240, IS_ANIMATED)
    assert (embed["author"]["icon_url"], embed["thumbnail"]) == (png, page)
    assert (message["attachments"], message["edited_timestamp"]) == ([], None)
    assert app.take_events() == ["MESSAGE_CREATE", "MESSAGE_UPDATE"]

    # Bots send back what they have received.
    assert (await chat.edit(message, embeds=[embed], attachments=[]))["embeds"] == [embed]
    assert app.take_events() == ["MESSAGE_UPDATE"]
    assert await served_type(app, image["proxy_url"]) == "image/gif"

    assert (await chat.edit(message, embeds=[card(png, png)]))["attachments"] == []
    await follow(app)
    assert await served_type(app, image["proxy_url"]) is None
    assert await served_type(app, icon) == "image/png"
    await delete(app, message)
    assert await served_type(app, icon) is None


async def test_copies_are_bounded_and_leave_room_for_uploads(
    app: AppHarness, site: GifSite
) -> None:
    chat, url = configure(app, site), f"{site.url}/a.png#"
    embeds = [card(f"{url}a{n}", f"{url}b{n}") | {"thumbnail": {"url": url}} for n in range(10)]
    message = await chat.post("", embeds=embeds)
    await follow(app)
    assert len(await app.leader.metadata.message_files([int(message["id"])])) == MAX_COPIES
    place = {"channel_id": TEXT, "message_id": int(message["id"])}
    await app.call("update_message", BOB, {}, uploads=[await uploaded_file(app)], **place)
    edited = await chat.again(message)
    assert (edited["embeds"], len(edited["attachments"])) == (message["embeds"], 1)


async def test_a_forward_has_its_own_copies_or_links(app: AppHarness, site: GifSite) -> None:
    url = f"{site.url}/a.png"
    message = await configure(app, site).post("", embeds=[card(url, url)])

    async def forwarded_image() -> Any:
        body = {"message_reference": {"type": 1, "message_id": message["id"], "channel_id": TEXT}}
        forward = await app.call("create_message", BOB, body, channel_id=TEXT)
        return forward["message_snapshots"][0]["message"]["embeds"][0]["image"]

    image = await forwarded_image()
    denied = {"type": 0, "deny": str(int(P.ATTACH_FILES))}
    place = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, denied, **place)
    assert await forwarded_image() == {"url": url}
    await delete(app, message)
    assert await served_type(app, image["proxy_url"]) == "image/png"


async def test_webhooks_get_copies_unless_previews_are_off(app: AppHarness, site: GifSite) -> None:
    chat = configure(app, site)
    hook = await app.call("create_webhook", ANN, {"name": "Feed"}, channel_id=TEXT)
    place = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    for enabled in (True, False):
        await app.call("update_channel", ANN, {"link_previews": enabled}, channel_id=TEXT)
        body = {"embeds": [{"image": {"url": f"{site.url}/{enabled}.png"}}]}
        message = await app.call("execute_webhook", 0, body, query={"wait": "1"}, **place)
        assert ("proxy_url" in (await chat.again(message))["embeds"][0]["image"]) == enabled
    assert len(site.requests) == 1


@pytest.mark.parametrize("quota", ["guild_bytes", "user_bytes"])
async def test_downloads_obey_storage_quotas(app: AppHarness, site: GifSite, quota: str) -> None:
    app.leader.settings.media = replace(app.leader.settings.media, **{quota: 10})
    page, embed = f"{site.url}/p?video=a.webm", {"image": {"url": f"{site.url}/a.png"}}
    message = await configure(app, site).post(f"{page} {site.url}/a.webm", embeds=[embed])
    preview = {"type": "link", "title": "Clip", "url": page}
    assert message["embeds"] == [{"type": "rich", **embed}, preview]


async def test_downloads_count_as_recent_uploads(
    app: AppHarness, site: GifSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(quotas, "max_recent_bytes", AsyncMock(return_value=10))
    chat = configure(app, site)
    for name in ("a", "b"):
        await chat.post(f"{site.url}/{name}.png")
    assert len(site.requests) == 1


def test_an_export_names_the_copy() -> None:
    stored = b'[{"type":"rich","image":{"url":"https://a.test/a","proxy_url":"attachment://1"}}]'
    assert portable_embeds(stored) == b'[{"type":"rich","image":{"url":"attachment://1"}}]'
