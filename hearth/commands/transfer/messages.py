"""`hearth messages`: moves the messages of a server into a Cassandra keyspace or back."""

import os
import sys
from pathlib import Path

import click

from hearth.commands.config import load_config, report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.formatting import pluralize
from hearth.config import ConfigError, load

DISK, CASSANDRA = "disk", "cassandra"


@click.group()
def messages() -> None:
    """Move messages to a Cassandra keyspace, or back to the disk."""


@messages.command()
@click.option(
    "--to",
    required=True,
    metavar="PLACE",
    help="disk, a Cassandra URL, or cassandra for the configured URL.",
)
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
def copy(to: str, config: Path | None, data: str | None) -> None:
    """Copy all messages to another backend, and verify them by hash. Stop the server first.

    Run the command again to resume an interrupted copy.
    """
    # Only this command needs these modules.
    from hearth.store.data_directory import require_intact
    from hearth.store.database_owner import require_own_database
    from hearth.store.lock import lock_directory
    from hearth.store.messages.backend import read_keyspace_id
    from hearth.store.upgrades.keyspace import keyspace_at
    from hearth.store.upgrades.metadata import StoredMetadata

    settings = load_config(config, data)
    require_data(settings)
    folder, map_size_bytes = settings.server.data, settings.storage.map_size_bytes
    if to == CASSANDRA:
        if settings.storage.messages is None:
            raise click.ClickException(
                "Set storage.messages to the keyspace's URL, and pass the config file with"
                " --config."
            )
        to = settings.storage.messages
    elif to != DISK:
        to = _parse_backend(to)

    def on_progress(count: int) -> None:
        if sys.stderr.isatty():
            click.echo(f"\r{pluralize(count, 'message')} ", err=True, nl=False)

    with report_errors(settings), preserve_ownership(folder):
        descriptor = lock_directory(folder)
        try:
            if bool(read_keyspace_id(folder)) is (to != DISK):
                where = "on this disk" if to == DISK else "in Cassandra"
                click.echo(f"The messages are already {where}.")
                return
            if to == DISK and settings.cluster.address is not None:
                raise click.ClickException(
                    "Other machines use the messages in Cassandra. Stop Hearth on all machines,"
                    " remove the [cluster] section from the settings, and run the command again."
                )
            address = settings.storage.messages if to == DISK else to
            if address is None:
                raise click.ClickException(
                    "Pass the server's config file with --config. It must set storage.messages to"
                    " the keyspace's URL."
                )
            require_intact(folder, uses_postgres=settings.storage.metadata is not None)
            keyspace = keyspace_at(folder, address, map_size_bytes)
            metadata = StoredMetadata(folder, settings.storage.metadata)
            require_own_database(metadata)
            with metadata.edit() as sql:
                if to == DISK:
                    result = keyspace.move_to_disk(sql, settings.storage.reserve_bytes)
                else:
                    result = keyspace.move_from_disk(sql, on_progress)
        finally:
            os.close(descriptor)
    click.echo(f"{pluralize(result.messages, 'message')} copied. Content hash: {result.after}")
    if to == DISK:
        click.echo("Remove storage.messages, and start the server.")
    elif settings.storage.messages == to:
        click.echo("Start the server.")
    else:
        click.echo("Set storage.messages to this URL, and start the server.")


def _parse_backend(to: str) -> str:
    """Return `to` as the server reads it. Exit if it is not a valid address."""
    try:
        return load(None, {}, {"storage.messages": to}).storage.messages or DISK
    except ConfigError as error:
        text = str(error).replace("storage.messages", "--to")
        raise click.ClickException(text) from None
