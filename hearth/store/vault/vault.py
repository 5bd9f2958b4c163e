"""The backups of one server at a place: their records, their owner, and their thinning.

    backups/owner.json          the server that writes here
    backups/NAME.tar.zst.age    everything of a backup but people's files
    backups/NAME.needs          the names of the files that it needs
    backups/NAME.json           its record
    files/ab/FILE.age           one of people's files, shared by all backups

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

from hearth.core.backup_records import RECORD_FORMAT, Record, number_of
from hearth.core.take_over import REMEDIES
from hearth.store.vault.failures import VaultFailed
from hearth.store.vault.places import Place

T = TypeVar("T")

TOGETHER = 6
"""Objects that are sent, fetched or deleted at a time."""

ARCHIVE, NEEDS, RECORD = ".tar.zst.age", ".needs", ".json"
"""Endings of the objects of a backup."""

_OWNER = "backups/owner.json"
_DRAFT = r"\.[0-9a-f]{8}\.part"
_OF_BACKUP = r"backups/(\d{4}-\d\d-\d\d\.\d{1,9})(\.tar\.zst\.age|\.needs|\.json)"
_OF_FILE = r"files/[0-9a-f]{2}/([0-9a-f]{32})\.age"
_DRAFTS = re.compile(f"({_OF_BACKUP}|{_OF_FILE}|{re.escape(_OWNER)}){_DRAFT}")
"""Only objects with these forms of keys are ever deleted: the place may have other things."""

_BETWEEN_LOOKS = 200
"""Objects that are deleted before the owner of the place is read again."""


class Owner(Struct, frozen=True):
    """The writer of a place.

    A restored copy of a server has the same `server`, but none of its `marks`: these are random
    names of its data directory and its database. `run` is new for each backup.
    """

    server: str
    marks: tuple[str, ...]
    run: str


class Contents(Struct):
    """The backups of a place, the oldest first.

    `names` also has those whose record cannot be read. `sizes` has the objects of all, by key.
    """

    names: list[str]
    records: list[Record]
    sizes: dict[str, int]

    def unreadable(self) -> list[str]:
        """Return the backups whose record is damaged, or from a later version."""
        readable = {each.name for each in self.records}
        return [name for name in self.names if name not in readable]

    def faults(self) -> list[str]:
        """Return a sentence for each record and archive that is known to be damaged."""
        faults = [f"The record of {name} cannot be read." for name in self.unreadable()]
        for each in self.records:
            size = self.sizes.get(key_of(each.name, ARCHIVE))
            if each.archive_damaged or size != each.archive.size:
                faults.append(f"The archive of {each.name} is damaged or missing.")
        return faults


def key_of(backup: str, ending: str) -> str:
    """Return the key of an object of a backup."""
    return f"backups/{backup}{ending}"


def file_key(name: str) -> str:
    """Return the key of one of people's files."""
    return f"files/{name[:2]}/{name}.age"


async def for_each(items: Iterable[T], work: Callable[[T], Awaitable[object]]) -> None:
    """Do `work` for several items at a time. After an error, begun work ends before it is raised.

    Cancelling that work instead would leave its threads writing.
    """
    left = iter(items)
    errors: list[Exception] = []

    async def worker() -> None:
        try:
            for item in left:
                await work(item)
                if errors:
                    return
        except Exception as error:  # noqa: BLE001 - raised below
            errors.append(error)

    await asyncio.gather(*(worker() for _ in range(TOGETHER)))
    if errors:
        raise errors[0]


