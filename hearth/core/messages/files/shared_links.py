"""Keeps the attachment links in a message valid for its readers.

A message *shares* a file if it has a link whose signature was valid when the message was written.
Readers get a new signature, even if they cannot see the file's channel: that is how a bot relays a
DM to moderators. The stored signature is the only proof, so this needs no I/O.

Links that a user types share nothing. Each reader's client refreshes them with its own access.
"""

from collections.abc import Callable
from typing import Any, NamedTuple, cast

import msgspec
from msgspec.structs import replace

from hearth.core.ids import created_ms
from hearth.core.messages.files.cdn_urls import SIGNED_URL, FileLink, parse_file_link
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.serialization import encode

_MEDIA_KEYS = frozenset({"image", "thumbnail", "video"})


def has_file_links(message: Message) -> bool:
    """Return whether a message may link to an attachment. This runs on the hot path."""
    return (
        "/attachments/" in message.content
        or (message.embeds is not None and b"/attachments/" in message.embeds)
        or (message.components is not None and b"/attachments/" in message.components)
    )


class LinkSigner(NamedTuple):
    """Signs the shared links of messages at the time `wall_ms`."""

    key: bytes
    origin: str
    wall_ms: int

    def renew(self, message: Message, *, by_bot: bool) -> Message:
        """Return a message for its readers, with new signatures on the links that it shares."""
        written_ms = _written_ms(message)

        def renew(url: str, link: FileLink) -> str:
            return link.sign(*self) if link.is_valid(self.key, written_ms) else url

        return _map_links(message, renew, by_bot=by_bot)

    def carry_over(self, before: Message, after: Message, *, by_bot: bool) -> Message:
        """Return an edited message that still shares the same files, and no expired new ones."""
        shared: set[str] = set()

        def collect(url: str, link: FileLink) -> str:
            if link.is_valid(self.key, _written_ms(before)):
                shared.add(link.path)
            return url

        def renew(url: str, link: FileLink) -> str:
            return link.sign(*self) if link.path in shared else url

        _map_links(before, collect, by_bot=by_bot)
        return self.strip_expired(_map_links(after, renew, by_bot=by_bot), by_bot=by_bot)

    def strip_expired(self, message: Message, *, by_bot: bool = True) -> Message:
        """Remove expired signatures that a backdated message, such as an import, would revive."""
        if not has_file_links(message):
            return message
        written_ms = _written_ms(message)

        def strip(url: str, link: FileLink) -> str:
            if link.is_valid(self.key, written_ms) and not link.is_valid(self.key, self.wall_ms):
                return url.partition("?")[0]
            return url

        return _map_links(message, strip, by_bot=by_bot)


def _written_ms(message: Message) -> int:
    """Return when the content was last written. A copy has the time of its original."""
    if message.forward is not None:
        return message.forward.edited_at_ms or message.forward.created_at_ms
    source = message.reference if message.flags & MessageFlag.IS_CROSSPOST else None
    return message.edited_at_ms or created_ms((source and source.message_id) or message.id)


def _map_links(
    message: Message, change: Callable[[str, FileLink], str], *, by_bot: bool
) -> Message:
    """Apply `change` to each link in the parts of a message that can share a file."""

    def rewrite(url: str) -> str:
        link = parse_file_link(url)
        return url if link is None else change(url, link)

    def visit(value: Any) -> Any:
        if isinstance(value, str):
            return SIGNED_URL.sub(lambda match: rewrite(match[0]), value)
        if isinstance(value, list):
            return [visit(item) for item in cast("list[Any]", value)]
        if isinstance(value, dict):
            # A bot expects its custom IDs and option values back unchanged.
            fields = cast("dict[str, Any]", value)
            return fields if "custom_id" in fields else {k: visit(v) for k, v in fields.items()}
        return value

    is_copy = message.forward is not None or message.flags & MessageFlag.IS_CROSSPOST
    with_text = (by_bot or message.via is not None) and not is_copy
    embeds: list[dict[str, Any]] = msgspec.json.decode(message.embeds or b"[]")
    for embed in embeds:
        # Previews and AutoMod alerts repeat the text of a message.
        is_shared = with_text or embed.get("type", "rich") == "rich"
        embed |= {k: visit(v) for k, v in embed.items() if is_shared or k in _MEDIA_KEYS}
    return replace(
        message,
        content=visit(message.content) if with_text else message.content,
        embeds=message.embeds and encode(embeds),
        components=message.components and encode(visit(msgspec.json.decode(message.components))),
    )
