"""Ranks the titles of posts by the words that they share with a new title."""

import math
from collections import Counter
from collections.abc import Sequence
from itertools import groupby, pairwise

from hearth.core.text.words import PHRASE_BREAK, is_unspaced_script, tokenize

_TELLING = 3
"""The weight of a term that makes two titles similar by itself."""

_TERMS_PER_TITLE = 24
"""Each term costs a pass over all titles, so only the weightiest are compared."""


def rank_similar(title: str, candidates: Sequence[tuple[int, str]]) -> list[int]:
    """Return the IDs of similar titles, best first. A candidate is an ID and a `searchable_name`.

    Rare words count most. Among equals, the shorter title wins, and then the newer one.
    """
    terms = Counter(_weigh_terms(title)).most_common(_TERMS_PER_TITLE)
    names = {id: f" {words} " for id, words in candidates}
    shared, scores = Counter[int](), dict[int, float]()
    for term, weight in terms:
        ids = [id for id, name in names.items() if term in name]
        rarity = math.log(1 + len(names) / max(len(ids), 1))
        for id in ids:
            shared[id] += weight
            scores[id] = scores.get(id, 0) + weight * rarity
    needed = min(_TELLING, sum(weight for _, weight in terms))
    similar = [id for id in scores if shared[id] >= needed]
    return sorted(similar, key=lambda id: (-scores[id], len(names[id]), -id))


def _weigh_terms(title: str) -> dict[str, int]:
    """Return what to look for in a name that has a space at each end, with each term's weight.

    Length stands in for a list of filler words, which each language would need.
    """
    terms: dict[str, int] = {}
    for is_unspaced, group in groupby(tokenize(title), lambda word: is_unspaced_script(word[0])):
        words = [word for word in group if word != PHRASE_BREAK]
        if is_unspaced and len(words) > 1:
            # Most words of these scripts have two characters. Hiragana is mostly grammar.
            for first, second in pairwise(words):
                has_hiragana = "ぁ" <= first <= "ゟ" or "ぁ" <= second <= "ゟ"
                terms[f" {first} {second} "] = 1 if has_hiragana else _TELLING
            continue
        for word in words:
            if len(word) <= 3:
                terms[f" {word} "] = int(len(word) == 3)
            else:  # Without its ending, "crashes" finds "crashed".
                stem = word[: max(4, len(word) - 2)]
                terms[f" {stem}"] = min(len(word) - 2, _TELLING)
    return terms
