"""The operations by which operators read and change the settings that the database keeps."""

import re
from typing import Annotated, Any

from msgspec import Meta, Struct, json

from hearth.actions.operator.operator_log import SUMMARY_CHARACTERS, write_down
from hearth.core.errors import FEATURE_DISABLED, Refused
from hearth.core.letters import one_line
from hearth.core.models.maintenance import SettingsShown
from hearth.core.operations import operation
from hearth.core.ports.maintenance import ServerSettings
from hearth.world.scopes import AsOperator

Name = Annotated[str, Meta(max_length=64)]

VALUE_CHARACTERS = 100
"""Maximum length of one value in the operator log."""

_LOGGED = re.compile(
    r"(registration|limits|applications|discovery|media|previews|interactions|moderation)\.\w+"
    r"|server\.name|updates\.url|push\.(contact|content)|mail\.(server|port|tls|sender|text)"
    r"|backups\.(at|keep_\w+|test_days|public_keys|s3_endpoint|s3_region|sftp_host_keys)"
    r"|voice\.(addresses|stun|turn|p2p|\w+_kbps|guests_check)"
)
"""Settings whose values follow their names in the log. Usernames are missing: some are tokens."""

_ADDRESSES = {"mail.server", "backups.s3_endpoint", "updates.url", "voice.turn", "voice.stun"}
"""Settings that can have a password before an "@", or a token after a "?"."""


class SettingsChange(Struct):
    """New values by `section.key`. None resets a setting."""

    values: Annotated[dict[Name, Any], Meta(min_length=1, max_length=100)]


def change_summary(body: SettingsChange) -> str:
    """Return the entry of the operator log. It has the new values, except those of secrets."""
    place = body.values.get("backups.place")
    # A mistyped address can have a password before its "@".
    to = f"Send backups to {place.rpartition('@')[2]}. " if isinstance(place, str) else ""
    # The log cuts long entries. It must keep the names, and first those of backups.
    names = sorted(body.values, key=lambda name: not name.startswith("backups."))
    start = f"{to}Change the settings "
    text = start + ", ".join(_with_value(name, body.values[name]) for name in names)
    if len(text) > SUMMARY_CHARACTERS:
        text = start + ", ".join(names)
    return text.replace("<@", "< @")


def _with_value(name: str, value: Any) -> str:
    if value is None:
        return f"{name} to its default"
    if not _LOGGED.fullmatch(name):
        return name
    text = json.encode(value).decode()
    if name in _ADDRESSES and ("@" in text or "?" in text):
        return name
    return f"{name} to {one_line(text, VALUE_CHARACTERS)}"


@operation(name="show_server_settings")
async def show_server_settings(here: AsOperator) -> SettingsShown:
    """Return the settings of the console, without their secrets."""
    return _settings(here).show()


@operation(name="change_server_settings")
async def change_server_settings(here: AsOperator, body: SettingsChange) -> SettingsShown:
    """Change all named settings or none, after recording it in the operator log."""
    settings = _settings(here)
    await write_down(here, "change_server_settings", summary=change_summary(body))
    await settings.change(body.values)
    return settings.show()


def _settings(here: AsOperator) -> ServerSettings:
    if here.world.server_settings is None:
        raise Refused(FEATURE_DISABLED)
    return here.world.server_settings
