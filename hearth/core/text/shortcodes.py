"""Turns Slack's and Discord's names of emoji, such as `tada` or `+1::skin-tone-3`, into Unicode."""

import re
import unicodedata
from functools import cache, lru_cache

from hearth.core.text.emoji import normalize_emoji

_FLAG = re.compile(r"flag-([a-z]{2})")
_TONE = re.compile(r"::skin-tone-([2-6])")
_LETTER_A, _TONE_2 = 0x1F1E6, 0x1F3FB


@cache
def _load_codes() -> dict[str, str]:
    """Return code points by name. Slack's `simple_smile` is what ":)" became in older messages."""
    from hearth.core.text.emoji_names import NAMES

    return dict[str, str](re.findall(r"(\S+)=(\S+)", NAMES)) | {"simple_smile": "1f642"}


@lru_cache(2048)
def emoji_for_shortcode(name: str) -> str | None:
    """Return a standard emoji, or None for the workspace's own ones."""
    tone, name = _TONE.search(name), name.partition("::")[0]
    if codes := _load_codes().get(name):
        emoji = normalize_emoji("".join(chr(int(code, 16)) for code in codes.split("+")))
    else:
        emoji = derive_emoji(name)
    if emoji and tone:
        return normalize_emoji(emoji[0] + chr(_TONE_2 + int(tone[1]) - 2) + emoji[1:]) or emoji
    return emoji


def derive_emoji(name: str) -> str | None:
    """Return the flag of a country, or the emoji that has this name in Unicode."""
    if flag := _FLAG.fullmatch(name):
        return normalize_emoji(
            "".join(chr(_LETTER_A + ord(letter) - ord("a")) for letter in flag[1])
        )
    try:
        return normalize_emoji(unicodedata.lookup(name.replace("_", " ")))
    except KeyError:
        return None


_SHORTCODE = re.compile(r"(?<![0-9A-Za-z]):(?=([\w+-]{1,64}(?:::skin-tone-[2-6])?):)", re.ASCII)
"""The start of a name. Inside a word it is something else, such as `1:100:2` or `fe:ab:01`."""


def replace_shortcodes(text: str) -> str:
    """Replace names such as `:warning:` in a string that has no code and no URLs."""
    pieces, end = list[str](), 0
    for match in _SHORTCODE.finditer(text) if ":" in text else ():
        is_scope = text.endswith(":", end, match.start())  # As in `std::x::y`.
        if (
            match.start() >= end
            and not is_scope
            and (emoji := emoji_for_shortcode(match[1].lower()))
        ):
            pieces += text[end : match.start()], emoji
            end = match.end(1) + 1
    return "".join(pieces) + text[end:]
