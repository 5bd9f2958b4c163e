"""`hearth move`: transfers a server's data to the backends of another config file."""

import os
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from hearth.commands.config import load_config, report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.config import Config
from hearth.core.ports.errors import StorageUnavailableError, StorageUnreachableError

if TYPE_CHECKING:
    from hearth.commands.transfer.steps import TransferComparison
    from hearth.store.transfer.state import StorageLayout

_STORAGE_ENV_VARS = "HEARTH_STORAGE_METADATA", "HEARTH_STORAGE_MESSAGES", "HEARTH_STORAGE_FILES"


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Current config file (TOML).")
@click.option(
    "--to", "later", required=True, type=click.Path(path_type=Path), help="New config file."
)
@click.option("--data", help="Data directory, if the config files do not set it.")
@click.option("--without-damaged", is_flag=True, help="Skip damaged files, and list them.")
def move(config: Path | None, later: Path, data: str | None, without_damaged: bool) -> None:
    """Move metadata, messages and files to the backends of another config file.

    While the server is running, this copies messages and files. Then stop the server and run the
    command again to copy the rest and verify both sides. An interrupted move can be resumed.
    """
    # Only this command needs these modules.
    from hearth.commands.progress import ProgressLine
    from hearth.commands.transfer.steps import StorageTransfer
    from hearth.store.lock import AlreadyRunningError, lock_directory
    from hearth.store.transfer.file_state import is_transferring
    from hearth.store.transfer.state import (
        TRANSFER_DIR,
        TransferPlan,
        get_storage_layout,
        is_switching,
        require_no_transfer,
        save_plan,
    )

    current = load_config(config, data)
    require_data(current)
    new = load_config(later, data)
    folder = current.server.data
    before, after = get_storage_layout(current.storage), get_storage_layout(new.storage)
    _validate(current, new, before, after)
    names = "" if config is None else os.path.abspath(config), os.path.abspath(later)
    given = "" if data is None else os.path.abspath(data)
    with report_errors(current), preserve_ownership(folder), ExitStack() as stack:
        is_stopped = False
        with suppress(AlreadyRunningError):
            stack.callback(os.close, lock_directory(folder))
            is_stopped = True
        if is_stopped and is_switching(folder):
            _switch(folder)
            return
        require_no_transfer(folder, before)
        if is_transferring(folder):
            raise click.ClickException(
                "The server is moving its files. Let it run until it logs: files moved."
            )
        (folder / TRANSFER_DIR).mkdir(mode=0o700, exist_ok=True)
        try:
            stack.callback(os.close, lock_directory(folder / TRANSFER_DIR))
        except AlreadyRunningError:
            raise click.ClickException("Another `hearth move` is running.") from None
        save_plan(folder, TransferPlan(before, after, *names, given))
        progress = ProgressLine()
        stack.callback(progress.clear)
        parts = before.diff(after)
        steps = StorageTransfer(current, new, parts, progress, without_damaged=without_damaged)
        try:
            if is_stopped:
                comparisons = steps.complete()
            else:
                steps.copy()
                comparisons = None
        except (StorageUnavailableError, StorageUnreachableError) as error:
            raise click.ClickException(f"{error} Run the command again to resume.") from None
        progress.clear()
        for name in steps.damaged:
            click.echo(f"File {name} is damaged and was not copied.")
        if comparisons is None:
            click.echo(
                "All messages and files written so far have been copied. Now stop the server, and"
                " run the same command again to copy the rest and verify the result."
            )
            if "messages" in parts and current.storage.messages is not None:
                click.echo("That run reads all messages from Cassandra, so allow time for it.")
            return
        _print_comparison(comparisons)
        _switch(folder)


def _validate(
    current: Config, later: Config, before: "StorageLayout", after: "StorageLayout"
) -> None:
    """Exit unless the two configurations describe a valid transfer."""
    if current.server.data.resolve() != later.server.data.resolve():
        raise click.ClickException(
            f"The data directory is {current.server.data} before the move and {later.server.data}"
            " afterwards. Use the same server.data in both files, or pass --data. To use another"
            " directory later, stop Hearth and rename it."
        )
    if before != after:
        return
    given = [name for name in _STORAGE_ENV_VARS if name in os.environ]
    if given:
        raise click.ClickException(
            f"The environment variable {given[0]} overrides the value in both config files. Unset"
            " it for this command."
        )
    raise click.ClickException(
        "Both config files specify the same backends for metadata, messages and files, so there is"
        " nothing to move."
    )


def _print_comparison(comparisons: "list[TransferComparison]") -> None:
    """Print the source and target hashes. Exit if they differ."""
    width = max(len(row.name) for row in comparisons)
    click.echo(f"{'':<{width}}  {'count':>9}  hash before       hash after")
    for row in comparisons:
        click.echo(f"{row.name:<{width}}  {row.count:>9}  {row.before[:16]}  {row.after[:16]}")
        if row.before != row.after:
            raise click.ClickException(
                f"The source and target differ in {row.name}. Nothing was switched. Run the"
                " command again."
            )


def _switch(folder: Path) -> None:
    """Switch to the new backends, and print the next steps."""
    from hearth.store.transfer.state import PRE_TRANSFER_DIR, switch_stores

    moved = switch_stores(folder, time.strftime("%Y-%m-%d"))
    click.echo(f"The server has moved. Start it with the settings in {moved.later}.")
    click.echo(
        f"The old data is in {folder / PRE_TRANSFER_DIR}. Delete it once you have checked the"
        " result."
    )
