"""`hearth files`: copies the files of a server from its disk to a bucket or back."""

import os
import sys
from contextlib import AsyncExitStack, ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from hearth.commands.config import load_config, report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.formatting import format_size, pluralize
from hearth.config import Config, ConfigError, load

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_claim import BucketClaim
    from hearth.store.transfer.files import FileCopyResult

DISK = "disk"


@click.group()
def files() -> None:
    """Move images and files to a bucket, or back to the disk."""


@files.command()
@click.option("--to", required=True, metavar="PLACE", help="disk, or s3://BUCKET/PREFIX.")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--without-damaged", is_flag=True, help="Skip damaged files, and list them.")
def copy(to: str, config: Path | None, data: str | None, without_damaged: bool) -> None:
    """Copy all files to another backend, and verify each copy by its hash.

    The server can keep running. Afterward, update its settings and restart it to copy the rest.
    """
    # Only this command needs these modules.
    import asyncio

    from hearth.store.files.bucket_claim import read_bucket_claim
    from hearth.store.lock import AlreadyRunningError, lock_directory
    from hearth.store.transfer.file_state import get_active_transfer, lock_backend, try_lock_copy
    from hearth.store.transfer.state import clear_file_transfer

    settings = load_config(config, data)
    require_data(settings)
    to = _parse_backend(to)
    folder = settings.server.data
    with report_errors(settings), preserve_ownership(folder), ExitStack() as stack:
        is_stopped = False
        with suppress(AlreadyRunningError):
            stack.callback(os.close, lock_directory(folder))
            is_stopped = True
        # Read in this order: a running server records its new backend before it ends the transfer.
        transfer, known = get_active_transfer(folder), read_bucket_claim(folder)
        current = DISK if known is None else known.place
        if transfer is not None and ((current := transfer.other(to)) is None or not is_stopped):
            raise click.ClickException(
                f"Files are being moved from {transfer.source} to {transfer.target}. The running"
                " server finishes this automatically, and then logs: files moved."
            )
        if to != current:
            stack.callback(os.close, descriptor := lock_backend(folder, current))
            if not try_lock_copy(descriptor):
                raise click.ClickException("Another `hearth files copy` is running.")
            _print_result(asyncio.run(_copy(settings, current, to)), current, to, without_damaged)
            clear_file_transfer(folder)
        if not is_stopped:
            click.echo(asyncio.run(_prepare(settings, current, to)))
            return
        asyncio.run(_finish(settings, to))
    if settings.storage.files == to:
        click.echo("Start the server.")
    else:
        click.echo(f'Set storage.files = "{to}", and start the server.')


def _parse_backend(to: str) -> str:
    """Return `to` as the server reads it. Exit if it is not a valid backend."""
    keys = {"storage.s3_key_id": "x", "storage.s3_secret": "x"}
    try:
        return load(None, {}, {"storage.files": to, **keys}).storage.files
    except ConfigError as error:
        raise click.ClickException(str(error).replace("storage.files", "--to")) from None


async def _copy(config: Config, current: str, to: str) -> "FileCopyResult":
    from hearth.server.storage.file_transfer import open_endpoint
    from hearth.store.transfer.files import copy_files

    def on_progress(folders: int, result: "FileCopyResult") -> None:
        if sys.stderr.isatty():
            click.echo(
                f"\r{folders * 100 // 256} % {pluralize(result.files, 'file')} ", err=True, nl=False
            )

    async with AsyncExitStack() as stack:
        source, target = open_endpoint(config, current), open_endpoint(config, to, stack)
        return await copy_files(source, target, to, config.server.data, on_progress)


def _print_result(result: "FileCopyResult", current: str, to: str, without_damaged: bool) -> None:
    """Print what was copied. Exit if a file is damaged."""
    click.echo(
        f"{pluralize(result.files, 'file')} ({format_size(result.bytes)}) in {to} verified by"
        f" hash. Newly copied: {result.new}."
    )
    for name in result.damaged:
        click.echo(f"File {name} is damaged in {current} and was not copied.")
    if result.damaged and not without_damaged:
        raise click.ClickException("Use --without-damaged to continue without these files.")


