"""The process of one scheduled backup: it sends the backup, tests it, and thins the older ones.

It reads an `Order` from standard input, asks the server for a snapshot, and prints a `Report`. It
can be killed at any moment.
"""

import asyncio
import logging
import os
import secrets
import signal
import sys
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth.core.backup_records import Keep, Record, expired, number_of
from hearth.core.ports.backup_schedule import Report, Trouble
from hearth.core.ports.backups import KEY
from hearth.edge.parent import end_with
from hearth.server.backup_places import open_vault
from hearth.server.backup_schedule import SNAPSHOT, WORK, Order
from hearth.server.files import place_of
from hearth.store.bucket import Bucket
from hearth.store.copying import Copier, folders, part_of
from hearth.store.restore import read_manifest
from hearth.store.retrying import Retrier
from hearth.store.vault import age
from hearth.store.vault.failures import FAILURES, VaultFailed, trouble_of
from hearth.store.vault.places import BucketPlace
from hearth.store.vault.sending import Sender
from hearth.store.vault.vault import ARCHIVE, Vault, key_of

NICENESS = 10

FAULTS = 3
"""Faults that a record or an alert names."""

_EARLY = timedelta(hours=12)
"""Time by which a test may come early, so that it stays on its day of the week."""


async def back_up(order: Order, now: datetime, snapshot: Callable[[], None]) -> Report:
    """Do all steps of a run at the time `now`. `snapshot` makes the plain backup in `WORK`."""
    report, work = Report(), order.data / WORK
    try:
        age.require_public_keys(order.settings.public_keys)
        _require_outside(order)
        folders(work)
        async with open_vault(order.settings, work, order.storage.reserve_bytes) as vault:
            await _Run(order, vault, now, report).run(snapshot)
    except FAILURES as error:
        if report.backup is None:
            report.backup_trouble = trouble_of(error)
        else:
            trouble = trouble_of(error)
            text = f"Older backups were not compared and thinned. {trouble.text}"
            report.place_trouble = Trouble(text, trouble.remedy)
    return report


def _require_outside(order: Order) -> None:
    place = order.settings.place or ""
    if place.startswith("/") and Path(place).resolve().is_relative_to(order.data.resolve()):
        raise VaultFailed(
            f"{place} is in the data directory.",
            "Name a folder on another disk in place in section [backups].",
        )


