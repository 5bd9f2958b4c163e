"""Turns the markup of Slack's messages into Markdown, with mentions by their new IDs."""

import re
from collections.abc import Callable, Mapping

from hearth.core.imports.foreign import ForeignUser
from hearth.core.webhooks.slack import SlackReader, plain_text, unescaped
from hearth.store.imports.slack.emoji import emoji_named

_NAME = r":[\w+'-]{1,80}(?:::skin-tone-[2-6](?:-[2-6])?)?:"
_SIGN = re.compile(r"[<&:*~`\\|_#\]]")
_CODE = re.compile(r"```(.+?)```|(`[^`\n]+`)", re.DOTALL)
_LITERAL = re.compile(
    r"<[^<>]{1,2600}>|https?://\S+"
    rf"|(?<![0-9])(?P<emoji>{_NAME})"
    r"|^(?P<quote>&gt;(?:&gt;&gt;)?)(?! |&gt;)"
    r"|(?P<plain>\\|\|\||__+|^#{1,3}(?= )|^-#(?= )|\](?=\())",
    re.MULTILINE,
)
"""Addresses, which stay; emoji; quotes; and signs that mean nothing on Slack, but do here."""

_MENTION = re.compile(r"<([@#])([A-Z0-9]{2,30})(?:\|([^<>]{0,500}))?>")


class Markup(SlackReader):
    """Converts the texts of one message, and collects the people that they mention."""

    def __init__(
        self, people: Callable[[str], ForeignUser | None], channel_ids: Mapping[str, int]
    ) -> None:
        super().__init__()
        self._people, self._channel_ids = people, channel_ids
        self.mentions: dict[int, ForeignUser] = {}

    def markdown(self, text: str | None) -> str:
        """Return a text in Markdown. Code keeps its content."""
        if not (text and _SIGN.search(text)):
            return (text or "").strip()
        parts = _CODE.split(text)
        for at in range(0, len(parts), 3):
            parts[at] = unescaped(self.marked(_LITERAL.sub(_literal, parts[at])))
        for at in range(1, len(parts), 3):
            block, span = parts[at : at + 2]
            # Here, a word right behind the backticks would name the language.
            lines = block and plain_text(block).strip("\n")
            parts[at : at + 2] = plain_text(span) if span else f"```\n{lines}\n```", ""
        return "".join(parts).strip()

    def _converted(self, found: re.Match[str]) -> str:
        mention = _MENTION.fullmatch(found[0])
        if mention is None:
            return super()._converted(found)
        sign, name, label = mention.groups()
        if sign == "#" and name in self._channel_ids:
            return f"<#{self._channel_ids[name]}>"
        if sign == "@" and (user := self._people(name)):
            self.mentions[user.id] = user
            return f"<@{user.id}>"
        return sign + (label or "unknown").removeprefix(sign)

    def title(self, text: str | None) -> str:
        """Return a text as one line without links and mentions, such as for a name or topic."""
        text = _LITERAL.sub(
            lambda found: _literal(found) if found["emoji"] else found[0], text or ""
        )
        return " ".join(plain_text(_MENTION.sub(self._named, text)).split())

    def _named(self, mention: re.Match[str]) -> str:
        sign, name, label = mention.groups()
        user = self._people(name) if sign == "@" else None
        return sign + ((user.global_name or user.username) if user else label or "unknown")


def _literal(found: re.Match[str]) -> str:
    if found["emoji"]:
        return emoji_named(found["emoji"][1:-1]) or found[0]
    if found["quote"]:
        return f"{found[0]} "
    return "".join(f"\\{each}" for each in found[0]) if found["plain"] else found[0]
