"""Explains mistakes in the settings of Hearth's container: its user, volume and network."""

import errno
import os
import re
from collections.abc import Generator, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import click

from hearth.commands.file_ownership import ROOT_UID, get_owner
from hearth.config import Config
from hearth.store.network_share import MOUNTS
from hearth.util.containers import in_image

_ANONYMOUS_VOLUME = re.compile(r".*/[0-9a-f]{64}/_data")


def find_container_problems(config: Config) -> Iterator[str]:
    """Yield warnings about a container that starts, but would lose its data."""
    if in_image() and _is_temporary(data := config.server.data):
        yield (
            f"{data} is not on a named volume or a host directory, so a new container would start"
            f" without this data. To keep it, start the container with `--volume hearth:{data}`."
        )


def _is_temporary(data: Path) -> bool:
    """Return whether a directory is in the container's own layer, or on an anonymous volume."""
    with suppress(OSError, ValueError):
        rows = [line.split() for line in MOUNTS.read_text(errors="replace").splitlines()]
        # proc(5): the fourth field is the mount's source directory, and the fifth its target.
        sources = {row[4]: row[3] for row in rows if data.resolve().is_relative_to(row[4])}
        target = max(sources, key=len)
        return target == "/" or _ANONYMOUS_VOLUME.fullmatch(sources[target]) is not None
    return False


@contextmanager
def explain_container_errors(config: Config) -> Generator[None]:
    """In the image, turn an error that the container's settings cause into a message, and exit."""
    try:
        yield
    except OSError as error:
        if in_image() and (message := _explain(error, config)):
            raise click.ClickException(message) from None
        raise


def _explain(error: OSError, config: Config) -> str | None:
    name, data = str(error.filename or ""), config.server.data
    if error.errno == errno.EACCES and re.fullmatch(r"[^/]*:\d+", name):
        return (
            f"The container's user may not listen on {name}. Listen on port 8080 and publish it"
            " under any number, or add `--sysctl net.ipv4.ip_unprivileged_port_start=80`."
        )
    if not Path(name).is_relative_to(data):
        return None
    if error.errno == errno.EROFS:
        return f"{data} is read-only. Mount a volume or a host directory there, without `:ro`."
    return _explain_denial(Path(name), data) if error.errno == errno.EACCES else None


def _explain_denial(path: Path, data: Path) -> str:
    uid, gid = get_owner(path)
    user = f"{os.geteuid()}:{os.getegid()}"
    cause = f"The container runs as {user} and cannot write to {data}"
    if uid == os.geteuid():
        return f"{cause}. Check the mode and ACL of {path}. With SELinux, add `:Z` to the mount."
    options = f"--user 0:0 --env PUID={os.geteuid()}" if uid == ROOT_UID else f"--user {uid}:{gid}"
    return (
        f"{cause}, whose files belong to {uid}:{gid}. If only Hearth uses that directory, run"
        f" `chown -R {user}` on it on the host, or start the container with `{options}`."
    )
