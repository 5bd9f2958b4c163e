"""Character classes, charsets, normalization, and truncation that keeps graphemes whole."""

import codecs
import re
import unicodedata
from functools import cache
from itertools import pairwise
from typing import Literal, cast

INVISIBLE = (
    "\u00ad\u034f\u061c\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200f\u202a-\u202e"
    "\u2060-\u206f\u3164\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffb\U0001bca0-\U0001bca3"
    "\U0001d173-\U0001d17a\U000e0000-\U000e0fff"
)
"""Soft hyphen, fillers, joiners, directional marks, variation selectors and tags."""

ACCENTS = "\u0300-\u036f\u0483-\u0489\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe20-\ufe2f"
"""Combining marks of Latin, Greek and Cyrillic letters, and of symbols."""

VOWEL_POINTS = (
    "\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u0640\u064b-\u065f\u0670"
    "\u06d6-\u06dc\u06df-\u06e4\u06e7\u06e8\u06ea-\u06ed\u0711\u0730-\u074a\u08ca-\u08e1\u08e3-\u08ff"
)
"""The optional marks of Hebrew, Arabic and Syriac, and the Arabic tatweel."""

JOINERS = frozenset("\u180e\u200c\u200d") | frozenset(map(chr, range(0xE0061, 0xE0080)))
"""Invisible characters that Mongolian, Persian, Indic scripts, emoji and regional flags need."""

_CONTROLS = re.compile("[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
_NOT_CHARSETS = frozenset(("idna", "punycode", "raw-unicode-escape", "unicode-escape"))
_MARK_RUN = re.compile(r"[^\x00-\u02ff\w]{32}")
"""Also matches symbols, between which a cut changes nothing."""
_FLAG_LETTERS = "".join(map(chr, range(0x1F1E6, 0x1F200)))
_MAX_GRAPHEME = 128


def codec_for(charset: str) -> str:
    """Return the codec for an untrusted charset name, or raise `LookupError`.

    Some Python codecs are not charsets, and take quadratic time.
    """
    name = codecs.lookup(charset).name
    if name in _NOT_CHARSETS:
        raise LookupError(charset)
    return name


def normalize(form: Literal["NFC", "NFD", "NFKC", "NFKD"], text: str) -> str:
    """Normalize a string in linear time.

    Python sorts combining marks in quadratic time, so longer runs than any language has are
    normalized in pieces.
    """
    if len(text) <= _MAX_GRAPHEME or text.isascii():
        return unicodedata.normalize(form, text)
    if "K" in form:  # These two letters become marks.
        text = text.replace("\uff9e", "\u3099").replace("\uff9f", "\u309a")
    cuts = 0, *(run.end() for run in _MARK_RUN.finditer(text)), len(text)
    return "".join(unicodedata.normalize(form, text[start:end]) for start, end in pairwise(cuts))


@cache
def unicode_pattern(source: str) -> re.Pattern[str]:
    """Compile a constant pattern with Unicode properties. The library loads on first use."""
    import regex

    return cast("re.Pattern[str]", regex.compile(source, regex.VERSION1))


def truncate(text: str, length: int) -> str:
    """Return at most `length` code points, without splitting a letter, a flag or an emoji."""
    head = text[: length + 1]
    if len(text) <= length or head.isascii():
        return text[:length]
    # Only the end is searched, because a row of flags takes quadratic time. Flags are pairs.
    skipped = head[:-_MAX_GRAPHEME]
    start = len(skipped) - (len(skipped) - len(skipped.rstrip(_FLAG_LETTERS))) % 2
    last = unicode_pattern(r"\X").findall(head[start:])[-1]
    return head.removesuffix(last) or text[:length]


def truncate_bytes(text: str, size: int) -> str:
    """Return at most `size` bytes of UTF-8, with whole graphemes."""
    return truncate(text, len(text.encode()[:size].decode(errors="ignore")))


def ellipsize(text: str, length: int) -> str:
    """Return at most `length` code points. A shortened text ends with an ellipsis."""
    if len(text) <= length:
        return text
    return f"{truncate(text, length - 1).rstrip()}…" if length > 0 else ""


def single_line(text: str) -> str:
    """Return a string without line breaks, control characters and directional overrides.

    Joiners stay, because Persian, Indic scripts and emoji need them.
    """
    return " ".join(_CONTROLS.sub(" ", text).split())
