"""`hearth backups`: manages local and encrypted backups, and the key pair."""

import os
import shlex
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, TypeVar

import click
import msgspec

from hearth.commands.admin.backups import DAMAGED_BACKUP, lock_empty_directory, print_restore_result
from hearth.commands.admin.client import AdminClient, setup_command
from hearth.commands.admin.stored_settings import load_stored_settings
from hearth.commands.config import report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.formatting import format_size, pluralize
from hearth.commands.local_backups import restore_local
from hearth.commands.restore_options import find_newer_data, newer_option, revive_option
from hearth.config import Config, ConfigError
from hearth.config.load import parse_option
from hearth.core.backups.local import OFFSITE_ALERT, is_local
from hearth.core.backups.manifest import BackupCounts
from hearth.core.backups.retention import BackupRecord
from hearth.core.backups.schedule import BackupReport
from hearth.util.scratch import scratch_directory
from hearth.util.text import escape_and_indent

if TYPE_CHECKING:
    from hearth.store.backups.repository import BackupRepository
    from hearth.store.backups.restore import RestoreResult

T = TypeVar("T")

_destination_option = click.option(
    "--place", metavar="PLACE", help="Backup destination. Default: backups.place."
)
_KEY_HELP = "File with the private key, or - for standard input."
_NO_DESTINATION = (
    "No backup destination is set. Pass one with --place, or the server's config file with"
    " --config."
)
_NO_BACKUPS = f"There is no local backup yet; `hearth backups run` makes one. {_NO_DESTINATION}"


@click.group()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.pass_context
def backups(context: click.Context, config: Path | None, data: str | None, as_json: bool) -> None:
    """Make, list, test and restore backups."""
    context.obj = AdminClient(config, data, as_json)


@backups.command()
@click.argument("file", type=click.Path(path_type=Path))
@setup_command
def key(operator: AdminClient, file: Path) -> None:
    """Create a key pair: write the private key to FILE, and print the public key."""
    from hearth.store.backups import age

    private_key = age.generate_private_key()
    public_key = age.derive_public_key(private_key)
    text = f"# The private key for backups of Hearth.\n# public key: {public_key}\n{private_key}\n"
    try:
        with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as new:
            new.write(text)
            new.flush()
            os.fsync(new.fileno())
    except FileExistsError:
        raise click.ClickException(
            f"{file} already exists, and backups may depend on it. Choose a new file."
        ) from None
    except OSError as error:
        raise click.ClickException(f"{file} cannot be written: {error.strerror}.") from None
    operator.show(
        {"file": str(file), "public_key": public_key},
        f"{file} contains the private key. Without it, nobody can restore a backup.",
        "Keep it in two safe places, away from the server. Add this to the server's settings:",
        "",
        "[backups]",
        f'public_keys = ["{public_key}"]',
        'place = "/mnt/backups/hearth"  # or s3://BUCKET/PREFIX, or sftp://USER@HOST/PATH',
        "",
        "If there is no config file, save these lines as config.toml. From then on, start the",
        "server with: hearth serve --config config.toml",
    )


@backups.command()
@click.option(
    "--take-over",
    is_flag=True,
    help="Take over the destination from an earlier copy of this server, or start over.",
)
@setup_command
def run(operator: AdminClient, take_over: bool) -> None:
    """Make a backup now, and prune old ones. The server can keep running.

    Without a destination, this makes a local backup.
    """
    _run_backup(operator, test=False, take_over=take_over)


@backups.command()
@setup_command
def external(operator: AdminClient) -> None:
    """Confirm that other tools back up this server, which ends the alert about its disk."""
    require_data(operator.config)
    operator.call("change_server_settings", {"values": {"backups.external": True}})
    operator.call("delete_alert", {"key": OFFSITE_ALERT})
    operator.show(
        {"external": True},
        "Hearth no longer asks for a backup destination. To undo this, run:"
        " hearth admin settings reset backups.external",
    )


