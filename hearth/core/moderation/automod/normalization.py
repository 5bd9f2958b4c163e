"""Normalizes and deobfuscates text for keyword matching.

Obfuscation means homoglyphs, styled letters, combining strokes and invisible characters. Ordinary
words keep their spelling and accents: German "schön" is not "schon".
"""

import re
from collections.abc import Iterator, Mapping

from hearth.core.text.emoji import normalize_emoji
from hearth.core.text.unicode import ACCENTS, INVISIBLE, VOWEL_POINTS, normalize, unicode_pattern

_HOMOGLYPHS = {
    # Cyrillic, Greek, Armenian, Cherokee, and small capitals and other Latin variants.
    "a": "\u0430\u0410\u03b1\u0391\u13aa\u1d00\u0251",
    "b": "\u0412\u042c\u0392\u13f4\u0299\u0184",
    "c": "\u0441\u0421\u13df\u1d04",
    "d": "\u0501\u13a0\u1d05",
    "e": "\u0435\u0415\u0395\u03b5\u13ac\u1d07",
    "f": "\u03dc\ua730",
    "g": "\u0581\u13c0\u0262\u0261",
    "h": "\u04bb\u041d\u0397\u0570\u13bb\u029c",
    "i": "\u0456\u0406\u03b9\u0399\u13a5\u026a\u0269",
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
"""The first code points of the negative circled, negative squared and flag alphabets."""

_TO_LATIN = {ord(each): letter for letter, alike in _HOMOGLYPHS.items() for each in alike}
_STYLED = {first + i: letter for first in _ALPHABETS for i, letter in enumerate(_HOMOGLYPHS)}
_TO_CYRILLIC = str.maketrans("aceikopxyABCEHIKMOPTXY", "асеікорхуАВСЕНІКМОРТХУ")
_TO_GREEK = str.maketrans("aikopuvxABEHIKMNOPTXYZ", "αικορυνχΑΒΕΗΙΚΜΝΟΡΤΧΥΖ")

_DISTINCT = frozenset("кмтЬεκτγχ")
"""Look-alikes that pass for Latin only among Latin letters."""

_COMMON_LETTERS = re.compile("[\u0386-\u03ce\u0400-\u0454\u0456-\u045f\u0490-\u04ff\u0531-\u0586]+")
"""Letters in common use in Greek, Cyrillic and Armenian."""

_LETTER_VARIANTS = {
    "ς": "σ",  # noqa: RUF001
    "\u2019": "'",
    "\u06cc": "\u064a",
    "\u06a9": "\u0643",
    "ş": "ș",
    "ţ": "ț",
    "\u0451": "\u0435",  # Russian yo
    "\u0623": "\u0627",  # Alef with hamza above
    "\u0625": "\u0627",  # Alef with hamza below
}
"""Characters that differ only by position in a word, by keyboard, or by an optional mark."""

_HIDDEN = re.compile(f"[{INVISIBLE}\x00-\x08\x0e-\x1f\x7f-\x9f]")
_POINTS = re.compile(f"[{VOWEL_POINTS}]")
_MARKS = re.compile(f"[{ACCENTS}]")
_STROKES = re.compile(f"(?!(?<=[ẹọịụẸỌỊỤɛɔƐƆ])[\u0300-\u0304])[{ACCENTS}]")
"""Marks that form no letter, except the tones of West African languages."""
_ZALGO = re.compile("[\u0305\u030d-\u0322\u0329-\u0330\u0339-\u036f]")
_REVERSED = re.compile("\u202e([^\u202c\n]*)")
_FLAGS = re.compile("[\U0001f1e6-\U0001f1ff]+")
_BOXED = re.compile("[\U0001f150-\U0001f189]+")
_WORD = re.compile(r"[^\W\d_]+")
_LATIN = re.compile("[A-Za-z]")
_LOOK_ALIKE = re.compile(f"[{''.join(_HOMOGLYPHS.values())}]")


def normalize_text(text: str) -> str:
    """Normalize text to NFC, collapse whitespace and remove invisible characters."""
    if not (text.isascii() and text.isprintable()):
        text = normalize("NFC", _HIDDEN.sub(_replace_invisible, text))
    return " ".join(text.split())


def _replace_invisible(match: re.Match[str]) -> str:
    """Return what an invisible character means to readers. Fillers are as wide as a space."""
    before = match.string[match.start() - 1]
    ends_word = "\u0e00" <= before <= "\u109f" or "\u1780" <= before <= "\u17ff"
    return " " if match[0] in "\u3164\uffa0" or (match[0] == "\u200b" and ends_word) else ""


def fold_case(text: str) -> str:
    """Lowercase text, preserving its length. Full case folding would make "aß" an insult."""
    if text.isascii():
        return text.lower()
    text = text.replace("İ", "i").lower()
    for variant, letter in _LETTER_VARIANTS.items():
        text = text.replace(variant, letter)
    return text


def uppercase_variants(keyword: str) -> set[str]:
    """Return a keyword's uppercase spellings under German, Turkish and Greek rules."""
    capitals = normalize("NFD", keyword.upper())
    greek = normalize("NFC", re.sub("(?<=[\u0391-\u03a9])\u0301", "", capitals))
    return {greek, keyword.replace("i", "İ").upper(), keyword.capitalize()}


def deobfuscate(text: str) -> Iterator[str]:
    """Yield the deobfuscated variants of a text. Most texts have none."""
    if text.isascii() and not _HIDDEN.search(text):
        return
    bare = _strip_decorations(text)
    visibility = _unmix_scripts(bare) if _LOOK_ALIKE.search(bare) else []
    yield from (variant for variant in dict.fromkeys([*visibility, bare]) if variant != text)


def _strip_decorations(text: str) -> str:
    text = _REVERSED.sub(lambda match: match[1][::-1], text)
    text = _BOXED.sub(lambda match: match[0].translate(_STYLED), _FLAGS.sub(_flag_letters, text))
    # Each of these two ligatures would expand to a whole phrase.
    text = re.sub("[\ufdfa\ufdfb]", " ", _HIDDEN.sub("", text))
    # NFKC splits the vowel AM of Thai and Lao, which no one types in two parts.
    text = (
        normalize("NFKC", text).replace("\u0e4d\u0e32", "\u0e33").replace("\u0ecd\u0eb2", "\u0eb3")
    )
    if _ZALGO.search(text):  # In Zalgo text, no mark is a real accent.
        text = normalize("NFC", _MARKS.sub("", normalize("NFD", text)))
    text = _STROKES.sub("", _POINTS.sub("", text))
    return unicode_pattern(r"(?<=[A-Za-z])\p{M}+").sub("", text) if _LATIN.search(text) else text


def _flag_letters(match: re.Match[str]) -> str:
    """Return regional indicators as letters, unless they are displayed as flags."""
    run = match[0]
    are_flags = len(run) % 2 == 0 and all(
        normalize_emoji(run[i : i + 2]) for i in range(0, len(run), 2)
    )
    return run if are_flags else run.translate(_STYLED)


def _unmix_scripts(text: str) -> list[str]:
    """Return the text with obfuscated words mapped to Latin, to Cyrillic and to Greek.

    A word is obfuscated if it mixes scripts or uses rare letters. A single-script word is not,
    unless it looks exactly like Latin and the rest of the text is Latin.
    """
    words = {word for word in _WORD.findall(text) if not word.isascii()}
    native = {word for word in words if _COMMON_LETTERS.fullmatch(word)}
    obfuscated = {word for word in words - native if _LOOK_ALIKE.search(word)}
    if _LATIN.search(text) and all(map(_looks_latin, native)):
        obfuscated |= {word for word in native if len(word) > 2}
    if not obfuscated:
        return []

    def translated(table: Mapping[int, int | str]) -> str:
        return _WORD.sub(lambda w: w[0].translate(table) if w[0] in obfuscated else w[0], text)

    return [translated(table) for table in (_TO_LATIN, _TO_CYRILLIC, _TO_GREEK)]


def _looks_latin(word: str) -> bool:
    return _DISTINCT.isdisjoint(word) and word.translate(_TO_LATIN).isascii()
