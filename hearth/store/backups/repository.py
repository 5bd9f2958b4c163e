"""A backup repository: one server's backups at a destination, their records and pruning.

    backups/owner.json          the server that writes here
    backups/NAME.tar.zst.age    the backup itself, without uploaded files
    backups/NAME.needs          the names of the files that it needs
    backups/NAME.json           its record
    files/ab/FILE.age           an uploaded file, shared by all backups

A backup exists once its record does. The record is written last and deleted first.
"""

import asyncio
import hashlib
import re
import secrets
from collections.abc import Awaitable, Callable, Collection, Generator, Iterable
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.backups.retention import RECORD_FORMAT, BackupRecord, parse_backup_number
from hearth.core.backups.takeover import TAKEOVER_REMEDIES
from hearth.core.batches import batched
from hearth.core.operator.stamps import Stamp, StampHistory, Standing, get_standing, next_stamp
from hearth.store.backups.destinations import BackupDestination
from hearth.store.backups.errors import RepositoryError

T = TypeVar("T")

CONCURRENCY = 6
"""Maximum parallel uploads, downloads or deletions."""

ARCHIVE_SUFFIX, NEEDS_SUFFIX, RECORD_SUFFIX = ".tar.zst.age", ".needs", ".json"

_CLAIM_KEY = "backups/owner.json"
_TEMP_SUFFIX = r"\.[0-9a-f]{8}\.part"
_BACKUP_KEY = r"backups/(\d{4}-\d\d-\d\d\.\d{1,9})(\.tar\.zst\.age|\.needs|\.json)"
_FILE_KEY = r"files/[0-9a-f]{2}/([0-9a-f]{32})\.age"
_TEMP_KEY = re.compile(f"({_BACKUP_KEY}|{_FILE_KEY}|{re.escape(_CLAIM_KEY)}){_TEMP_SUFFIX}")
"""Only keys that match these patterns are ever deleted. The destination may hold other data."""

_DELETE_BATCH_SIZE = 200
"""Objects to delete between checks of the claim."""


class RepositoryClaim(Struct, frozen=True):
    """Identifies the only writer of a repository.

    A restored copy of a server has the same `server` but different `marks`, the random IDs of its
    data directory and its database. A snapshot or a plain copy has those too, but not the latest
    `stamp`. `run` is unique to each backup.
    """

    server: str
    marks: tuple[str, ...]
    run: str
    stamp: Stamp | None = None


class RepositoryListing(Struct):
    """The backups of a destination, oldest first.

    `names` also has those whose record cannot be read. `sizes` has the objects of all, by key.
    """

    names: list[str]
    records: list[BackupRecord]
    sizes: dict[str, int]

    def unreadable(self) -> list[str]:
        """Return the backups whose record is damaged, or from a later version."""
        readable = {record.name for record in self.records}
        return [name for name in self.names if name not in readable]

    def faults(self) -> list[str]:
        """Return a message for each record and archive that is known to be damaged."""
        faults = [f"The record of {name} cannot be read." for name in self.unreadable()]
        for record in self.records:
            size = self.sizes.get(backup_key(record.name, ARCHIVE_SUFFIX))
            if record.archive_damaged or size != record.archive.size:
                faults.append(f"The archive of {record.name} is damaged or missing.")
        return faults


def backup_key(backup: str, suffix: str) -> str:
    """Return the key of an object of a backup."""
    return f"backups/{backup}{suffix}"


def file_key(name: str) -> str:
    """Return the object key of an uploaded file."""
    return f"files/{name[:2]}/{name}.age"


async def run_concurrently(items: Iterable[T], work: Callable[[T], Awaitable[object]]) -> None:
    """Run `work` on several items at a time. On an error, wait for running work, then raise.

    Canceling that work instead would leave its threads writing.
    """
    remaining = iter(items)
    errors: list[Exception] = []

    async def worker() -> None:
        try:
            for item in remaining:
                await work(item)
                if errors:
                    return
        except Exception as error:  # noqa: BLE001 - raised below
            errors.append(error)

    await asyncio.gather(*(worker() for _ in range(CONCURRENCY)))
    if errors:
        raise errors[0]


