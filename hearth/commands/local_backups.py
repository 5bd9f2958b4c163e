"""How the commands restore and repair from local backups. The stores are imported locally."""

import os
import shutil
from contextlib import suppress
from pathlib import Path

import click

from hearth.commands.admin.backups import print_restore_result, restore_plain
from hearth.commands.admin.client import AdminClient
from hearth.commands.config import report_errors
from hearth.commands.file_ownership import preserve_ownership
from hearth.config import Config
from hearth.core.backups.local import LOCAL_BACKUPS_DIR, LOCAL_PREFIX, find_best
from hearth.core.ports.errors import StorageOpenError
from hearth.util.text import escape_and_indent


def restore_local(
    operator: AdminClient,
    name: str | None,
    source: Path | None,
    *,
    without_damaged: bool,
    newer: Path | None,
    revive: bool,
) -> None:
    """Restore a local backup of the data directory `source`, by default its best one."""
    from hearth.store.backups.local import get_local_path, list_local_backups

    config = operator.config
    with report_errors(config):
        records = [] if source is None else list_local_backups(source)
    if source is None or not records:
        raise click.UsageError(
            "An encrypted backup needs --key FILE. For a local one, rename the old data directory,"
            " and pass it with --newer."
        )
    if name is not None:
        wanted = LOCAL_PREFIX + name.removeprefix(LOCAL_PREFIX)
        records = [record for record in records if record.name == wanted]
    if (chosen := find_best(records)) is None:
        text = (
            f"There is no backup {name}. `hearth backups list --data {source}` shows all of them."
        )
        raise click.ClickException(escape_and_indent(text))
    result = restore_plain(
        operator,
        config,
        get_local_path(source, chosen.name),
        without_damaged=without_damaged,
        newer=newer,
        revive=revive,
    )
    lines = [f"Restored backup {chosen.name}."]
    with preserve_ownership(config.server.data):
        if not _link_backups(source, config.server.data):
            lines.append(f"The local backups could not be linked, so only {source} has them.")
    print_restore_result(operator, config, result, *lines)


def _link_backups(source: Path, data: Path) -> bool:
    """Give the restored data the local backups too, without a copy. Return whether that worked."""
    from hearth.store.backups.local import choose_scratch_path, get_local_path, list_local_backups
    from hearth.store.filesystem import make_private_dirs

    scratch = choose_scratch_path(data)
    try:
        make_private_dirs(data / LOCAL_BACKUPS_DIR)
        for record in list_local_backups(source):
            original = get_local_path(source, record.name)
            shutil.copytree(original, scratch, symlinks=True, copy_function=os.link)
            scratch.rename(get_local_path(data, record.name))
    except OSError:
        shutil.rmtree(scratch, ignore_errors=True)
        return False
    return True


def choose_repair_source(config: Config) -> str | None:
    """Return the name of the newest usable local backup, preferring one without damage."""
    from hearth.store.backups.choices import descends_from
    from hearth.store.backups.local import get_local_path, list_local_backups
    from hearth.store.repair.preconditions import require_usable_backup

    data = config.server.data
    for record in sorted(list_local_backups(data), key=lambda record: record.is_good)[::-1]:
        # A restore may have undone what a later backup has.
        if descends_from(data, record.made_at.timestamp()):
            with suppress(StorageOpenError, OSError):
                folder = get_local_path(data, record.name)
                require_usable_backup(data, folder, config.storage.metadata)
                return record.name
    return None