class Vault:
    """The backups at `place`. Objects pass through the local folder `work`."""

    def __init__(self, place: Place, work: Path) -> None:
        self.place = place
        self._work = work
        self._owner: Owner | None = None

    @contextmanager
    def temporary(self) -> Generator[Path]:
        """Return the path for a local file, which is deleted after the block."""
        path = self._work / f"{secrets.token_hex(8)}.part"
        try:
            yield path
        finally:
            path.unlink(missing_ok=True)

    async def write(self, key: str, content: bytes) -> None:
        """Store a small object."""
        with self.temporary() as path:
            path.write_bytes(content)
            await self.place.put(key, path)

    async def read(self, key: str) -> bytes | None:
        """Return a small object, or None if there is none."""
        with self.temporary() as path:
            return path.read_bytes() if await self.place.get(key, path) else None

    # Reading

    async def contents(self) -> Contents:
        """Return the backups that the place has."""
        sizes = await self.place.sizes("backups")
        found = filter(None, (re.fullmatch(_OF_BACKUP, key) for key in sizes))
        names = sorted((each[1] for each in found if each[2] == RECORD), key=number_of)
        records: dict[str, Record] = {}

        async def load(name: str) -> None:
            record = _decoded(await self.read(key_of(name, RECORD)), Record)
            if record and (record.format, record.name) == (RECORD_FORMAT, name):
                records[name] = record

        await for_each(names, load)
        return Contents(names, [records[name] for name in names if name in records], sizes)

    async def files(self) -> dict[str, int]:
        """Return the size of each of people's files, by its name at the place."""
        return _files_in(await self.place.sizes("files"))

    async def needs(self, record: Record) -> list[str] | None:
        """Return the files that a backup needs, or None if their list is damaged."""
        content = await self.read(key_of(record.name, NEEDS))
        if content is None or hashlib.sha256(content).hexdigest() != record.needs.sha256:
            return None
        return content.decode().split()

    # Writing

    async def claim(self, server: str, marks: tuple[str, ...], *, used: bool, take: bool) -> None:
        """Become the only writer of the place, and end any run that another process still makes.

        `used` says that the server has made backups here before. `take` overrides all doubts but
        one: a place never changes to another server. Raises `VaultFailed`.
        """
        name = self.place.name
        content = await self.read(_OWNER)
        owner = _decoded(content, Owner)
        if owner is not None and owner.server != server:
            raise VaultFailed(
                f"{name} has the backups of another server.",
                "Name another folder or prefix in place in section [backups].",
            )
        if not take:
            if owner is not None and not set(owner.marks) & set(marks):
                raise VaultFailed(
                    f"Another copy of this server writes its backups to {name}."
                    " Before a take-over, check how long this copy keeps backups.",
                    REMEDIES["other_copy"],
                )
            if owner is None and (content is not None or (await self.contents()).names):
                raise VaultFailed(
                    f"{_OWNER} in {name} is damaged or missing.",
                    REMEDIES["owner_missing"],
                )
            if owner is None and used:
                raise VaultFailed(
                    f"The earlier backups are not in {name} any more.",
                    REMEDIES["backups_missing"],
                )
        self._owner = Owner(server, marks, secrets.token_hex(16))
        await self.write(_OWNER, msgspec.json.encode(self._owner))

    async def require_claim(self) -> None:
        """Raise `VaultFailed` if another process has claimed the place since this one did."""
        assert self._owner is not None
        if _decoded(await self.read(_OWNER), Owner) != self._owner:
            raise VaultFailed(
                f"Another process has begun to write backups to {self.place.name}.",
                "Make sure that only one server uses this place.",
            )

    async def save(self, record: Record) -> None:
        """Write the record of a backup whose objects are all stored."""
        await self.require_claim()
        content = msgspec.json.format(msgspec.json.encode(record), indent=2)
        await self.write(key_of(record.name, RECORD), content + b"\n")

    async def remove(self, names: Collection[str]) -> None:
        """End backups. `sweep` deletes their objects."""
        await self._delete([key_of(name, RECORD) for name in names])

    async def sweep_backups(self) -> None:
        """Delete the archives and lists that have no record, and drafts of them."""
        sizes = await self.place.sizes("backups")
        await self._delete(
            [
                key
                for key in sizes
                if _DRAFTS.fullmatch(key)
                or (
                    (found := re.fullmatch(_OF_BACKUP, key))
                    and key_of(found[1], RECORD) not in sizes
                )
            ]
        )

    async def sweep(self, spare: Collection[str] = ()) -> list[str]:
        """Delete everything that no backup needs, except for the files in `spare`.

        Return a sentence for each backup that is not whole. If the needs of a backup are unknown,
        all files stay.
        """
        await self.sweep_backups()
        contents = await self.contents()
        sizes = await self.place.sizes("files")
        files = _files_in(sizes)
        unused = files.keys() - spare
        faults, known = contents.faults(), not contents.unreadable()
        for record in contents.records:
            name = record.name
            if (needs := await self.needs(record)) is None:
                faults.append(f"The list of the files of {name} is damaged or missing.")
                known = False
                continue
            unused.difference_update(needs)
            if lacking := sum(each not in files for each in needs):
                faults.append(f"{name} lacks {lacking} of its {len(needs)} files.")
        drafts = [key for key in sizes if _DRAFTS.fullmatch(key)]
        await self._delete([*drafts, *map(file_key, unused if known else ())])
        return faults

    async def _delete(self, keys: list[str]) -> None:
        for at in range(0, len(keys), _BETWEEN_LOOKS):
            await self.require_claim()
            await for_each(keys[at : at + _BETWEEN_LOOKS], self.place.delete)


def _files_in(sizes: dict[str, int]) -> dict[str, int]:
    return {found[1]: size for key, size in sizes.items() if (found := re.fullmatch(_OF_FILE, key))}


def _decoded(content: bytes | None, kind: type[T]) -> T | None:
    try:
        return msgspec.json.decode(content or b"", type=kind)
    except ValueError:
        return None
