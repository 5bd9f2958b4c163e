"""Leads from links to the app, `/channels/…`, to the archive's pages.

Only the client knows whether its user is logged in. So everybody gets the app's page, which names
the public one: for the client, for link previews and crawlers, and for browsers without scripts.
"""

import re
from typing import NamedTuple

from hearth.actions.community.archive.links import load_links
from hearth.actions.community.archive.reads import list_archive_channels, list_archive_guilds
from hearth.core.ids import MAX_ID
from hearth.core.operations import SYSTEM
from hearth.core.text.markup import Markup, join, tag
from hearth.core.text.references import PageLink, parse_link
from hearth.net.rest.identity import set_title
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

APP_LINK = r"/channels/[0-9]{1,19}(?:/(?:[0-9]{1,19}|threads)){0,5}"


class PublicPage(NamedTuple):
    """The page for a visitor, with its title and metadata if they are known."""

    path: str
    title: str = ""
    metadata: Markup | None = None

    def add_to(self, page: str) -> str:
        """Return the app's page with pointers to this one."""
        tags = join(
            self.metadata,
            tag("meta", name="public-page", content=self.path),
            tag("noscript", tag("meta", http_equiv="refresh", content=f"0; url={self.path}")),
        )
        if self.title:
            return set_title(page, self.title, tags)
        return page.replace("</head>", f"{tags}</head>", 1)


async def find_public_page(runtime: Runtime, path: str) -> PageLink | None:
    """Return the page for a path of the app, or None if its target is unknown or not public."""
    if guild := re.fullmatch(r"/channels/([0-9]+)", path):
        return await _find_guild_page(runtime, int(guild[1]))
    reference = parse_link(f"https://app{path}")
    if reference is None or max(reference) >= MAX_ID:
        return None
    link = (await load_links(runtime, [reference])).get(reference.key)
    return None if link is None or link.is_file else link


async def _find_guild_page(runtime: Runtime, guild_id: int) -> PageLink | None:
    if guild_id not in await dispatch(runtime, list_archive_guilds, SYSTEM, {}):
        return None
    channels = await dispatch(runtime, list_archive_channels, SYSTEM, {"guild_id": guild_id})
    if not channels:
        return None
    first, *others = channels
    path = f"/archive?after={guild_id - 1}" if others else f"/archive/{first.id}"
    return PageLink(path, first.guild_name)
