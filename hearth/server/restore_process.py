"""The process that lists, tests or fetches backups for the console.

It reads a `Wish` from standard input and prints an `Answer`. The private key is in no file and in
no command line. The process only reads at the place, and can be killed at any moment.
"""

import asyncio
import io
import logging
import os
import secrets
import signal
import sys
from functools import partial
from pathlib import Path

import msgspec

from hearth.config.adjustable import PLACE
from hearth.core.backup_records import Record
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.maintenance import Finding, Prepared, StoredSettings
from hearth.core.ports.backups import BLOBS, KEY, METADATA
from hearth.core.ports.failures import StorageFull
from hearth.core.seal import NONCE_BYTES
from hearth.core.sealed_settings import sealed, values_in
from hearth.edge.parent import end_with
from hearth.server.backup_places import open_vault
from hearth.server.backup_process import FAULTS, NICENESS
from hearth.server.backup_trial import try_restore
from hearth.server.recovery import FETCHED, PARTIAL, Answer, Wish, trouble
from hearth.store.carrying import in_use, returning
from hearth.store.copying import folders
from hearth.store.free_space import disk_full, free_bytes
from hearth.store.retrying import Retrier
from hearth.store.vault import age
from hearth.store.vault.failures import FAILURES, VaultFailed, trouble_of
from hearth.store.vault.fetching import fetched_bytes
from hearth.store.vault.vault import Vault
from hearth.world.world import World

_COPY = f"Choose the key file, or paste the line that begins with {age.PRIVATE}1."


async def answer(wish: Wish) -> Answer:
    """Do the step of a wish."""
    try:
        folders(wish.work)
        retrier = Retrier(enabled=wish.step != "find")
        async with open_vault(wish.settings, wish.work, retrier=retrier) as vault:
            records = (await vault.contents()).records
            if not records:
                text = f"There are no backups in {vault.place.name}."
                return Answer([trouble(text, "Check the address, and that the disk is mounted.")])
            if wish.step == "find":
                return Answer(found=records)
            for each in records:
                if each.name == wish.backup:
                    return await _fetch(wish, vault, each)
            return Answer([trouble(f"There is no backup {wish.backup}.", "Choose another one.")])
    except StorageFull as error:
        return Answer([trouble(str(error), "Nothing was changed.")])
    except VaultFailed as error:
        return Answer([trouble(error.trouble.text, error.trouble.remedy)])
    except FAILURES as error:
        return Answer([trouble(trouble_of(error).text, "Nothing was changed.")])


async def _fetch(wish: Wish, vault: Vault, record: Record) -> Answer:
    """Restore a backup and check it. The step `prepare` adapts it for this server."""
    try:
        keys = age.private_keys_in(io.BytesIO(wish.key.encode()), "")
    except VaultFailed:
        return Answer([trouble("This is no private key, or it has a typing error.", _COPY)])
    fitting = sorted(set(record.public_keys) & set(map(age.public_key_of, keys)))
    if not fitting:
        needed = f"It needs the private key of {' or '.join(record.public_keys)}."
        return Answer([trouble(f"This key does not open {record.name}.", needed)])
    keep, operators = wish.step == "prepare", list[str]()
    # The archive is on the disk twice for a moment. Its unpacked size is checked on the way.
    room = 2 * record.archive.size + keep * record.file_bytes + wish.storage.reserve_bytes
    room -= keep * fetched_bytes(wish.data / PARTIAL)
    if free_bytes(wish.data) < room:
        raise disk_full(wish.data, room)
    folder = wish.work / FETCHED
    adapt = partial(_adapt, wish, fitting, operators) if keep else None
    if keep:
        _move_files(wish.data / PARTIAL, folder)
    try:
        trial = await try_restore(
            vault, record.name, folder, wish.storage, keys, lambda _: keys, adapt
        )
    except VaultFailed:
        _move_files(folder, wish.data / PARTIAL)
        raise
    # Lost files and messages do not prevent a restore. The operator hears of them first.
    accepted = trial.damaged_messages + keep * len(trial.damaged_files)
    if trial.counts is None or len(trial.faults) > accepted:
        faults = " ".join(trial.faults[-FAULTS:])
        return Answer(
            [trouble(f"{record.name} cannot be restored whole. {faults}", "Try another.")]
        )
    counts = trial.counts
    if not keep:
        numbers = (
            f"Messages: {counts.messages}. Files: {counts.blobs}."
            f" Accounts, bots and imported authors: {counts.users}."
        )
        findings = [Finding("backups", "ok", f"This key restores {record.name}.", numbers)]
        if trial.damaged_messages:
            text = f"Messages that were damaged before the backup: {trial.damaged_messages}."
            findings.append(Finding("backups", "warning", text, "They stay hidden."))
        return Answer(findings)
    if not operators:
        text = f"{record.name} has no operator left, so nobody could open the console afterwards."
        return Answer([trouble(text, "Choose a later backup, or restore it in a terminal.")])
    prepared = Prepared(
        id=secrets.token_hex(8),
        backup=record.name,
        made_at=record.made_at,
        counts=counts,
        operators=operators,
        damaged_files=len(trial.damaged_files) + trial.lost_files,
        damaged_messages=trial.damaged_messages,
        new_place=bool(wish.place),
        other_server=(folder / KEY).read_bytes() != (wish.data / KEY).read_bytes(),
    )
    return Answer(prepared=prepared)


def _move_files(source: Path, target: Path) -> None:
    """Move the fetched files of a restore to another folder, if there are any."""
    if (source / BLOBS).exists():
        folders(target)
        (source / BLOBS).rename(target / BLOBS)


async def _adapt(wish: Wish, public_keys: list[str], operators: list[str], world: World) -> None:
    """Give restored data the settings that stay, and fill `operators` with their names.

    The backup may have an old address or password of the place, an old key, or shorter periods.
    """
    ids = [each.id for each in await world.directory.operators() if each.disabled == ACTIVE]
    deleted, _ = returning(in_use(wish.data / METADATA), in_use(wish.work / FETCHED / METADATA))
    ids = [id for id in ids if id not in deleted]
    operators += sorted(each.username for each in await world.directory.users(ids))
    key, row = world.settings.key, await world.directory.stored_settings()
    stored = (None if row is None else values_in(key, row.content)) or {}
    dropped = ("tls.", *PLACE) if wish.place else ("tls.", "backups.")
    values = {k: v for k, v in stored.items() if not k.startswith(dropped)} | wish.staying
    if wish.place:
        values["backups.public_keys"] = stored.get("backups.public_keys") or public_keys
        values |= wish.place
    content = sealed(key, values, secrets.token_bytes(NONCE_BYTES))
    revision = 1 if row is None else row.revision + 1
    await world.write([StoredSettings(id=1, revision=revision, content=content)])


def main() -> None:
    """Answer one wish of the server whose process ID is the argument."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)  # The server ends this process itself.
    if not end_with(int(sys.argv[1])):
        return
    os.nice(NICENESS)
    os.umask(0o077)
    logging.disable()  # The answer has the reason of each failure.
    given = sys.stdin.buffer.read()
    wish = msgspec.json.decode(given, type=Wish, dec_hook=lambda kind, value: kind(value))
    sys.stdout.buffer.write(msgspec.json.encode(asyncio.run(answer(wish))))


if __name__ == "__main__":
    main()
