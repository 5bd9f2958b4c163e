"""Brings a text into the forms that rules are matched against.

The plain form ignores only case. The folded form also undoes the usual disguises: letters of other
scripts that look like Latin ones, styled letters, strokes over letters, and invisible characters.
Accents stay, because they tell words apart: German "schön" is not "schon".
"""

import re
import unicodedata
from functools import cache

_ALIKE = {
    # Cyrillic, Greek, Armenian, Cherokee, and small capitals and other Latin variants.
    "a": "\u0430\u0410\u03b1\u0391\u13aa\u1d00\u0251",
    "b": "\u0412\u042c\u0392\u13f4\u0299\u0184",
    "c": "\u0441\u0421\u13df\u1d04",
    "d": "\u0501\u13a0\u1d05",
    "e": "\u0435\u0415\u0395\u03b5\u13ac\u1d07",
    "f": "\u03dc\ua730",
    "g": "\u0581\u13c0\u0262\u0261",
    "h": "\u04bb\u041d\u0397\u0570\u13bb\u029c",
    "i": "\u0456\u0406\u03b9\u0399\u13a5\u026a\u0131\u0269",
    "j": "\u0458\u0408\u03f3\u13ab\u1d0a",
    "k": "\u043a\u041a\u03ba\u039a\u13e6\u1d0b",
    "l": "\u04cf\u13de\u029f\u01c0",
    "m": "\u043c\u041c\u039c\u13b7\u1d0d",
    "n": "\u039d\u0578\u0274",
    "o": "\u043e\u041e\u03bf\u039f\u0585\u0555\u1d0f",
    "p": "\u0440\u0420\u03c1\u03a1\u13e2\u1d18",
    "q": "\u051b\u051a\u0566\ua7af",
    "r": "\u13a1\u0280",
    "s": "\u0455\u0405\u054f\u13da\ua731",
    "t": "\u0442\u0422\u03c4\u03a4\u13a2\u1d1b",
    "u": "\u03c5\u057d\u054d\u1d1c",
    "v": "\u0475\u0474\u03bd\u13d9\u1d20",
    "w": "\u051d\u051c\u0461\u13b3\u1d21",
    "x": "\u0445\u0425\u03c7\u03a7",
    "y": "\u0443\u0423\u04af\u04ae\u03b3\u03a5\u028f",
    "z": "\u0396\u13c3\u1d22",
}
"""Characters that look like each Latin letter."""

_ALPHABETS = (0x1F150, 0x1F170, 0x1F1E6)
"""The letter A of the alphabets in black circles, in black squares, and for flags."""

_UNSEEN = (
    (0x00AD, 0x00AD), (0x0300, 0x036F), (0x0488, 0x0489), (0x061C, 0x061C), (0x115F, 0x1160),
    (0x17B4, 0x17B5), (0x180B, 0x180F), (0x1AB0, 0x1AFF), (0x1DC0, 0x1DFF), (0x200B, 0x200F),
    (0x202A, 0x202E), (0x2060, 0x206F), (0x20D0, 0x20FF), (0xFE00, 0xFE0F), (0xFE20, 0xFE2F),
    (0xFEFF, 0xFEFF), (0xE0000, 0xE01EF),
)  # fmt: skip
"""Ranges of invisible characters, and of marks that are drawn over a letter."""


@cache
def _tables() -> tuple[dict[int, str | None], re.Pattern[str]]:
    """Return the replacements, and a quick search for the characters that may have one."""
    table: dict[int, str | None] = {
        ord(each): letter for letter, alike in _ALIKE.items() for each in alike
    }
    table |= {first + i: letter for first in _ALPHABETS for i, letter in enumerate(_ALIKE)}
    table |= {code: None for first, last in _UNSEEN for code in range(first, last + 1)}
    near = "".join(chr(code) for code in table if code < 0x10000)
    return table, re.compile(f"[{near}\U0001f150-\U0001f1ff\U000e0000-\U000e01ef]")


def forms(text: str) -> tuple[str, str]:
    """Return the plain and the folded form of a text. Most texts have two equal forms."""
    plain = text.lower()
    if text.isascii():
        return plain, plain
    table, disguise = _tables()
    normal = unicodedata.normalize("NFKC", text)
    if disguise.search(normal) is not None:
        return plain, normal.translate(table).lower()
    return plain, plain if normal == text else normal.lower()
