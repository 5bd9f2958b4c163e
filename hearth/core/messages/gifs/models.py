"""GIFs in the picker: search results, favorites and recently sent ones."""

from typing import Annotated

from msgspec import Meta, Struct

GIF_LIBRARY = 18
"""The kind of `UserSetting` that holds a user's `GifLibrary` as JSON."""

MAX_FAVORITES = 250
MAX_RECENT = 30
MAX_PAGES = 20
MAX_TITLE_LENGTH = 100
MAX_URL_LENGTH = 1024

Pixels = Annotated[int, Meta(ge=1, le=1 << 16)]


class Gif(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A reference to a GIF. It holds no copy, so a deleted upload leaves all favorites.

    An upload has only `file_id`. A link has `url`, and either the `file_id` of its preview or a
    provider's `thumbnail_url`.
    """

    key: str
    width: int
    height: int
    title: str = ""
    video: bool = False
    url: str | None = None
    file_id: int | None = None
    thumbnail_url: str | None = None


class GifLibrary(Struct):
    """A user's GIFs, newest first."""

    favorites: list[Gif] = []
    recent: list[Gif] = []


class GifPage(Struct, frozen=True):
    """One page of a provider's results."""

    gifs: list[Gif]
    has_more: bool


class GifSearchQuery(Struct, kw_only=True):
    """A search. An empty `q` asks for trending GIFs."""

    q: Annotated[str, Meta(max_length=50)] = ""
    page: Annotated[int, Meta(ge=1, le=MAX_PAGES)] = 1


class GifSource(Struct, kw_only=True):
    """The URL under which this server shows a GIF. Its signature may have expired."""

    src: Annotated[str, Meta(max_length=4096)]


class GifSave(GifSource, kw_only=True):
    """A GIF to remember. `url` is the link that posts it; uploads have none."""

    width: Pixels
    height: Pixels
    title: Annotated[str, Meta(max_length=1024)] = ""
    video: bool = False
    url: Annotated[str, Meta(max_length=MAX_URL_LENGTH, pattern=r"^https?://\S+$")] | None = None


class GifObject(Struct, kw_only=True):
    """A GIF with a freshly signed `src` on this server, or in direct mode the provider's URL.

    Only uploads have a `size`, in bytes.
    """

    key: str
    src: str
    url: str | None
    title: str
    width: int
    height: int
    video: bool
    size: int | None
    age_restricted: bool = False


class GifLibraryObject(Struct, kw_only=True):
    """A user's GIFs, and the name of the provider if `search_gifs` is available."""

    favorites: list[GifObject]
    recent: list[GifObject]
    provider: str | None


class GifPageObject(Struct, kw_only=True):
    """One page of search results."""

    gifs: list[GifObject]
    has_more: bool


class GifUploadObject(Struct, kw_only=True):
    """A finished upload, for the `attachments` of a new message."""

    filename: str
    upload_filename: str
