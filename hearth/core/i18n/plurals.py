"""The supported languages, with their CLDR plural rules for whole numbers."""

from collections.abc import Callable
from typing import Final

from msgspec import Struct


class PluralRule(Struct, frozen=True):
    """A language's plural forms in CLDR's order, and the function that selects one for a count."""

    forms: tuple[str, ...]
    select: Callable[[int], str]


def _romance(*singular: int) -> PluralRule:
    return PluralRule(
        ("one", "many", "other"),
        lambda n: "one" if n in singular else "many" if n and n % 1_000_000 == 0 else "other",
    )


def _slavic(is_singular: Callable[[int], bool]) -> PluralRule:
    def select(n: int) -> str:
        if is_singular(n):
            return "one"
        return "few" if 2 <= n % 10 <= 4 and not 12 <= n % 100 <= 14 else "many"

    return PluralRule(("one", "few", "many"), select)


_GERMANIC = PluralRule(("one", "other"), lambda n: "one" if n == 1 else "other")

LANGUAGES: Final = {
    "en": _GERMANIC,
    "de": _GERMANIC,
    "es": _romance(1),
    "fr": _romance(0, 1),
    "ja": PluralRule(("other",), lambda _: "other"),
    "pl": _slavic(lambda n: n == 1),
    "pt-BR": _romance(0, 1),
    "ru": _slavic(lambda n: n % 10 == 1 and n % 100 != 11),
}
