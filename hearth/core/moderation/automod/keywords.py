"""Matches a rule's keywords and patterns against text.

One RE2 pass finds the entries that occur at all. Only those are then checked for word boundaries
and against the allow list. All work is paid from a `Budget`.
"""

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, islice
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.moderation.automod.budget import (
    MAX_MESSAGE_LENGTH,
    MAX_STEPS_PER_PASS,
    OCCURRENCE_STEPS,
    Budget,
    find_densest,
)
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.automod.normalization import (
    fold_case,
    normalize_text,
    uppercase_variants,
)
from hearth.core.moderation.automod.patterns import (
    MAX_PATTERN_MEMORY_BYTES,
    compile_pattern,
    count_positions,
    load_re2,
    re2_options,
)
from hearth.core.moderation.automod.presets import PRESETS
from hearth.core.moderation.automod.submission import Submission, TextVariant
from hearth.core.moderation.automod.word_boundaries import is_word_boundary, is_word_character

MAX_ALLOWED_MATCHES = 50
"""How many matches per pattern and text the allow list can excuse. Each costs a search."""

KEYWORD_BATCH_BYTES = 20_000
"""RE2 holds the GIL while it compiles a set, so a rule with long keywords gets several."""

_MARKUP = re.compile(r"[*_~|`<>\[\]\\#@]")
_ID = re.compile(r"[0-9]{15,}")

Span = tuple[int, int]


class AutomodMatch(Struct, frozen=True, gc=False, kw_only=True):
    """Why a rule matched."""

    keyword: str | None = None
    """The keyword or pattern as written in the rule."""
    content: str | None = None
    folded: bool = False
    """Whether the text matches only after homoglyphs are replaced."""
    signs: tuple[str, ...] = ()
    """The spam or mention spam signals."""


class _Keyword(Struct, frozen=True, gc=False):
    """A keyword in one form, without its wildcards."""

    written: str
    letters: str
    starts_word: bool
    ends_word: bool
    capitals: str = ""
    """The exact spelling, if these letters count only in capitals, as "SS" for "ß" does."""

    def spans(self, text: str, key: str, budget: Budget) -> Iterator[Span]:
        """Yield the keyword's spans in `text`, whose lowercase form is `key`."""
        letters = self.letters
        start = key.find(letters)
        while start >= 0:
            budget.spend(OCCURRENCE_STEPS)
            end = start + len(letters)
            if (
                (not self.starts_word or is_word_boundary(key, start, letters, end=False))
                and (not self.ends_word or is_word_boundary(key, end, letters, end=True))
                and (not self.capitals or text[start:end] == self.capitals)
            ):
                yield start, end
            start = key.find(letters, start + 1)


def _parse_keywords(entries: Iterable[str]) -> list[_Keyword]:
    """Parse keyword entries, adding uppercase spellings that use different letters."""
    keywords: list[_Keyword] = []
    for entry in entries:
        bare = entry.strip().strip("*")
        edges = not entry.lstrip().startswith("*"), not entry.rstrip().endswith("*")
        # A space next to a wildcard means a word boundary.
        edges = edges[0] or bare.startswith(" "), edges[1] or bare.endswith(" ")
        if letters := fold_case(normalize_text(bare)):
            keywords.append(_Keyword(entry, letters, *edges))
            spellings = {
                variant: fold_case(variant) for variant in uppercase_variants(normalize_text(bare))
            }
            keywords += (
                _Keyword(entry, key, *edges, capitals)
                for capitals, key in spellings.items()
                if key != letters
            )
    # Spellings that differ only in case would each check the same occurrences again.
    distinct: dict[_Keyword, _Keyword] = {}
    for keyword in keywords:
        distinct.setdefault(replace(keyword, written=""), keyword)
    return list(distinct.values())


def _compile_set(texts: Sequence[str], options: Any) -> Any:
    """Compile an RE2 set for `texts`, or return None if there are none."""
    if not texts:
        return None
    pattern_set = load_re2().Set.SearchSet(options)
    for text in texts:
        pattern_set.Add(text)
    pattern_set.Compile()
    return pattern_set