class _Run:
    """The steps of a run, which fill `report`."""

    def __init__(self, order: Order, vault: Vault, now: datetime, report: Report) -> None:
        self._order, self._vault, self._now, self._report = order, vault, now, report
        self._work = order.data / WORK
        settings = order.settings
        self._keys = age.FileKeys((order.data / KEY).read_bytes(), settings.public_keys)
        self._keep = Keep(settings.keep_days, settings.keep_weeks, settings.keep_months)

    async def run(self, snapshot: Callable[[], None]) -> None:
        order, vault, report = self._order, self._vault, self._report
        await vault.claim(self._keys.server, order.marks, used=order.used, take=order.take_over)
        # A place that refuses deletions still gets its backup. The last step reports the refusal.
        with suppress(VaultFailed):
            await vault.sweep_backups()
        contents = await vault.contents()
        report.kept = older = contents.records
        newest_at = older[-1].made_at.timestamp() if older else 0
        if order.due_at is not None and order.due_at <= newest_at <= self._now.timestamp():
            return
        await asyncio.to_thread(snapshot)
        sender = self._sender()
        if expired(older, self._keep):  # After a change of the settings, this frees a full place.
            with suppress(VaultFailed):
                await self._thin(spare=sender.wanted())
        number = number_of(contents.names[-1]) + 1 if contents.names else 1
        # The key of a test exists only in this process. Afterwards, the server opens no archive.
        test_key = age.new_private_key() if order.test or self._is_test_due(older) else None
        more_keys = [] if test_key is None else [age.public_key_of(test_key)]
        try:
            made = await sender.send(f"{self._now.date()}.{number}", self._now, more_keys)
        except FAILURES:
            # Files that were sent are whole. They stay, so that the next attempt continues.
            with suppress(*FAILURES):
                await vault.sweep_backups()
            raise
        finally:
            report.sent_files, report.sent_bytes = sender.sent_files, sender.sent_bytes
        report.backup, report.counts = made, sender.manifest.counts
        report.kept = [*report.kept, made]
        if test_key is not None:
            await self._test(sender, made, test_key)
            await self._compare_older(report.kept[:-1])
        if faults := await self._thin():
            report.place_trouble = Trouble(
                f"Backups in {vault.place.name} are damaged. {' '.join(_few(faults))}",
                "Check the disk there. To give up a backup, delete its file backups/NAME.json.",
            )

    def _sender(self) -> Sender:
        folder, storage = self._work / SNAPSHOT, self._order.storage
        manifest, bucket = read_manifest(folder), None
        if manifest.bucket:
            bucket = BucketPlace(Bucket(place_of(storage, manifest.bucket)), Retrier(), "storage")
        copier = Copier(self._work, reserve_bytes=storage.reserve_bytes)
        return Sender(self._vault, folder, manifest, self._keys, copier, bucket)

    def _is_test_due(self, records: Sequence[Record]) -> bool:
        days = self._order.settings.test_days
        tests = [each.tested_at for each in records if each.tested_at is not None]
        if not days or not tests:
            return bool(days)
        return not timedelta() <= self._now - tests[-1] < timedelta(days=days) - _EARLY

    async def _test(self, sender: Sender, made: Record, key: str) -> None:
        """Restore the new backup from the place, and send again the files that are damaged."""
        from hearth.server.backup_trial import try_restore  # It needs most of the server's code.

        report = self._report
        try:
            trial = await try_restore(
                self._vault,
                made.name,
                self._work / "scratch",
                self._order.storage,
                [key],
                lambda hash: [self._keys.private_key(hash)],
            )
            made = replace(made, tested_at=self._now, faults=_few(trial.faults))
            await self._vault.save(made)
            report.backup = report.kept[-1] = made
            await sender.send_again(trial.damaged_files)
        except FAILURES as error:
            trouble = trouble_of(error)
            text = f"The test restore of {made.name} was not finished. {trouble.text}"
            report.test_trouble = Trouble(text, trouble.remedy)
            return
        if made.faults:
            again = "The damaged files were sent again. " if trial.damaged_files else ""
            report.test_trouble = Trouble(
                f"The test restore of {made.name} failed. {' '.join(made.faults)}",
                f"{again}Check the disk of {self._vault.place.name}, and the server's data with"
                " `hearth admin check`. Then run: hearth backups test",
            )

    async def _compare_older(self, records: Sequence[Record]) -> None:
        """Compare the archive of one older backup with its hash, which needs no key."""
        if sound := [each for each in records if not each.archive_damaged]:
            record = secrets.choice(sound)
            with self._vault.temporary() as path:
                found = await self._vault.place.get(key_of(record.name, ARCHIVE), path)
                if found and await asyncio.to_thread(part_of, path) != record.archive:
                    await self._vault.save(replace(record, archive_damaged=True))

    async def _thin(self, spare: Collection[str] = ()) -> list[str]:
        """Delete the expired backups. Return a sentence for each fault of the others."""
        contents = await self._vault.contents()
        names = [each.name for each in expired(contents.records, self._keep)]
        await self._vault.remove(names)
        self._report.removed += names
        self._report.kept = [each for each in contents.records if each.name not in names]
        return await self._vault.sweep(spare)


def _few(faults: Sequence[str]) -> tuple[str, ...]:
    more = len(faults) - FAULTS
    return (*faults[:FAULTS], *([f"More faults: {more}."] if more > 0 else []))


def _ask_for_snapshot() -> None:
    _say(SNAPSHOT.encode())
    if not sys.stdin.buffer.readline():
        os._exit(1)


def _say(line: bytes) -> None:
    sys.stdout.buffer.write(line + b"\n")
    sys.stdout.buffer.flush()


def main() -> None:
    """Make one backup for the server whose process ID is the argument."""
    # Terminals and systemd signal all processes of a server, which then ends this one itself.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    if not end_with(int(sys.argv[1])) or not (line := sys.stdin.buffer.readline()):
        return
    os.nice(NICENESS)
    os.umask(0o077)
    logging.disable()  # The report has the reason of each failure.
    order = msgspec.json.decode(line, type=Order, dec_hook=lambda kind, value: kind(value))
    now = datetime.now().astimezone().replace(microsecond=0)
    _say(msgspec.json.encode(asyncio.run(back_up(order, now, _ask_for_snapshot))))


if __name__ == "__main__":
    main()
