"""Stores the images of webhooks: their own, and those that messages name in `avatar_url`.

A message keeps the image that it was posted with. Each image therefore has an `Asset` of its
own, which lasts as long as the guild. Readers never load an image from another server.
"""

import asyncio
import re

from hearth.actions.messages.files.assets import asset_type, store_image
from hearth.actions.webhooks.scopes import WebhookTokenScope
from hearth.core.errors import invalid_form
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.blobs import BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.ports.errors import StorageFullError
from hearth.core.webhooks.models import Webhook
from hearth.runtime.runtime import Runtime

AVATAR_SIZE_PX = 128
"""Maximum width and height of an image from `avatar_url`, in pixels."""

MAX_RESIZED_BYTES = 1 << 20
"""Maximum size of such an image after it was made small."""

RESIZE_THRESHOLD_BYTES = 64 << 10
"""Size above which a webhook's own image is made small too. Nobody can delete a used one."""

DOWNLOAD_TIMEOUT_S = 2.0
"""Maximum time that a message waits for its image. The download goes on for later messages."""

CACHE_TTL_S = 1800.0
"""Time for which the image of an address is used again."""

MAX_CACHED_URLS = 2000
"""Maximum addresses whose images are remembered."""

_LOCAL_ASSET_URL = re.compile(
    r"/((?:guilds/\d{1,20}/users/\d{1,20}/avatars|(?:avatars|icons)/\d{1,20}))"
    r"/((?:a_)?[0-9a-f]{32})\.\w+(?:\?|$)"
)
"""The address of an avatar or icon. The host does not count, because libraries have Discord's."""


def build_avatar_asset(webhook: Webhook, hash: str, blob: bytes = b"", type: str = "") -> Asset:
    """Return the row of one image of a webhook. Without a blob, it serves to delete the row."""
    path = f"avatars/{webhook.id}/{hash}"
    return Asset(path=path, hash=hash, blob=blob, type=type, guild_id=webhook.guild_id)


async def store_webhook_avatar(runtime: Runtime, webhook: Webhook, data_uri: str) -> Asset:
    """Store the image of a data URI; return the row that the commit has to save."""
    blob, content = await store_image(runtime, "avatar", data_uri)
    if blob.size > RESIZE_THRESHOLD_BYTES:
        try:
            return await _resize_avatar(runtime, webhook, blob.hash)
        except InvalidImageError as bad:
            raise invalid_form((("avatar",), "IMAGE_INVALID", str(bad))) from None
        except StorageFullError as error:
            raise error.to_api_error() from error
    hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
    return build_avatar_asset(webhook, hash, blob.hash, asset_type(content))


async def resolve_avatar_url(scope: WebhookTokenScope, url: str) -> str | None:
    """Return the hash of the image at `url` as an image of the webhook; None if there is none.

    An image on this server is always shown. Others are downloaded where links get previews.
    """
    runtime, key = scope.runtime, (scope.webhook.id, url)
    cache, now = runtime.webhooks.avatars, runtime.clock.now()
    expires, hash = cache.get(key, (0.0, None))
    if now < expires:
        return hash
    try:
        asset = await _copy_local_avatar(scope, url) or await _download_avatar(scope, url)
    except (
        TimeoutError,
        InvalidImageError,
        BlobNotFoundError,
        BlobTooLargeError,
        StorageFullError,
    ):
        return None
    if asset is None or asset.hash is None:
        return None
    await runtime.write([asset])
    cache.pop(key, None)
    cache[key] = now + CACHE_TTL_S, asset.hash
    if len(cache) > MAX_CACHED_URLS:
        del cache[next(iter(cache))]
    return asset.hash


async def _copy_local_avatar(scope: WebhookTokenScope, url: str) -> Asset | None:
    """Return the row for an avatar or icon that this server has. Its hash is in the address."""
    match = _LOCAL_ASSET_URL.search(url)
    if match is None:
        return None
    path, hash, metadata = match[1], match[2], scope.runtime.metadata
    asset = await metadata.asset(path) or await metadata.asset(f"{path}/{hash}")
    if asset is None or asset.hash != hash:
        return None
    return build_avatar_asset(scope.webhook, hash, asset.blob, asset.type)


async def _download_avatar(scope: WebhookTokenScope, url: str) -> Asset | None:
    """Return the row for an image from another server, made small."""
    runtime, download = scope.runtime, scope.runtime.webhooks.download
    if download is None or not scope.channel.link_previews:
        return None
    async with asyncio.timeout(DOWNLOAD_TIMEOUT_S):
        original = await download(url, scope.webhook.id)
    return None if original is None else await _resize_avatar(runtime, scope.webhook, original)


async def _resize_avatar(runtime: Runtime, webhook: Webhook, original: bytes) -> Asset:
    """Store a small copy of an image, and return its row."""
    resized = await runtime.images.make_variant(original, "webp", AVATAR_SIZE_PX, animated=False)
    blob = await runtime.blobs.put(runtime.images.cache.read(resized), MAX_RESIZED_BYTES)
    return build_avatar_asset(webhook, blob.hash.hex()[:32], blob.hash, "webp")
