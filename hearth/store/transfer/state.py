"""The state of `hearth move` in a data directory: what it has prepared, and how it switches.

    move.part/new       the new stores, until they are complete and verified
    move.part/ready     exists while the new stores replace the old ones
    before-move         the old stores, as they were
    moved.json          the settings before and after the last transfer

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

from hearth.core.ports.errors import StorageOpenError
from hearth.store.data_directory import CASSANDRA_ID_FILE, POSTGRES_ID_FILE, delete_search_index
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import fsync_dir, write_atomically

TRANSFER_DIR = "move.part"
PRE_TRANSFER_DIR = "before-move"

_RESULT_FILE = "moved.json"
_PLAN_FILE = "plan.json"
_READY_MARKER, _ASIDE_MARKER = "ready", "aside"

STORE_FILES = {
    "metadata": ("metadata.db", "metadata.db-wal", "metadata.db-shm", POSTGRES_ID_FILE),
    "messages": ("messages", CASSANDRA_ID_FILE, "messages.starts"),
    "files": ("blobs", "bucket", "recent"),
}
"""The files of each part in the data directory."""

_ID_FILES = POSTGRES_ID_FILE, CASSANDRA_ID_FILE, "bucket"
"""The files that tie a data directory to its storage servers."""


class StorageLayout(Struct, frozen=True):
    """Where a server keeps its data: `disk`, or a URL without credentials."""

    metadata: str
    messages: str
    files: str

    def diff(self, other: "StorageLayout") -> list[str]:
        """Return the stores whose backends differ."""
        return [name for name in STORE_FILES if getattr(self, name) != getattr(other, name)]


class TransferPlan(Struct, frozen=True):
    """A transfer between two config files. `at` is the day it finished.

    `data` is the command's `--data` option, or empty.
    """

    before: StorageLayout
    after: StorageLayout
    earlier: str
    later: str
    data: str = ""
    at: str = ""

    def command(self, *, back: bool = False) -> str:
        """Return the command for this transfer, or for its reverse."""
        earlier, later = (self.later, self.earlier) if back else (self.earlier, self.later)
        config = f" --config {quote(earlier)}" if earlier else ""
        data = f" --data {quote(self.data)}" if self.data else ""
        return f"hearth move{config} --to {quote(later) if later else 'FILE'}{data}"


class BackendSettings(Protocol):
    """The backend settings in [storage]."""

    @property
    def metadata(self) -> str | None: ...
    @property
    def messages(self) -> str | None: ...
    @property
    def files(self) -> str: ...
    @property
    def s3_endpoint(self) -> str | None: ...


def get_storage_layout(storage: BackendSettings) -> StorageLayout:
    """Return the configured backends."""
    files, endpoint = storage.files, storage.s3_endpoint
    if files != "disk" and endpoint is not None:
        files = f"{files} on {endpoint}"
    return StorageLayout(_normalize_url(storage.metadata), _normalize_url(storage.messages), files)


def _normalize_url(address: str | None) -> str:
    """Normalize a URL and strip its credentials."""
    if address is None:
        return "disk"
    # `urlsplit` rejects lists of IPv6 hosts, and ends a password at `#` or `?`.
    scheme, _, rest = address.partition("://")
    rest, _, query = re.sub(r"^[^/]*@", "", rest).partition("?")
    netloc, slash, name = rest.partition("/")
    hosts, _, port = netloc.partition(":")
    options = [pair for pair in parse_qsl(query) if "password" not in pair[0]]
    more = f"?{urlencode(sorted(options))}" if options else ""
    hosts = ",".join(sorted(hosts.split(",")))
    return f"{scheme.removesuffix('ql')}://{hosts}:{port}{slash}{name}{more}"


def require_no_transfer(data: Path, current: StorageLayout) -> None:
    """Raise `StorageOpenError` if a transfer forbids starting with the layout `current`."""
    if (data / TRANSFER_DIR / _READY_MARKER).exists():
        plan = _read_plan(data / TRANSFER_DIR / _PLAN_FILE)
        raise StorageOpenError(
            f"A move of {data} was interrupted in its last step. Complete it with: {plan.command()}"
        )
    plan = _read_result(data)
    if plan is not None and current == plan.before:
        raise StorageOpenError(
            f"This server was moved on {plan.at} and now uses different settings. Start it"
            f" with {plan.later}. To go back, stop it and run: {plan.command(back=True)}"
        )


def clear_file_transfer(data: Path) -> None:
    """Let a server that has moved only its files start with its earlier settings again."""
    plan = _read_result(data)
    if plan is not None and plan.before.diff(plan.after) == ["files"]:
        (data / _RESULT_FILE).unlink()


def _read_result(data: Path) -> TransferPlan | None:
    """Return the last move. Without it, each store still rejects the old settings by itself."""
    try:
        return _read_plan(data / _RESULT_FILE)
    except StorageOpenError:
        return None


def save_plan(data: Path, plan: TransferPlan) -> None:
    """Save a plan. Discard the staged data of an unfinished one with different backends."""
    work_dir = data / TRANSFER_DIR
    (work_dir / "new").mkdir(mode=0o700, parents=True, exist_ok=True)
    if (work_dir / _PLAN_FILE).exists():
        known, moving = _read_plan(work_dir / _PLAN_FILE), plan.before.diff(plan.after)
        for kind in {*known.before.diff(plan.before), *known.after.diff(plan.after)}:
            # A different URL can lead to the same backend, which already has our ID.
            keeps_id = kind in moving and getattr(plan.after, kind) != "disk"
            for name in STORE_FILES[kind]:
                if not (keeps_id and name in _ID_FILES):
                    _delete(work_dir / "new" / name)
            if kind == "files":
                from hearth.store.transfer.files import reset_copy_state

                reset_copy_state(work_dir)
    write_atomically(work_dir / _PLAN_FILE, msgspec.json.encode(plan))


def _delete(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    path.unlink(missing_ok=True)


def is_switching(data: Path) -> bool:
    """Return whether a transfer was interrupted during the switch."""
    return (data / TRANSFER_DIR / _READY_MARKER).exists()


def switch_stores(data: Path, at: str) -> TransferPlan:
    """Replace the old stores with the new ones, or complete an interrupted switch.

    All stores must be closed and locked.
    """
    work_dir, before = data / TRANSFER_DIR, data / PRE_TRANSFER_DIR
    plan = msgspec.structs.replace(_read_plan(work_dir / _PLAN_FILE), at=at)
    new = work_dir / "new"
    if not (work_dir / _READY_MARKER).exists():
        shutil.rmtree(before, ignore_errors=True)  # From an earlier transfer.
        for path in (*new.iterdir(), new):
            descriptor = os.open(path, os.O_RDONLY)
            os.fsync(descriptor)
            os.close(descriptor)
        write_atomically(work_dir / _READY_MARKER, b"")
    if not (work_dir / _ASIDE_MARKER).exists():
        before.mkdir(mode=0o700, exist_ok=True)
        for name in (
            file_name for kind in plan.before.diff(plan.after) for file_name in STORE_FILES[kind]
        ):
            if (data / name).exists():
                (data / name).rename(before / name)
        fsync_dir(before)
        fsync_dir(data)
        write_atomically(work_dir / _ASIDE_MARKER, b"")
    if "messages" in plan.before.diff(plan.after):
        delete_search_index(data)
    for path in list(new.iterdir()):
        path.rename(data / path.name)
    write_atomically(data / _RESULT_FILE, msgspec.json.encode(plan))
    done = before / TRANSFER_DIR
    work_dir.rename(done)  # Atomically: the next transfer must not find half of these files.
    fsync_dir(data)
    shutil.rmtree(done)
    return plan


def _read_plan(path: Path) -> TransferPlan:
    try:
        return msgspec.json.decode(read_or_empty(path), type=TransferPlan)
    except ValueError:
        raise StorageOpenError(f"{path} is missing or damaged.") from None
