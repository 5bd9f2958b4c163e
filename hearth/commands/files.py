"""`hearth files`: copies the files of a server from its disk to a bucket or back."""

import os
import sys
from contextlib import AsyncExitStack, ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from hearth.commands.operator import size, some
from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, require_data, settings
from hearth.config import Config, ConfigError, load

if TYPE_CHECKING:
    from hearth.store.moving import Copied

DISK = "disk"


@click.group()
def files() -> None:
    """Move pictures and files to a bucket, or back to the disk."""


@files.command()
@click.option("--to", required=True, metavar="PLACE", help="disk, or s3://BUCKET/PREFIX.")
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--without-damaged", is_flag=True, help="Leave out damaged files, and name them.")
def copy(to: str, config: Path | None, data: str | None, without_damaged: bool) -> None:
    """Copy all files to another place, and compare every copy with its hash.

    The server can run meanwhile. Then change its settings and restart it: it copies the rest.
    """
    # Only this command needs these modules.
    import asyncio

    from hearth.store.file_move import copy_alone, running_move, use_place
    from hearth.store.file_place import known_place
    from hearth.store.lock import AlreadyRunning, lock
    from hearth.store.moving_state import forget_files_moved

    chosen = settings(config, data)
    require_data(chosen)
    _check_place(to)
    folder = chosen.server.data
    with failures(chosen), acting_for_owner(folder), ExitStack() as stack:
        is_stopped = False
        with suppress(AlreadyRunning):
            stack.callback(os.close, lock(folder))
            is_stopped = True
        # In this order, because a running server writes down its new place before its move ends.
        move, known = running_move(folder), known_place(folder)
        here = DISK if known is None else known.place
        if move is not None and ((here := move.other(to)) is None or not is_stopped):
            raise click.ClickException(
                f"The files are moving from {move.source} to {move.target}. The running server"
                " finishes this by itself, and then logs: files moved."
            )
        if to != here:
            stack.callback(os.close, descriptor := use_place(folder, here))
            if not copy_alone(descriptor):
                raise click.ClickException("Another `hearth files copy` is running.")
            _tell(asyncio.run(_copy(chosen, here, to)), here, to, without_damaged)
            forget_files_moved(folder)
        if not is_stopped:
            click.echo(asyncio.run(_prepare(chosen, here, to)))
            return
        asyncio.run(_finish(chosen, to))
    if chosen.storage.files == to:
        click.echo("Start the server.")
    else:
        click.echo(f'Set files = "{to}" in section [storage], and start the server.')


def _check_place(to: str) -> None:
    """Exit if `to` is no valid place."""
    keys = {"storage.s3_key_id": "x", "storage.s3_secret": "x"}
    try:
        load(None, {}, {"storage.files": to, **keys})
    except ConfigError as error:
        raise click.ClickException(
            str(error).replace("files in section [storage]", "--to")
        ) from None


async def _copy(config: Config, here: str, to: str) -> "Copied":
    from hearth.server.file_move import side_of
    from hearth.store.moving import copy_files

    def told(folders: int, done: "Copied") -> None:
        if sys.stderr.isatty():
            click.echo(
                f"\r{folders * 100 // 256} % {some(done.files, 'file')} ", err=True, nl=False
            )

    async with AsyncExitStack() as stack:
        source, target = side_of(config, here), side_of(config, to, stack)
        return await copy_files(source, target, to, config.server.data, told)


def _tell(done: "Copied", here: str, to: str, without_damaged: bool) -> None:
    """Print what was copied. Exit if a file is damaged."""
    click.echo(
        f"{some(done.files, 'file')} ({size(done.bytes)}) in {to} compared with the hashes."
        f" Copied now: {done.new}."
    )
    for name in done.damaged:
        click.echo(f"File {name} is damaged in {here} and was not copied.")
    if done.damaged and not without_damaged:
        raise click.ClickException("--without-damaged goes on without these files.")


async def _prepare(config: Config, here: str, to: str) -> str:
    """Let the running server continue with the new place, if it can. Return what to do next."""
    from hearth.server.files import place_of
    from hearth.store.bucket import Bucket
    from hearth.store.file_move import FileMove, prepare_move
    from hearth.store.file_place import owner_of, owns, reserve_place

    data, stop = config.server.data, "Stop it and run the command again, to finish."
    if config.cluster.address is not None:
        return f"The server is running as part of a cluster. {stop}"
    if to != DISK:
        ours = owner_of(data, to)
        if to != here:
            reserve_place(data, ours)  # First, so that the bucket is still ours after a crash.
        if not await owns(Bucket(place_of(config.storage, to)), ours.owner):
            return f"Another server has used {to}, and this server is running. {stop}"
    if to == here:
        return f"The files are in {to}. Nothing is left to do."
    prepare_move(data, FileMove(here, to))
    return (
        f'Set files = "{to}" in section [storage], keep the key of the bucket there, and restart'
        " the server. With several workers, SIGHUP is enough. The server then copies the rest."
    )


async def _finish(config: Config, to: str) -> None:
    """Remember the new place, so that the next start expects it in the settings."""
    from hearth.server.files import place_of
    from hearth.store.bucket import Bucket
    from hearth.store.file_move import end_move
    from hearth.store.file_place import (
        forget_place,
        keep_place,
        known_place,
        leave_place,
        new_owner,
        owns,
        reserve_place,
    )
    from hearth.store.moving import forget_copy

    data = config.server.data
    if to == DISK:
        if (known := known_place(data)) is not None:
            leave_place(data)  # First, so that the bucket never counts alone after a move.
        end_move(data)
        forget_place(data)
        if known is not None:
            reserve_place(data, known)
    else:
        ours = new_owner(to)
        await owns(Bucket(place_of(config.storage, to)), ours.owner, take=True)
        keep_place(data, ours)
        end_move(data)
    forget_copy(data)
