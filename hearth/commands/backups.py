"""`hearth backups`: the key pair, and the encrypted backups at the place in the settings."""

import os
import shlex
import tempfile
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, TypeVar

import click
import msgspec

from hearth.commands.backup import emptied, show_restored
from hearth.commands.newer_data import newer_data, newer_option, revive_option
from hearth.commands.operator import Operator, by_first_operator, size, some
from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, require_data
from hearth.commands.stored_settings import with_console
from hearth.config import Config, ConfigError
from hearth.config.load import checked
from hearth.core.backup_records import Record
from hearth.core.ports.backup_schedule import Report
from hearth.core.ports.backups import Counts
from hearth.edge.text import indented

if TYPE_CHECKING:
    from hearth.store.restore import Restored
    from hearth.store.vault.vault import Vault

T = TypeVar("T")

_place = click.option(
    "--place", metavar="PLACE", help="Place of the backups. Default: the setting."
)
_KEY_HELP = "File with the private key, or - for standard input."


@click.group()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.pass_context
def backups(context: click.Context, config: Path | None, data: str | None, as_json: bool) -> None:
    """Make, list, test and restore encrypted backups."""
    context.obj = Operator(config, data, as_json)


@backups.command()
@click.argument("file", type=click.Path(path_type=Path))
@by_first_operator
def key(operator: Operator, file: Path) -> None:
    """Create a key pair: write the private key to FILE, and print the public key."""
    from hearth.store.vault import age

    private_key = age.new_private_key()
    public_key = age.public_key_of(private_key)
    text = f"# The private key for backups of Hearth.\n# public key: {public_key}\n{private_key}\n"
    try:
        with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as new:
            new.write(text)
            new.flush()
            os.fsync(new.fileno())
    except FileExistsError:
        raise click.ClickException(
            f"{file} exists already, and backups may need it. Name a new file."
        ) from None
    except OSError as error:
        raise click.ClickException(f"{file} cannot be written: {error.strerror}.") from None
    operator.show(
        {"file": str(file), "public_key": public_key},
        f"{file} has the private key. Without it, nobody can restore a backup.",
        "Keep it in two safe places, and not on the server. Add this to the server's settings:",
        "",
        "[backups]",
        f'public_keys = ["{public_key}"]',
        'place = "/mnt/backups/hearth"  # or s3://BUCKET/PREFIX, or sftp://USER@HOST/PATH',
        "",
        "If there is no settings file, save these lines as config.toml. From then on, start the",
        "server with: hearth serve --config config.toml",
    )


@backups.command()
@click.option(
    "--take-over",
    is_flag=True,
    help="Use the place of an earlier copy of this server, or start anew.",
)
@by_first_operator
def run(operator: Operator, take_over: bool) -> None:
    """Make a backup now, and thin the older ones. The server can run meanwhile."""
    _send(operator, test=False, take_over=take_over)


@backups.command("list")
@_place
@by_first_operator
def list_backups(operator: Operator, place: str | None) -> None:
    """List the backups at the place, the oldest first. This needs no key."""
    config = _settings(operator, place)
    with failures(config), tempfile.TemporaryDirectory(prefix="hearth-backups-") as work:
        contents = with_vault(config, Path(work), lambda vault: vault.contents())
    unreadable = contents.unreadable()
    operator.lines(
        {"backups": msgspec.to_builtins(contents.records), "unreadable": unreadable},
        [*map(_line, contents.records), *(f"{each}  record unreadable" for each in unreadable)],
    )


@backups.command()
@click.argument("name", required=False)
@click.option("--key", type=click.File("rb"), metavar="FILE", help=_KEY_HELP)
@_place
@click.option(
    "--scratch",
    type=click.Path(path_type=Path, exists=True, file_okay=False, writable=True),
    metavar="DIR",
    help="Folder in which the restore takes place. Default: the system's temporary folder.",
)
@by_first_operator
def test(
    operator: Operator,
    name: str | None,
    key: BinaryIO | None,
    place: str | None,
    scratch: Path | None,
) -> None:
    """Restore a backup into a scratch folder, and compare everything.

    With the private key, this tests the backup NAME or the newest one, on any machine. Without it,
    the server makes a new backup and tests that.
    """
    if key is None:
        if name or place or scratch:
            raise click.UsageError("NAME, --place and --scratch need the private key: --key FILE.")
        _send(operator, test=True, take_over=False)
        return
    from hearth.server.backup_trial import Trial, try_restore

    config = _settings(operator, place)
    with failures(config), tempfile.TemporaryDirectory(None, "hearth-backups-", scratch) as work:
        keys = _private_keys(key)

        async def tried(vault: "Vault") -> tuple[str, Trial]:
            chosen = await _choose(vault, name, keys)
            folder = Path(work, "scratch")
            trial = await try_restore(vault, chosen, folder, config.storage, keys, lambda _: keys)
            return chosen, trial

        chosen, trial = with_vault(config, Path(work), tried, retry=True)
    value = {"name": chosen, "counts": msgspec.to_builtins(trial.counts), "faults": trial.faults}
    if trial.faults or trial.counts is None:
        operator.show(value, *trial.faults)
        raise click.ClickException(f"{chosen} is damaged. `hearth backups list` names the others.")
    operator.show(value, f"This key restores {chosen}: {_counted(trial.counts)}. All is well.")


