"""Open Graph tags for invite pages. Other apps build their previews without running scripts."""

import asyncio
import re
from html import escape
from typing import NamedTuple

from hearth.actions.guilds.invites import invite_resolve
from hearth.core.errors import ApiError
from hearth.core.guilds.invites import InviteGuildObject, InviteQuery
from hearth.core.i18n.texts import Translations
from hearth.core.operations import ANONYMOUS
from hearth.net.rest.identity import set_title
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

INVITE_PATH = re.compile(r"/invite/([\w-]{1,64})/?", re.ASCII)

LOOKUP_TIMEOUT_S = 2.0
"""The page must load even while the guild has no leader."""


class InvitePreview(NamedTuple):
    """Open Graph properties, as plain text."""

    title: str
    description: str
    image: str
    site_name: str
    url: str
    type: str = "website"

    def add_to(self, page: str) -> str:
        """Return the page with this preview's title and tags."""
        tags = [
            f'<meta property="og:{k}" content="{escape(v)}">' for k, v in self._asdict().items()
        ]
        tags.append('<meta name="twitter:card" content="summary">')
        tags.append('<meta name="robots" content="noindex">')
        return set_title(page, self.title, "".join(tags))


async def load_preview(
    runtime: Runtime, code: str, address: str, texts: Translations
) -> InvitePreview:
    """Describe an invite's guild, or only the server if the lookup fails or is rate limited."""
    identity, origin = runtime.settings.identity, runtime.settings.origin
    title, image = identity.name, identity.icon_url("/icon-512.png")
    description = texts.invite_description.format(server=identity.name)
    if (guild := await _find_guild(runtime, code, address)) is not None:
        title = texts.invite_title.format(guild=guild.name)
        if not guild.nsfw:
            description = guild.description or description
            if guild.icon:
                image = f"/cdn/icons/{guild.id}/{guild.icon}.png?size=256"
    return InvitePreview(
        title, description, origin + image, identity.name, f"{origin}/invite/{code}"
    )


async def _find_guild(runtime: Runtime, code: str, address: str) -> InviteGuildObject | None:
    # With a separate rate limit, loading the page doesn't use up the lookups of its script.
    params = {"code": code, "address": f"preview {address}"}
    try:
        async with asyncio.timeout(LOOKUP_TIMEOUT_S):
            invite = await dispatch(runtime, invite_resolve, ANONYMOUS, params, query=InviteQuery())
    except (ApiError, TimeoutError):
        return None
    return invite.guild
