"""The child process that lists, tests or downloads backups for the console, and tests local ones.

It reads a `RestoreRequest` from stdin and prints a `RestoreResponse`, so the private key never
appears in a file or a command line. It never writes to the destination, and is safe to kill at any
time.
"""

import asyncio
import io
import logging
import os
import secrets
import sys
from functools import partial
from pathlib import Path

import msgspec

from hearth.config.stored_settings import DESTINATION_SETTINGS, MEDIA_ADDRESS_SETTINGS
from hearth.core.backups.local import is_local
from hearth.core.backups.manifest import BLOBS_DIR, KEY_FILE, METADATA_FILE
from hearth.core.backups.retention import BackupRecord
from hearth.core.encryption import NONCE_BYTES
from hearth.core.operator.maintenance import PreparedRestore, StoredSettings, TaskFinding
from hearth.core.operator.stored_settings import decrypt_settings, encrypt_settings
from hearth.core.ports.errors import StorageError
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.runtime import Runtime
from hearth.server.backups.backup_process import MAX_REPORTED_FAULTS, truncate_faults
from hearth.server.backups.destinations import open_repository
from hearth.server.backups.recovery import (
    FETCHED_DIR,
    LOCAL_TEST_STEP,
    PARTIAL_DIR,
    RestoreRequest,
    RestoreResponse,
    error_finding,
)
from hearth.server.backups.verify import verify_backup
from hearth.store.backups import age
from hearth.store.backups.carry_over import (
    find_revived,
    get_shared_key,
    postpone_retention,
    readonly_uri,
)
from hearth.store.backups.download import fetched_bytes
from hearth.store.backups.errors import BACKUP_ERRORS, RepositoryError, describe_backup_error
from hearth.store.backups.local import get_local_path, list_local_backups
from hearth.store.backups.repository import BackupRepository
from hearth.store.backups.restrictions import list_active_operators
from hearth.store.backups.sources import EncryptedBackup, LocalBackup
from hearth.store.filesystem import make_private_dirs
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.store.retry import Retrier
from hearth.util.parent_process import init_child

_KEY_HINT = f"Choose the key file, or paste the line that begins with {age.PRIVATE_KEY_PREFIX}1."


async def handle_request(request: RestoreRequest) -> RestoreResponse:
    """Run the requested step."""
    try:
        make_private_dirs(request.work)
        if is_local(request.backup):
            return await _fetch_local(request)
        retrier = Retrier(enabled=request.step != "find")
        async with open_repository(request.settings, request.work, retrier=retrier) as repository:
            records = (await repository.list_backups()).records
            if not records:
                text = f"There are no backups in {repository.destination.name}."
                return RestoreResponse(
                    [error_finding(text, "Check the address, and that the disk is mounted.")]
                )
            if request.step == "find":
                return RestoreResponse(found=records)
            for record in records:
                if record.name == request.backup:
                    return await _fetch(request, repository, record)
            return _unknown_backup(request)
    except StorageError as error:
        return RestoreResponse([error_finding(str(error), "Nothing was changed.")])
    except RepositoryError as error:
        return RestoreResponse([error_finding(error.problem.text, error.problem.remedy)])
    except BACKUP_ERRORS as error:
        return RestoreResponse(
            [error_finding(describe_backup_error(error).text, "Nothing was changed.")]
        )


def _unknown_backup(request: RestoreRequest) -> RestoreResponse:
    text = f"There is no backup {request.backup}."
    return RestoreResponse([error_finding(text, "Choose another one.")])


async def _fetch_local(request: RestoreRequest) -> RestoreResponse:
    """Restore a local backup and check it."""
    records = {record.name: record for record in list_local_backups(request.data)}
    if (record := records.get(request.backup)) is None:
        return _unknown_backup(request)
    backup = LocalBackup(get_local_path(request.data, record.name))
    if request.step == LOCAL_TEST_STEP:
        result = await verify_backup(backup, request.work / FETCHED_DIR, request.storage)
        return RestoreResponse(faults=truncate_faults(result.faults))
    return await _verify(request, backup, record, [])


async def _fetch(
    request: RestoreRequest, repository: BackupRepository, record: BackupRecord
) -> RestoreResponse:
    """Download a backup and check it."""
    try:
        keys = age.read_private_keys(io.BytesIO(request.key.encode()), "")
    except RepositoryError:
        return RestoreResponse(
            [error_finding("This is not a private key, or it has a typo.", _KEY_HINT)]
        )
    matching = sorted(set(record.public_keys) & set(map(age.derive_public_key, keys)))
    if not matching:
        needed = f"It needs the private key for {' or '.join(record.public_keys)}."
        return RestoreResponse([error_finding(f"This key cannot decrypt {record.name}.", needed)])
    keep = request.step == "prepare"
    # The archive is on the disk twice for a moment. Its unpacked size is checked on the way.
    needed_bytes = (
        2 * record.archive.size + keep * record.file_bytes + request.storage.reserve_bytes
    )
    needed_bytes -= keep * fetched_bytes(request.data / PARTIAL_DIR)
    if free_bytes(request.data) < needed_bytes:
        raise disk_full_error(request.data, needed_bytes)
    folder = request.work / FETCHED_DIR
    if keep:
        _move_files(request.data / PARTIAL_DIR, folder)
    backup = EncryptedBackup(repository, record.name, keys, lambda _: keys)
    try:
        return await _verify(request, backup, record, matching)
    except RepositoryError:
        _move_files(folder, request.data / PARTIAL_DIR)
        raise


