"""Stores webhook avatars, including per-message overrides from `avatar_url`.

A message keeps the avatar it was posted with, so each image gets its own `Asset`, which lives as
long as the guild. Clients never load avatars from third-party servers.
"""

import asyncio
import re
from functools import partial

from hearth.actions.messages.files.assets import (
    asset_type,
    find_asset,
    store_blob,
    store_image,
)
from hearth.actions.messages.files.local_links import find_shareable_file
from hearth.actions.webhooks.scopes import WebhookTokenScope
from hearth.core.errors import invalid_form
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.blobs import Blob, BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.files.cdn_urls import DEFAULT_AVATAR_PATH, parse_cdn_url, parse_file_link
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import IMAGE_MIME_TYPES
from hearth.core.ports.errors import StorageError
from hearth.core.users.default_avatars import default_avatar
from hearth.core.webhooks.models import Webhook
from hearth.runtime.runtime import Runtime
from hearth.util.outside_lock import outside_lock

AVATAR_SIZE_PX = 128
"""Maximum width and height of an image from `avatar_url`, in pixels."""

MAX_RESIZED_BYTES = 1 << 20

RESIZE_THRESHOLD_BYTES = 64 << 10
"""Uploaded avatars above this size are resized too, because a used one cannot be deleted."""

DOWNLOAD_TIMEOUT_S = 2.0
"""How long a message waits for its avatar. The download continues for later messages."""

CACHE_TTL_S = 1800.0
"""How long the avatar for a URL is cached."""


_AVATAR_PATH = re.compile(r"(?<=/)(?:guilds|avatars|icons)/[^?#]+")
"""Finds an avatar or icon behind any base URL. Its hash identifies it."""


def build_avatar_asset(webhook: Webhook, hash: str, blob: bytes = b"", type: str = "") -> Asset:
    """Build the asset row for a webhook avatar. Omit the blob to get a row for deletion."""
    path = f"avatars/{webhook.id}/{hash}"
    return Asset(path=path, hash=hash, blob=blob, type=type, guild_id=webhook.guild_id)


def avatar_sender(webhook: Webhook) -> int:
    """Return the ID whose upload limit a webhook's avatar counts against."""
    return webhook.user_id or webhook.id


async def store_webhook_avatar(runtime: Runtime, webhook: Webhook, data_uri: str) -> Asset:
    """Store the image of a data URI; return the row that the commit has to save."""
    blob, content = await store_image(runtime, "avatar", data_uri, sender_id=avatar_sender(webhook))
    if blob.size > RESIZE_THRESHOLD_BYTES:
        try:
            return await resize_avatar(runtime, webhook, blob.hash)
        except InvalidImageError as bad:
            raise invalid_form((("avatar",), "IMAGE_INVALID", str(bad))) from None
        except StorageError as error:
            raise error.to_api_error() from error
    hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
    return build_avatar_asset(webhook, hash, blob.hash, asset_type(content))


async def resolve_avatar_url(scope: WebhookTokenScope, url: str) -> str | None:
    """Store the image at `url` as a webhook avatar. Return its hash, or None on failure.

    Local images always work. Remote ones are downloaded only where link previews are enabled.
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
        StorageError,
    ):
        return None
    if asset is None or asset.hash is None:
        return None
    await runtime.write([asset])
    cache[key] = now + CACHE_TTL_S, asset.hash
    return asset.hash


async def _copy_local_avatar(scope: WebhookTokenScope, url: str) -> Asset | None:
    """Return a row for an image on this server."""
    runtime, webhook = scope.runtime, scope.webhook
    if link := parse_file_link(url):
        file = await find_shareable_file(scope, link)
        if file is None or file.content_type not in IMAGE_MIME_TYPES.values():
            return None
        return await resize_avatar(runtime, webhook, file.blob)
    found = parse_cdn_url(url) or _AVATAR_PATH.search(url)
    path = found[0] if found else ""
    if default := DEFAULT_AVATAR_PATH.fullmatch(path):
        blob = await store_blob(runtime, default_avatar(int(default[1])))
        return build_avatar_asset(webhook, blob.hash.hex()[:32], blob.hash, "png")
    asset = await find_asset(runtime, path)
    if asset is None:
        return None
    return build_avatar_asset(webhook, asset.hash or asset.blob.hex()[:32], asset.blob, asset.type)


async def _download_avatar(scope: WebhookTokenScope, url: str) -> Asset | None:
    """Download and resize a remote image, and return its row."""
    runtime, download = scope.runtime, scope.runtime.webhooks.download
    if download is None or not scope.channel.link_previews:
        return None
    async with asyncio.timeout(DOWNLOAD_TIMEOUT_S):
        original = await download(url, scope.webhook.id)
    return None if original is None else await resize_avatar(runtime, scope.webhook, original)


async def resize_avatar(runtime: Runtime, webhook: Webhook, original: bytes) -> Asset:
    """Store a small copy of an image, and return its row."""
    blob = await outside_lock(("avatar", original), partial(_store_small_copy, runtime, original))
    return build_avatar_asset(webhook, blob.hash.hex()[:32], blob.hash, "webp")


async def _store_small_copy(runtime: Runtime, original: bytes) -> Blob:
    resized = await runtime.images.make_variant(original, "webp", AVATAR_SIZE_PX, animated=False)
    return await runtime.blobs.put(runtime.images.cache.read(resized), MAX_RESIZED_BYTES)