@backups.command("list")
@_destination_option
@setup_command
def list_backups(operator: AdminClient, place: str | None) -> None:
    """List the local backups and those at the destination, oldest first. No key is needed."""
    from hearth.store.backups.local import list_local_backups

    with report_errors(operator.config):
        local = [] if place is not None else list_local_backups(operator.config.server.data)
    records: list[BackupRecord] = []
    unreadable: list[str] = []
    if not local or load_stored_settings(operator.config).backups.place is not None:
        config = load_backup_config(operator, place, missing=_NO_BACKUPS)
        with report_errors(config), scratch_directory() as work:
            contents = with_repository(config, work, lambda repository: repository.list_backups())
        records = contents.records
        unreadable = contents.unreadable()
    operator.show_list(
        {
            "backups": msgspec.to_builtins(records),
            "unreadable": unreadable,
            "local": msgspec.to_builtins(local),
        },
        [
            *map(_format_record, [*local, *records]),
            *(f"{backup_name}  record unreadable" for backup_name in unreadable),
        ],
    )


@backups.command()
@click.argument("name", required=False)
@click.option("--key", type=click.File("rb"), metavar="FILE", help=_KEY_HELP)
@_destination_option
@click.option(
    "--scratch",
    type=click.Path(path_type=Path, exists=True, file_okay=False, writable=True),
    metavar="DIR",
    help="Directory for the test restore. Default: the system's temp directory.",
)
@setup_command
def test(
    operator: AdminClient,
    name: str | None,
    key: BinaryIO | None,
    place: str | None,
    scratch: Path | None,
) -> None:
    """Restore a backup into a temporary directory, and verify it.

    With the private key, this tests the backup NAME or the newest one, on any machine. Without it,
    the server makes a new backup and tests that.
    """
    if key is None:
        if name or place or scratch:
            raise click.UsageError("NAME, --place and --scratch need the private key: --key FILE.")
        _run_backup(operator, test=True, take_over=False)
        return
    from hearth.server.backups.verify import VerificationResult, verify_backup
    from hearth.store.backups.sources import EncryptedBackup

    config = load_backup_config(operator, place)
    with report_errors(config), scratch_directory(scratch) as work:
        keys = read_key_file(key)

        async def verify(repository: "BackupRepository") -> tuple[str, VerificationResult]:
            chosen = await select_backup(repository, name, keys)
            backup = EncryptedBackup(repository, chosen, keys, lambda _: keys)
            return chosen, await verify_backup(backup, work / "scratch", config.storage)

        chosen, result = with_repository(config, work, verify, retry=True)
    if result.known_damage and not result.faults:
        result.faults.append(f"Damaged on the server before the backup: {result.known_damage}.")
    value = {"name": chosen, "counts": msgspec.to_builtins(result.counts), "faults": result.faults}
    if result.faults or result.counts is None:
        operator.show(value, *result.faults)
        raise click.ClickException(f"{chosen} is damaged. `hearth backups list` shows the others.")
    operator.show(
        value, f"This key restores {chosen}: {_format_counts(result.counts)}. All is well."
    )


@backups.command()
@click.argument("name", required=False)
@click.option("--key", type=click.File("rb"), metavar="FILE", help=_KEY_HELP)
@click.option(
    "--place",
    metavar="PLACE",
    help=(
        "Backup destination. Default: backups.place. Without --key, the old data directory."
        " Default: that of --newer."
    ),
)
@click.option("--without-damaged", is_flag=True, help="Restore despite damage, and list it.")
@newer_option
@revive_option
@setup_command
def restore(
    operator: AdminClient,
    name: str | None,
    key: BinaryIO | None,
    place: str | None,
    without_damaged: bool,
    newer: Path | None,
    revive_accounts: bool,
) -> None:
    """Restore the backup NAME, or the newest one, into an empty data directory.

    Without --key, this restores a local backup of the old data directory.
    """
    if key is None:
        source = newer if place is None else Path(place)
        restore_local(
            operator,
            name,
            source,
            without_damaged=without_damaged,
            newer=newer,
            revive=revive_accounts,
        )
        return
    config = load_backup_config(operator, place)
    data = config.server.data
    with report_errors(config):
        keys = read_key_file(key)
        with preserve_ownership(data), lock_empty_directory(data):
            later = find_newer_data(operator, newer, revive=revive_accounts)
            chosen, result = _restore(
                config,
                name,
                keys,
                later,
                require_newer=newer is not None,
                without_damaged=without_damaged,
            )
    print_restore_result(
        operator,
        config,
        result,
        f"Restored backup {chosen}. If this server replaces the one that made it, let it take over"
        f" the backups{_takeover_hint(operator)}",
    )


