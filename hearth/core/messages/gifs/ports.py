"""The ports that search for GIFs and download their thumbnails."""

from typing import Protocol

from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.gifs.models import GifPage


class GifSearch(Protocol):
    """A provider's search API."""

    name: str

    async def search(self, query: str, page: int) -> GifPage:
        """Return matching GIFs, or trending ones for an empty query. Raises `ApiError`."""
        ...


class GifProxy(Protocol):
    """Downloads GIFs, so that browsers never contact the sites that host them."""

    async def fetch(self, url: str, user_id: int | None) -> Attachment | None:
        """Return the image or video behind a URL. A download counts against the user's quota."""
        ...
