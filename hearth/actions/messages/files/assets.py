"""Stores the images of users, guilds, roles and channels."""

import sys
from collections.abc import AsyncIterator
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from hearth.actions.messages.files.quotas import charge_recent_bytes, require_storage_quota
from hearth.core.commits import Entity
from hearth.core.errors import invalid_form
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.blobs import Blob
from hearth.core.messages.files.cdn_urls import DEFAULT_AVATAR_PATH, asset_keys, parse_cdn_url
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import data_uri_size, parse_data_uri, sniff_image_type
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.ports.errors import StorageError
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope
from hearth.util.fair_queue import FairQueue, compute_threads
from hearth.util.outside_lock import outside_lock

MAX_ASSET_BYTES = 8 << 20
"""Maximum size of an avatar, icon, banner or splash."""

MAX_ICON_BYTES = 256 << 10
"""The same limit as for emojis."""

IMAGE_BODY_BYTES = 12 << 20
"""Maximum size of a request with an image. Base64 makes it a third larger."""

_decodings = FairQueue(sys.maxsize, per_person=1)
"""A decoded image is in memory until it is stored, so each person's go one at a time."""


async def as_chunks(data: bytes) -> AsyncIterator[bytes]:
    """Wrap bytes as an async stream."""
    yield data


async def store_blob(runtime: Runtime, data: bytes) -> Blob:
    """Store bytes as they are, or raise 503 if the disk is full. Not for photos or videos."""
    try:
        return await runtime.blobs.put(as_chunks(data), len(data))
    except StorageError as error:
        raise error.to_api_error() from error


async def decode_image(field: str, data_uri: str, max_bytes: int) -> bytes:
    """Return the image file in a data URI; reject other data, naming `field`."""
    _check_size(field, data_uri, max_bytes)
    data = await compute_threads.run(partial(parse_data_uri, data_uri))
    if data is None or sniff_image_type(data) is None:
        text = "Expected a data URI of a PNG, JPEG, GIF, WebP, AVIF or HEIC image."
        raise invalid_form(((field,), "IMAGE_INVALID", text))
    return data


def _check_size(field: str, data_uri: str, max_bytes: int) -> None:
    if data_uri_size(data_uri) > max_bytes:
        text = f"File cannot be larger than {max_bytes / 1024:.1f} kb."
        raise invalid_form(((field,), "BINARY_TYPE_MAX_SIZE", text))


async def store_image(
    runtime: Runtime, field: str, data_uri: str, max_bytes: int = MAX_ASSET_BYTES, *, sender_id: int
) -> tuple[Blob, MediaInfo]:
    """Store the image of a data URI without its metadata; reject other data, naming `field`."""
    _check_size(field, data_uri, max_bytes)  # A refusal needs no turn.
    store = partial(_decode_and_store, runtime, field, data_uri, max_bytes, sender_id)
    return await outside_lock(("image", field), store)


async def _decode_and_store(
    runtime: Runtime, field: str, data_uri: str, max_bytes: int, sender_id: int
) -> tuple[Blob, MediaInfo]:
    async with _decodings.turn():
        data = await decode_image(field, data_uri, max_bytes)
        await charge_recent_bytes(runtime, sender_id, len(data))
        try:
            return await runtime.images.store_image(as_chunks(data), max_bytes)
        except InvalidImageError as bad:
            raise invalid_form(((field,), "IMAGE_INVALID", str(bad))) from None
        except StorageError as error:
            raise error.to_api_error() from error


class ImageChange(NamedTuple):
    """A changed image: its hash, and the rows that the commit has to save and delete."""

    hash: str | None
    save: list[Entity]
    delete: list[Entity]


async def prepare_image_change(
    scope: Scope,
    field: str,
    data_uri: str | None,
    path: str,
    *,
    max_bytes: int = MAX_ASSET_BYTES,
    **owners: int,
) -> ImageChange:
    """Prepare a new image at `path`, or its removal. `owners` are the IDs of its `Asset`.

    Rejects an invalid `data_uri`, naming `field`.
    """
    if not data_uri:
        return ImageChange(None, [], [Asset(path=path, hash=None, blob=b"", type="")])
    blob, content = await store_image(
        scope.runtime, field, data_uri, max_bytes, sender_id=scope.caller.user_id
    )
    hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
    asset = Asset(path=path, hash=hash, blob=blob.hash, type=asset_type(content), **owners)
    return ImageChange(hash, [await charge_asset(scope, asset, blob.size)], [])


async def charge_asset(scope: Scope, asset: Asset, size: int) -> Asset:
    """Return a new asset that counts against the caller's allowance, or reject it."""
    caller_id = scope.caller.user_id
    if not caller_id:
        return asset
    # Replacing an image needs room only for the difference.
    replaced = await scope.runtime.metadata.asset(asset.path)
    freed = replaced.size if replaced and replaced.uploader_id == caller_id else 0
    if size > freed:
        await require_storage_quota(scope.runtime, None, caller_id, size - freed)
    return replace(asset, uploader_id=caller_id, size=size)


def asset_type(content: MediaInfo) -> str:
    """Return the `type` of an `Asset`, such as "png"."""
    return (content.content_type or "").removeprefix("image/")


async def find_asset(runtime: Runtime, path: str) -> Asset | None:
    """Return the image at a CDN path, or None."""
    for key, hash in asset_keys(path):
        asset = await runtime.metadata.asset(key)
        if asset is not None and (asset.hash or None) == hash:
            return asset
    return None


async def local_image_url(runtime: Runtime, url: str) -> str | None:
    """Return this server's URL for a CDN URL of any host, if it has that image."""
    path, query = parse_cdn_url(url) or ("", "")
    if DEFAULT_AVATAR_PATH.fullmatch(path) or await find_asset(runtime, path):
        return f"{runtime.settings.origin}/cdn/{path}?{query}".removesuffix("?")
    return None
