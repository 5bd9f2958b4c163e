"""Finds the keywords and patterns of one rule in a text.

RE2 tells in one pass which entries occur at all. Only for those, the places are looked at: whether
the word stands alone, and whether an allowed word covers it.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Any

from msgspec import Struct

from hearth.core.automod.folding import forms
from hearth.core.automod.patterns import MOST_BYTES, compile_pattern, library, options
from hearth.core.automod.presets import PRESETS
from hearth.core.models.automod import AutomodRule

MOST_EXCUSED = 50
"""Maximum matches of a pattern in one text that allowed words can excuse. Each costs a search."""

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
    folded: bool

    def spans(self, text: str) -> Iterator[Span]:
        """Yield the places of the keyword in a text."""
        start = text.find(self.letters)
        while start >= 0:
            end = start + len(self.letters)
            if not (self.starts_word and text[start - 1 : start].isalnum()) and not (
                self.ends_word and text[end : end + 1].isalnum()
            ):
                yield start, end
            start = text.find(self.letters, start + 1)


def _keywords(entries: Iterable[str]) -> list[_Keyword]:
    """Return each entry in its plain form, and in its folded form if that differs."""
    found: list[_Keyword] = []
    for entry in entries:
        plain, folded = forms(entry.strip().strip("*"))
        edges = not entry.lstrip().startswith("*"), not entry.rstrip().endswith("*")
        if plain:
            found.append(_Keyword(entry, plain, *edges, folded=False))
        if folded != plain and folded.strip():
            found.append(_Keyword(entry, folded, *edges, folded=True))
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
        presets = (word for each in rule.presets for word in PRESETS[each].split())
        self._keywords = _keywords([*rule.keywords, *presets])
        self._allowed = _keywords(rule.allow_list)
        letters = [each.letters for each in self._keywords]
        # RE2 needs room for the program, and for some states of its automaton.
        room = MOST_BYTES + 200 * len("".join(letters).encode())
        self._any_keyword = _search_set(letters, options(room, literal=True))
        self._patterns = [(each, compile_pattern(each)) for each in rule.patterns]
        sources = [compiled.pattern for _, compiled in self._patterns]
        self._any_pattern = _search_set(sources, options(MOST_BYTES * (2 * len(sources) + 1)))

    def find(self, text: str, plain: str, folded: str) -> Match | None:
        """Return the first match in a text, of which `plain` and `folded` are the `forms`."""
        match = self._in_keywords(text, plain, folded=False)
        match = match or self._in_patterns(text, plain, folded=False)
        if match is None and folded != plain:
            match = self._in_keywords(text, folded, folded=True)
            match = match or self._in_patterns(folded, folded, folded=True)
        return match

    def _in_keywords(self, text: str, form: str, *, folded: bool) -> Match | None:
        allowed: list[Span] | None = None
        for index in _occurring(self._any_keyword, form):
            keyword = self._keywords[index]
            if keyword.folded and not folded:
                continue  # An undisguised English word is no Russian one, however alike they look.
            for start, end in keyword.spans(form):
                allowed = self._allowed_in(form) if allowed is None else allowed
                if not _covered(allowed, start, end):
                    content = (text if len(text) == len(form) else form)[start:end]
                    return Match(keyword=keyword.written, content=content, folded=folded)
        return None

    def _in_patterns(self, text: str, form: str, *, folded: bool) -> Match | None:
        for index in _occurring(self._any_pattern, text):
            written, compiled = self._patterns[index]
            allowed = self._allowed_in(form)
            spans = _spans(compiled, text, trim=r"\b" in written)
            for number, (start, end) in enumerate(islice(spans, MOST_EXCUSED + 1)):
                if number == MOST_EXCUSED or not _covered(allowed, start, end):
                    return Match(keyword=written, content=text[start:end], folded=folded)
        return None

    def _allowed_in(self, form: str) -> list[Span]:
        return [span for each in self._allowed if each.letters in form for span in each.spans(form)]


def _spans(compiled: Any, text: str, *, trim: bool) -> Iterator[Span]:
    """Yield the matches of a pattern. With `trim`, without the neighbours that its edges took."""
    at = 0
    while at <= len(text) and (found := compiled.search(text, at)) is not None:
        start, end = found.span()
        if trim and end - start > 2:
            start += not text[start].isalnum()
            end -= not text[end - 1].isalnum()
        yield start, end
        at = max(end, at + 1)


def _covered(allowed: Sequence[Span], start: int, end: int) -> bool:
    return any(first <= start and end <= last for first, last in allowed)
