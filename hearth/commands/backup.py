"""`hearth admin backup` and `hearth admin restore`."""

import os
import shutil
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from hearth.commands.newer_data import newer_data, newer_option, revive_option
from hearth.commands.operator import Operator, by_first_operator, by_operator, size, some
from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, settings
from hearth.config import Config
from hearth.store.lock import lock

if TYPE_CHECKING:
    from hearth.store.bucket import Bucket
    from hearth.store.restore import Restored


@click.command()
@click.argument("directory", type=click.Path(path_type=Path))
@click.option(
    "--previous",
    type=click.Path(path_type=Path),
    metavar="BACKUP",
    help="Earlier backup on the same disk. Unchanged files are shared with it.",
)
@by_operator
def backup(operator: Operator, directory: Path, previous: Path | None) -> None:
    """Copy all data to a new directory. The server can run meanwhile."""
    # A running server makes the backup, and its working directory is another.
    wish = {"directory": os.path.abspath(directory)}
    if previous is not None:
        wish["previous"] = os.path.abspath(previous)
    with acting_for_owner(directory):
        made = operator.call("create_backup", wish)
    counts = made["counts"]
    lines = [
        f"{directory} contains {some(counts['messages'], 'message')},"
        f" {some(counts['users'], 'user')} and {some(counts['blobs'], 'file')}"
        f" ({size(counts['blob_bytes'])}).",
        *(f"File {each} is damaged or gone, and not in the backup." for each in made["lost"]),
        *(
            f"File {each} is damaged or gone. The backup has its copy from {previous}."
            for each in made["replaced"]
        ),
        *(f"Message {each} is damaged, also in the backup." for each in made["damaged_messages"]),
        *(
            f"Message {each} is damaged. The backup has its copy from {previous}."
            for each in made["replaced_messages"]
        ),
    ]
    if made["bucket"]:
        lines.insert(1, f"The files stay in {made['bucket']}. The backup has only their list.")
    operator.show(made, *lines)


@click.command()
@click.argument("directory", metavar="BACKUP", type=click.Path(path_type=Path))
@click.option(
    "--data", help="Empty or new directory for the data. Default: the server's data directory."
)
@click.option("--without-damaged", is_flag=True, help="Leave out damaged files, and name them.")
@newer_option
@revive_option
@by_first_operator
def restore(
    operator: Operator,
    directory: Path,
    data: str | None,
    without_damaged: bool,
    newer: Path | None,
    revive_accounts: bool,
) -> None:
    """Copy a backup to an empty data directory."""
    from hearth.store.restore import restore as restore_into

    config = operator.config if data is None else settings(operator.file, data)
    target = config.server.data
    with failures(config), acting_for_owner(target, directory), emptied(target):
        done = restore_into(
            directory,
            target,
            metadata=config.storage.metadata,
            messages=config.storage.messages,
            map_size_bytes=config.storage.map_size_bytes,
            reserve_bytes=config.storage.reserve_bytes,
            without_damaged=without_damaged,
            opened=lambda place: _bucket(config, place),
            newer=newer_data(operator, newer, revive=revive_accounts, backup=directory),
            require_newer=newer is not None,
        )
    show_restored(operator, config, done)


def show_restored(operator: Operator, config: Config, done: "Restored", *more: str) -> None:
    """Print what a restore has put into the data directory, then the lines in `more`."""
    counts, target = done.counts, config.server.data
    value = {"data": str(target), **msgspec.to_builtins(done)}
    lines = [
        f"{target} contains {some(counts.messages, 'message')}, {some(counts.users, 'user')}"
        f" and {some(counts.blobs - len(done.left_out), 'file')}.",
        *(f"File {each} is damaged or missing in the backup." for each in done.left_out),
        *(f"File {each} was lost before the backup was made." for each in done.lost),
        *_about_files(config, done.bucket),
        *(f"Message {each} is damaged in the backup." for each in done.damaged_messages),
    ]
    if done.kept_deleted is None:
        lines.append(
            "No newer data of this server were read, so accounts that were deleted after the backup"
            " are back. Delete them again, or restore with --newer."
        )
    elif done.kept_deleted:
        lines.append(
            f"Accounts that were deleted after the backup stay deleted: {done.kept_deleted}."
        )
    operator.show(value, *lines, *more)


def _bucket(config: Config, place: str) -> "Bucket":
    """Return the bucket that has the files of a backup."""
    from hearth.core.ports.failures import Unusable
    from hearth.server.files import place_of
    from hearth.store.bucket import Bucket

    if config.storage.files != place:
        raise Unusable(
            f"The files of this backup are in {place}, and the backup has only their list. Set"
            " files in section [storage] to this place, and the keys below it."
        )
    return Bucket(place_of(config.storage, place))


def _about_files(config: Config, bucket: str) -> list[str]:
    """Say where the files of restored data are, if a bucket plays a part."""
    if bucket:
        return [
            f"The files stay in {bucket}, where the sizes of all were compared. `hearth admin"
            " check` compares their contents.",
            "The server that made the backup still owns this place, so the restored one deletes no"
            f" files there. If it replaces the other, first run: hearth files copy --to {bucket}",
        ]
    if config.storage.files != "disk":
        return [f"The files are on the disk. Run: hearth files copy --to {config.storage.files}"]
    return []


@contextmanager
def emptied(data: Path) -> Generator[None]:
    """Lock an empty data directory. If the block fails, leave only what a repeat can reuse."""
    from hearth.store.whole import ORDER, RESTORING

    was = data.exists()
    locked = (data / "lock").exists()
    descriptor = lock(data)
    try:
        names = {path.name for path in data.iterdir()} - {"lock", "lost+found", RESTORING}
        if names or (data / RESTORING / ORDER).exists():
            if not locked:
                (data / "lock").unlink()
            raise click.ClickException(
                f"{data} is not empty. Restore into an empty or new directory."
            )
        try:
            yield
        except BaseException:
            if (data / RESTORING).exists():
                click.echo("The fetched files are kept. Repeat the command to continue.", err=True)
            elif not was:
                shutil.rmtree(data)
            elif not locked:
                (data / "lock").unlink()
            raise
    finally:
        os.close(descriptor)
