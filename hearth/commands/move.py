"""`hearth move`: moves a server between two settings files, such as from its disk to a cluster."""

import os
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, require_data, settings
from hearth.config import Config
from hearth.core.ports.failures import StorageAway

if TYPE_CHECKING:
    from hearth.commands.move_steps import Compared
    from hearth.store.moving_state import Places

_OVERRIDES = "HEARTH_STORAGE_METADATA", "HEARTH_STORAGE_MESSAGES", "HEARTH_STORAGE_FILES"


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Present settings file, in TOML.")
@click.option(
    "--to", "later", required=True, type=click.Path(path_type=Path), help="New settings file."
)
@click.option("--data", help="Data directory of the server, if the files do not name it.")
@click.option("--without-damaged", is_flag=True, help="Leave out damaged files, and name them.")
def move(config: Path | None, later: Path, data: str | None, without_damaged: bool) -> None:
    """Move metadata, messages and files to the places in other settings, and compare both sides.

    While the server runs, the command copies messages and files. Then stop the server and run the
    command again, which copies the rest. It can be interrupted, and continues.
    """
    # Only this command needs these modules.
    from hearth.commands.move_steps import Progress, Steps
    from hearth.store.file_move import is_moving
    from hearth.store.lock import AlreadyRunning, lock
    from hearth.store.moving_state import PART, Move, begin, is_ready, places_of, require_settled

    now = settings(config, data)
    require_data(now)
    new = settings(later, data)
    folder = now.server.data
    before, after = places_of(now.storage), places_of(new.storage)
    _check(now, new, before, after)
    names = "" if config is None else os.path.abspath(config), os.path.abspath(later)
    given = "" if data is None else os.path.abspath(data)
    with failures(now), acting_for_owner(folder), ExitStack() as stack:
        is_stopped = False
        with suppress(AlreadyRunning):
            stack.callback(os.close, lock(folder))
            is_stopped = True
        if is_stopped and is_ready(folder):
            _switch(folder)
            return
        require_settled(folder, before)
        if is_moving(folder):
            raise click.ClickException(
                "The server is moving its files. Let it run until it logs: files moved."
            )
        (folder / PART).mkdir(mode=0o700, exist_ok=True)
        try:
            stack.callback(os.close, lock(folder / PART))
        except AlreadyRunning:
            raise click.ClickException("Another `hearth move` is running.") from None
        begin(folder, Move(before, after, *names, given))
        told = Progress()
        stack.callback(told.end)
        parts = before.differing(after)
        steps = Steps(now, new, parts, told, without_damaged=without_damaged)
        try:
            if is_stopped:
                found = steps.complete()
            else:
                steps.copy()
                found = None
        except StorageAway as error:
            raise click.ClickException(f"{error} Run the command again: it continues.") from None
        told.end()
        for name in steps.damaged:
            click.echo(f"File {name} is damaged and was not copied.")
        if found is None:
            click.echo(
                "Messages and files are copied as far as the server has written them. Now stop the"
                " server, and run the same command again. It copies the rest and compares."
            )
            return
        _show(found)
        _switch(folder)


def _check(now: Config, later: Config, before: "Places", after: "Places") -> None:
    """Exit if these two settings cannot be the two sides of a move."""
    if now.server.data.resolve() != later.server.data.resolve():
        raise click.ClickException(
            f"The data directory is {now.server.data} before the move and {later.server.data}"
            " afterwards. Set the same directory in data in section [server], or name it with"
            " --data. To use another directory later, stop Hearth and rename it."
        )
    if before != after:
        return
    given = [name for name in _OVERRIDES if name in os.environ]
    if given:
        raise click.ClickException(
            f"The environment variable {given[0]} replaces the value in both settings files. Unset"
            " it for this command."
        )
    raise click.ClickException(
        "Both settings files name the same places for metadata, messages and files, so there is"
        " nothing to move."
    )


def _show(found: "list[Compared]") -> None:
    """Print the hash of each thing on both sides. Exit if they differ."""
    wide = max(len(each.name) for each in found)
    click.echo(f"{'':<{wide}}  {'count':>9}  hash before       hash after")
    for each in found:
        click.echo(f"{each.name:<{wide}}  {each.count:>9}  {each.before[:16]}  {each.after[:16]}")
        if each.before != each.after:
            raise click.ClickException(
                f"Both sides differ in {each.name}. Nothing was switched. Run the command again."
            )


def _switch(folder: Path) -> None:
    """Let the server use the new places from now on, and say what to do."""
    from hearth.store.moving_state import BEFORE, switch

    moved = switch(folder, time.strftime("%Y-%m-%d"))
    click.echo(f"The server has moved. Start it with the settings in {moved.later}.")
    click.echo(f"The earlier data are in {folder / BEFORE}. Delete them once you are content.")
