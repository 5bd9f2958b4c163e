"""The steps of `hearth move`: prepare the new places, copy, and compare."""

import asyncio
import hashlib
import secrets
import sys
import time
from contextlib import ExitStack, closing
from typing import TYPE_CHECKING

import click
import msgspec
from msgspec import Struct

from hearth.commands.operator import some
from hearth.config import Config
from hearth.core.ports.failures import StorageAway, Unusable
from hearth.server.files import DISK, place_of
from hearth.store.copying import Copier
from hearth.store.free_space import disk_full, free_bytes
from hearth.store.message_place import known_id, require_driver
from hearth.store.moving_state import BEFORE, PART, write
from hearth.store.whole import CLUSTERED, ELSEWHERE, require_whole

if TYPE_CHECKING:
    from hearth.store.moving import Side
    from hearth.store.moving_messages import LogCopy

_TOLD_S = 0.2
"""Seconds between two updates of the progress."""


class Compared(Struct, frozen=True):
    """How many things of one kind there are, and their hash before and after the move."""

    name: str
    count: int
    before: str
    after: str


class Progress:
    """A line on the terminal with the present step and the time that it still needs."""

    def __init__(self) -> None:
        self._step = ""
        self._began = self._first = self._told_at = 0.0

    def __call__(self, step: str, part: float) -> None:
        """Show that `part` of a step is complete, from 0 to 1."""
        now = time.monotonic()
        if step != self._step:
            self._step, self._began, self._first, self._told_at = step, now, part, 0.0
        if not sys.stderr.isatty() or now < self._told_at + _TOLD_S:
            return
        self._told_at = now
        done = part - self._first
        left = ""
        if done > 0:
            seconds = (now - self._began) * (1 - part) / done
            left = f", {seconds / 60:.0f} min left" if seconds > 90 else f", {seconds:.0f} s left"
        click.echo(f"\r{f'{step}: {part:.0%}{left}':<60}", err=True, nl=False)

    def end(self) -> None:
        """Clear the line."""
        if sys.stderr.isatty() and self._step:
            click.echo(f"\r{'':<60}\r", err=True, nl=False)


