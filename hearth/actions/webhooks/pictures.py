"""Stores the pictures of webhooks: their own, and those that messages name in `avatar_url`.

A message keeps the picture that it was posted with. Each picture therefore has an `Asset` of its
own, which lasts as long as the guild. Readers never load a picture from another server.
"""

import asyncio
import re

from hearth.actions.messages.assets import picture, picture_type
from hearth.actions.webhooks.scopes import ByWebhook
from hearth.core.errors import invalid_form
from hearth.core.models.assets import Asset
from hearth.core.models.webhooks import Webhook
from hearth.core.ports.blobs import NoBlob, TooLarge
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.world.world import World

SIDE = 128
"""Maximum width and height of a picture from `avatar_url`, in pixels."""

SMALL_BYTES = 1 << 20
"""Maximum size of such a picture after it was made small."""

OWN_BYTES = 64 << 10
"""Size above which a webhook's own picture is made small too. Nobody can delete a used one."""

WAIT_S = 2.0
"""Maximum time that a message waits for its picture. The download goes on for later messages."""

KEEP_S = 1800.0
"""Time for which the picture of an address is used again."""

MOST_KEPT = 2000
"""Maximum addresses whose pictures are remembered."""

_KNOWN = re.compile(
    r"/((?:guilds/\d{1,20}/users/\d{1,20}/avatars|(?:avatars|icons)/\d{1,20}))"
    r"/((?:a_)?[0-9a-f]{32})\.\w+(?:\?|$)"
)
"""The address of an avatar or icon. The host does not count, because libraries have Discord's."""


def asset_of(webhook: Webhook, hash: str, blob: bytes = b"", type: str = "") -> Asset:
    """Return the row of one picture of a webhook. Without a blob, it serves to delete the row."""
    path = f"avatars/{webhook.id}/{hash}"
    return Asset(path=path, hash=hash, blob=blob, type=type, guild_id=webhook.guild_id)


async def own_picture(world: World, webhook: Webhook, data_uri: str) -> Asset:
    """Store the picture of a data URI; return the row that the commit has to save."""
    blob, content = await picture(world, "avatar", data_uri)
    if blob.size > OWN_BYTES:
        try:
            return await _small(world, webhook, blob.hash)
        except BadPicture as bad:
            raise invalid_form((("avatar",), "IMAGE_INVALID", str(bad))) from None
        except StorageFull as error:
            raise error.refused() from error
    hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
    return asset_of(webhook, hash, blob.hash, picture_type(content))


async def picture_at(here: ByWebhook, url: str) -> str | None:
    """Return the hash of the picture at `url` as a picture of the webhook; None if there is none.

    A picture on this server is always shown. Others are downloaded where links get previews.
    """
    world, key = here.world, (here.webhook.id, url)
    kept, now = world.webhooks.pictures, world.clock.now()
    expires, hash = kept.get(key, (0.0, None))
    if now < expires:
        return hash
    try:
        asset = await _copied(here, url) or await _downloaded(here, url)
    except (TimeoutError, BadPicture, NoBlob, TooLarge, StorageFull):
        return None
    if asset is None or asset.hash is None:
        return None
    await world.write([asset])
    kept.pop(key, None)
    kept[key] = now + KEEP_S, asset.hash
    if len(kept) > MOST_KEPT:
        del kept[next(iter(kept))]
    return asset.hash


async def _copied(here: ByWebhook, url: str) -> Asset | None:
    """Return the row for an avatar or icon that this server has. Its hash is in the address."""
    named = _KNOWN.search(url)
    if named is None:
        return None
    path, hash, directory = named[1], named[2], here.world.directory
    known = await directory.asset(path) or await directory.asset(f"{path}/{hash}")
    if known is None or known.hash != hash:
        return None
    return asset_of(here.webhook, hash, known.blob, known.type)


async def _downloaded(here: ByWebhook, url: str) -> Asset | None:
    """Return the row for a picture from another server, made small."""
    world, download = here.world, here.world.webhooks.download
    if download is None or not here.channel.link_previews:
        return None
    async with asyncio.timeout(WAIT_S):
        original = await download(url, here.webhook.id)
    return None if original is None else await _small(world, here.webhook, original)


async def _small(world: World, webhook: Webhook, original: bytes) -> Asset:
    """Store a small copy of a picture, and return its row."""
    small = await world.pictures.variant(original, "webp", SIDE, moving=False)
    blob = await world.blobs.put(world.pictures.cache.read(small), SMALL_BYTES)
    return asset_of(webhook, blob.hash.hex()[:32], blob.hash, "webp")
