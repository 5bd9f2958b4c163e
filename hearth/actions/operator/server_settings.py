"""The operations by which operators read and change the settings that the database keeps."""

from typing import Annotated, Any

from msgspec import Meta, Struct

from hearth.actions.operator.operator_log import write_down
from hearth.core.errors import FEATURE_DISABLED, Refused
from hearth.core.models.maintenance import SettingsShown
from hearth.core.operations import operation
from hearth.core.ports.maintenance import ServerSettings
from hearth.world.scopes import AsOperator

Name = Annotated[str, Meta(max_length=64)]


class SettingsChange(Struct):
    """New values by `section.key`. None resets a setting."""

    values: Annotated[dict[Name, Any], Meta(min_length=1, max_length=100)]


def change_summary(body: SettingsChange) -> str:
    """Return the entry of the operator log. It has no values but that of the place for backups."""
    place = body.values.get("backups.place")
    # A mistyped address can have a password before its "@".
    to = f"Send backups to {place.rpartition('@')[2]}. " if isinstance(place, str) else ""
    # The log cuts long entries, and must keep the settings of backups.
    names = ", ".join(sorted(body.values, key=lambda name: not name.startswith("backups.")))
    return f"{to}Change the settings {names}".replace("<@", "< @")


@operation()
async def show_server_settings(here: AsOperator) -> SettingsShown:
    """Return the settings of the console, without their secrets."""
    return _settings(here).show()


@operation()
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
