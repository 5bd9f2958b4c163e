"""Turns the objects of Discord's replies into the model of imports.

The model has Discord's names, so only the addresses of pictures and files are added. Each function
raises `SourceFailed` if its object has another form.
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
from hearth.core.imports.messages import emojis_in
from hearth.core.markdown_writer import escape
from hearth.core.ports.imports import SourceFailed
from hearth.net.outside.discord.api import Object, T, as_object, as_objects

DISCORD_FILES, DISCORD_MEDIA = "https://cdn.discordapp.com", "https://media.discordapp.net"
"""The second host has the same attachments, and alone has stickers in the GIF format."""

PROXIED = re.compile(r"https://(?:images-ext-[0-9]+|media)\.discordapp\.net/external/")
"""The start of the URLs under which Discord serves its copies of other sites' pictures."""

UNSUPPORTED = "activity", "shared_client_theme"
"""Visible fields of a message that Hearth has no counterpart for."""

_COPIED_EMBEDS = "image", "gifv", "rich"
_COMMAND = 2
_STICKER_ENDINGS = {3: "json", 4: "gif"}


def read(kind: type[T], value: Any) -> T:
    """Return `value` as a `kind`."""
    try:
        return msgspec.convert(value, kind, strict=False)
    except msgspec.ValidationError:
        raise SourceFailed("source_strange") from None


def id_of(found: Object, key: str = "id") -> int:
    """Return an ID of an object."""
    return read(int, found.get(key))


def amount(found: Object, key: str) -> int:
    """Return a number or ID that an object may lack, or 0."""
    return read(int, found.get(key) or 0)


def _with(found: Any, **more: Any) -> Object:
    """Return an object with more fields and without its nulls, so that defaults count."""
    return {key: value for key, value in (as_object(found) | more).items() if value is not None}


def links(value: Any) -> Iterator[tuple[Object, str]]:
    """Yield each object in `value` that has an address, with the key of the address."""
    waiting = [value]
    while waiting:
        each = waiting.pop()
        if isinstance(each, list):
            waiting += cast("list[Any]", each)
        elif isinstance(each, dict):
            found = cast("Object", each)
            waiting += found.values()
            yield from ((found, key) for key in ("url", "icon_url") if type(found.get(key)) is str)


