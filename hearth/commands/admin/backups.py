"""`hearth admin backup` and `hearth admin restore`."""

import os
import shutil
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from hearth.commands.admin.client import AdminClient, admin_command, setup_command
from hearth.commands.config import load_config, report_errors
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.formatting import format_size, pluralize
from hearth.commands.restore_options import find_newer_data, newer_option, revive_option
from hearth.config import Config
from hearth.core.backups.manifest import REPAIR_HINT
from hearth.store.lock import lock_directory

if TYPE_CHECKING:
    from hearth.store.backups.restore import RestoreResult
    from hearth.store.files.bucket import S3Bucket

DAMAGED_BACKUP = (
    f"The backup was made, but the server's data is damaged. Keep your older backups. {REPAIR_HINT}"
)


@click.command()
@click.argument("directory", type=click.Path(path_type=Path))
@click.option(
    "--previous",
    type=click.Path(path_type=Path),
    metavar="BACKUP",
    help="Earlier backup on the same disk. Unchanged files are shared with it.",
)
@admin_command
def backup(operator: AdminClient, directory: Path, previous: Path | None) -> None:
    """Copy all data to a new directory. The server can keep running."""
    # A running server makes the backup, and has a different working directory.
    body = {"directory": os.path.abspath(directory)}
    if previous is not None:
        body["previous"] = os.path.abspath(previous)
    with preserve_ownership(directory):
        result = operator.call("create_backup", body)
    counts = result["counts"]
    lines = [
        f"{directory} contains {pluralize(counts['messages'], 'message')},"
        f" {pluralize(counts['users'], 'user')} and {pluralize(counts['blobs'], 'file')}"
        f" ({format_size(counts['blob_bytes'])}).",
        *(
            f"File {entry} is damaged or missing, and is not in the backup."
            for entry in result["lost"]
        ),
        *(
            f"File {entry} is damaged or missing. The backup uses the copy from {previous}."
            for entry in result["replaced"]
        ),
        *(
            f"Message {message} is damaged, and so is its copy in the backup."
            for message in result["damaged_messages"]
        ),
        *(
            f"Message {message} is damaged. The backup uses the copy from {previous}."
            for message in result["replaced_messages"]
        ),
    ]
    if result["bucket"]:
        lines.insert(1, f"The files stay in {result['bucket']}. The backup only lists them.")
    lines += _describe_stores(result["damaged_stores"], result["missing_messages"])
    operator.show(result, *lines)
    if result["is_damaged"]:
        raise click.ClickException(DAMAGED_BACKUP)


def _describe_stores(damaged: Sequence[str], missing_messages: int) -> list[str]:
    lines = [f"{name} is damaged in the backup." for name in damaged]
    if missing_messages:
        lines.append("The backup lacks the part of the message log that damage had destroyed.")
    return lines


@click.command()
@click.argument("directory", metavar="BACKUP", type=click.Path(path_type=Path))
@click.option(
    "--data", help="Empty or new directory for the data. Default: the server's data directory."
)
@click.option("--without-damaged", is_flag=True, help="Restore despite damage, and list it.")
@newer_option
@revive_option
@setup_command
def restore(
    operator: AdminClient,
    directory: Path,
    data: str | None,
    without_damaged: bool,
    newer: Path | None,
    revive_accounts: bool,
) -> None:
    """Copy a backup to an empty data directory."""
    config = operator.config if data is None else load_config(operator.config_file, data)
    result = restore_plain(
        operator,
        config,
        directory,
        without_damaged=without_damaged,
        newer=newer,
        revive=revive_accounts,
    )
    print_restore_result(operator, config, result)


