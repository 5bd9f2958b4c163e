"""`hearth admin settings`, and access to the stored settings for other commands."""

import json
from contextlib import suppress
from threading import Thread

import click

from hearth.commands.admin.client import AdminClient, admin_command
from hearth.config import Config

READ_TIMEOUT_S = 5.0
"""Timeout for reading the stored settings from the database."""


def load_stored_settings(config: Config) -> Config:
    """Apply the console's settings to `config`, if the database is readable.

    This needs no running server, and takes no lock.
    """
    from hearth.config.stored_settings import apply_stored
    from hearth.core.operator.stored_settings import decrypt_settings
    from hearth.store.upgrades.metadata import StoredMetadata

    data, configs = config.server.data, [config]

    def read() -> None:
        # Each engine has errors of its own, and other checks report them.
        with suppress(Exception):
            key = (data / "key").read_bytes()
            metadata = StoredMetadata(data, config.storage.metadata)
            if not metadata.schema():  # A connection would create a file that is missing.
                return
            with metadata.connect() as connection:
                row = connection.one("SELECT content FROM stored_settings")
            if row is not None:
                configs.append(apply_stored(config, decrypt_settings(key, bytes(row[0])) or {})[0])

    reader = Thread(target=read, daemon=True)  # A driver that hangs cannot be interrupted.
    reader.start()
    reader.join(READ_TIMEOUT_S)
    return configs[-1]


@click.group("settings")
def stored_settings() -> None:
    """Manage the settings saved in the console."""


@stored_settings.command("list")
@admin_command
def list_settings(operator: AdminClient) -> None:
    """List the stored settings. Secrets are not shown."""
    all_settings = operator.call("show_server_settings")["settings"]
    stored = {
        name: setting
        for name, setting in all_settings.items()
        if setting["stored"] or setting["fault"]
    }
    lines: list[str] = []
    for name, setting in stored.items():
        if setting["fixed"]:
            lines.append(f"{name} is not used: the config file or the environment overrides it")
        elif setting["fault"]:
            lines.append(f"{name} is not used: {setting['fault']}")
        else:
            value = (
                "(secret)"
                if setting["secret"]
                else json.dumps(setting["value"], ensure_ascii=False)
            )
            lines.append(f"{name} = {value}")
    operator.show(
        {"settings": stored}, *(lines or ["No settings have been changed in the console."])
    )


@stored_settings.command("reset")
@click.argument("names", metavar="NAME…", nargs=-1)
@click.option("--all", "everything", is_flag=True, help="Reset all console settings.")
@admin_command
def reset_settings(operator: AdminClient, names: tuple[str, ...], everything: bool) -> None:
    """Reset settings to their defaults. NAME is a section, or SECTION.KEY."""
    if bool(names) == everything:
        raise click.UsageError("Specify the settings to reset, or pass --all.")
    known = operator.call("show_server_settings")["settings"]
    chosen: list[str] = [*known] if everything else []
    for name in names:
        if not (
            matches := [
                setting for setting in known if name in (setting, setting.partition(".")[0])
            ]
        ):
            raise click.ClickException(
                f"The console has no setting {name}; `hearth admin settings list` lists them."
            )
        chosen += matches
    operator.call("change_server_settings", {"values": dict.fromkeys(chosen)})
    reset = [name for name in dict.fromkeys(chosen) if known[name]["stored"]]
    lines = [f"Reset {name}." for name in reset]
    if any(known[name]["at_start"] for name in reset):
        lines.append("Restart the server to apply all changes.")
    operator.show({"reset": reset}, *(lines or ["There was no stored value to reset."]))
