"""Restores the mentions and emojis that `--markdown true` has turned into plain names."""

import re
from collections.abc import Iterable

from hearth.store.imports.dce.forms import Emoji, Message, User, id_of

_CODE = re.compile(r"(```.+?```|`[^`\n]+`)", re.DOTALL)
_RAW = re.compile(r"<(?:@[!&]?|#|a?:\w{1,32}:|t:)[0-9]{1,20}[>:]")
_SIGN = re.compile(r"https?://\S+|<[@#a:][^\s<>]{1,60}>|:(\w{2,32}):|(?<![\w/&])([@#])")
_WORD = re.compile(r"[\w-]")

_GONE = "@Unknown", "@deleted-role", "#deleted-channel"
"""The exporter's words for things whose names it could not find."""


class Names:
    """Tokens such as `<#1>` by plain names such as `#rules`. A name with two meanings has none."""

    def __init__(self, pairs: Iterable[tuple[str, str | None]] = ()) -> None:
        self.tokens: dict[str, str | None] = {}
        for name, token in pairs:
            if len(name) > 1:
                self.tokens[name] = token if self.tokens.get(name, token) == token else None
        self._lengths = sorted({len(name) for name in self.tokens if len(name) < 120}, reverse=True)

    def longest(self, text: str, at: int) -> str:
        """Return the longest name that stands at a position as a whole word, or nothing."""
        for length in self._lengths:
            name = text[at : at + length]
            if name in self.tokens and not _WORD.match(text, at + len(name)):
                return name
        return ""


def shared_names(roles: dict[int, str], channels: dict[int, str], voice: set[int]) -> Names:
    """Return the names of the roles and channels of a community."""
    pairs: list[tuple[str, str | None]] = [(name, None) for name in _GONE]
    pairs += [(f"@{name}", f"<@&{id}>") for id, name in roles.items()]
    pairs += [(f"#{name}", f"<#{id}>") for id, name in channels.items()]
    pairs += [(f"#{channels[id]} [voice]", f"<#{id}>") for id in voice]
    return Names(each for each in pairs if each[0] not in ("@everyone", "@here"))


def emoji_names(emojis: Iterable[Emoji]) -> Names:
    """Return the names of custom emojis."""
    return Names(
        (f":{each.name}:", f"<{'a' * each.is_animated}:{each.name}:{id}>")
        for each in emojis
        if (id := id_of(each.id))
    )


def plainness(message: Message) -> int:
    """Return 1 if a message shows that names replaced IDs, -1 if it has IDs, and else 0."""
    text = message.content or ""
    if "<" in text and _RAW.search(_CODE.sub("", text)):
        return -1
    if message.mentions and any(f"@{_shown(each)}" in text for each in message.mentions):
        return 1
    if message.inline_emojis:
        return any(f":{each.name}:" in text for each in message.inline_emojis if each.id)
    return 0


def restored(text: str, mentions: Iterable[User], shared: Names, emojis: Names) -> tuple[str, int]:
    """Return a text with IDs for all unambiguous names, and the number of names that stay."""
    people = Names((f"@{_shown(each)}", f"<@{each.id}>") for each in mentions)
    parts, left = _CODE.split(text), 0
    for number in range(0, len(parts), 2):
        part, done = parts[number], 0
        pieces: list[str] = []
        for sign in _SIGN.finditer(part):
            at = sign.start()
            if at < done or not (sign[1] or sign[2]):
                continue
            tables = (emojis,) if sign[1] else (people, shared)
            name = sign[0] if sign[1] else max((each.longest(part, at) for each in tables), key=len)
            tokens = [each.tokens[name] for each in tables if name in each.tokens]
            if len(tokens) == 1 and tokens[0]:
                pieces += part[done:at], tokens[0]
                done = at + len(name)
            elif tokens:
                left += 1
        parts[number] = "".join(pieces) + part[done:]
    return "".join(parts), left


def _shown(user: User) -> str:
    return user.nickname or user.name
