"""Resolves the mentions in a workspace's messages while their texts become Markdown."""

import re
from collections.abc import Callable, Mapping, Sequence

from hearth.core.imports.foreign import ForeignUser
from hearth.core.imports.giphy import is_giphy
from hearth.core.text.markdown_writer import Span
from hearth.core.webhooks.slack import SlackBlock, SlackBlockConverter
from hearth.core.webhooks.slack_text import unescape_entities

_LABELED = re.compile(r"<(?:[@#]|!subteam\^)([A-Z0-9]{2,30})\|([^<>]{1,500})>")


class SlackExportMarkup(SlackBlockConverter):
    """Converts the texts of one message, and collects the users that they mention."""

    keeps_markdown = False
    max_text_length = 100_000
    """Slack allows 40,000 characters, to which entities and links add."""

    def __init__(
        self,
        find_user: Callable[[str], ForeignUser | None],
        channels: Mapping[str, tuple[int, str]],
    ) -> None:
        super().__init__()
        self._find_user, self._channels = find_user, channels
        self._labels: dict[str, str] = {}
        self._names: dict[str, str] = {}
        self.mentions: dict[int, ForeignUser] = {}
        self.gifs: list[str] = []

    def convert_blocks(self, blocks: Sequence[SlackBlock] | None) -> str:
        """Return the text of blocks, and collect their GIFs."""
        self.gifs += filter(is_giphy, (block.image_url or "" for block in blocks or ()))
        return super().convert_blocks(blocks)

    def collect_labels(self, text: str) -> None:
        """Record the names that mrkdwn gives to IDs. Rich text has only the IDs."""
        self._labels |= {id: unescape_entities(label) for id, label in _LABELED.findall(text)}

    def resolve_mention(self, sign: str, id: str, label: str | None) -> Span:
        """Return a mention by the new ID, or a name if the export lacks its target."""
        if sign == "#" and (channel := self._channels.get(id)):
            tag, name = f"<#{channel[0]}>", channel[1]
        elif sign == "@" and (user := self._find_user(id)):
            self.mentions[user.id] = user
            tag, name = f"<@{user.id}>", user.global_name or user.username
        else:
            unknown = "group" if sign == "^" else "unknown"
            return super().resolve_mention(sign, id, label or self._labels.get(id, unknown))
        self._names[tag] = sign + name
        return Span(tag, "raw")

    def span_text(self, span: Span) -> str:
        """Return the name of a mention, or the text of any other span."""
        return self._names.get(span.text) or super().span_text(span)
