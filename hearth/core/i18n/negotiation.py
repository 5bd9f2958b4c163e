"""Selects a language from a locale or an Accept-Language header."""

from hearth.core.i18n.catalogs import load_translations
from hearth.core.i18n.plurals import LANGUAGES
from hearth.core.i18n.texts import Translations

_BY_TAG = {name.partition("-")[0]: name for name in reversed(LANGUAGES)} | {
    name.lower(): name for name in LANGUAGES
}
"""Languages by lowercase tag. A tag without a region selects the first one that is listed."""


def get_translations(accepted: str) -> Translations:
    """Return the translations for a locale or Accept-Language header, defaulting to English."""
    return load_translations(_find_language(_best_language_tag(accepted)) or "en")


def negotiate_locale(header: str) -> str:
    """Return Discord's locale for the best known language in an Accept-Language header, or ""."""
    tag = _best_language_tag(header)
    language = _find_language(tag)
    if language == "en":
        return "en-GB" if tag == "en-gb" else "en-US"
    if language == "es":
        return "es-ES" if tag in ("es", "es-es") else "es-419"
    return language


def _find_language(tag: str) -> str:
    return _BY_TAG.get(tag) or _BY_TAG.get(tag.partition("-")[0], "")


def _best_language_tag(accepted: str) -> str:
    """Return the most preferred supported language tag in lowercase, or "" (RFC 9110)."""
    candidates: list[tuple[float, str]] = []
    for entry in accepted[:1000].split(","):
        tag, _, rest = entry.partition(";")
        tag = tag.strip().lower().replace("_", "-")
        if _find_language(tag):
            candidates.append((_parse_quality(rest), tag))
    weight, tag = max(candidates, key=lambda entry: entry[0], default=(0.0, ""))
    return tag if weight > 0 else ""


def _parse_quality(text: str) -> float:
    name, _, value = text.partition("=")
    try:
        return float(value) if name.strip() == "q" else 1.0
    except ValueError:
        return 0.0