def _takeover_hint(operator: AdminClient) -> str:
    """Return the end of a sentence that gives the failover command for the restored data."""
    argv = ["hearth", "backups", "run", "--take-over"]
    if operator.data is not None:
        argv += ["--data", operator.data]
    if operator.config.backups.place is None:
        return f". FILE is your config file with [backups]: {shlex.join(argv)} --config FILE"
    if operator.config_file is not None:
        argv += ["--config", str(operator.config_file)]
    return f": {shlex.join(argv)}"


def _restore(
    config: Config,
    name: str | None,
    keys: list[str],
    newer: list[Path],
    *,
    require_newer: bool,
    without_damaged: bool,
) -> "tuple[str, RestoreResult]":
    """Fill the locked data directory. Return the name of the backup, and what was restored."""
    from hearth.core.backups.manifest import BackupManifest
    from hearth.store.backups.download import fetch_files, fetch_stores, fetched_bytes
    from hearth.store.backups.errors import is_resumable
    from hearth.store.backups.restore import (
        RestoreResult,
        examine_stores,
        finalize_restore,
        require_undamaged,
        select_newer,
        staging_directory,
    )
    from hearth.store.filesystem import FileCopier
    from hearth.store.free_space import disk_full_error, free_bytes

    storage = config.storage
    with staging_directory(config.server.data, is_resumable) as stage:
        copier = FileCopier(stage, reserve_bytes=storage.reserve_bytes)

        async def fetch(repository: "BackupRepository") -> tuple[str, BackupManifest, list[str]]:
            nonlocal newer
            chosen = await select_backup(repository, name, keys)
            manifest = await fetch_stores(repository, chosen, stage, keys, copier)
            manifest = examine_stores(stage, manifest)
            if not without_damaged:
                require_undamaged(manifest)
            newer = select_newer(stage, manifest, newer, required=require_newer)
            needed = manifest.counts.blob_bytes - fetched_bytes(stage) + storage.reserve_bytes
            if free_bytes(stage) < needed:
                raise disk_full_error(stage.parent, needed)
            _, damaged = await fetch_files(
                repository, stage, manifest, lambda _: keys, copier, keep=True
            )
            return chosen, manifest, damaged

        chosen, manifest, damaged = with_repository(config, stage, fetch, retry=True)
        if damaged and not without_damaged:
            raise click.ClickException(
                f"{chosen} has {pluralize(len(damaged), 'damaged or missing file')}, such as"
                f" {damaged[0]}. Use --without-damaged to skip such files."
            )
        deleted, retention = finalize_restore(
            stage, manifest, storage.metadata, storage.messages, storage.map_size_bytes, newer
        )
    return chosen, RestoreResult(
        manifest.counts,
        damaged,
        manifest.damaged_messages,
        lost=manifest.lost,
        kept_deleted=deleted,
        retention=retention,
        damaged_stores=manifest.damaged_stores,
        missing_messages=manifest.missing_messages,
    )


def with_repository(
    config: Config,
    work: Path,
    use: "Callable[[BackupRepository], Awaitable[T]]",
    *,
    retry: bool = False,
) -> T:
    """Call `use` with the configured repository. Raises one of `BACKUP_ERRORS`."""
    import asyncio
    import logging

    from hearth.server.backups.destinations import open_repository
    from hearth.store.retry import Retrier

    retrier = Retrier(lambda text: click.echo(text, err=True), enabled=retry)

    async def open_and_use() -> T:
        async with open_repository(config.backups, work, retrier=retrier) as repository:
            return await use(repository)

    logging.disable()  # The raised errors already explain each failure.
    try:
        return asyncio.run(open_and_use())
    finally:
        logging.disable(logging.NOTSET)


