"""Expands submitted text into every variant that readers could see, for rule matching."""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from hearth.core.moderation.automod.normalization import deobfuscate, fold_case, normalize_text
from hearth.core.text.addresses import readable_url
from hearth.core.text.markdown import MarkdownToken, parse, visible_text
from hearth.core.text.message_parts import TextPart
from hearth.core.text.shortcodes import replace_shortcodes

MAX_PROSE_LENGTH = 12_000
"""Maximum number of characters that are compared for repeats.

Only the URLs of embeds can exceed it.
"""

_NAME_NOISE = re.compile(r"[0-9][0-9._ -]{2,}[0-9]|[._]")
"""Counters, dates and separators. Rules against phone numbers or domains must not block photos."""

_TEX_LAYOUT = re.compile(r"\\text[a-z]*+\s*+\{([^{}]*+)\}|\\[a-zA-Z]++\s*+\{|\\[,:;!]|[\s{}]")
"""The parts of a formula that leave no gap between its letters. A text keeps its spaces."""


class TextVariant(NamedTuple):
    """One rendering of a message part. Patterns match `text`, and keywords match `key`."""

    text: str
    spaced: str
    """The text normalized, with single spaces."""
    key: str
    """`spaced` in lowercase, with the same length."""
    folded: bool = False
    """Whether obfuscation was removed."""
    source: bool = False
    """Whether this is the raw Markdown, which only rules about markup may match."""


class Submission:
    """The text of a message, title or name. Link previews are not the author's and are excluded."""

    def __init__(self, parts: Iterable[TextPart]) -> None:
        self.parts = [part for part in parts if part.kind != "preview"]
        # Python 3.11's `cached_property` has one lock for all instances, so a thread that reads a
        # slow text would block the event loop.
        self._variants: list[TextVariant] | None = None

    @classmethod
    def from_texts(cls, *texts: str) -> "Submission":
        """Build a submission from strings that are not part of a message."""
        return cls(TextPart("text", text) for text in texts if text)

    @property
    def text(self) -> str:
        """Everything as it was written, for alerts."""
        return "\n".join(part.text for part in self.parts)

    @property
    def variants(self) -> list[TextVariant]:
        """The variants of all parts."""
        if self._variants is None:
            parts = dict.fromkeys(self.parts)
            self._variants = [variant for part in parts for variant in _iter_variants(part)]
        return self._variants

    @property
    def prose(self) -> str:
        """The text without markup or obfuscation, for detecting disguised repeats."""
        pieces: list[str] = []
        for kind, text in self.parts:
            if kind != "name":  # Pasted screenshots all have the same name.
                pieces += [*(node.text for node in parse(text)), " "]
        joined = "".join(pieces)[:MAX_PROSE_LENGTH]
        return fold_case(normalize_text(next(deobfuscate(joined), joined)))


def _iter_variants(part: TextPart) -> Iterator[TextVariant]:
    source = _NAME_NOISE.sub(" ", part.text) if part.kind == "name" else part.text
    visibility = dict.fromkeys(_views(source))
    for view in filter(None, visibility):
        yield _build_variant(view)
        for text in deobfuscate(view):
            yield _build_variant(text, folded=True)
    if source not in visibility:
        yield _build_variant(source, source=True)


def _views(source: str) -> Iterator[str]:
    tokens = parse(source)
    yield (visible := visible_text(tokens))
    yield replace_shortcodes(visible)
    if "||" in source:  # A spoiler boundary is also a word boundary.
        edges = "spoiler", "spoiler_end"
        yield visible_text(
            MarkdownToken("text", " ") if token.kind in edges else token for token in tokens
        )
    for kind, text in tokens:
        if kind in ("target", "language"):
            yield text
        if kind == "math":
            yield _TEX_LAYOUT.sub(r"\1", text)
        if kind in ("target", "url") and (url := readable_url(text)) != text:
            yield url


def _build_variant(text: str, *, folded: bool = False, source: bool = False) -> TextVariant:
    spaced = normalize_text(text)
    return TextVariant(text, spaced, fold_case(spaced), folded, source)
