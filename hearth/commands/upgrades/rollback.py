"""`hearth rollback`: reverts the executable and the data to before the last upgrade."""

import os
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from hearth.commands.admin.client import confirm, yes_option
from hearth.commands.config import load_config, report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.formatting import format_time
from hearth.config import Config
from hearth.util.text import escape_and_indent

if TYPE_CHECKING:
    from hearth.store.upgrades.executable import Executable
    from hearth.store.upgrades.rollback import RollbackPlan, RollbackStores


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@yes_option
def rollback(config: Path | None, data: str | None, yes: bool) -> None:
    """Return to the version and the data from before the last upgrade.

    Everything that was written since is kept in a folder of the data directory.
    """
    # Only this command needs these modules.
    from hearth.server.upgrades.installation import get_executable
    from hearth.store.lock import AlreadyRunningError, lock_directory
    from hearth.store.upgrades.executable import Executable

    settings = load_config(config, data)
    require_data(settings)
    with report_errors(settings), preserve_ownership(settings.server.data), ExitStack() as stack:
        try:
            stack.callback(os.close, lock_directory(settings.server.data))
        except AlreadyRunningError:
            raise click.ClickException("The server is running. Stop it first.") from None
        path = get_executable()
        program = None if path is None else Executable(path)
        if program is not None and program.previous() is not None:
            stack.enter_context(program.lock())
        _roll_back(settings, program, yes)


def _roll_back(config: Config, program: "Executable | None", yes: bool) -> None:
    from hearth.store.upgrades.rollback import (
        find_interrupted,
        find_revertible_upgrade,
        finish,
        prepare,
        switch,
    )

    data, stores = config.server.data, _open_stores(config)
    metadata = stores.metadata
    previous = None if program is None else program.previous()
    plan = find_interrupted(stores)
    if plan is None:
        nodes, keyspace = stores.nodes, stores.keyspace
        if follows := nodes is not None and keyspace is not None and nodes.follow(keyspace):
            click.echo("Another node has rolled the data back. This one will reload it.")
        if program is not None and previous is not None and metadata.schema() <= previous.schema:
            if not follows:
                confirm(f"Return to version {previous.version}? No data will change.", yes)
                click.echo("The data was not migrated, so it is unchanged.")
            program.roll_back()
            click.echo(f"{program.path} is version {previous.version} again. Start the server.")
            return
        if follows:
            click.echo("Now start the earlier version. A later one would upgrade the data again.")
            return
        upgrade = find_revertible_upgrade(stores)
        if not yes:
            click.echo("Backing up the data, and comparing it with the snapshot.", err=True)
        plan = prepare(stores, upgrade, config.storage.reserve_bytes, partial(_confirm, data, yes))
    switch(stores, plan)
    if program is not None and previous is not None and previous.schema >= plan.upgrade.before:
        program.roll_back()
        last = f"{program.path} is version {previous.version} again. Start the server."
    else:
        version = (
            f"version {plan.upgrade.version}" if plan.upgrade.version else "the earlier version"
        )
        last = f"Now start {version}. A later version would upgrade the data again."
    others = [] if stores.nodes is None else ["Run `hearth rollback` on every other node too."]
    for line in (*_format_report(data, plan), *others, last):
        click.echo(escape_and_indent(line))
    finish(data)


def _confirm(data: Path, yes: bool, plan: "RollbackPlan") -> None:
    """Show the report that the rollback would end with, and ask."""
    lines = [
        "Nothing has changed yet. A rollback would have this result:",
        *_format_report(data, plan),
        f"Return to the data as of {format_time(plan.upgrade.wall)}? Newer data will be set aside.",
    ]
    confirm("\n".join(lines), yes)


def _open_stores(config: Config) -> "RollbackStores":
    """Return the stores of the settings. Raises `StorageOpenError` if they do not fit the data."""
    from hearth.net.cluster.encryption import ClusterKey
    from hearth.store.data_directory import require_intact
    from hearth.store.transfer.state import get_storage_layout, require_no_transfer
    from hearth.store.upgrades.cluster import ClusterRollback
    from hearth.store.upgrades.keyspace import get_keyspace
    from hearth.store.upgrades.metadata import StoredMetadata
    from hearth.store.upgrades.rollback import RollbackStores

    data, storage, cluster = config.server.data, config.storage, config.cluster
    require_no_transfer(data, get_storage_layout(storage))
    require_intact(data, uses_postgres=storage.metadata is not None)
    metadata = StoredMetadata(data, storage.metadata)
    keyspace = get_keyspace(data, storage.messages, storage.map_size_bytes)
    nodes = (
        ClusterRollback(metadata, ClusterKey(cluster.key))
        if cluster.address and cluster.key
        else None
    )
    return RollbackStores(metadata, keyspace, nodes)


def _format_report(data: Path, plan: "RollbackPlan") -> list[str]:
    """Say what was written since the upgrade, and where it is now."""
    from hearth.store.upgrades.changes import EXPORT_FILE

    backup_dir = data / plan.kept
    lines = [f"The data is as it was on {format_time(plan.upgrade.wall)}, before the upgrade."]
    if plan.changes is None:
        lines.append("The newer data is damaged, so later changes cannot be listed.")
    elif not plan.changes:
        lines.append("No messages, accounts or communities have changed since.")
    else:
        lines.append("These later changes were undone:")
    for change in plan.changes or ():
        counts = {"new": change.new, "changed": change.changed, "deleted": change.deleted}
        summary = ", ".join(f"{count} {name}" for name, count in counts.items() if count)
        lines.append(f"- {change.subject}: {summary}")
    if plan.objections_lost:
        lines.append("Newer import objections were damaged and are lost. Enter them again.")
        lines.append("Deleted accounts may be back. Delete them again.")
    elif any(change.subject == "accounts" and change.changed for change in plan.changes or ()):
        lines.append("Accounts that were deleted since stay deleted.")
    lines += plan.retention
    lines.append(f"The newer data is kept as a backup in {backup_dir}, until you delete it.")
    if any(
        change.subject == "messages" and (change.new or change.changed)
        for change in plan.changes or ()
    ):
        lines.append(f"Its file {EXPORT_FILE} contains the new and edited messages as text.")
    if plan.upgrade.bucket:
        lines.append(
            f"Newer files are only in {plan.upgrade.bucket}, where Hearth will delete them."
        )
    return lines