async def _verify(
    request: RestoreRequest,
    backup: EncryptedBackup | LocalBackup,
    record: BackupRecord,
    public_keys: list[str],
) -> RestoreResponse:
    """Restore a backup and check it. The step `prepare` adapts it for this server."""
    keep = request.step == "prepare"
    folder = request.work / FETCHED_DIR
    operators: list[str] = []
    adapt = partial(_preserve_settings, request, public_keys, operators) if keep else None
    result = await verify_backup(backup, folder, request.storage, adapt)
    # Lost files and messages do not block a restore. The operator is warned first.
    accepted = result.damaged_messages + keep * len(result.damaged_files)
    if result.counts is None or len(result.faults) > accepted:
        faults = " ".join(result.faults[-MAX_REPORTED_FAULTS:])
        return RestoreResponse(
            [error_finding(f"{record.name} cannot be fully restored. {faults}", "Try another.")]
        )
    counts = result.counts
    damaged_messages = result.damaged_messages + result.missing_messages
    if not keep:
        numbers = (
            f"Messages: {counts.messages}. Files: {counts.blobs}."
            f" Accounts, bots and imported authors: {counts.users}."
        )
        findings = [TaskFinding("backups", "ok", f"This key restores {record.name}.", numbers)]
        if damaged_messages:
            text = f"Messages that were damaged before the backup: {damaged_messages}."
            findings.append(TaskFinding("backups", "warning", text, "They stay hidden."))
        if result.lost_files:
            text = f"Files that were lost before the backup: {result.lost_files}."
            findings.append(TaskFinding("backups", "warning", text, "They stay missing."))
        return RestoreResponse(findings)
    if not operators:
        text = f"{record.name} has no operator left, so nobody could open the console afterwards."
        return RestoreResponse(
            [error_finding(text, "Choose a later backup, or restore it in a terminal.")]
        )
    prepared = PreparedRestore(
        id=secrets.token_hex(8),
        backup=record.name,
        made_at=record.made_at,
        counts=counts,
        operators=operators,
        damaged_files=len(result.damaged_files) + result.lost_files,
        damaged_messages=damaged_messages,
        new_place=bool(request.place),
        has_retention_rules=bool(postpone_retention(folder / METADATA_FILE)),
        other_server=(folder / KEY_FILE).read_bytes() != (request.data / KEY_FILE).read_bytes(),
    )
    return RestoreResponse(prepared=prepared)


def _move_files(source: Path, target: Path) -> None:
    """Move the fetched files of a restore to another folder, if there are any."""
    if (source / BLOBS_DIR).exists():
        make_private_dirs(target)
        (source / BLOBS_DIR).rename(target / BLOBS_DIR)


async def _preserve_settings(
    request: RestoreRequest, public_keys: list[str], operators: list[str], runtime: Runtime
) -> None:
    """Copy the preserved settings into the restored data, and collect its operators' names.

    The backup may contain an outdated destination, password, key or retention policy.
    """
    ids = [
        account.id for account in await runtime.metadata.operators() if account.disabled == ACTIVE
    ]
    deleted, _ = find_revived(
        readonly_uri(request.data / METADATA_FILE),
        readonly_uri(request.work / FETCHED_DIR / METADATA_FILE),
    )
    ids = [id for id in ids if id not in deleted]
    if get_shared_key(request.data, request.work / FETCHED_DIR) is not None:
        current = list_active_operators(readonly_uri(request.data / METADATA_FILE))
        # Former operators stay removed. If that leaves none, their successors stay.
        ids = [id for id in ids if current is None or id in current] or [*(current or ())]
    operators += sorted(account.username for account in await runtime.metadata.users(ids))
    key, row = runtime.settings.key, await runtime.metadata.stored_settings()
    stored = (None if row is None else decrypt_settings(key, row.content)) or {}
    backups = DESTINATION_SETTINGS if request.place else ("backups.",)
    dropped = ("tls.", *MEDIA_ADDRESS_SETTINGS, *backups)
    values = {k: v for k, v in stored.items() if not k.startswith(dropped)} | request.staying
    if request.place:
        values["backups.public_keys"] = stored.get("backups.public_keys") or public_keys
        values |= request.place
    content = encrypt_settings(key, values, secrets.token_bytes(NONCE_BYTES))
    revision = 1 if row is None else row.revision + 1
    await runtime.write([StoredSettings(id=1, revision=revision, content=content)])


def main() -> None:
    """Handle one request from the server whose PID is the argument."""
    init_child()
    os.umask(0o077)
    logging.disable()  # The response explains each failure.
    payload = sys.stdin.buffer.read()
    request = msgspec.json.decode(
        payload, type=RestoreRequest, dec_hook=lambda kind, value: kind(value)
    )
    sys.stdout.buffer.write(msgspec.json.encode(asyncio.run(handle_request(request))))


if __name__ == "__main__":
    main()