@backups.command()
@click.argument("name", required=False)
@click.option("--key", type=click.File("rb"), metavar="FILE", required=True, help=_KEY_HELP)
@_place
@click.option("--without-damaged", is_flag=True, help="Leave out damaged files, and name them.")
@newer_option
@revive_option
@by_first_operator
def restore(
    operator: Operator,
    name: str | None,
    key: BinaryIO,
    place: str | None,
    without_damaged: bool,
    newer: Path | None,
    revive_accounts: bool,
) -> None:
    """Restore the backup NAME, or the newest one, into an empty data directory."""
    config = _settings(operator, place)
    data = config.server.data
    with failures(config):
        keys = _private_keys(key)
        with acting_for_owner(data), emptied(data):
            later = newer_data(operator, newer, revive=revive_accounts)
            chosen, done = _restore(
                config,
                name,
                keys,
                later,
                require_newer=newer is not None,
                without_damaged=without_damaged,
            )
    show_restored(
        operator,
        config,
        done,
        f"The data are those of backup {chosen}. If this server replaces the one that made it,"
        f" let it continue the backups{_how_to_take_over(operator)}",
    )


def _how_to_take_over(operator: Operator) -> str:
    """Return the end of a sentence, with a command that finds the restored data and the place."""
    words = ["hearth", "backups", "run", "--take-over"]
    if operator.data is not None:
        words += ["--data", operator.data]
    if operator.config.backups.place is None:
        return f". FILE is your settings file with [backups]: {shlex.join(words)} --config FILE"
    if operator.file is not None:
        words += ["--config", str(operator.file)]
    return f": {shlex.join(words)}"


def _restore(
    config: Config,
    name: str | None,
    keys: list[str],
    newer: list[Path],
    *,
    require_newer: bool,
    without_damaged: bool,
) -> "tuple[str, Restored]":
    """Fill the locked data directory. Return the name of the backup, and what was restored."""
    from hearth.core.ports.backups import Manifest
    from hearth.store.copying import Copier
    from hearth.store.free_space import disk_full, free_bytes
    from hearth.store.restore import Restored, select_newer, settle, staged
    from hearth.store.vault.failures import is_interruption
    from hearth.store.vault.fetching import fetch_files, fetch_stores, fetched_bytes

    storage = config.storage
    with staged(config.server.data, is_interruption) as stage:
        copier = Copier(stage, reserve_bytes=storage.reserve_bytes)

        async def fetch(vault: "Vault") -> tuple[str, Manifest, list[str]]:
            nonlocal newer
            chosen = await _choose(vault, name, keys)
            manifest = await fetch_stores(vault, chosen, stage, keys, copier)
            newer = select_newer(stage, manifest, newer, required=require_newer)
            needed = manifest.counts.blob_bytes - fetched_bytes(stage) + storage.reserve_bytes
            if free_bytes(stage) < needed:
                raise disk_full(stage.parent, needed)
            _, damaged = await fetch_files(
                vault, stage, manifest, lambda _: keys, copier, keep=True
            )
            return chosen, manifest, damaged

        chosen, manifest, damaged = with_vault(config, stage, fetch, retry=True)
        if damaged and not without_damaged:
            raise click.ClickException(
                f"{chosen} has {some(len(damaged), 'damaged or missing file')}, such as"
                f" {damaged[0]}. --without-damaged leaves such files out."
            )
        deleted = settle(
            stage, manifest, storage.metadata, storage.messages, storage.map_size_bytes, newer
        )
    return chosen, Restored(
        manifest.counts,
        damaged,
        manifest.damaged_messages,
        lost=manifest.lost,
        kept_deleted=deleted,
    )


