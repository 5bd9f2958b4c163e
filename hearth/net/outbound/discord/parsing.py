"""Parses Discord API responses into the import model.

The model uses Discord's field names, so only image and file URLs are added. Unexpected shapes raise
`ImportSourceError`.
"""

import re
from collections.abc import Iterator
from typing import Any, cast
from urllib.parse import quote

import msgspec

from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignEmoji,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ForeignUser,
)
from hearth.core.imports.messages import find_custom_emojis
from hearth.core.imports.ports import ImportSourceError
from hearth.core.permissions import HEARTH_PERMISSIONS
from hearth.core.text.markdown_writer import escape
from hearth.net.outbound.discord.api import JsonObject, T, as_object, as_objects

DISCORD_CDN_URL, DISCORD_MEDIA_URL = "https://cdn.discordapp.com", "https://media.discordapp.net"
"""Both hosts serve attachments, but only the second serves GIF stickers."""

PROXIED_URL = re.compile(r"https://(?:images-ext-[0-9]+|media)\.discordapp\.net/external/")
"""The URL prefix of Discord's proxy for external images."""

UNSUPPORTED_FIELDS = "activity", "shared_client_theme"
"""Visible fields of a message that Hearth has no counterpart for."""

_COPIED_EMBEDS = "image", "gifv", "rich"
_COMMAND = 2
_STICKER_EXTENSIONS = {3: "json", 4: "gif"}


def parse_as(kind: type[T], value: Any) -> T:
    """Return `value` as a `kind`."""
    try:
        return msgspec.convert(value, kind, strict=False)
    except msgspec.ValidationError:
        raise ImportSourceError("source_strange") from None


def get_id(raw: JsonObject, key: str = "id") -> int:
    """Return an ID of an object."""
    return parse_as(int, raw.get(key))


def get_int(raw: JsonObject, key: str) -> int:
    """Return a number or ID that an object may lack, or 0."""
    return parse_as(int, raw.get(key) or 0)


def _merge_fields(raw: Any, **fields: Any) -> JsonObject:
    """Add fields to an object and drop its nulls, so that defaults apply."""
    return {key: value for key, value in (as_object(raw) | fields).items() if value is not None}


def iter_urls(value: Any) -> Iterator[tuple[JsonObject, str]]:
    """Yield each object in `value` that has a URL, with the key of the URL."""
    stack = [value]
    while stack:
        item = stack.pop()
        if isinstance(item, list):
            stack += cast("list[Any]", item)
        elif isinstance(item, dict):
            raw = cast("JsonObject", item)
            stack += raw.values()
            yield from ((raw, key) for key in ("url", "icon_url") if type(raw.get(key)) is str)


