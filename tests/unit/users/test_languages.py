"""Server texts have the same placeholders in every language, and headers select one."""

from string import Formatter
from typing import Any

import msgspec
import pytest

from hearth.core.i18n.english import ENGLISH
from hearth.core.i18n.negotiation import LANGUAGES, get_translations, negotiate_locale


def gaps(value: Any, path: str = "") -> dict[str, set[str | None]]:
    """Return the names of the gaps in each text."""
    if isinstance(value, str):
        return {path: {name for _, name, _, _ in Formatter().parse(value) if name is not None}}
    names: list[Any] = [*value] if isinstance(value, dict) else [*range(len(value))]
    return {
        at: found for name in names for at, found in gaps(value[name], f"{path}/{name}").items()
    }


@pytest.mark.parametrize("language", LANGUAGES)
def test_every_language_fills_the_same_gaps(language: str) -> None:
    assert gaps(msgspec.to_builtins(LANGUAGES[language])) == gaps(msgspec.to_builtins(ENGLISH))


@pytest.mark.parametrize(
    ("header", "language", "locale"),
    [
        ("", "en", ""),
        ("de", "de", "de"),
        ("fr-FR, de-CH;q=0.7, en;q=0.3", "de", "de"),
        ("en-GB,de;q=0.9", "en", "en-GB"),
        ("de;q=0.1,EN;q=0.2", "en", "en-US"),
        ("de;q=0, fr", "en", ""),
        ("de;q=x,*,;;,=", "en", ""),
        ("de;q=nan", "en", ""),
    ],
)
def test_a_header_chooses_the_language(header: str, language: str, locale: str) -> None:
    assert (get_translations(header).language, negotiate_locale(header)) == (language, locale)
