"""Points links in imported texts at the copies here, where the old targets will stop working."""

import re
from collections.abc import Mapping

from msgspec.structs import replace

from hearth.actions.imports.converting import Converter
from hearth.core.imports.fitting import text_in, valid_id
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.messages import LONGEST, NO_PARTS, Parts
from hearth.core.models.channels import Channel

_URL = re.compile(r"```.+?```|`[^`]+`|(https?://[^\s<>()|*~]*[\w&=/-])", re.DOTALL | re.ASCII)
_ATTACHMENT = re.compile(
    r"https?://(?P<host>[^/]+)(?:/cdn|/media)?"
    r"(?P<path>/attachments/[0-9]{1,19}/(?P<file>[0-9]{1,19})/)"
)
_DISCORD_HOSTS = "cdn.discordapp.com", "media.discordapp.net"


async def relink(
    converter: Converter, channel: Channel, message: ForeignMessage, page: Mapping[int, Parts]
) -> ForeignMessage:
    """Return a message whose links to old files and messages lead here.

    A link to a file leads to the message with the file, so the channel's permissions guard it.
    `page` has the files of the messages that are not stored yet.
    """
    if not (message.permalinks or "/attachments/" in message.content):
        return message
    base = f"{converter.world.settings.origin}/channels/{converter.guild_id}"
    targets: dict[str, str] = {}
    for url in set(_URL.findall(message.content, 0, LONGEST)):
        place = next((link[1:] for link in message.permalinks if link[0] == url), None)
        if link := _ATTACHMENT.match(url):
            place = await _find_file(converter, channel, link, page)
            if not place and any(
                link["path"] in key for key in page.get(message.id, NO_PARTS).files
            ):
                place = channel.id, message.id  # The link's preview was copied.
            if not place and (link["host"] in _DISCORD_HOSTS or "hm=" in url):
                converter.losses.add("link_expires", channel.name)
        if place:
            targets[url] = f"{base}/{place[0]}/{place[1]}"
    content = _URL.sub(lambda found: targets.get(found[0], found[0]), message.content)
    if len(message.content) <= LONGEST < len(content):
        converter.losses.add("link_expires", channel.name, len(targets))
        return message
    # A spoiler covers the preview whose URL it contains. Discord signs the two apart.
    unsigned = {url.partition("?")[0]: target for url, target in targets.items()}
    embeds = [
        embed | {"url": unsigned.get(text_in(embed.get("url")).partition("?")[0], embed.get("url"))}
        for embed in message.embeds
    ]
    return replace(message, content=content, embeds=embeds)


async def _find_file(
    converter: Converter, channel: Channel, link: re.Match[str], page: Mapping[int, Parts]
) -> tuple[int, int] | None:
    """Return the channel and the message of this community that have the linked file."""
    world, file_id = converter.world, int(link["file"])
    for message_id, parts in page.items():
        if any(file.id == file_id for file in parts.files.values()):
            return channel.id, message_id
    row = await world.directory.file(file_id) if valid_id(file_id) else None
    if row and row.message_id and await world.home_of(row.channel_id) == converter.guild_id:
        return row.channel_id, row.message_id
    return None
