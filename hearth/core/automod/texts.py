"""Prepares what a member wrote for the rules: each way in which readers can see it."""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from hearth.core.automod.folding import caseless, normalized, undisguised
from hearth.core.text.addresses import readable_url
from hearth.core.text.markdown import Token, parse, visible_text
from hearth.core.text.parts import Part
from hearth.core.text.shortcodes import with_emoji

MAX_PROSE = 12_000
"""Maximum characters that are compared for repeats. Only the URLs of embeds can exceed it."""

_NAME_NOISE = re.compile(r"[0-9][0-9._ -]{2,}[0-9]|[._]")
"""Counters, dates and separators. Rules against phone numbers or domains must not block photos."""


class Reading(NamedTuple):
    """One way to see a part. Patterns get `text`, and keywords get `key`."""

    text: str
    spaced: str
    """The text normalized, with single spaces."""
    key: str
    """`spaced` in lowercase, with the same length."""
    folded: bool = False
    """Whether a disguise was removed."""
    source: bool = False
    """Whether this is the raw Markdown, which only rules about markup may match."""


class Submission:
    """The texts of one message, title or name. Link previews are not the author's, and stay out."""

    def __init__(self, parts: Iterable[Part]) -> None:
        self.parts = [each for each in parts if each.kind != "preview"]
        # Python 3.11's `cached_property` has one lock for all instances, so a thread that reads a
        # slow text would block the event loop.
        self._readings: list[Reading] | None = None

    @classmethod
    def of(cls, *texts: str) -> "Submission":
        """Return the submission of some texts outside a message."""
        return cls(Part("text", text) for text in texts if text)

    @property
    def text(self) -> str:
        """Everything as it was written, for alerts."""
        return "\n".join(each.text for each in self.parts)

    @property
    def readings(self) -> list[Reading]:
        """The readings of all parts."""
        if self._readings is None:
            parts = dict.fromkeys(self.parts)
            self._readings = [reading for part in parts for reading in _readings(part)]
        return self._readings

    @property
    def prose(self) -> str:
        """The text without markup and disguises, equal for repeats that only look different."""
        pieces: list[str] = []
        for kind, text in self.parts:
            if kind != "name":  # Pasted screenshots all have the same name.
                pieces += [*(each.text for each in parse(text)), " "]
        joined = "".join(pieces)[:MAX_PROSE]
        return caseless(normalized(next(undisguised(joined), joined)))


def _readings(part: Part) -> Iterator[Reading]:
    source = _NAME_NOISE.sub(" ", part.text) if part.kind == "name" else part.text
    views = dict.fromkeys(_views(source))
    for view in filter(None, views):
        yield _reading(view)
        for text in undisguised(view):
            yield _reading(text, folded=True)
    if source not in views:
        yield _reading(source, source=True)


def _views(source: str) -> Iterator[str]:
    tokens = parse(source)
    yield (visible := visible_text(tokens))
    yield with_emoji(visible)
    if "||" in source:  # The edge of a spoiler sets a word apart.
        edges = "spoiler", "spoiler_end"
        yield visible_text(Token("text", " ") if each.kind in edges else each for each in tokens)
    for kind, text in tokens:
        if kind in ("target", "language"):
            yield text
        if kind in ("target", "url") and (url := readable_url(text)) != text:
            yield url


def _reading(text: str, *, folded: bool = False, source: bool = False) -> Reading:
    spaced = normalized(text)
    return Reading(text, spaced, caseless(spaced), folded, source)