class DiscordParser:
    """Parses responses from the server whose CDN is at `files_url`."""

    def __init__(self, files_url: str) -> None:
        self._files = files_url
        self._media = DISCORD_MEDIA_URL if files_url == DISCORD_CDN_URL else files_url
        self._attachments = f"{files_url}/attachments/", f"{self._media}/attachments/"

    def parse_guild(self, raw: JsonObject, channels: list[JsonObject]) -> ForeignGuild:
        """Return a guild with its channels."""
        roles = [
            _merge_fields(item, icon_url=self._image_url("role-icons", item, "icon", 128))
            for item in as_objects(raw.get("roles"))
        ]
        guild = parse_as(
            ForeignGuild,
            _merge_fields(
                raw,
                icon_url=self._image_url("icons", raw, "icon", 512),
                banner_url=self._image_url("banners", raw, "banner", 2048),
                roles=roles,
                channels=[_merge_fields(item) for item in channels],
                emojis=[self._emoji_fields(item) for item in as_objects(raw.get("emojis"))],
                stickers=[self._sticker_fields(item) for item in as_objects(raw.get("stickers"))],
            ),
        )
        # If Discord ever uses the bits of Hearth's own permissions, they mean something else.
        for role in guild.roles:
            role.permissions &= ~HEARTH_PERMISSIONS
        for channel in guild.channels:
            for overwrite in channel.permission_overwrites or ():
                overwrite.allow &= ~HEARTH_PERMISSIONS
        return guild

    def parse_channel(self, raw: JsonObject) -> ForeignChannel:
        """Return a channel."""
        return parse_as(ForeignChannel, _merge_fields(raw))

    def parse_thread(self, raw: JsonObject) -> ForeignChannel:
        """Return a thread, without its members."""
        state = _merge_fields(raw.get("thread_metadata"))
        return parse_as(
            ForeignChannel, _merge_fields(raw, thread_metadata=state, permission_overwrites=[])
        )

    def parse_user(self, raw: JsonObject) -> ForeignUser:
        """Return a user."""
        return parse_as(ForeignUser, self._user_fields(raw))

    def parse_member(self, raw: JsonObject) -> ForeignMember:
        """Return a member."""
        return parse_as(ForeignMember, _merge_fields(raw, user=self._user_fields(raw.get("user"))))

    def parse_ban(self, raw: JsonObject) -> ForeignBan:
        """Return a ban."""
        return parse_as(ForeignBan, _merge_fields(raw, user=self._user_fields(raw.get("user"))))

    def parse_message(self, raw: JsonObject, channel_id: int) -> ForeignMessage:
        """Parse a message, without its reactors and voters.

        Each file URL gets a `#CHANNEL/MESSAGE` fragment, so that it can be refreshed when it
        expires.
        """
        origin = f"#{channel_id}/{get_id(raw)}"
        reactions = [
            _merge_fields(item, emoji=self._emoji_fields(item.get("emoji")))
            for item in as_objects(raw.get("reactions"))
        ]
        snapshots = [
            {"message": self._content_fields(as_object(item.get("message")), origin)}
            for item in as_objects(raw.get("message_snapshots"))
        ]
        reference = raw.get("message_reference")
        texts = str([raw.get(k) for k in ("content", "embeds", "components", "message_snapshots")])
        emojis = [
            self._emoji_fields(msgspec.to_builtins(item)) for item in find_custom_emojis(texts)
        ]
        left_out = [raw.get(key) for key in UNSUPPORTED_FIELDS]
        left_out += [item.get("components") for item in as_objects(raw.get("embeds"))]
        return parse_as(
            ForeignMessage,
            _merge_fields(
                self._content_fields(raw, origin),
                author=self._user_fields(raw.get("author")),
                reactions=reactions,
                message_snapshots=snapshots,
                message_reference=reference and _merge_fields(reference),
                interaction=self._command_fields(raw),
                emojis=[*emojis, *(item["emoji"] for item in reactions if "id" in item["emoji"])],
                parts_left_out=sum(map(bool, left_out)),
            ),
        )

    def _command_fields(self, message: JsonObject) -> JsonObject | None:
        """Return the command that a message answers. Discord has deprecated `interaction`."""
        command = _merge_fields(message.get("interaction_metadata") or {})
        command |= _merge_fields(message.get("interaction") or {})
        if not command.get("user") or command.get("type", _COMMAND) != _COMMAND:
            return None
        return command | {
            k: self._user_fields(command[k]) for k in ("user", "target_user") if k in command
        }

    def _content_fields(self, raw: JsonObject, origin: str) -> JsonObject:
        """Return the fields of a message or forwarded snapshot, with all media URLs added."""
        for holder, key in list(iter_urls([raw.get("embeds"), raw.get("components")])):
            file_key = key.replace("url", "file_url")
            holder.pop(file_key, None)
            if holder[key].startswith(self._attachments):
                holder[file_key] = holder[key].partition("#")[0] + origin
        # An import contacts no other sites, but Discord has copies of their images and GIFs.
        for embed in as_objects(raw.get("embeds")):
            for holder, key in (
                list(iter_urls(embed)) if embed.get("type") in _COPIED_EMBEDS else ()
            ):
                if key == "url" and PROXIED_URL.match(proxy_url := str(holder.get("proxy_url"))):
                    holder.setdefault("file_url", proxy_url)
        content = raw.get("content")
        for channel in as_objects(raw.get("mention_channels")):
            # A published message mentions channels of the guild that it came from.
            name = escape(f"#{channel.get('name')}")
            content = parse_as(str, content).replace(f"<#{get_id(channel)}>", name)
        stickers = as_objects(raw.get("sticker_items") or raw.get("stickers"))
        attachments = [
            _merge_fields(item, url=f"{item['url']}{origin}" if item.get("url") else None)
            for item in as_objects(raw.get("attachments"))
        ]
        return _merge_fields(
            raw,
            content=content,
            attachments=attachments,
            mentions=[self._user_fields(item) for item in as_objects(raw.get("mentions"))],
            sticker_items=[self._sticker_fields(item) for item in stickers],
        )

    def _user_fields(self, raw: Any) -> JsonObject:
        return _merge_fields(
            raw, avatar_url=self._image_url("avatars", as_object(raw), "avatar", 256)
        )

    def _emoji_fields(self, raw: Any) -> JsonObject:
        emoji = _merge_fields(raw)
        if "id" in emoji:
            extension = "gif" if emoji.get("animated") else "png"
            emoji["url"] = f"{self._files}/emojis/{get_id(emoji)}.{extension}"
        return emoji

    def _sticker_fields(self, raw: JsonObject) -> JsonObject:
        extension = _STICKER_EXTENSIONS.get(get_int(raw, "format_type"), "png")
        host = self._media if extension == "gif" else self._files
        return _merge_fields(raw, url=f"{host}/stickers/{get_id(raw)}.{extension}")

    def _image_url(self, folder: str, raw: JsonObject, key: str, size: int) -> str | None:
        name = raw.get(key)
        if not isinstance(name, str):
            return None
        file = f"{quote(name, safe='')}.{'gif' if name.startswith('a_') else 'png'}"
        return f"{self._files}/{folder}/{get_id(raw)}/{file}?size={size}"


def format_emoji_param(emoji: ForeignEmoji) -> str:
    """Format an emoji for reaction routes. Deleted emojis have no name."""
    return emoji.name or "" if emoji.id is None else f"{emoji.name or '_'}:{emoji.id}"
