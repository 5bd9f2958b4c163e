"""The picker offers the stickers of the server's packs."""

from collections.abc import Callable

import aiohttp
from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server
from tests.support.samples.images import still


async def test_a_sticker_of_a_pack_is_sent(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    art, _ = server.guild("Art", "ann")
    form = aiohttp.FormData({"name": "wave", "tags": "hello"}, default_to_multipart=True)
    form.add_field("file", still(), filename="a.png", content_type="image/png")
    await clients("ann").call("POST", f"/guilds/{art}/stickers", data=form)
    assert server.stop() == 0
    server.env["HEARTH_MEDIA_STICKER_PACKS"] = str(art)
    bob = await WebUser.open(browser, server.start(), "bob")
    await bob.go("Den")
    await bob.page.get_by_role("button", name="Stickers", exact=True).click()
    await bob.page.get_by_role("region", name="Art").get_by_role("button", name="wave").click()
    await expect(
        bob.page.locator("article").get_by_role("img", name="Sticker: wave")
    ).to_be_visible()
    await expect(bob.page.locator("[data-pending]")).to_have_count(0)
    assert bob.faults == []