def load_backup_config(
    operator: AdminClient, place: str | None, *, missing: str = _NO_DESTINATION
) -> Config:
    """Return the configuration with `--place` applied. Without a destination, exit as `missing`."""
    config = load_stored_settings(operator.config)
    if place is not None:
        place = place if "://" in place else os.path.abspath(os.path.expanduser(place))
        try:
            place = parse_option("--place", "backups", "place", place)
        except ConfigError as error:
            raise click.ClickException(str(error)) from None
        chosen = msgspec.structs.replace(config.backups, place=place)
        return msgspec.structs.replace(config, backups=chosen)
    if config.backups.place is None:
        raise click.ClickException(missing)
    return config


def read_key_file(file: BinaryIO) -> list[str]:
    from hearth.store.backups.age import read_private_keys

    return read_private_keys(file, "the --key file")


async def select_backup(repository: "BackupRepository", name: str | None, keys: list[str]) -> str:
    """Return the name of the wanted backup. Exit if there is none, or if no key fits it."""
    from hearth.store.backups.age import derive_public_key

    contents = await repository.list_backups()
    if not contents.names:
        raise click.ClickException(
            f"There are no backups in {repository.destination.name}. Check the destination."
        )
    name = name or contents.names[-1]
    if name not in contents.names:
        raise click.ClickException(
            escape_and_indent(
                f"There is no backup {name}. `hearth backups list` shows all of them."
            )
        )
    for record in contents.records:
        if record.name == name and not set(record.public_keys) & set(map(derive_public_key, keys)):
            raise click.ClickException(
                escape_and_indent(
                    f"This key cannot decrypt {name}. It needs the private key for"
                    f" {' or '.join(record.public_keys)}."
                )
            )
    return name


def _run_backup(operator: AdminClient, *, test: bool, take_over: bool) -> None:
    """Let the server make a backup, and print its report."""
    config = operator.config
    require_data(config)
    destination = load_stored_settings(config).backups.place or ""
    # Without a running server, this process writes to the folder.
    with preserve_ownership(Path(destination)) if destination.startswith("/") else nullcontext():
        value = operator.call("send_backup", {"test": test, "take_over": take_over})
    report = msgspec.convert(value, BackupReport)
    lines: list[str] = []
    if (record := report.backup) is not None and report.counts is not None:
        lines.append(f"Backup {record.name} contains {_format_counts(report.counts)}.")
        if is_local(record.name):
            lines.append("No destination is set, so it is on the same disk as the data.")
        else:
            lines.append(
                f"{pluralize(report.sent_files, 'new file')} and the archive were uploaded"
                f" ({format_size(report.sent_bytes)})."
            )
        if record.damaged:
            lines.append(f"Damaged on the server: {record.damaged}.")
        elif record.is_verified:
            source = "" if is_local(record.name) else " from the destination"
            lines.append(f"It was restored{source} and verified. All is well.")
        lines += [f"{name} was pruned." for name in report.removed]
    operator.show(value, *lines)
    problems = filter(None, (report.backup_trouble, report.test_trouble, report.place_trouble))
    messages = [f"{problem.text} {problem.remedy}" for problem in problems]
    if record is not None and record.damaged:
        messages.append(DAMAGED_BACKUP)
    if messages:
        raise click.ClickException(escape_and_indent("\n".join(messages)))


def _format_counts(counts: BackupCounts) -> str:
    return (
        f"{pluralize(counts.messages, 'message')}, {pluralize(counts.users, 'user')} and"
        f" {pluralize(counts.blobs, 'file')} ({format_size(counts.blob_bytes)})"
    )


def _format_record(record: BackupRecord) -> str:
    notes = ["test passed"] if record.is_verified else ["TEST FAILED"] if record.faults else []
    notes += ["ARCHIVE DAMAGED"] if record.archive_damaged else []
    notes += [f"{record.damaged} damaged on the server"] if record.damaged else []
    files = f"{pluralize(record.files, 'file')} ({format_size(record.file_bytes)})"
    size = f"{'data' if is_local(record.name) else 'archive'} {format_size(record.archive.size)}"
    facts = [f"{record.made_at:%H:%M %z}", size, files]
    return "  ".join([record.name, *facts, *notes])
