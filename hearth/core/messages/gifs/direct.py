"""Direct mode, in which browsers contact the GIF provider and the server never does."""

import re
from typing import Literal
from urllib.parse import urlsplit

from msgspec import Struct

from hearth.core.messages.embeds import EmbedMediaObject, EmbedObject, EmbedProviderObject

ProviderName = Literal["KLIPY", "GIPHY"]
Rating = Literal["g", "pg", "pg-13", "r"]


class DirectGifsObject(Struct, frozen=True, kw_only=True):
    """How a client reaches the GIF provider. It must get the user's `gif_consent` first.

    `page_pattern` matches the provider's page for a GIF, and captures its ID.
    """

    name: ProviderName
    api_origin: str
    media_origins: tuple[str, ...]
    page_pattern: str
    key: str = ""
    rating: Rating = "g"

    def is_media(self, url: str) -> bool:
        """Return whether a URL leads to one of the provider's files."""
        return any(url.startswith(origin + "/") for origin in self.media_origins)

    def is_gif(self, url: str) -> bool:
        """Return whether a URL leads to one of the provider's files or GIF pages."""
        return self.is_media(url) or re.match(self.page_pattern, url) is not None

    def embed(self, url: str) -> EmbedObject:
        """Return the preview of a GIF's link, which holds nothing but that link."""
        embed = EmbedObject(type="image", url=url, provider=EmbedProviderObject(name=self.name))
        if urlsplit(url).path.endswith((".mp4", ".webm")):
            embed.type, embed.video = "gifv", EmbedMediaObject(url=url)
        elif self.is_media(url):
            embed.thumbnail = EmbedMediaObject(url=url)
        return embed


PROVIDER_SITES = {
    "klipy": DirectGifsObject(
        name="KLIPY",
        api_origin="https://api.klipy.com",
        media_origins=tuple(f"https://static{shard}.klipy.com" for shard in ("", 1, 2)),
        page_pattern=r"^https://(?:www\.)?klipy\.com/gifs/([A-Za-z0-9_%-]+)/?(?:[?#]|$)",
    ),
    "giphy": DirectGifsObject(
        name="GIPHY",
        api_origin="https://api.giphy.com",
        media_origins=(
            *(f"https://media{shard}.giphy.com" for shard in ("", 0, 1, 2, 3, 4)),
            "https://i.giphy.com",
        ),
        page_pattern=r"^https://(?:www\.)?giphy\.com/(?:gifs|stickers|embed)/"
        r"(?:[^/?#]*-)?([A-Za-z0-9]+)(?:[/?#]|$)",
    ),
}
"""By `gifs.provider`."""
