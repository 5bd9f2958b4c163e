"""Splits text into words for search: messages and queries alike.

- Letter case, width and accents do not count, nor the vowel marks of Arabic and Hebrew.
- Characters that nobody sees do not count: soft hyphens, joiners, emoji variation selectors.
- Scripts without spaces between words (such as Chinese, Japanese and Thai) are split into single
  characters, and so are symbols such as emoji. A query then looks for them side by side.
"""

import re
from unicodedata import category, normalize

_IGNORED = re.compile(
    "["
    # Invisible: soft hyphen, fillers, joiners, marks of direction, variation selectors, tags.
    "\u00ad\u034f\u061c\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200f\u202a-\u202e"
    "\u2060-\u206f\u3164\ufe00-\ufe0f\ufeff\uffa0\ufff9-\ufffb\U000e0000-\U000e0fff"
    # Accents of Latin, Greek and Cyrillic letters, and marks around symbols.
    "\u0300-\u036f\u0483-\u0489\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe20-\ufe2f"
    # Points of Hebrew, vowel marks of Arabic and Syriac, and the Arabic stretching line.
    "\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u0640\u064b-\u065f\u0670"
    "\u06d6-\u06dc\u06df-\u06e4\u06e7\u06e8\u06ea-\u06ed\u0711\u0730-\u074a\u08ca-\u08e1\u08e3-\u08ff"
    "]+"
)

_WITHOUT_SPACES = (
    (0x0E00, 0x0EFF),  # Thai, Lao
    (0x1000, 0x109F),  # Burmese
    (0x1780, 0x17FF),  # Khmer
    (0x1950, 0x19DF),  # Tai Le, New Tai Lue
    (0x1A20, 0x1AAF),  # Tai Tham
    (0x3005, 0x3007),
    (0x3040, 0x312F),  # Hiragana, Katakana, Bopomofo
    (0x31A0, 0x31FF),
    (0x3400, 0x4DBF),  # ideographs
    (0x4E00, 0xA4CF),  # ideographs, Yi
    (0xA9E0, 0xA9FF),  # more Burmese
    (0xAA60, 0xAA7F),
    (0xF900, 0xFAFF),
    (0x16FE0, 0x18DFF),  # Tangut
    (0x1B000, 0x1B2FF),  # more Kana, Nushu
    (0x20000, 0x3FFFF),
)


class _Table(dict[int, str]):
    """Translates characters. Rare ones are not remembered, as there are too many."""

    def __missing__(self, code: int) -> str:
        found = _translated(code)
        if code < 0x3000:
            self[code] = found
        return found


def _translated(code: int) -> str:
    """Return what a character becomes: itself, a word of its own, or a space between words."""
    character, kind = chr(code), category(chr(code))
    is_symbol = kind in ("So", "Sc", "Sm") and code > 0x7F
    if is_symbol or (kind[0] in "LMN" and stands_alone(character)):
        return f" {character} "
    return character if kind[0] in "LMN" else " "


def stands_alone(character: str) -> bool:
    """Return whether a character is a word of its own."""
    code = ord(character)
    return any(first <= code <= last for first, last in _WITHOUT_SPACES)


_TABLE = _Table()

_ASCII = "".join(_translated(code).lower() for code in range(128)).encode().ljust(256)
"""The same for bytes, which is ten times as fast. It also makes letters small."""


def words(text: str) -> list[str]:
    """Return the words of a text in their order.

    They contain letters, numbers, marks and symbols only, nothing that has a meaning in SQL.
    """
    if text.isascii():
        return text.encode().translate(_ASCII).decode().split()
    bare = _IGNORED.sub("", normalize("NFKD", text)).casefold()
    return normalize("NFC", _IGNORED.sub("", normalize("NFKD", bare))).translate(_TABLE).split()
