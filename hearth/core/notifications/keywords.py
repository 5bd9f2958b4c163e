"""Finds the users whose notification keywords a text has, without visiting each user."""

from collections.abc import Hashable, Sequence
from typing import Generic, TypeVar

from hearth.core.notifications.rules import fold_keyword, has_keyword

Owner = TypeVar("Owner", bound=Hashable)


class KeywordIndex(Generic[Owner]):
    """The keywords of users or sessions, indexed by their first word."""

    def __init__(self) -> None:
        self._by_owner: dict[Owner, Sequence[str]] = {}
        self._by_word: dict[str, dict[str, set[Owner]]] = {}

    def replace(self, owner: Owner, keywords: Sequence[str]) -> None:
        """Replace an owner's keywords."""
        for keyword in set(self._by_owner.pop(owner, ())):
            word = _first_word(keyword)
            candidates = self._by_word[word]
            candidates[keyword].remove(owner)
            if not candidates[keyword]:
                del candidates[keyword]
            if not candidates:
                del self._by_word[word]
        if keywords:
            self._by_owner[owner] = keywords
        for keyword in keywords:
            candidates = self._by_word.setdefault(_first_word(keyword), {})
            candidates.setdefault(keyword, set()).add(owner)

    def __bool__(self) -> bool:
        return bool(self._by_owner)

    def match(self, text: str) -> set[Owner]:
        """Return the owners with a keyword in a text from `keyword_text`."""
        return {
            owner
            for word in self._by_word.keys() & text.split()
            for keyword, owners in self._by_word[word].items()
            if has_keyword(text, keyword)
            for owner in owners
        }


def _first_word(keyword: str) -> str:
    phrase, _ = fold_keyword(keyword)
    return phrase.strip().partition(" ")[0]
