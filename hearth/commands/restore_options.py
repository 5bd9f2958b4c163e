"""Restore options that locate newer data, so that users' deletions and choices stay."""

import os
from pathlib import Path

import click

from hearth.commands.admin.client import AdminClient
from hearth.commands.config import load_config
from hearth.core.backups.manifest import KEY_FILE, METADATA_FILE

newer_option = click.option(
    "--newer",
    type=click.Path(path_type=Path),
    metavar="DIRECTORY",
    help=(
        "Newer data or plain backup of this server, whose deletions, passwords and privacy choices"
        " are kept. Default: the configured data directory."
    ),
)

revive_option = click.option(
    "--revive-accounts",
    is_flag=True,
    help="Ignore newer data: deleted accounts, messages and old passwords return, and bans end.",
)


def find_newer_data(
    operator: AdminClient, named: Path | None, *, revive: bool, backup: Path | None = None
) -> list[Path]:
    """Return the directories that may have newer data of the server."""
    if named is not None and revive:
        raise click.UsageError("Use either --newer or --revive-accounts.")
    if named is not None and not _is_readable(named):
        raise click.ClickException(
            f"{named} has no readable {METADATA_FILE} and {KEY_FILE}. If its metadata is in"
            " PostgreSQL, make a backup with `hearth admin backup`, and pass that instead."
        )
    if named is not None:
        return [named]
    configured = operator.config.server.data, load_config(operator.config_file, None).server.data
    around = () if backup is None else backup.absolute().parents  # A snapshot is inside the data.
    return [] if revive else [*filter(_is_readable, dict.fromkeys([*configured, *around]))]


def _is_readable(data: Path) -> bool:
    return all(os.access(data / name, os.R_OK) for name in (METADATA_FILE, KEY_FILE))