async def _prepare(config: Config, current: str, to: str) -> str:
    """Prepare a live switch to the new backend, if possible. Return the next step."""
    from hearth.server.storage.files import get_bucket_location
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_claim import (
        claim_bucket,
        get_or_create_claim,
        save_inactive_claim,
    )
    from hearth.store.transfer.file_state import FileTransfer, prepare_transfer

    data, stop = config.server.data, "Stop it and run the command again to finish."
    if config.cluster.address is not None:
        return f"The server is running as part of a cluster. {stop}"
    if to != DISK:
        claim = get_or_create_claim(data, to)
        if to != current:
            save_inactive_claim(
                data, claim
            )  # First, so that the bucket is still ours after a crash.
        if not await claim_bucket(S3Bucket(get_bucket_location(config.storage, to)), claim.owner):
            if to == current:
                return _describe_foreign_bucket(to)
            return f"Another server has used {to}, and this server is running. {stop}"
    if to == current:
        return f"The files are in {to}. There is nothing left to do."
    prepare_transfer(data, FileTransfer(current, to))
    return (
        f'Set storage.files = "{to}", keep the bucket\'s access key configured, and restart the'
        " server. With several workers, SIGHUP is enough. The server then copies the rest."
    )


def _describe_foreign_bucket(url: str) -> str:
    return (
        f"Another server owns {url}, and can delete this one's files there. If that server is"
        " gone, run `hearth admin confirm-data` with this bucket in the settings."
    )


async def _take_over(config: Config, bucket: "S3Bucket", claim: "BucketClaim") -> "BucketClaim":
    """Continue the owner's stamps, so that it can object if it still runs. Return the new claim."""
    import msgspec

    from hearth.core.operator.stamps import BUCKET_STAMPS
    from hearth.store.files.bucket_claim import CLAIM_KEY, BucketClaim, BucketStamp, StampedClaim
    from hearth.store.transfer.stamps import add_to_history, confirm_for_bucket
    from hearth.store.upgrades.metadata import StoredMetadata

    stored = StampedClaim(claim.place, claim.owner)
    with suppress(msgspec.DecodeError):
        stored = msgspec.json.decode(await bucket.get(CLAIM_KEY) or b"", type=StampedClaim)
    with StoredMetadata(config.server.data, config.storage.metadata).edit() as sql:
        stamp = add_to_history(sql, BUCKET_STAMPS, stored.stamp)
        confirm_for_bucket(sql)
    if stored.stamp is not None:
        return BucketClaim(claim.place, stored.owner)
    # A version without stamps stops deleting only if the owner changes.
    await BucketStamp(bucket, claim.owner).write_stamp(stamp)
    return claim


async def _finish(config: Config, to: str) -> None:
    """Remember the new backend, so that the next start expects it in the settings.

    A bucket stays with its owner, because this server may be a trial restore. Only a copy to the
    bucket that the server already uses asks for its ownership.
    """
    from hearth.server.storage.files import get_bucket_location
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_claim import (
        claim_bucket,
        deactivate_bucket_claim,
        delete_bucket_claims,
        get_or_create_claim,
        read_bucket_claim,
        save_bucket_claim,
        save_inactive_claim,
    )
    from hearth.store.transfer.file_state import end_transfer
    from hearth.store.transfer.files import reset_copy_state

    data = config.server.data
    known = read_bucket_claim(data)
    if to == DISK:
        if known is not None:
            deactivate_bucket_claim(
                data
            )  # First, so that a crash never leaves the bucket as the only backend.
        end_transfer(data)
        delete_bucket_claims(data)
        if known is not None:
            save_inactive_claim(data, known)
    else:
        claim = get_or_create_claim(data, to)
        if claim != known:
            save_inactive_claim(data, claim)  # The bucket must still be ours after a crash.
        bucket = S3Bucket(get_bucket_location(config.storage, to))
        if not await claim_bucket(bucket, claim.owner):
            if claim == known and config.storage.files == to:
                known = claim = await _take_over(config, bucket, claim)
                click.echo(f"This server now owns {to}.")
            else:
                click.echo(_describe_foreign_bucket(to))
        save_bucket_claim(data, claim)
        if known is not None and known != claim:
            save_inactive_claim(data, known)
        end_transfer(data)
    reset_copy_state(data)
