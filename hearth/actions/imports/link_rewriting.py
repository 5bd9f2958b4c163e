"""Rewrites links in imported messages to point at the local copies of their targets."""

import re
from collections.abc import Mapping

from msgspec.structs import replace

from hearth.actions.imports.converter import ImportConverter
from hearth.core.guilds.channels import Channel
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.messages import NO_MEDIA, MessageMedia
from hearth.core.imports.sanitize import as_text, valid_id

_URL = re.compile(r"```.+?```|`[^`]+`|(https?://[^\s<>()|*~]*[\w&=/-])", re.DOTALL | re.ASCII)
_ATTACHMENT = re.compile(
    r"https?://(?P<host>[^/]+)(?:/cdn|/media)?"
    r"(?P<path>/attachments/[0-9]{1,19}/(?P<file>[0-9]{1,19})/)"
)
_DISCORD_HOSTS = "cdn.discordapp.com", "media.discordapp.net"


def may_link_to_file(message: ForeignMessage) -> bool:
    """Return whether `rewrite_links` may look for the files of earlier messages."""
    return "/attachments/" in message.content


async def rewrite_links(
    converter: ImportConverter,
    channel: Channel,
    message: ForeignMessage,
    page: Mapping[int, MessageMedia],
) -> ForeignMessage:
    """Return a message whose file and message links point to this server.

    A file link becomes a link to the containing message, so channel permissions protect it. `page`
    holds the files of messages that are not stored yet.
    """
    if not (message.permalinks or may_link_to_file(message)):
        return message
    base = f"{converter.runtime.settings.origin}/channels/{converter.guild_id}"
    max_length = converter.runtime.settings.limits.import_length
    targets: dict[str, str] = {}
    for url in set(_URL.findall(message.content, 0, max_length)):
        location = next((link[1:] for link in message.permalinks if link[0] == url), None)
        if link := _ATTACHMENT.match(url):
            location = await _find_file(converter, channel, link, page)
            if not location and any(
                link["path"] in key for key in page.get(message.id, NO_MEDIA).files
            ):
                location = channel.id, message.id  # The link's preview was copied.
            if not location and (link["host"] in _DISCORD_HOSTS or "hm=" in url):
                converter.losses.add("link_expires", channel.name)
        if location:
            targets[url] = f"{base}/{location[0]}/{location[1]}"
    content = _URL.sub(lambda match: targets.get(match[0], match[0]), message.content)
    if len(message.content) <= max_length < len(content):
        converter.losses.add("link_expires", channel.name, len(targets))
        return message
    # A spoiler hides the preview whose URL it contains, but Discord signs the two separately.
    unsigned = {url.partition("?")[0]: target for url, target in targets.items()}
    embeds = [
        embed | {"url": unsigned.get(as_text(embed.get("url")).partition("?")[0], embed.get("url"))}
        for embed in message.embeds
    ]
    return replace(message, content=content, embeds=embeds)


async def _find_file(
    converter: ImportConverter,
    channel: Channel,
    link: re.Match[str],
    page: Mapping[int, MessageMedia],
) -> tuple[int, int] | None:
    """Return the IDs of the channel and message in this guild that contain the linked file."""
    runtime, file_id = converter.runtime, int(link["file"])
    for message_id, parts in page.items():
        if any(file.id == file_id for file in parts.files.values()):
            return channel.id, message_id
    row = await runtime.metadata.file(file_id) if valid_id(file_id) else None
    if (
        row
        and row.message_id
        and await runtime.aggregate_id_of(row.channel_id) == converter.guild_id
    ):
        return row.channel_id, row.message_id
    return None
