"""Finds the language in which a user reads emails and notifications."""

from collections.abc import Iterable

import msgspec

from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import Translations
from hearth.core.users.settings import JSON_SETTINGS, UserSetting
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope


class _LocaleSetting(msgspec.Struct):
    """The part of a user's settings that names the language."""

    locale: str = ""


_decode_locale = msgspec.json.Decoder(_LocaleSetting).decode


async def load_locale(runtime: Runtime, user_id: int) -> str:
    """Return the locale in a user's settings, such as "de"; "" if they have none."""
    data = await runtime.metadata.setting(user_id, JSON_SETTINGS)
    return "" if data is None else _decode_locale(data).locale


def locale_in(settings: Iterable[UserSetting]) -> str:
    """Return the locale from already loaded settings, or ""."""
    return next(
        (
            _decode_locale(setting.data).locale
            for setting in settings
            if setting.kind == JSON_SETTINGS
        ),
        "",
    )


def accept_language(scope: Scope) -> str:
    """Return a call's Accept-Language header, or ""."""
    return str(scope.params.get("language", ""))


async def texts_for(runtime: Runtime, user_id: int, fallback: str = "") -> Translations:
    """Return the translations for a user's language.

    `fallback` is an Accept-Language header, used if the user has no locale.
    """
    return get_translations(await load_locale(runtime, user_id) or fallback)