class BackupRepository:
    """The backups at `destination`. Objects pass through the local folder `work_dir`."""

    def __init__(self, destination: BackupDestination, work_dir: Path) -> None:
        self.destination = destination
        self._work_dir = work_dir
        self._claim: RepositoryClaim | None = None

    @contextmanager
    def temp_file(self) -> Generator[Path]:
        """Return the path for a local file, which is deleted after the block."""
        path = self._work_dir / f"{secrets.token_hex(8)}.part"
        try:
            yield path
        finally:
            path.unlink(missing_ok=True)

    async def write(self, key: str, content: bytes) -> None:
        """Store a small object."""
        with self.temp_file() as path:
            path.write_bytes(content)
            await self.destination.put(key, path)

    async def read(self, key: str) -> bytes | None:
        """Return a small object, or None if there is none."""
        with self.temp_file() as path:
            return path.read_bytes() if await self.destination.get(key, path) else None

    # Reading

    async def list_backups(self) -> RepositoryListing:
        """Return the backups that the destination has."""
        sizes = await self.destination.sizes("backups")
        matches = filter(None, (re.fullmatch(_BACKUP_KEY, key) for key in sizes))
        names = sorted(
            (match[1] for match in matches if match[2] == RECORD_SUFFIX), key=parse_backup_number
        )
        records: dict[str, BackupRecord] = {}

        async def load(name: str) -> None:
            record = _try_decode(await self.read(backup_key(name, RECORD_SUFFIX)), BackupRecord)
            if record and (record.format, record.name) == (RECORD_FORMAT, name):
                records[name] = record

        await run_concurrently(names, load)
        return RepositoryListing(names, [records[name] for name in names if name in records], sizes)

    async def list_files(self) -> dict[str, int]:
        """Return the size of each backed-up file, by object name."""
        return _file_sizes(await self.destination.sizes("files"))

    async def required_files(self, record: BackupRecord) -> list[str] | None:
        """Return the files that a backup needs, or None if their list is damaged."""
        content = await self.read(backup_key(record.name, NEEDS_SUFFIX))
        if content is None or hashlib.sha256(content).hexdigest() != record.needs.sha256:
            return None
        return content.decode().split()

    # Writing

    async def claim(
        self,
        server: str,
        marks: tuple[str, ...],
        history: StampHistory,
        stamp_value: int,
        *,
        used: bool,
        force: bool,
    ) -> Stamp:
        """Become the repository's only writer, which fences off a run in any other process.

        `used` means that this server has backed up here before. `force` overrides every check but
        one: a repository never passes to a different server. Return the new stamp. Raises
        `RepositoryError`.
        """
        name = self.destination.name
        content = await self.read(_CLAIM_KEY)
        claim = _try_decode(content, RepositoryClaim)
        if claim is not None and claim.server != server:
            raise RepositoryError(
                f"{name} contains the backups of another server.",
                "Set backups.place to another directory or prefix.",
            )
        if not force:
            if claim is not None:
                await self._require_last_writer(claim, marks, history)
            if claim is None and (content is not None or (await self.list_backups()).names):
                raise RepositoryError(
                    f"{_CLAIM_KEY} in {name} is damaged or missing.",
                    TAKEOVER_REMEDIES["owner_missing"],
                )
            if claim is None and used:
                raise RepositoryError(
                    f"The earlier backups are no longer in {name}.",
                    TAKEOVER_REMEDIES["backups_missing"],
                )
        previous = None if claim is None or force else claim.stamp
        stamp = next_stamp(previous, stamp_value)
        self._claim = RepositoryClaim(server, marks, secrets.token_hex(16), stamp)
        await self.write(_CLAIM_KEY, msgspec.json.encode(self._claim))
        return stamp

    async def _require_last_writer(
        self, claim: RepositoryClaim, marks: tuple[str, ...], history: StampHistory
    ) -> None:
        """Raise `RepositoryError` if another copy wrote `claim`, and keep a twin from pruning."""
        is_restored = not set(claim.marks) & set(marks)
        standing = Standing.FOREIGN if is_restored else get_standing(claim.stamp, history)
        if standing in (Standing.CURRENT, Standing.DISPUTED):
            return
        if standing is Standing.FORKED and claim.stamp and not claim.stamp.is_disputed:
            disputed = replace(claim, stamp=replace(claim.stamp, is_disputed=True))
            await self.write(_CLAIM_KEY, msgspec.json.encode(disputed))
        raise RepositoryError(
            f"Another copy of this server writes its backups to {self.destination.name}, or this"
            " one's data went back to an earlier state. Before taking over, check how long this"
            " copy keeps backups.",
            TAKEOVER_REMEDIES["other_copy"],
        )

    def require_undisputed(self) -> None:
        """Raise `RepositoryError` if another copy may need what this one would prune."""
        assert self._claim is not None
        if self._claim.stamp is not None and self._claim.stamp.is_disputed:
            raise RepositoryError(
                f"Another copy of this server has tried to back up to {self.destination.name}.",
                TAKEOVER_REMEDIES["other_copy"],
            )

    async def require_claim(self) -> None:
        """Raise `RepositoryError` if another process has claimed the destination since this one
        did.
        """
        assert self._claim is not None
        stored = _try_decode(await self.read(_CLAIM_KEY), RepositoryClaim)
        if stored is None or stored.run != self._claim.run:
            raise RepositoryError(
                f"Another process has begun to write backups to {self.destination.name}.",
                "Make sure that only one server uses this destination.",
            )
        self._claim = stored  # Another copy may have disputed it.

    async def save(self, record: BackupRecord) -> None:
        """Write the record of a backup whose objects are all stored."""
        await self.require_claim()
        content = msgspec.json.format(msgspec.json.encode(record), indent=2)
        await self.write(backup_key(record.name, RECORD_SUFFIX), content + b"\n")

    async def remove(self, names: Collection[str]) -> None:
        """Delete the records of backups. `sweep` deletes their objects."""
        await self._delete([backup_key(name, RECORD_SUFFIX) for name in names])

    async def sweep_backups(self) -> None:
        """Delete temporary objects, and archives and file lists that have no record."""
        sizes = await self.destination.sizes("backups")
        await self._delete(
            [
                key
                for key in sizes
                if _TEMP_KEY.fullmatch(key)
                or (
                    (match := re.fullmatch(_BACKUP_KEY, key))
                    and backup_key(match[1], RECORD_SUFFIX) not in sizes
                )
            ]
        )

    async def sweep(self, spare: Collection[str] = ()) -> list[str]:
        """Delete unreferenced objects, except the files in `spare`.

        Return a message for each incomplete backup. If any backup's file list is unreadable, all
        files are kept.
        """
        await self.sweep_backups()
        contents = await self.list_backups()
        sizes = await self.destination.sizes("files")
        files = _file_sizes(sizes)
        unused = files.keys() - spare
        faults, known = contents.faults(), not contents.unreadable()
        for record in contents.records:
            name = record.name
            if (needs := await self.required_files(record)) is None:
                faults.append(f"The file list of {name} is damaged or missing.")
                known = False
                continue
            unused.difference_update(needs)
            if missing := sum(need not in files for need in needs):
                faults.append(f"{name} is missing {missing} of its {len(needs)} files.")
        temp_keys = [key for key in sizes if _TEMP_KEY.fullmatch(key)]
        await self._delete([*temp_keys, *map(file_key, unused if known else ())])
        return faults

    async def _delete(self, keys: list[str]) -> None:
        for batch in batched(keys, _DELETE_BATCH_SIZE):
            await self.require_claim()
            await run_concurrently(batch, self.destination.delete)


def _file_sizes(sizes: dict[str, int]) -> dict[str, int]:
    return {
        match[1]: size for key, size in sizes.items() if (match := re.fullmatch(_FILE_KEY, key))
    }


def _try_decode(content: bytes | None, kind: type[T]) -> T | None:
    try:
        return msgspec.json.decode(content or b"", type=kind)
    except ValueError:
        return None
