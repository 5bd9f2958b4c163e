"""Selects a language from a locale or an Accept-Language header."""

from typing import Final

from hearth.core.i18n.english import ENGLISH
from hearth.core.i18n.german import GERMAN
from hearth.core.i18n.texts import Translations

LANGUAGES: Final = {entry.language: entry for entry in (ENGLISH, GERMAN)}


def get_translations(accepted: str) -> Translations:
    """Return the translations for a locale or Accept-Language header, defaulting to English."""
    return LANGUAGES.get(_best_language_tag(accepted).partition("-")[0], ENGLISH)


def negotiate_locale(header: str) -> str:
    """Return the locale of the first known language in an Accept-Language header, or ""."""
    best = _best_language_tag(header)
    if best.partition("-")[0] == "en":
        return "en-GB" if best == "en-gb" else "en-US"
    return best.partition("-")[0]


def _best_language_tag(accepted: str) -> str:
    """Return the most preferred supported language tag in lowercase, or "" (RFC 9110)."""
    candidates: list[tuple[float, str]] = []
    for entry in accepted[:1000].split(","):
        tag, _, rest = entry.partition(";")
        tag = tag.strip().lower()
        if tag.partition("-")[0] in LANGUAGES:
            candidates.append((_parse_quality(rest), tag))
    weight, tag = max(candidates, key=lambda entry: entry[0], default=(0.0, ""))
    return tag if weight > 0 else ""


def _parse_quality(text: str) -> float:
    name, _, value = text.partition("=")
    try:
        return float(value) if name.strip() == "q" else 1.0
    except ValueError:
        return 0.0
