"""Operations that read and change the settings stored in the database."""

import re
from typing import Annotated, Any

from msgspec import Meta, Struct, json

from hearth.actions.operator.operator_log import MAX_SUMMARY_LENGTH, log_operator_action
from hearth.core.errors import FEATURE_DISABLED, ApiError
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.operations import operation
from hearth.core.operator.maintenance import SettingList
from hearth.core.operator.ports import ServerSettings
from hearth.runtime.scopes import OperatorScope

SettingName = Annotated[str, Meta(max_length=64)]

MAX_LOGGED_VALUE_LENGTH = 100
"""Maximum length of one value in the operator log."""

_LOGGED_SETTINGS = re.compile(
    r"(registration|limits|applications|discovery|media|previews|interactions|moderation)\.\w+"
    r"|server\.(name|\w+_url)|archive\.enabled|communities\.creators"
    r"|updates\.url|push\.(contact|content)|mail\.(server|port|tls|sender|text)"
    r"|backups\.(at|keep_\w+|test_days|external|public_keys|s3_endpoint|s3_region|sftp_host_keys)"
    r"|voice\.(addresses|stun|turn|p2p|\w+_kbps|guests_check)"
)
"""Settings whose values may be logged. Usernames are excluded, because some are tokens."""

_URL_SETTINGS = {"mail.server", "backups.s3_endpoint", "updates.url", "voice.turn", "voice.stun"}
"""Settings that can have a password before an "@", or a token after a "?"."""


class ServerSettingsForm(Struct):
    """New values by `section.key`. None resets a setting."""

    values: Annotated[dict[SettingName, Any], Meta(min_length=1, max_length=100)]


def summarize_settings_change(body: ServerSettingsForm) -> str:
    """Return the operator log summary, with the new values of non-secret settings."""
    destination = body.values.get("backups.place")
    # A mistyped address can have a password before its "@".
    to = (
        f"Send backups to {destination.rpartition('@')[2]}. "
        if isinstance(destination, str)
        else ""
    )
    # The log truncates long entries. Setting names must survive, above all those of backups.
    names = sorted(body.values, key=lambda name: not name.startswith("backups."))
    start = f"{to}Change the settings "
    text = start + ", ".join(_describe_change(name, body.values[name]) for name in names)
    if len(text) > MAX_SUMMARY_LENGTH:
        text = start + ", ".join(names)
    return text.replace("<@", "< @")


def _describe_change(name: str, value: Any) -> str:
    if value is None:
        return f"{name} to its default"
    if not _LOGGED_SETTINGS.fullmatch(name):
        return name
    text = json.encode(value).decode()
    if (name in _URL_SETTINGS or name.endswith("_url")) and ("@" in text or "?" in text):
        return name
    return f"{name} to {truncate_line(text, MAX_LOGGED_VALUE_LENGTH)}"


@operation()
async def show_server_settings(scope: OperatorScope) -> SettingList:
    """Return the console settings, without their secrets."""
    return require_settings(scope).show()


@operation()
async def change_server_settings(scope: OperatorScope, body: ServerSettingsForm) -> SettingList:
    """Change all named settings or none, after recording it in the operator log."""
    settings = require_settings(scope)
    await log_operator_action(
        scope, "change_server_settings", summary=summarize_settings_change(body)
    )
    await settings.change(body.values)
    return settings.show()


def require_settings(scope: OperatorScope) -> ServerSettings:
    """Return the console settings. Raises `ApiError` if this process has none."""
    if scope.runtime.operator.settings is None:
        raise ApiError(FEATURE_DISABLED)
    return scope.runtime.operator.settings
