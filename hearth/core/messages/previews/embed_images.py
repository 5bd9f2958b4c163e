"""Copies of the external images in rich embeds, so that readers never contact their hosts.

An image keeps its `url`. Its stored `proxy_url` names the copy, which is a file of the message.
"""

from collections.abc import Iterator, Mapping, Sequence

from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from hearth.core.messages.embeds import (
    ATTACHMENT_SCHEME,
    EmbedAuthorObject,
    EmbedFooterObject,
    EmbedMediaObject,
    EmbedObject,
    decode_embeds,
    embedded_files,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.serialization import encode

MAX_COPIES = 20
"""Maximum external images per message that are copied. Further ones stay links."""

_Image = EmbedMediaObject | EmbedAuthorObject | EmbedFooterObject


def image_copies(message: Message) -> dict[str, Attachment]:
    """Return the copies that a message has, by the URL of their original."""
    if message.embeds is None or not message.attachments:
        return {}
    files = {f"{ATTACHMENT_SCHEME}{file.id}": file for file in message.attachments}
    images = _external_images(decode_embeds(message.embeds))
    return {url: files[proxy] for _, url, proxy in images if proxy and proxy in files}


def missing_images(message: Message) -> list[str]:
    """Return the URLs of the images that could have a copy, and have none."""
    if message.embeds is None or message.forward or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return []
    proxies = {url: proxy for _, url, proxy in _external_images(decode_embeds(message.embeds))}
    missing = [url for url, proxy in proxies.items() if not proxy]
    copied = len(proxies) - len(missing)
    return missing[: max(0, MAX_COPIES - copied)]


def add_image_copies(message: Message, copies: Mapping[str, Attachment]) -> Message:
    """Return a message with the copies that it still lacks."""
    added = {url: copies[url] for url in missing_images(message) if url in copies}
    return with_image_copies(message, image_copies(message) | added) if added else message


def with_image_copies(message: Message, copies: Mapping[str, Attachment]) -> Message:
    """Return a message whose images use only these copies. Unused copies leave its files."""
    candidates = {file.id: file for file in (*image_copies(message).values(), *copies.values())}
    if not candidates:
        return message
    embeds = decode_embeds(message.embeds or b"[]")
    for image, url, _ in _external_images(embeds):
        proxy = f"{ATTACHMENT_SCHEME}{copies[url].id}" if url in copies else UNSET
        if isinstance(image, EmbedMediaObject):
            image.proxy_url = proxy
        else:
            image.proxy_icon_url = proxy
    stored = encode(embeds) if embeds else None
    others = [file for file in message.attachments if file.id not in candidates]
    used = embedded_files(stored, [*candidates.values()])
    return replace(message, embeds=stored, attachments=(*others, *used))


def portable_embeds(stored: bytes) -> bytes:
    """Return embeds for an export, in which each copy takes the place of its original."""
    embeds = decode_embeds(stored)
    copied = [(image, proxy) for image, _, proxy in _external_images(embeds) if proxy]
    for image, proxy in copied:
        if isinstance(image, EmbedMediaObject):
            image.url, image.proxy_url = proxy, UNSET
        else:
            image.icon_url, image.proxy_icon_url = proxy, UNSET
    return encode(embeds) if copied else stored


def _external_images(
    embeds: Sequence[EmbedObject],
) -> Iterator[tuple[_Image, str, str | UnsetType]]:
    """Yield each external image of the rich embeds, with its URL and its proxy URL."""
    for embed in embeds:
        if embed.type != "rich":
            continue
        for media in (embed.image, embed.thumbnail):
            if media and not media.url.startswith(ATTACHMENT_SCHEME):
                yield media, media.url, media.proxy_url
        for icon in (embed.author, embed.footer):
            if icon and icon.icon_url and not icon.icon_url.startswith(ATTACHMENT_SCHEME):
                yield icon, icon.icon_url, icon.proxy_icon_url