class Steps:
    """A move of some parts of a server: `metadata`, `messages`, `files`."""

    def __init__(
        self, now: Config, later: Config, parts: list[str], told: Progress, *, without_damaged: bool
    ) -> None:
        """`without_damaged` leaves out files that do not match their hash."""
        self._now, self._later, self._parts, self._told = now.storage, later.storage, parts, told
        self._without_damaged = without_damaged
        self._data = now.server.data
        self._part = self._data / PART
        self._new = self._part / "new"
        self.damaged: list[str] = []
        """Files that were left out."""

    def copy(self) -> None:
        """Copy messages and files while the server runs.

        Raises `Unusable`, `StorageFull`, and `StorageAway` if a server does not answer.
        """
        self._prepare()
        if "messages" in self._parts:
            with closing(self._log()) as log:
                log.bring()
        if "files" in self._parts:
            asyncio.run(self._copy_files())

    def complete(self) -> list[Compared]:
        """Copy everything that is missing, and return what both sides have.

        The server is stopped. Raises the errors of `copy`.
        """
        self._prepare()
        with ExitStack() as stack:
            held = None
            if self._now.metadata is not None:
                from hearth.store.moving_metadata import Held

                held = stack.enter_context(closing(Held(self._data, self._now.metadata)))
            found: list[Compared] = []
            if "messages" in self._parts:
                found.append(self._complete_messages())
            if "files" in self._parts:
                asyncio.run(self._copy_files())
                found.append(asyncio.run(self._compare_files()))
            if "metadata" in self._parts:
                found = [*self._complete_metadata(), *found]
            if held is not None:
                held.require()
                if self._later.metadata is not None and "metadata" not in self._parts:
                    held.forget_nodes()
        return found

    def _prepare(self) -> None:
        """Compare the settings with the data, and claim the new places."""
        now = self._now
        require_whole(self._data, elsewhere=now.metadata is not None)
        if bool(known_id(self._data)) is (now.messages is None):
            where = "on this disk" if now.messages else "in Cassandra"
            raise Unusable(
                f"The messages of {self._data} are {where}, but the present settings say otherwise."
                " Name the settings of the running server with --config."
            )
        if now.files != (place := self._place_of_files()):
            raise Unusable(
                f"The files of {self._data} are in {place}, but the present settings name"
                f" {now.files}. Name the settings of the running server with --config."
            )
        if "metadata" in self._parts and self._later.metadata is not None:
            from hearth.store.moving_metadata import prepare

            known, former = (
                path.read_text().strip() if path.exists() else ""
                for path in (self._data / ELSEWHERE, self._data / BEFORE / ELSEWHERE)
            )
            prepare(self._new, self._later.metadata, known, former)
        if "files" in self._parts and self._later.files != DISK:
            asyncio.run(self._claim_bucket())

    # Messages

    def _log(self) -> "LogCopy":
        """Return the copy of the message log, which the caller closes."""
        require_driver()
        from hearth.store.moving_messages import LogCopy, Target

        source, path = self._data / "messages", self._new / "messages"
        if not (source / "data.mdb").exists():
            raise Unusable(
                f"{self._data} has no copy of the messages. Run the command on a node with the role"
                " jobs, or stop the server first."
            )
        there = path / "data.mdb"
        room = (source / "data.mdb").stat().st_blocks * 512 + self._later.reserve_bytes
        room -= there.stat().st_blocks * 512 if there.exists() else 0
        if free_bytes(self._data) < room:
            raise disk_full(self._data, room)
        target = None
        if self._later.messages is not None:
            former = known_id(self._data / BEFORE)
            if not known_id(self._new):
                write(self._new / CLUSTERED, f"{former or secrets.token_hex(16)}\n".encode())
            target = Target(
                self._later.messages,
                known_id(self._new),
                known=known_id(self._data),
                former=former,
                continues=there.exists(),
            )
        return LogCopy(
            source,
            path,
            target,
            self._told,
            map_size_bytes=self._later.map_size_bytes,
            reserve_bytes=self._later.reserve_bytes,
        )

    def _complete_messages(self) -> Compared:
        require_driver()
        from hearth.store.moving_messages import bring_up

        if self._now.messages is not None:
            id, map_size_bytes = known_id(self._data), self._now.map_size_bytes
            bring_up(self._data / "messages", self._now.messages, id, map_size_bytes)
        with closing(self._log()) as log:
            done = log.complete()
        return Compared(
            f"messages in {some(done.channels, 'channel')}", done.messages, done.before, done.after
        )

    # Metadata

    def _complete_metadata(self) -> list[Compared]:
        from hearth.store.moving_metadata import Held, copy

        earlier, later = self._now.metadata, self._later.metadata
        copier = Copier(self._new, reserve_bytes=self._later.reserve_bytes)
        self._told("metadata", 0)
        before, after = copy(self._data, self._new, earlier, later, copier.breathe)
        if later is not None:
            with closing(Held(self._new, later)) as target:
                target.forget_nodes()
        if self._later.messages is not None and "messages" not in self._parts:
            from hearth.store.moving_messages import forget_lease

            forget_lease(self._later.messages)
        return [
            Compared(name, table.rows, table.hash, after[name].hash)
            for name, table in before.items()
            if table.rows or after[name].rows
        ]

    # Files

    def _place_of_files(self) -> str:
        if not (self._data / "bucket").exists():
            return DISK
        from hearth.store.file_place import known_place

        known = known_place(self._data)
        return DISK if known is None else known.place

    async def _claim_bucket(self) -> None:
        """Become the owner of the new bucket. Raises `Unusable` if another server is it."""
        from hearth.store.bucket import Bucket
        from hearth.store.bucket_errors import explain
        from hearth.store.file_place import (
            MARK,
            Owned,
            keep_place,
            known_place,
            new_owner,
            owner_for,
            owns,
        )

        bucket = Bucket(place_of(self._later, self._later.files))
        folders = self._data, self._new, self._data / BEFORE
        ours = {known.owner for folder in folders if (known := known_place(folder)) is not None}
        ours.add(owner_for(self._data, self._later.files).owner)  # After `hearth files copy`.
        try:
            found = await bucket.whole(MARK)
            owner = None if found is None else msgspec.json.decode(found, type=Owned).owner
            if owner is not None and owner not in ours:
                raise Unusable(
                    f"The files of another server are in {self._later.files}. Name another place in"
                    " files in section [storage] of the new settings. If that server is gone,"
                    f" delete the object {MARK} there."
                )
            # A bucket that is ours keeps its owner, because this move may never be completed.
            mine = (
                new_owner(self._later.files) if owner is None else Owned(self._later.files, owner)
            )
            keep_place(self._new, mine)
            await owns(bucket, mine.owner, take=True)
        except StorageAway as error:
            fault = bucket.fault or explain(bucket.place, error)
            raise Unusable(f"{fault.text} {fault.todo}") from error

    def _sides(self) -> "tuple[Side, Side]":
        """Return the present place of files, and the new one."""
        from hearth.store.blobs_disk import DiskBlobs
        from hearth.store.bucket import Bucket
        from hearth.store.moving import BucketSide, DiskSide

        source = (
            DiskSide(self._data / "blobs")
            if self._now.files == DISK
            else BucketSide(Bucket(place_of(self._now, self._now.files)))
        )
        if self._later.files != DISK:
            return source, BucketSide(Bucket(place_of(self._later, self._later.files)))
        path, reserve_bytes = self._new / "blobs", self._later.reserve_bytes
        return source, DiskSide(path, DiskBlobs(path, wall=time.time, reserve_bytes=reserve_bytes))

    async def _copy_files(self) -> None:
        from hearth.store.moving import copy_files

        source, target = self._sides()
        done = await copy_files(
            source,
            target,
            self._later.files,
            self._part,
            lambda folders, done: self._told("files", folders / 256),
        )
        self.damaged = sorted(done.damaged)
        if self.damaged and not self._without_damaged:
            raise Unusable(
                f"{len(self.damaged)} damaged files were not copied: {', '.join(self.damaged[:5])}."
                " Repair them from a backup, or leave them out with --without-damaged."
            )

    async def _compare_files(self) -> Compared:
        """Compare which files both places have. Each was compared with its own hash before."""
        from hearth.store.comparing import FOLDERS

        source, target = self._sides()
        before, after, count = hashlib.sha256(), hashlib.sha256(), 0
        for folder in FOLDERS:
            there = await target.sizes(folder)
            for name, size in sorted((await source.sizes(folder)).items()):
                if name in self.damaged:
                    continue
                before.update(f"{name} {size}\n".encode())
                after.update(f"{name} {there.get(name)}\n".encode())
                count += 1
        return Compared("files", count, before.hexdigest(), after.hexdigest())