def with_vault(
    config: Config, work: Path, use: "Callable[[Vault], Awaitable[T]]", *, retry: bool = False
) -> T:
    """Return the result of `use` for the backups of the settings. Raises one of `FAILURES`."""
    import asyncio
    import logging

    from hearth.server.backup_places import open_vault
    from hearth.store.retrying import Retrier

    retrier = Retrier(lambda text: click.echo(text, err=True), enabled=retry)

    async def opened() -> T:
        async with open_vault(config.backups, work, retrier=retrier) as vault:
            return await use(vault)

    logging.disable()  # The errors themselves tell the reason of a failure.
    try:
        return asyncio.run(opened())
    finally:
        logging.disable(logging.NOTSET)


def _settings(operator: Operator, place: str | None) -> Config:
    """Return the settings with the place of the command line. Exit if there is no place."""
    config = with_console(operator.config)
    if place is not None:
        place = place if "://" in place else os.path.abspath(place)
        try:
            checked("--place", "backups", "place", place)
        except ConfigError as error:
            raise click.ClickException(str(error)) from None
        chosen = msgspec.structs.replace(config.backups, place=place)
        return msgspec.structs.replace(config, backups=chosen)
    if config.backups.place is None:
        raise click.ClickException(
            "The place of the backups is unknown. Name it with --place, or the server's settings"
            " with --config."
        )
    return config


def _private_keys(file: BinaryIO) -> list[str]:
    from hearth.store.vault.age import private_keys_in

    return private_keys_in(file, "the file of --key")


async def _choose(vault: "Vault", name: str | None, keys: list[str]) -> str:
    """Return the name of the wanted backup. Exit if there is none, or if no key fits it."""
    from hearth.store.vault.age import public_key_of

    contents = await vault.contents()
    if not contents.names:
        raise click.ClickException(f"There are no backups in {vault.place.name}. Check the place.")
    name = name or contents.names[-1]
    if name not in contents.names:
        raise click.ClickException(
            indented(f"There is no backup {name}. `hearth backups list` names all of them.")
        )
    for record in contents.records:
        if record.name == name and not set(record.public_keys) & set(map(public_key_of, keys)):
            raise click.ClickException(
                indented(
                    f"This key does not open {name}. It needs the private key of"
                    f" {' or '.join(record.public_keys)}."
                )
            )
    return name


def _send(operator: Operator, *, test: bool, take_over: bool) -> None:
    """Let the server make a backup, and print its report."""
    config = operator.config
    require_data(config)
    place = with_console(config).backups.place or ""
    # Without a running server, this process writes to the folder.
    with acting_for_owner(Path(place)) if place.startswith("/") else nullcontext():
        value = operator.call("send_backup", {"test": test, "take_over": take_over})
    report = msgspec.convert(value, Report)
    lines: list[str] = []
    if (made := report.backup) is not None and report.counts is not None:
        lines += [
            f"Backup {made.name} contains {_counted(report.counts)}.",
            f"{some(report.sent_files, 'new file')} and the archive were sent"
            f" ({size(report.sent_bytes)}).",
        ]
        if made.damaged:
            lines.append(f"Damaged on the server: {made.damaged}. Run: hearth admin check")
        if made.passed:
            lines.append("It was restored from its place and compared. All is well.")
        lines += [f"{name} was thinned out." for name in report.removed]
    operator.show(value, *lines)
    troubles = filter(None, (report.backup_trouble, report.test_trouble, report.place_trouble))
    if said := [f"{each.text} {each.remedy}" for each in troubles]:
        raise click.ClickException(indented("\n".join(said)))


def _counted(counts: Counts) -> str:
    return (
        f"{some(counts.messages, 'message')}, {some(counts.users, 'user')} and"
        f" {some(counts.blobs, 'file')} ({size(counts.blob_bytes)})"
    )


def _line(record: Record) -> str:
    notes = ["test passed"] if record.passed else ["TEST FAILED"] if record.faults else []
    notes += ["ARCHIVE DAMAGED"] if record.archive_damaged else []
    notes += [f"{record.damaged} damaged on the server"] if record.damaged else []
    files = f"{some(record.files, 'file')} ({size(record.file_bytes)})"
    facts = [f"{record.made_at:%H:%M %z}", f"archive {size(record.archive.size)}", files]
    return "  ".join([record.name, *facts, *notes])