def restore_plain(
    operator: AdminClient,
    config: Config,
    directory: Path,
    *,
    without_damaged: bool,
    newer: Path | None,
    revive: bool,
) -> "RestoreResult":
    """Restore the plain backup in `directory` into the empty data directory of `config`."""
    from hearth.store.backups.restore import restore as restore_into

    target = config.server.data
    with report_errors(config), preserve_ownership(target, directory), lock_empty_directory(target):
        return restore_into(
            directory,
            target,
            metadata=config.storage.metadata,
            messages=config.storage.messages,
            map_size_bytes=config.storage.map_size_bytes,
            reserve_bytes=config.storage.reserve_bytes,
            without_damaged=without_damaged,
            open_bucket=lambda url: _open_bucket(config, url),
            newer=find_newer_data(operator, newer, revive=revive, backup=directory),
            require_newer=newer is not None,
        )


def print_restore_result(
    operator: AdminClient, config: Config, result: "RestoreResult", *extra_lines: str
) -> None:
    """Print a summary of the restored data, followed by `extra_lines`."""
    counts, target = result.counts, config.server.data
    value = {"data": str(target), **msgspec.to_builtins(result)}
    lines = [
        f"{target} contains {pluralize(counts.messages, 'message')},"
        f" {pluralize(counts.users, 'user')} and"
        f" {pluralize(counts.blobs - len(result.left_out), 'file')}.",
        *(f"File {entry} is damaged or missing in the backup." for entry in result.left_out),
        *(f"File {entry} was lost before the backup was made." for entry in result.lost),
        *_describe_file_location(config, result.bucket),
        *(f"Message {message} is damaged in the backup." for message in result.damaged_messages),
    ]
    if damage := _describe_stores(result.damaged_stores, result.missing_messages):
        lines += [*damage, "Run `hearth admin repair` before you start the server."]
    if result.kept_deleted is None:
        lines.append(
            "No newer data was found for this server, so accounts deleted after the backup are"
            " back. Delete them again, or restore with --newer."
        )
    elif result.kept_deleted:
        lines.append(
            f"Accounts that were deleted after the backup stay deleted: {result.kept_deleted}."
        )
    operator.show(value, *lines, *result.retention, *extra_lines)


def _open_bucket(config: Config, url: str) -> "S3Bucket":
    """Return the bucket that has the files of a backup."""
    from hearth.core.ports.errors import StorageOpenError
    from hearth.server.storage.files import get_bucket_location
    from hearth.store.files.bucket import S3Bucket

    if config.storage.files != url:
        raise StorageOpenError(
            f"This backup only lists its files, which are in {url}. Set storage.files to that"
            " bucket, and add its access key."
        )
    return S3Bucket(get_bucket_location(config.storage, url))


def _describe_file_location(config: Config, bucket: str) -> list[str]:
    """Describe where the restored files are, if a bucket is involved."""
    if bucket:
        return [
            f"The files stay in {bucket}, and their sizes were verified. Run `hearth admin check`"
            " to verify their contents.",
            "The server that made the backup still owns this bucket, so the restored one deletes"
            " no files there. If it replaces the other, run `hearth admin confirm-data`.",
        ]
    if config.storage.files != "disk":
        return [
            f"The files are on the local disk. Run: hearth files copy --to {config.storage.files}"
        ]
    return []


@contextmanager
def lock_empty_directory(data: Path) -> Generator[None]:
    """Lock an empty data directory. On failure, keep only what a retry can reuse."""
    from hearth.store.data_directory import PLAN_FILE, RESTORE_DIR

    existed = data.exists()
    locked = (data / "lock").exists()
    descriptor = lock_directory(data)
    try:
        names = {path.name for path in data.iterdir()} - {"lock", "lost+found", RESTORE_DIR}
        if names or (data / RESTORE_DIR / PLAN_FILE).exists():
            if not locked:
                (data / "lock").unlink()
            raise click.ClickException(
                f"{data} is not empty. Restore into an empty or new directory."
            )
        try:
            yield
        except BaseException:
            if (data / RESTORE_DIR).exists():
                click.echo("Downloaded files were kept. Run the command again to resume.", err=True)
            elif not existed:
                shutil.rmtree(data)
            elif not locked:
                (data / "lock").unlink()
            raise
    finally:
        os.close(descriptor)
