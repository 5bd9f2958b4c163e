"""Finds word boundaries, based on Unicode's UAX #29.

Unlike in UAX #29, underscores, periods, colons and most apostrophes separate words, so a keyword
matches in `my_cat.png` and "cat's". Scripts without spaces use heuristics instead of a dictionary.
"""

import re
from functools import lru_cache

from hearth.core.text.unicode import unicode_pattern

MIN_UNSPACED_LENGTH = 4
"""Minimum keyword length for matching inside unspaced text. An ideograph counts twice."""

_CLASSES = (
    r"(?P<other>[\p{Me}\p{Variation_Selector}\p{Extended_Pictographic}])|(?P<mark>\p{M})"
    r"|(?P<han>\p{Han})|(?P<hiragana>\p{Hiragana})|(?P<katakana>\p{WB=Katakana})"
    r"|(?P<hangul>\p{Hangul})|(?P<unspaced>\p{Line_Break=SA})|(?P<letter>[\p{L}\p{Nd}\p{Nl}])"
)
_WEIGHTS = {"han": 2, "hiragana": 1, "unspaced": 1}

_INNER_PUNCTUATION = re.compile(
    r"(?<=\d)[.,](?=\d)"  # 1,420
    r"|(?<=n)'(?=t\b)"  # don't
    r"|(?<=l)·(?=l)"  # Catalan
    r"|(?<=[\u0400-\u04ff])'(?=[\u0400-\u04ff])"  # Ukrainian and Belarusian
    r"|(?<=[\u05d0-\u05ea])['\"\u05f3\u05f4](?=[\u05d0-\u05ea])"  # Hebrew
)
_KOREAN_PARTICLE = re.compile(
    "들?(?:[이가은는을를의에도만과와아야로랑]|에서|에게|한테|으로|처럼|입니다|이?[다야냐네])?(?![가-힣])"
)
_CHINESE_EITHER = "我你妳您他她它们們是的了在和跟很太就也都还還又这這那不没沒吗嗎呢吧啊呀啦嘛"
_CHINESE_BEFORE = frozenset(_CHINESE_EITHER + "个個些群真别別要想去来來有说說叫像被把大小死臭")
_CHINESE_AFTER = frozenset(_CHINESE_EITHER + "哦喔哈才")
"""Pronouns, particles and other characters that usually are words of their own."""


@lru_cache(4096)
def _character_class(character: str) -> str:
    if character.isascii():
        return "letter" if character.isalnum() else "other"
    match = unicode_pattern(_CLASSES).match(character)
    return (match and match.lastgroup) or "other"


def is_word_character(character: str) -> bool:
    """Return whether a character is a letter, a digit, or a mark such as a vowel sign."""
    return _character_class(character) != "other"


def is_word_boundary(text: str, index: int, keyword: str, *, end: bool) -> bool:
    """Return whether a keyword can start before `text[index]`, or with `end`, stop there."""
    if not 0 < index < len(text):
        return True
    if _INNER_PUNCTUATION.match(text, index if end else index - 1):
        return False
    classes = map(_character_class, reversed(text[max(index - 8, 0) : index]))
    before, after = (
        next((char_class for char_class in classes if char_class != "mark"), "other"),
        _character_class(text[index]),
    )
    if after == "mark":
        # A vowel sign on a Latin letter is decoration.
        return before == "other" or (text[index - 1].isascii() and text[index] > "\u036f")
    if "other" in (before, after):
        # An emoji stands alone anywhere, but the keyword ":p" must not match in "key:p".
        edge, neighbor = (keyword[-1], after) if end else (keyword[0], before)
        return neighbor != "letter" or not edge.isascii()
    if before == after == "hangul":
        return end and len(keyword) > 1 and _KOREAN_PARTICLE.match(text, index) is not None
    if before == after == "han" and len(keyword) == 2:
        # Two ideographs often occur by chance across other words, as 京都 does in 東京都.
        return text[index] in _CHINESE_AFTER if end else text[index - 1] in _CHINESE_BEFORE
    # Hiragana after an ideograph is usually the ending of the same word.
    if before == after or (before, after) == ("han", "hiragana"):
        return after in _WEIGHTS and _is_distinct(keyword)
    return True


@lru_cache(1024)
def _is_distinct(keyword: str) -> bool:
    return sum(_WEIGHTS.get(_character_class(char), 0) for char in keyword) >= MIN_UNSPACED_LENGTH