class Reader:
    """Reads the replies of the site whose pictures are at `files_url`."""

    def __init__(self, files_url: str) -> None:
        self._files = files_url
        self._media = DISCORD_MEDIA if files_url == DISCORD_FILES else files_url
        self._attachments = f"{files_url}/attachments/", f"{self._media}/attachments/"

    def guild(self, found: Object, channels: list[Object]) -> ForeignGuild:
        """Return a guild with its channels."""
        roles = [
            _with(each, icon_url=self._picture("role-icons", each, "icon", 128))
            for each in as_objects(found.get("roles"))
        ]
        return read(
            ForeignGuild,
            _with(
                found,
                icon_url=self._picture("icons", found, "icon", 512),
                banner_url=self._picture("banners", found, "banner", 2048),
                roles=roles,
                channels=[_with(each) for each in channels],
                emojis=[self._emoji(each) for each in as_objects(found.get("emojis"))],
                stickers=[self._sticker(each) for each in as_objects(found.get("stickers"))],
            ),
        )

    def thread(self, found: Object) -> ForeignChannel:
        """Return a thread, without its members."""
        state = _with(found.get("thread_metadata"))
        return read(ForeignChannel, _with(found, thread_metadata=state, permission_overwrites=[]))

    def user(self, found: Object) -> ForeignUser:
        """Return a user."""
        return read(ForeignUser, self._user(found))

    def member(self, found: Object) -> ForeignMember:
        """Return a member."""
        return read(ForeignMember, _with(found, user=self._user(found.get("user"))))

    def ban(self, found: Object) -> ForeignBan:
        """Return a ban."""
        return read(ForeignBan, _with(found, user=self._user(found.get("user"))))

    def message(self, found: Object, channel_id: int) -> ForeignMessage:
        """Return a message, without the people behind its reactions and votes.

        The address of each file ends with `#CHANNEL/MESSAGE`, where a fresh one can be found.
        """
        origin = f"#{channel_id}/{id_of(found)}"
        reactions = [
            _with(each, emoji=self._emoji(each.get("emoji")))
            for each in as_objects(found.get("reactions"))
        ]
        snapshots = [
            {"message": self._content(as_object(each.get("message")), origin)}
            for each in as_objects(found.get("message_snapshots"))
        ]
        reference = found.get("message_reference")
        texts = str(
            [found.get(k) for k in ("content", "embeds", "components", "message_snapshots")]
        )
        emojis = [self._emoji(msgspec.to_builtins(each)) for each in emojis_in(texts)]
        left_out = [found.get(key) for key in UNSUPPORTED]
        left_out += [each.get("components") for each in as_objects(found.get("embeds"))]
        return read(
            ForeignMessage,
            _with(
                self._content(found, origin),
                author=self._user(found.get("author")),
                reactions=reactions,
                message_snapshots=snapshots,
                message_reference=reference and _with(reference),
                interaction=self._command(found),
                emojis=[*emojis, *(each["emoji"] for each in reactions if "id" in each["emoji"])],
                parts_left_out=sum(map(bool, left_out)),
            ),
        )

    def _command(self, message: Object) -> Object | None:
        """Return the command that a message answers. Discord has deprecated `interaction`."""
        command = _with(message.get("interaction_metadata") or {})
        command |= _with(message.get("interaction") or {})
        if not command.get("user") or command.get("type", _COMMAND) != _COMMAND:
            return None
        return command | {
            k: self._user(command[k]) for k in ("user", "target_user") if k in command
        }

    def _content(self, found: Object, origin: str) -> Object:
        """Return a message, or the copy in a forward, with the addresses of all that it shows."""
        for holder, key in list(links([found.get("embeds"), found.get("components")])):
            file_key = key.replace("url", "file_url")
            holder.pop(file_key, None)
            if holder[key].startswith(self._attachments):
                holder[file_key] = holder[key].partition("#")[0] + origin
        # An import contacts no other sites, but Discord has copies of their pictures and GIFs.
        for embed in as_objects(found.get("embeds")):
            for holder, key in list(links(embed)) if embed.get("type") in _COPIED_EMBEDS else ():
                if key == "url" and PROXIED.match(proxy_url := str(holder.get("proxy_url"))):
                    holder.setdefault("file_url", proxy_url)
        content = found.get("content")
        for channel in as_objects(found.get("mention_channels")):
            # A published message mentions channels of the community that it came from.
            name = escape(f"#{channel.get('name')}")
            content = read(str, content).replace(f"<#{id_of(channel)}>", name)
        stickers = as_objects(found.get("sticker_items") or found.get("stickers"))
        attachments = [
            _with(each, url=f"{each['url']}{origin}" if each.get("url") else None)
            for each in as_objects(found.get("attachments"))
        ]
        return _with(
            found,
            content=content,
            attachments=attachments,
            mentions=[self._user(each) for each in as_objects(found.get("mentions"))],
            sticker_items=[self._sticker(each) for each in stickers],
        )

    def _user(self, found: Any) -> Object:
        return _with(found, avatar_url=self._picture("avatars", as_object(found), "avatar", 256))

    def _emoji(self, found: Any) -> Object:
        emoji = _with(found)
        if "id" in emoji:
            ending = "gif" if emoji.get("animated") else "png"
            emoji["url"] = f"{self._files}/emojis/{id_of(emoji)}.{ending}"
        return emoji

    def _sticker(self, found: Object) -> Object:
        ending = _STICKER_ENDINGS.get(amount(found, "format_type"), "png")
        host = self._media if ending == "gif" else self._files
        return _with(found, url=f"{host}/stickers/{id_of(found)}.{ending}")

    def _picture(self, folder: str, found: Object, key: str, size: int) -> str | None:
        name = found.get(key)
        if not isinstance(name, str):
            return None
        file = f"{quote(name, safe='')}.{'gif' if name.startswith('a_') else 'png'}"
        return f"{self._files}/{folder}/{id_of(found)}/{file}?size={size}"


def emoji_in_path(emoji: ForeignEmoji) -> str:
    """Return an emoji as the routes of reactions name it. A deleted one has no name."""
    return emoji.name or "" if emoji.id is None else f"{emoji.name or '_'}:{emoji.id}"
