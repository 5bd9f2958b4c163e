"""Finds the keywords and patterns of one rule in a text.

RE2 tells in one pass which entries occur at all. Only for those, the places are looked at: whether
the word stands alone, and whether an allowed word covers it.
"""

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, islice
from typing import Any

from msgspec import Struct

from hearth.core.automod.boundaries import in_word, is_boundary
from hearth.core.automod.folding import capitalized, caseless, normalized
from hearth.core.automod.patterns import MOST_BYTES, compile_pattern, library, options
from hearth.core.automod.presets import PRESETS
from hearth.core.automod.texts import Reading, Submission
from hearth.core.models.automod import AutomodRule

MOST_EXCUSED = 50
"""Maximum matches of a pattern in one text that allowed words can excuse. Each costs a search."""

_MARKUP = re.compile(r"[*_~|`<>\[\]\\#@]")
_ID = re.compile(r"[0-9]{15,}")

Span = tuple[int, int]


class Match(Struct, frozen=True, gc=False, kw_only=True):
    """The reason why a rule caught a text."""

    keyword: str | None = None
    """The keyword or pattern, as the rule has it."""
    content: str | None = None
    folded: bool = False
    """Whether the text matches only after look-alike letters were replaced."""
    signs: tuple[str, ...] = ()
    """The signs of spam, or of too many mentions."""


class _Keyword(Struct, frozen=True, gc=False):
    """A keyword in one form, without its wildcards."""

    written: str
    letters: str
    starts_word: bool
    ends_word: bool
    capitals: str = ""
    """The exact spelling, if these letters count only in capitals, as "SS" for "ß" does."""

    def spans(self, text: str, key: str) -> Iterator[Span]:
        """Yield the places of the keyword in a text, whose lowercase form is `key`."""
        letters = self.letters
        start = key.find(letters)
        while start >= 0:
            end = start + len(letters)
            if (
                (not self.starts_word or is_boundary(key, start, letters, end=False))
                and (not self.ends_word or is_boundary(key, end, letters, end=True))
                and (not self.capitals or text[start:end] == self.capitals)
            ):
                yield start, end
            start = key.find(letters, start + 1)


def _keywords(entries: Iterable[str]) -> list[_Keyword]:
    """Return each entry, and its spelling in capitals if that has other letters."""
    found: list[_Keyword] = []
    for entry in entries:
        bare = entry.strip().strip("*")
        edges = not entry.lstrip().startswith("*"), not entry.rstrip().endswith("*")
        # A space beside a wildcard stands for the edge of a word.
        edges = edges[0] or bare.startswith(" "), edges[1] or bare.endswith(" ")
        if letters := caseless(normalized(bare)):
            found.append(_Keyword(entry, letters, *edges))
            spellings = {each: caseless(each) for each in capitalized(normalized(bare))}
            found += (
                _Keyword(entry, key, *edges, capitals)
                for capitals, key in spellings.items()
                if key != letters
            )
    return found


def _search_set(texts: Sequence[str], chosen: Any) -> Any:
    """Return an RE2 set that tells which of `texts` occur; None without any."""
    if not texts:
        return None
    found = library().Set.SearchSet(chosen)
    for text in texts:
        found.Add(text)
    found.Compile()
    return found


def _occurring(search_set: Any, text: str) -> Sequence[int]:
    """Return the indices of the entries of a set that occur in a text."""
    found: list[int] | None = search_set and search_set.Match(text)
    return found or ()


class Words:
    """The compiled keywords, presets and patterns of a rule. Building them takes milliseconds."""

    def __init__(self, rule: AutomodRule) -> None:
        presets = (word for each in rule.presets for word in PRESETS[each])
        self._keywords = _keywords([*rule.keywords, *presets])
        self._allowed = _keywords(rule.allow_list)
        # Normalizing removes invisible characters, so entries with nothing else need the raw text.
        bare = {each: each.strip().strip("*").strip() for each in rule.keywords}
        self._invisible = {
            entry: text for entry, text in bare.items() if text and not normalized(text)
        }
        letters = [each.letters for each in self._keywords]
        # RE2 needs room for the program, and for some states of its automaton.
        room = MOST_BYTES + 200 * len("".join(letters).encode())
        self._any_keyword = _search_set(letters, options(room, literal=True))
        self._patterns = [(each, compile_pattern(each)) for each in rule.patterns]
        sources = [compiled.pattern for _, compiled in self._patterns]
        self._any_pattern = _search_set(sources, options(MOST_BYTES * (2 * len(sources) + 1)))

    def find(self, submission: Submission) -> Match | None:
        """Return the first match in what a member wrote."""
        for reading in submission.readings:
            if match := self._in_keywords(reading) or self._in_patterns(reading):
                return match
        return None

    def _in_keywords(self, reading: Reading) -> Match | None:
        text, key = reading.spaced, reading.key
        allowed: list[Span] | None = None
        for index in _occurring(self._any_keyword, key):
            keyword = self._keywords[index]
            if reading.source and not _is_about_markup(keyword.letters, keyword.letters):
                continue
            for start, end in keyword.spans(text, key):
                allowed = self._allowed_in(text) if allowed is None else allowed
                if not _covered(allowed, start, end):
                    content = text[start:end]
                    folded = reading.folded or content not in " ".join(reading.text.split())
                    return Match(keyword=keyword.written, content=content, folded=folded)
        for entry, content in self._invisible.items():
            if content in reading.text:
                return Match(keyword=entry, content=content)
        return None

    def _in_patterns(self, reading: Reading) -> Match | None:
        text = reading.text
        for index in _occurring(self._any_pattern, text):
            written, compiled = self._patterns[index]
            allowed = self._allowed_in(text)
            spans = _spans(compiled, text, trim=r"\b" in written)
            for number, (start, end) in enumerate(islice(spans, MOST_EXCUSED + 1)):
                content = text[start:end]
                if reading.source and not _is_about_markup(written, content):
                    continue
                if number == MOST_EXCUSED or not _covered(allowed, start, end):
                    return Match(keyword=written, content=content, folded=reading.folded)
        return None

    def _allowed_in(self, text: str) -> list[Span]:
        """Return where allowed words start, in order, each with the furthest end so far."""
        key = caseless(text)
        spans = sorted(span for each in self._allowed for span in each.spans(text, key))
        return [*accumulate(spans, lambda last, span: (span[0], max(last[1], span[1])))]


def _is_about_markup(entry: str, content: str) -> bool:
    """Return whether a match in raw Markdown is meant: it has markup, or its entry names an ID."""
    return bool(_ID.search(entry)) or any(mark in entry for mark in _MARKUP.findall(content))


def _spans(compiled: Any, text: str, *, trim: bool) -> Iterator[Span]:
    """Yield the matches of a pattern. With `trim`, without the neighbours that its edges took."""
    at = 0
    while at <= len(text) and (found := compiled.search(text, at)) is not None:
        start, end = found.span()
        if trim and end - start > 2:
            start += not in_word(text[start])
            end -= not in_word(text[end - 1])
        yield start, end
        at = max(end, at + 1)


def _covered(allowed: Sequence[Span], start: int, end: int) -> bool:
    index = bisect_left(allowed, (start + 1, 0))
    return index > 0 and end <= allowed[index - 1][1]
