"""Restores the mentions and emojis that `--markdown true` has turned into plain names."""

import re
from collections.abc import Iterable

from hearth.store.imports.dce.schema import DceEmoji, DceMessage, DceUser, parse_id

_CODE = re.compile(r"(```.+?```|`[^`\n]+`)", re.DOTALL)
_RAW = re.compile(r"<(?:@[!&]?|#|a?:\w{1,32}:|t:)[0-9]{1,20}[>:]")
_SIGN = re.compile(r"https?://\S+|<[@#a:][^\s<>]{1,60}>|:(\w{2,32}):|(?<![\w/&])([@#])")
_WORD = re.compile(r"[\w-]")

_DELETED_PLACEHOLDERS = "@Unknown", "@deleted-role", "#deleted-channel"
"""The exporter's placeholders for names that it could not resolve."""


class MentionTable:
    """Maps plain names such as `#rules` to tokens such as `<#1>`. Ambiguous names map to None."""

    def __init__(self, pairs: Iterable[tuple[str, str | None]] = ()) -> None:
        self.tokens: dict[str, str | None] = {}
        for name, token in pairs:
            if len(name) > 1:
                self.tokens[name] = token if self.tokens.get(name, token) == token else None
        self._lengths = sorted({len(name) for name in self.tokens if len(name) < 120}, reverse=True)

    def longest_match(self, text: str, offset: int) -> str:
        """Return the longest name that matches as a whole word at a position, or ""."""
        for length in self._lengths:
            name = text[offset : offset + length]
            if name in self.tokens and not _WORD.match(text, offset + len(name)):
                return name
        return ""


def build_guild_mentions(
    roles: dict[int, str], channels: dict[int, str], voice: set[int]
) -> MentionTable:
    """Return the names of the roles and channels of a guild."""
    pairs: list[tuple[str, str | None]] = [(name, None) for name in _DELETED_PLACEHOLDERS]
    pairs += [(f"@{name}", f"<@&{id}>") for id, name in roles.items()]
    pairs += [(f"#{name}", f"<#{id}>") for id, name in channels.items()]
    pairs += [(f"#{channels[id]} [voice]", f"<#{id}>") for id in voice]
    return MentionTable(pair for pair in pairs if pair[0] not in ("@everyone", "@here"))


def build_emoji_mentions(emojis: Iterable[DceEmoji]) -> MentionTable:
    """Return the names of custom emojis."""
    return MentionTable(
        (f":{emoji.name}:", f"<{'a' * emoji.is_animated}:{emoji.name}:{id}>")
        for emoji in emojis
        if (id := parse_id(emoji.id))
    )


def score_plain_text(message: DceMessage) -> int:
    """Return 1 if a message shows that names replaced IDs, -1 if it has IDs, or else 0."""
    text = message.content or ""
    if "<" in text and _RAW.search(_CODE.sub("", text)):
        return -1
    if message.mentions and any(
        f"@{_display_name(mention)}" in text for mention in message.mentions
    ):
        return 1
    if message.inline_emojis:
        return any(f":{emoji.name}:" in text for emoji in message.inline_emojis if emoji.id)
    return 0


def restore_mentions(
    text: str, mentions: Iterable[DceUser], shared: MentionTable, emojis: MentionTable
) -> tuple[str, int]:
    """Replace unambiguous names with mentions. Return the text and the unresolved count."""
    users = MentionTable((f"@{_display_name(mention)}", f"<@{mention.id}>") for mention in mentions)
    parts, unresolved = _CODE.split(text), 0
    for number in range(0, len(parts), 2):
        part, done = parts[number], 0
        pieces: list[str] = []
        for sign in _SIGN.finditer(part):
            offset = sign.start()
            if offset < done or not (sign[1] or sign[2]):
                continue
            tables = (emojis,) if sign[1] else (users, shared)
            name = (
                sign[0]
                if sign[1]
                else max((table.longest_match(part, offset) for table in tables), key=len)
            )
            tokens = [table.tokens[name] for table in tables if name in table.tokens]
            if len(tokens) == 1 and tokens[0]:
                pieces += part[done:offset], tokens[0]
                done = offset + len(name)
            elif tokens:
                unresolved += 1
        parts[number] = "".join(pieces) + part[done:]
    return "".join(parts), unresolved


def _display_name(user: DceUser) -> str:
    return user.nickname or user.name
