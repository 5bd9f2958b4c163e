"""Resolves the URLs in a request that name this server's files and images."""

import re
from collections.abc import Iterator

from msgspec import UNSET

from hearth.actions.messages.files.assets import local_image_url
from hearth.actions.messages.files.attachments import can_view_file, find_linked_file
from hearth.actions.messages.render import try_fetch_message
from hearth.core.bots.components.forms import MediaGallery, Thumbnail
from hearth.core.bots.components.tree import walk_components
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.messages.embeds import EmbedMediaObject, EmbedObject
from hearth.core.messages.files.attachments import IS_ANIMATED, StoredFile
from hearth.core.messages.files.cdn_urls import FileLink, parse_file_link
from hearth.core.messages.files.images import IMAGE_MIME_TYPES
from hearth.core.messages.models import MessageFields
from hearth.core.messages.previews.embeds import LinkPreview
from hearth.core.messages.previews.links import find_preview_links
from hearth.core.permissions import P
from hearth.runtime.moderation.age_gate import can_copy
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

_DISCORD_CODE = re.compile(
    r"https?://(?:\w+\.)?discord(?:\.gg(?:/invite)?|\.new|(?:app)?\.com/(?:invite|template))"
    r"/([\w-]{1,100})",
    re.ASCII,
)


async def names_local_object(runtime: Runtime, url: str) -> bool:
    """Return whether a URL names a local file, image, invite or template under another host."""
    if link := parse_file_link(url):
        return await find_linked_file(runtime, link) is not None
    if match := _DISCORD_CODE.match(url):
        metadata, code = runtime.metadata, match[1]
        return bool(
            await metadata.invite(code)
            or await metadata.vanity_url(code.lower())
            or await metadata.template(code)
        )
    return await local_image_url(runtime, url) is not None


async def find_shareable_file(scope: ChannelScope, link: FileLink) -> StoredFile | None:
    """Return a link's file if the signature is valid, or the caller has access without one."""
    runtime = scope.runtime
    file = await find_linked_file(runtime, link)
    if file is None or link.is_valid(runtime.settings.key, runtime.wall_ms()):
        return file
    # Bots repeat the URLs that users give them, so an ID alone must not be enough.
    if link.filename.removeprefix("SPOILER_") != file.filename.removeprefix("SPOILER_"):
        return None
    if scope.caller.kind != "webhook":
        return file if await can_view_file(scope, file) else None
    # A webhook reads no channel. It may use its own files, and its creator's public ones.
    webhook = scope.snapshot.webhooks[scope.caller.user_id]
    is_creators = file.user_id is not None and file.user_id == webhook.user_id
    return file if file.user_id == webhook.id or (is_creators and _is_public(scope, file)) else None


def _is_posted(file: StoredFile) -> bool:
    return file.reader_id is None and (file.scheduled_id is None or file.message_id is not None)


def _is_public(scope: ChannelScope, file: StoredFile) -> bool:
    """Return whether a file is in this guild, in a channel that is open to all members."""
    channel = scope.snapshot.channels.get(file.channel_id)
    if scope.snapshot.guild is None or channel is None or channel.nsfw or not _is_posted(file):
        return False
    needs = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY
    if channel.type in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
        needs |= P.CONNECT
    return is_open_to_everyone(scope.snapshot, channel.id, needs)


async def localize_media(scope: ChannelScope, body: MessageFields) -> None:
    """Point a request's local images at this server, and sign those that the caller may share."""
    for owner, field in _media_fields(body):
        url: str = getattr(owner, field, None) or ""
        if link := parse_file_link(url):
            if await find_shareable_file(scope, link):
                setattr(owner, field, link.sign(*scope.runtime.link_signer()))
        elif local := await local_image_url(scope.runtime, url):
            setattr(owner, field, local)


def _media_fields(body: MessageFields) -> Iterator[tuple[object, str]]:
    for embed in body.embeds or ():
        yield from ((media, "url") for media in (embed.image, embed.thumbnail, embed.video))
        yield from ((owner, "icon_url") for owner in (embed.author, embed.footer))
    for _, component in walk_components(body.components or ()):
        if isinstance(component, Thumbnail):
            yield component.media, "url"
        elif isinstance(component, MediaGallery):
            yield from ((item.media, "url") for item in component.items)


async def preview_local_links(scope: ChannelScope, content: str) -> list[LinkPreview]:
    """Return previews of the local images and videos that a text links to. Nothing is copied."""
    if not any(part in content for part in ("/cdn/", "/media/", ".discordapp.")):
        return []
    channel = scope.channel
    setting = scope.snapshot.channels[channel.parent_id or 0] if channel.is_thread else channel
    if not setting.link_previews or not scope.has_permission(P.EMBED_LINKS):
        return []
    embeds = [await _preview(scope, url) for url in find_preview_links(content)]
    return [LinkPreview(embed) for embed in embeds if embed is not None]


async def _preview(scope: ChannelScope, url: str) -> EmbedObject | None:
    runtime = scope.runtime
    if local := await local_image_url(runtime, url):
        return EmbedObject(type="image", url=url, thumbnail=EmbedMediaObject(url=local))
    link = parse_file_link(url)
    file = link and await find_shareable_file(scope, link)
    if not link or not file or not file.content_type or file.filename.startswith("SPOILER_"):
        return None
    is_video = file.content_type.startswith("video/")
    if not is_video and file.content_type not in IMAGE_MIME_TYPES.values():
        return None
    if not await can_copy(runtime, file.channel_id, scope.channel.id):
        return None
    # Without a signature, only readers with access of their own can load the file.
    media = EmbedMediaObject(
        url=f"{runtime.settings.origin}/cdn/{link.path}", content_type=file.content_type
    )
    is_relayed = scope.caller.kind != "user" and link.is_valid(
        runtime.settings.key, runtime.wall_ms()
    )
    is_here = file.channel_id == scope.channel.id and _is_posted(file)
    if is_relayed or (is_here and await can_view_file(scope, file)):
        media.url = link.sign(*runtime.link_signer())
    source = file.message_id and await try_fetch_message(runtime, file.channel_id, file.message_id)
    for original in source.attachments if source else ():
        if original.id == file.id:
            media.width, media.height = original.width or UNSET, original.height or UNSET
            media.flags = IS_ANIMATED if original.animated else UNSET
    if is_video:
        return EmbedObject(type="video", url=url, video=media)
    return EmbedObject(type="image", url=url, thumbnail=media)
