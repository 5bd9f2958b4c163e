"""`hearth upgrade-notes`: prints what to know before this version migrates the data."""

import textwrap
from pathlib import Path

import click

from hearth.commands.config import load_config, report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.core.operator.upgrade_notes import find_notes, get_data_format


@click.command("upgrade-notes")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
def upgrade_notes(config: Path | None, data: str | None) -> None:
    """Print the upgrade notes that apply to your data, without changing it."""
    from hearth.store.sql.migrate import require_known_migrations
    from hearth.store.upgrades.metadata import StoredMetadata, known_schema

    settings = load_config(config, data)
    require_data(settings)
    with report_errors(settings), preserve_ownership(settings.server.data):
        schema = StoredMetadata(settings.server.data, settings.storage.metadata).schema()
        require_known_migrations(schema, known_schema())
    if not schema:
        click.echo("This directory has no data to upgrade. In a cluster, try another node.")
        return
    old = get_data_format(schema)
    new = get_data_format(known_schema())
    if old == new:
        click.echo(f"The data has the current format, {new}, so no upgrade notes apply.")
        return
    notes = find_notes(old)
    ending = "Read these upgrade notes:" if notes else "No upgrade notes apply."
    click.echo(f"The data has format {old}, and will be migrated to format {new}. {ending}")
    for note in notes:
        # Paths and commands must stay whole, so that they can be copied.
        lines = textwrap.wrap(note, 94, break_long_words=False, break_on_hyphens=False)
        click.echo("- " + "\n  ".join(lines))
