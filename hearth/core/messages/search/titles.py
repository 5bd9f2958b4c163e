"""Matches the titles of threads and posts by the same rules as the text of messages."""

import re
from collections.abc import Sequence

from msgspec import Struct

from hearth.core.messages.search.index import MAX_PHRASES, Phrase, SearchCriteria
from hearth.core.text.words import index_terms, search_terms


class TitleCriteria(Struct, frozen=True):
    """A search among the titles of some threads. `content` is the query as it was typed."""

    thread_ids: Sequence[int]
    content: str
    messages: SearchCriteria
    match_part: bool = False

    def substrings(self) -> list[str]:
        """Return what every matching name contains. The "e" of "ue" may stand for an umlaut."""
        terms = search_terms(self.content)
        return [part for term in terms for part in re.split("(?<=[aou])e", term)][:MAX_PHRASES]

    def matches(self, thread_id: int, owner_id: int | None, title: str) -> bool:
        """Return whether a thread matches. Its only tag is its author, so `has:` finds none."""
        criteria, tag = self.messages, f"a{owner_id}"
        if (
            not criteria.above < thread_id < criteria.below
            or tag in criteria.none_of
            or any(tag not in group for group in criteria.any_of)
        ):
            return False
        if self.match_part:
            return True  # The title contains the substrings.
        words = f" {' '.join(index_terms(title))} "
        return all(_spell(phrase) in words for phrase in criteria.phrases)


def _spell(phrase: Phrase) -> str:
    return f" {' '.join(phrase.words)}{'' if phrase.prefix else ' '}"
