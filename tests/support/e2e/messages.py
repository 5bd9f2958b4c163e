"""Helpers that post files and find the controls of messages."""

from typing import Any

import aiohttp
from playwright.async_api import Locator, Page

from tests.support.harness import Client

DEVELOPER_MODE = "if (window === top) localStorage.setItem('hearth.developerMode', 'true')"
"""A page script that adds the menu items that copy IDs."""


async def guild_and_channel(client: Client) -> tuple[str, str]:
    """Return the IDs of the guild and of its first channel."""
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    return guild, (await client.get(f"/guilds/{guild}")).body["system_channel_id"]


async def post_files(client: Client, channel: str, files: dict[str, tuple[bytes, str]]) -> Any:
    form = aiohttp.FormData(quote_fields=False)
    for number, (name, (content, kind)) in enumerate(files.items()):
        form.add_field(f"files[{number}]", content, filename=name, content_type=kind)
    return (await client.call("POST", f"/channels/{channel}/messages", data=form)).body


def button(place: Page | Locator, name: str) -> Locator:
    return place.get_by_role("button", name=name, exact=True)


async def choose(target: Locator, item: str) -> None:
    """Choose an item from a context menu."""
    await target.click(button="right")
    await target.page.get_by_role("menuitem", name=item, exact=True).click()
