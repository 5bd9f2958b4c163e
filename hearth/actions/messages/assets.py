"""Stores the pictures of users, guilds, roles and channels."""

from collections.abc import AsyncIterator
from typing import NamedTuple

from hearth.core.commits import Noun
from hearth.core.errors import invalid_form
from hearth.core.images import data_uri_size, parse_data_uri, sniff
from hearth.core.media import FileContent
from hearth.core.models.assets import Asset
from hearth.core.ports.blobs import Blob
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.world.world import World

MOST_PICTURE_BYTES = 8 << 20
"""Maximum size of an avatar, icon, banner or splash."""

MOST_ICON_BYTES = 256 << 10
"""Maximum size of a role icon, as of an emoji."""

PICTURE_BODY_BYTES = 12 << 20
"""Maximum size of a request with a picture. Base64 makes it a third larger."""


async def as_chunks(data: bytes) -> AsyncIterator[bytes]:
    """Yield bytes for a function that reads a stream."""
    yield data


async def keep(world: World, data: bytes) -> Blob:
    """Store bytes that are no photo or video as a blob; refuse with 503 if the disk is full."""
    try:
        return await world.blobs.put(as_chunks(data), len(data))
    except StorageFull as error:
        raise error.refused() from error


def decode_image(field: str, data_uri: str, max_bytes: int) -> bytes:
    """Return the image file in a data URI; refuse other data, naming `field`."""
    if data_uri_size(data_uri) > max_bytes:
        text = f"File cannot be larger than {max_bytes / 1024:.1f} kb."
        raise invalid_form(((field,), "BINARY_TYPE_MAX_SIZE", text))
    data = parse_data_uri(data_uri)
    if data is None or sniff(data) is None:
        text = "Expected a data URI of a PNG, JPEG, GIF, WebP, AVIF or HEIC image."
        raise invalid_form(((field,), "IMAGE_INVALID", text))
    return data


async def picture(
    world: World, field: str, data_uri: str, most: int = MOST_PICTURE_BYTES
) -> tuple[Blob, FileContent]:
    """Store the picture of a data URI without its metadata; refuse other data, naming `field`."""
    data = decode_image(field, data_uri, most)
    try:
        return await world.pictures.clean(as_chunks(data), most)
    except BadPicture as bad:
        raise invalid_form(((field,), "IMAGE_INVALID", str(bad))) from None
    except StorageFull as error:
        raise error.refused() from error


class PictureChange(NamedTuple):
    """A changed picture: its hash, and the rows that the commit has to save and delete."""

    hash: str | None
    save: list[Noun]
    delete: list[Noun]


async def set_picture(
    world: World,
    field: str,
    data_uri: str | None,
    path: str,
    *,
    most: int = MOST_PICTURE_BYTES,
    **owners: int,
) -> PictureChange:
    """Prepare a new picture at `path`, or its removal. `owners` are the IDs of its `Asset`.

    Refuses an invalid `data_uri`, naming `field`.
    """
    if not data_uri:
        return PictureChange(None, [], [Asset(path=path, hash=None, blob=b"", type="")])
    blob, content = await picture(world, field, data_uri, most)
    hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
    asset = Asset(path=path, hash=hash, blob=blob.hash, type=picture_type(content), **owners)
    return PictureChange(hash, [asset], [])


def picture_type(content: FileContent) -> str:
    """Return the `type` of an `Asset`, such as "png"."""
    return (content.content_type or "").removeprefix("image/")