def _compile_keywords(keywords: Iterable[_Keyword]) -> list[tuple[Any, list[_Keyword]]]:
    """Return RE2 sets, each with its keywords, in their order."""
    groups: dict[int, list[_Keyword]] = {}
    total_bytes = 0
    for keyword in keywords:
        total_bytes += len(keyword.letters.encode())
        groups.setdefault(total_bytes // KEYWORD_BATCH_BYTES, []).append(keyword)
    # RE2 needs memory for the program and for some DFA states.
    max_bytes = MAX_PATTERN_MEMORY_BYTES + 200 * min(total_bytes, KEYWORD_BATCH_BYTES)
    options = re2_options(max_bytes, literal=True)
    return [
        (_compile_set([keyword.letters for keyword in group], options), group)
        for group in groups.values()
    ]


def _match_set(search_set: Any, text: str) -> Sequence[int]:
    """Return the indices of the entries of a set that occur in a text."""
    matches: list[int] | None = search_set and search_set.Match(text)
    return matches or ()


class KeywordMatcher:
    """The compiled keywords, presets and patterns of a rule. Building them takes milliseconds."""

    def __init__(self, rule: AutomodRule) -> None:
        presets = (word for preset in rule.presets for word in PRESETS[preset])
        self._keywords = _parse_keywords([*rule.keywords, *presets])
        self._allowed = _parse_keywords(rule.allow_list)
        # Normalizing removes invisible characters, so entries with nothing else need the raw text.
        bare = {keyword: keyword.strip().strip("*").strip() for keyword in rule.keywords}
        self._invisible = {
            entry: text for entry, text in bare.items() if text and not normalize_text(text)
        }
        self._keyword_sets = _compile_keywords(self._keywords)
        self._patterns = [(pattern, compile_pattern(pattern)) for pattern in rule.patterns]
        self._positions = [count_positions(pattern) for pattern in rule.patterns]
        sources = [compiled.pattern for _, compiled in self._patterns]
        self._any_pattern = _compile_set(
            sources, re2_options(MAX_PATTERN_MEMORY_BYTES * (2 * len(sources) + 1))
        )

    @property
    def has_costly_patterns(self) -> bool:
        """Whether the patterns together could exceed the budget on a long message."""
        return sum(self._positions) * MAX_MESSAGE_LENGTH > MAX_STEPS_PER_PASS

    def find_costly_keyword(self, *, allowed: bool) -> str | None:
        """Return a keyword, or an `allowed` word, whose repetition would exceed the budget."""
        keywords = self._allowed if allowed else self._keywords
        steps, letters = find_densest(keyword.letters for keyword in keywords)
        return letters if steps > MAX_STEPS_PER_PASS else None

    def find(self, submission: Submission, budget: Budget | None = None) -> AutomodMatch | None:
        """Return the first match in what a member wrote. Raises `BudgetExceededError`."""
        budget = budget or Budget()
        for variant in submission.variants:
            match = self._match_keywords(variant, budget) or self._match_patterns(variant, budget)
            if match is not None:
                return match
        return None

    def _match_keywords(self, variant: TextVariant, budget: Budget) -> AutomodMatch | None:
        text, key = variant.spaced, variant.key
        allowed: list[Span] | None = None
        for keyword in self._find_occurring(key, budget):
            if variant.source and not _targets_markup(keyword.letters, keyword.letters):
                continue
            for start, end in keyword.spans(text, key, budget):
                allowed = self._allowed_spans(text, budget) if allowed is None else allowed
                if not _is_covered(allowed, start, end):
                    content = text[start:end]
                    folded = variant.folded or content not in " ".join(variant.text.split())
                    return AutomodMatch(keyword=keyword.written, content=content, folded=folded)
        budget.spend(len(self._invisible))
        for entry, content in self._invisible.items():
            if content in variant.text:
                return AutomodMatch(keyword=entry, content=content)
        return None

    def _find_occurring(self, key: str, budget: Budget) -> Iterator[_Keyword]:
        for search_set, keywords in self._keyword_sets:
            budget.spend(len(key))
            for index in _match_set(search_set, key):
                yield keywords[index]

    def _match_patterns(self, variant: TextVariant, budget: Budget) -> AutomodMatch | None:
        text = variant.text
        budget.spend(len(text) * sum(self._positions))
        indexes = _match_set(self._any_pattern, text)
        allowed = self._allowed_spans(text, budget) if indexes else []
        for index in indexes:
            pattern, compiled = self._patterns[index]
            spans = _iter_matches(compiled, text, trim=r"\b" in pattern)
            for number, (start, end) in enumerate(islice(spans, MAX_ALLOWED_MATCHES + 1)):
                content = text[start:end]
                is_intended = not variant.source or _targets_markup(pattern, content)
                is_excused = number < MAX_ALLOWED_MATCHES and _is_covered(allowed, start, end)
                if is_intended and not is_excused:
                    return AutomodMatch(keyword=pattern, content=content, folded=variant.folded)
                # The next search can read all the rest.
                budget.spend((len(text) - end) * self._positions[index])
        return None

    def _allowed_spans(self, text: str, budget: Budget) -> list[Span]:
        """Return where allowed words start, in order, each with the furthest end so far."""
        key = fold_case(text)
        spans = sorted(span for word in self._allowed for span in word.spans(text, key, budget))
        return [*accumulate(spans, lambda last, span: (span[0], max(last[1], span[1])))]


def _targets_markup(entry: str, content: str) -> bool:
    """Return whether a raw Markdown match is intended: it has markup, or its entry has an ID."""
    return bool(_ID.search(entry)) or any(mark in entry for mark in _MARKUP.findall(content))


def _iter_matches(compiled: Any, text: str, *, trim: bool) -> Iterator[Span]:
    """Yield a pattern's matches. `trim` strips the characters consumed by word boundaries."""
    offset = 0
    while offset <= len(text) and (match := compiled.search(text, offset)) is not None:
        start, end = match.span()
        if trim and end - start > 2:
            start += not is_word_character(text[start])
            end -= not is_word_character(text[end - 1])
        yield start, end
        offset = max(end, offset + 1)


def _is_covered(allowed: Sequence[Span], start: int, end: int) -> bool:
    index = bisect_left(allowed, (start + 1, 0))
    return index > 0 and end <= allowed[index - 1][1]
