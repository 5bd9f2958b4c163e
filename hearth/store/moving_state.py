"""The state of `hearth move` in a data directory: what it has prepared, and how it switches.

    move.part/new       the new stores, until they are complete and compared
    move.part/ready     exists while the new stores replace the old ones
    before-move         the old stores, as they were
    moved.json          the settings before and after the last move

Until `ready` exists, the server can start as before.
"""

import os
import re
import shutil
from pathlib import Path
from shlex import quote
from typing import Protocol
from urllib.parse import parse_qsl, urlencode

import msgspec
from msgspec import Struct

from hearth.core.ports.failures import Unusable
from hearth.store.copying import flush
from hearth.store.whole import CLUSTERED, ELSEWHERE

PART = "move.part"
BEFORE = "before-move"

_MOVED = "moved.json"
_PLAN = "plan.json"
_READY, _ASIDE = "ready", "aside"

NAMES = {
    "metadata": ("metadata.db", "metadata.db-wal", "metadata.db-shm", ELSEWHERE),
    "messages": ("messages", CLUSTERED, "messages.starts"),
    "files": ("blobs", "bucket", "recent"),
}
"""The files of each part in the data directory."""

_IDS = ELSEWHERE, CLUSTERED, "bucket"
"""The files that tie a data directory to its storage servers."""


class Places(Struct, frozen=True):
    """Where a server keeps its data: `disk`, or an address without names and passwords."""

    metadata: str
    messages: str
    files: str

    def differing(self, other: "Places") -> list[str]:
        """Return the parts that have another place there."""
        return [name for name in NAMES if getattr(self, name) != getattr(other, name)]


class Move(Struct, frozen=True):
    """A move between two settings files. `at` is the day when it was finished.

    `data` is the option `--data` of the command, or empty.
    """

    before: Places
    after: Places
    earlier: str
    later: str
    data: str = ""
    at: str = ""

    def command(self, *, back: bool = False) -> str:
        """Return the command for this move, or for the way back."""
        earlier, later = (self.later, self.earlier) if back else (self.earlier, self.later)
        config = f" --config {quote(earlier)}" if earlier else ""
        data = f" --data {quote(self.data)}" if self.data else ""
        return f"hearth move{config} --to {quote(later) if later else 'FILE'}{data}"


class Storage(Protocol):
    """The settings that name places: the section [storage]."""

    @property
    def metadata(self) -> str | None: ...
    @property
    def messages(self) -> str | None: ...
    @property
    def files(self) -> str: ...
    @property
    def s3_endpoint(self) -> str | None: ...


def places_of(storage: Storage) -> Places:
    """Return the places that the settings name."""
    files, endpoint = storage.files, storage.s3_endpoint
    if files != "disk" and endpoint is not None:
        files = f"{files} on {endpoint}"
    return Places(_public(storage.metadata), _public(storage.messages), files)


def _public(address: str | None) -> str:
    """Return an address in one form, without the name and the password."""
    if address is None:
        return "disk"
    # `urlsplit` refuses lists of IPv6 hosts, and ends a password at `#` or `?`.
    scheme, _, rest = address.partition("://")
    rest, _, query = re.sub(r"^[^/]*@", "", rest).partition("?")
    place, slash, name = rest.partition("/")
    hosts, _, port = place.partition(":")
    options = [each for each in parse_qsl(query) if "password" not in each[0]]
    more = f"?{urlencode(sorted(options))}" if options else ""
    hosts = ",".join(sorted(hosts.split(",")))
    return f"{scheme.removesuffix('ql')}://{hosts}:{port}{slash}{name}{more}"


def require_settled(data: Path, now: Places) -> None:
    """Raise `Unusable` if a move keeps a server with the places `now` from starting."""
    if (data / PART / _READY).exists():
        move = _read(data / PART / _PLAN)
        raise Unusable(
            f"A move of {data} was interrupted in its last step. Complete it with: {move.command()}"
        )
    if (data / _MOVED).exists():
        move = _read(data / _MOVED)
        if now == move.before:
            raise Unusable(
                f"This server was moved on {move.at} and has other settings since. Start it with"
                f" {move.later}. To go back, stop it and run: {move.command(back=True)}"
            )


def forget_files_moved(data: Path) -> None:
    """Let a server that has moved only its files start with its earlier settings again."""
    if (data / _MOVED).exists():
        move = _read(data / _MOVED)
        if move.before.differing(move.after) == ["files"]:
            (data / _MOVED).unlink()


def begin(data: Path, move: Move) -> None:
    """Note a move. If an unfinished one has other places, drop what was prepared for these."""
    part = data / PART
    (part / "new").mkdir(mode=0o700, parents=True, exist_ok=True)
    if (part / _PLAN).exists():
        known, moving = _read(part / _PLAN), move.before.differing(move.after)
        for kind in {*known.before.differing(move.before), *known.after.differing(move.after)}:
            # Another address can lead to the same place, which has our ID already.
            keeps_id = kind in moving and getattr(move.after, kind) != "disk"
            for name in NAMES[kind]:
                if not (keeps_id and name in _IDS):
                    _delete(part / "new" / name)
            if kind == "files":
                from hearth.store.moving import forget_copy

                forget_copy(part)
    write(part / _PLAN, msgspec.json.encode(move))


def _delete(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    path.unlink(missing_ok=True)


def is_ready(data: Path) -> bool:
    """Return whether a move was interrupted while it switched."""
    return (data / PART / _READY).exists()


def switch(data: Path, at: str) -> Move:
    """Let the new stores replace the old ones, or complete an interrupted switch.

    All stores are closed, and nobody can open them meanwhile.
    """
    part, before = data / PART, data / BEFORE
    move = msgspec.structs.replace(_read(part / _PLAN), at=at)
    new = part / "new"
    if not (part / _READY).exists():
        shutil.rmtree(before, ignore_errors=True)  # Of an earlier move.
        for path in (*new.iterdir(), new):
            descriptor = os.open(path, os.O_RDONLY)
            os.fsync(descriptor)
            os.close(descriptor)
        write(part / _READY, b"")
    if not (part / _ASIDE).exists():
        before.mkdir(mode=0o700, exist_ok=True)
        for name in (each for kind in move.before.differing(move.after) for each in NAMES[kind]):
            if (data / name).exists():
                (data / name).rename(before / name)
        flush(before)
        flush(data)
        write(part / _ASIDE, b"")
    if (new / "messages").exists():
        from hearth.store.moving_messages import settle  # Needs the driver of Cassandra.

        settle(new / "messages")
    for path in list(new.iterdir()):
        path.rename(data / path.name)
    write(data / _MOVED, msgspec.json.encode(move))
    done = before / PART
    part.rename(done)  # At once: the next move must not find half of these files.
    flush(data)
    shutil.rmtree(done)
    return move


def write(path: Path, content: bytes) -> None:
    """Write a small file durably. It is never there in part."""
    new = path.with_name(f"{path.name}.new")
    descriptor = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(descriptor)
    new.replace(path)
    flush(path.parent)


def _read(path: Path) -> Move:
    try:
        return msgspec.json.decode(path.read_bytes(), type=Move)
    except (FileNotFoundError, msgspec.DecodeError):
        raise Unusable(f"{path} is missing or damaged.") from None
