"""Splits text into words for search: messages and queries alike.

- Case, width and accents are ignored, as are the vowel marks of Arabic and Hebrew.
- Invisible characters are ignored: soft hyphens, joiners, emoji variation selectors.
- Scripts without spaces between words (such as Chinese, Japanese and Thai) are split into single
  characters, and so are symbols such as emoji. A query then looks for them side by side.
- So is Korean, which attaches particles to words. Its spaces count.
- "C++" and "C#" are words of their own. ".NET" and "Disney+" are found without their signs too, but
  a query with such a sign requires it.
"""

import re
from collections.abc import Sequence
from unicodedata import category

from hearth.core.text.unicode import ACCENTS, INVISIBLE, VOWEL_POINTS, normalize

PHRASE_BREAK = "¶"
"""A word that no text has. It keeps its neighbors from matching as one phrase."""

_MAX_CACHED_TRANSLATIONS = 8192

_NUKTAS = "\u093c\u09bc\u0a3c\u0abc\u0b3c"
_IGNORED = re.compile(f"[{INVISIBLE}{ACCENTS}{VOWEL_POINTS}{_NUKTAS}]+")

VARIANTS = {
    # Latin letters whose accent Unicode does not separate.
    "\u0131": "i", "ł": "l", "ø": "o", "đ": "d", "ħ": "h", "æ": "ae", "œ": "oe",
    # Apostrophes.
    "\u2019": "'", "\u02bb": "'", "\u02bc": "'",
    # Arabic and Persian: alef wasla, teh marbuta, alef maksura, Farsi yeh, keheh.
    "\u0671": "\u0627", "\u0629": "\u0647", "\u0649": "\u064a", "\u06cc": "\u064a",
    "\u06a9": "\u0643",
    # Final letters of Hebrew.
    "\u05da": "\u05db", "\u05dd": "\u05de", "\u05df": "\u05e0", "\u05e3": "\u05e4",
    "\u05e5": "\u05e6",
    # Hindi's chandrabindu, and the chillu letters of Malayalam.
    "\u0901": "\u0902", "ൺ": "ണ്", "ൻ": "ന്", "ർ": "ര്", "ൽ": "ല്", "ൾ": "ള്",
}  # fmt: skip
"""Letters that users type in several ways, with the one that stands for all."""

_VARIANT = re.compile(rf"[{''.join(VARIANTS)}]|[^\D0-9]")
_BETWEEN_KOREAN = re.compile(r"(?<=[가-힣])(?=[\W_]++[가-힣])")
_PROCLITICS = re.compile(
    # Arabic: a conjunction, a preposition, the article.
    "([\u0648\u0641]?)([\u0628\u0643\u0644]?)(\u0627\u0644|(?<=\u0644)\u0644)?(?=[\u0621-\u064a]{2})"
    # Hebrew: "and", "that" or "when", a preposition, the article.
    "|(\u05d5?)(\u05db?\u05e9)?([\u05d1\u05db\u05dc\u05de]?)(\u05d4?)(?=[\u05d0-\u05ea]{2})"
)
_SEMITIC = re.compile("[\u05d0-\u064a]")
_RESPELLED = {"ä": "ae", "ö": "oe", "ü": "ue", "\u200c": " ", "\u200b": " ", "™": " "}
_RESPELLABLE = re.compile(f"[{''.join(_RESPELLED)}]")

_SIGNS = str.maketrans("+#.", "\u1429\u2d4c\u1427")
"""Letters that look like these signs stand for them, because the index splits at punctuation."""
_SIGNED_LETTER = re.compile(r"(?<![a-z0-9])[a-z](?:\+\+|#)(?![a-z])")
_DOTTED = re.compile(r"\.(?<!\.\.)[a-z][a-z0-9]*")
_SUFFIXED = re.compile(r"(?<![a-z0-9])[a-z0-9]++(?:\+\+?|#)")
_SIGNED_QUERY = re.compile(rf"(?<![a-z0-9]){_DOTTED.pattern}|{_SUFFIXED.pattern}(?![a-z0-9+#])")

_WITHOUT_SPACES = (
    (0x0E00, 0x0EFF),  # Thai, Lao
    (0x1000, 0x109F),  # Burmese
    (0x1100, 0x11FF),  # Korean letters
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
    (0xAC00, 0xD7A3),  # Korean syllables
    (0xF900, 0xFAFF),
    (0x16FE0, 0x18DFF),  # Tangut
    (0x1B000, 0x1B2FF),  # more Kana, Nushu
    (0x20000, 0x3FFFF),
)


