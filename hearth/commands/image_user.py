"""Applies `PUID` and `PGID` in the container image. NAS users choose a user with them."""

import os
import re
from contextlib import suppress
from pathlib import Path

import click

from hearth.commands.file_ownership import ROOT_UID
from hearth.store.data_directory import has_data
from hearth.util.containers import in_image

_FILE_SYSTEM_ENTRIES = {"lost+found", ".zfs", "@eaDir", "#recycle"}
"""A new disk or shared folder can already contain these."""


def switch_user(*, warn: bool) -> None:
    """Give the data to the user `PUID`, and become that user. Only root can do so."""
    if not in_image():
        return
    current = os.geteuid(), os.getegid()
    uid = _read_id("PUID", current[0])
    gid = _read_id("PGID", uid if current[0] == ROOT_UID else current[1])
    if (uid, gid) == current:
        return
    if current[0] != ROOT_UID:
        if warn:
            click.echo(
                f"PUID and PGID have no effect, because the container runs as {current[0]}:"
                f"{current[1]}. Start it with `--user {uid}:{gid}`, or with `--user 0:0` to apply"
                " them and transfer the data to that user.",
                err=True,
            )
        return
    try:
        _transfer_data(Path(os.environ.get("HEARTH_SERVER_DATA") or "/data"), uid, gid)
        os.setgroups([group for group in os.getgroups() if group != ROOT_UID])
        os.setgid(gid)
        os.setuid(uid)
    except OSError as error:
        raise click.ClickException(
            f"Cannot apply PUID and PGID: {error.strerror}. They need a writable volume and the"
            f" default capabilities. Remove `cap_drop`, or use `--user {uid}:{gid}` instead."
        ) from None


def _read_id(name: str, default: int) -> int:
    text = os.environ.get(name, "").strip(" \t\r\"'") or str(default)
    if not re.fullmatch(r"[0-9]{1,10}", text) or int(text) >= 2**32 - 1:
        raise click.ClickException(
            f"{name} must be a number such as 1000, not {text!r}. Run `id` on the host to see it."
        )
    return int(text)


def _transfer_data(data: Path, uid: int, gid: int) -> None:
    """Change the owner of the data directory, unless it holds something other than Hearth's."""
    data.mkdir(mode=0o700, parents=True, exist_ok=True)
    entries = [path for path in data.iterdir() if path.name not in _FILE_SYSTEM_ENTRIES]
    if entries and not has_data(data):
        return
    for entry in entries:
        with suppress(FileNotFoundError):  # The health check runs beside the server.
            if entry.lstat().st_uid != uid:
                _chown_recursively(entry, uid, gid)
    if data.stat().st_uid != uid:
        os.chown(data, uid, gid)


def _chown_recursively(path: Path, uid: int, gid: int) -> None:
    if path.is_dir() and not path.is_symlink():
        for _, directories, files, parent in os.fwalk(path):
            for name in (*directories, *files):
                os.chown(name, uid, gid, dir_fd=parent, follow_symlinks=False)
    # This comes last, so that the next start resumes an interrupted transfer.
    os.chown(path, uid, gid, follow_symlinks=False)
