"""Finds the users whose notification keywords a text has, without visiting each user."""

from collections.abc import Sequence

from hearth.core.notifications.rules import fold_keyword, has_keyword


class KeywordIndex:
    """Users' keywords, indexed by their first word."""

    def __init__(self) -> None:
        self._by_user: dict[int, Sequence[str]] = {}
        self._by_word: dict[str, dict[str, set[int]]] = {}

    def replace(self, user_id: int, keywords: Sequence[str]) -> None:
        """Replace a user's keywords."""
        for keyword in set(self._by_user.pop(user_id, ())):
            word = _first_word(keyword)
            candidates = self._by_word[word]
            candidates[keyword].remove(user_id)
            if not candidates[keyword]:
                del candidates[keyword]
            if not candidates:
                del self._by_word[word]
        if keywords:
            self._by_user[user_id] = keywords
        for keyword in keywords:
            candidates = self._by_word.setdefault(_first_word(keyword), {})
            candidates.setdefault(keyword, set()).add(user_id)

    def __bool__(self) -> bool:
        return bool(self._by_user)

    def match(self, text: str) -> set[int]:
        """Return the users with a keyword in a text from `keyword_text`."""
        return {
            user_id
            for word in self._by_word.keys() & text.split()
            for keyword, user_ids in self._by_word[word].items()
            if has_keyword(text, keyword)
            for user_id in user_ids
        }


def _first_word(keyword: str) -> str:
    phrase, _ = fold_keyword(keyword)
    return phrase.strip().partition(" ")[0]