class _TranslationTable(dict[int, str]):
    """A lazily filled `str.translate` table, with bounded size."""

    def __missing__(self, code: int) -> str:
        translated = _translate_char(code)
        if len(self) > _MAX_CACHED_TRANSLATIONS:
            self.clear()
        self[code] = translated
        return translated


def _translate_char(code: int) -> str:
    """Return what a character becomes: itself, a word of its own, or a space between words."""
    character, kind = chr(code), category(chr(code))
    is_symbol = kind in ("So", "Sc", "Sm") and code > 0x7F
    is_new_emoji = kind == "Cn" and 0x1F300 <= code <= 0x1FAFF
    if is_symbol or is_new_emoji or (kind[0] in "LMNC" and is_unspaced_script(character)):
        return f" {character} "
    return character if kind[0] in "LMN" else " "


def is_unspaced_script(character: str) -> bool:
    """Return whether a character is a word of its own."""
    code = ord(character)
    return any(first <= code <= last for first, last in _WITHOUT_SPACES)


_TABLE = _TranslationTable()

_ASCII = "".join(_translate_char(code).lower() for code in range(128)).encode().ljust(256)
"""A bytes table for ASCII, which is ten times faster and also lowercases."""


def tokenize(text: str) -> list[str]:
    """Return the words of a string in their order.

    They contain letters, numbers, marks and symbols only, nothing that has a meaning in SQL.
    """
    if text.isascii() and "++" not in text and "#" not in text:
        return text.encode().translate(_ASCII).decode().split()
    text = fold(text)
    if "++" in text or "#" in text:
        text = _SIGNED_LETTER.sub(lambda match: f" {signed_term(match[0])} ", text)
    first, *others = _BETWEEN_KOREAN.split(text)
    tokens = first.translate(_TABLE).split()
    for other in others:
        tokens += [PHRASE_BREAK, *other.translate(_TABLE).split()]
    return tokens


def signed_words(query: str) -> list[str]:
    """Return the folded words of a query whose sign a result must have, such as ".net"."""
    return _SIGNED_QUERY.findall(fold(query))


def signed_term(word: str) -> str:
    """Return one of `signed_words` as `index_terms` spells it."""
    return word.translate(_SIGNS)


def _signed_terms(text: str) -> list[str]:
    if not text.isascii() and re.search("[.+#\uff0e\uff0b\uff03]", text):
        text = fold(text)
    words = _DOTTED.findall(text.lower()) if "." in text else []
    if "+" in text or "#" in text:
        words += _SUFFIXED.findall(text.lower())
    return [*map(signed_term, words)]


def fold(text: str) -> str:
    """Return a string in the form in which every search compares it."""
    if text.isascii():
        return text.lower()
    bare = _IGNORED.sub("", normalize("NFKD", text)).casefold()
    bare = normalize("NFC", _IGNORED.sub("", normalize("NFKD", bare)))
    return _VARIANT.sub(lambda found: VARIANTS.get(found[0]) or str(int(found[0])), bare)


def index_terms(text: str) -> list[str]:
    """Return the words of a string, followed by other spellings that should find it.

    These are Arabic and Hebrew words without their prefixes, the halves of Persian compounds,
    German words with "ue" for "ü", and words with their signs.
    """
    tokens, others = tokenize(text), _signed_terms(text)
    if text.isascii():
        return with_extras(tokens, others) if others else tokens
    respelled, count = _RESPELLABLE.subn(
        lambda match: _RESPELLED[match[0]], normalize("NFC", text).lower()
    )
    if count:
        others += tokenize(respelled)
    for word in tokens if _SEMITIC.search(text) else ():
        if prefixes := _PROCLITICS.match(word):
            others += [word[end:] for _, end in prefixes.regs if end > 0]
    return with_extras(tokens, others)


def with_extras(found: list[str], extras: Sequence[str]) -> list[str]:
    """Return words followed by those of `extras` that are not among them."""
    seen = set(found) if extras else ()
    new = dict.fromkeys(extra for extra in extras if extra not in seen)
    return [*found, PHRASE_BREAK, *new] if new else found


def search_terms(query: str) -> list[str]:
    """Split a name search into terms. Each must be a substring of the tokenized name."""
    parts = re.split(r"[\s!-/:-@\[-`{-~\u2010-\u2027\u3001\u3002]", fold(query))
    return [term for part in parts if (term := " ".join(tokenize(part)))]
