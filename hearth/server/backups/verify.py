"""Test restores: fetches a backup into a scratch directory, opens it and checks it."""

import asyncio
import shutil
from collections.abc import Awaitable, Callable
from pathlib import Path

from msgspec import Struct

from hearth.config import Config, ServerConfig, StorageConfig
from hearth.config.sections import UpdatesConfig
from hearth.core.backups.manifest import BackupCounts
from hearth.core.ports.errors import StorageOpenError
from hearth.runtime.maintenance import check_stores
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime
from hearth.store.backups.errors import CorruptBackupError, RepositoryError
from hearth.store.backups.restore import examine_stores, finalize_restore, require_undamaged
from hearth.store.backups.sources import EncryptedBackup, LocalBackup
from hearth.store.filesystem import FileCopier, make_private_dirs


class VerificationResult(Struct):
    """The backup's object counts, if it could be opened, and the problems found.

    `damaged_files` has the hashes of files that are corrupt or missing at the destination.
    `damaged_messages` counts the problems with messages that were corrupt before the backup.
    """

    counts: BackupCounts | None = None
    faults: list[str] = []
    damaged_files: list[str] = []
    damaged_messages: int = 0
    lost_files: int = 0
    """Files that the server had lost before it made the backup."""
    missing_messages: int = 0
    known_damage: int = 0
    """See `BackupManifest.count_damage`."""


async def verify_backup(
    backup: EncryptedBackup | LocalBackup,
    scratch: Path,
    storage: StorageConfig,
    adapt: Callable[[Runtime], Awaitable[None]] | None = None,
) -> VerificationResult:
    """Restore a backup into the new directory `scratch`, check it, and delete it.

    Files are verified but not kept, so they need little disk space. Raises one of `BACKUP_ERRORS`
    if the test cannot finish.

    With `adapt`, the directory and its files are kept, and `adapt` receives the verified runtime.
    """
    result, keep = VerificationResult(), adapt is not None
    make_private_dirs(scratch)
    copier = FileCopier(scratch, reserve_bytes=storage.reserve_bytes)
    # Never connect to the real server's database, keyspace or bucket.
    local_storage = StorageConfig(
        map_size_bytes=storage.map_size_bytes, reserve_bytes=storage.reserve_bytes
    )
    try:
        manifest = await backup.fetch_stores(scratch, copier)
        result.counts, result.lost_files = manifest.counts, len(manifest.lost)
        manifest = await asyncio.to_thread(examine_stores, scratch, manifest)
        if manifest.damaged_stores:
            require_undamaged(manifest)
        result.missing_messages = manifest.missing_messages
        result.known_damage = manifest.count_damage()
        intact, damaged = await backup.fetch_files(scratch, manifest, copier, keep=keep)
        result.damaged_files = damaged
        where = "in the backup" if isinstance(backup, LocalBackup) else "at the destination"
        result.faults += [f"File {entry} is damaged or missing {where}." for entry in damaged]
        await asyncio.to_thread(
            finalize_restore, scratch, manifest, None, None, local_storage.map_size_bytes
        )
        config = Config(
            server=ServerConfig(data=scratch),
            storage=local_storage,
            updates=UpdatesConfig(snapshot=False),
        )
        async with open_runtime(config) as runtime:
            result.faults += await check_stores(runtime, files=False)
            known = set(map(_expected_fault, manifest.damaged_messages))
            result.damaged_messages = sum(
                fault.partition(":")[0] in known for fault in result.faults
            )
            result.faults += await _find_missing_files(
                runtime, intact.union(damaged, manifest.lost)
            )
            if adapt is not None:
                await adapt(runtime)
    except CorruptBackupError as error:
        result.faults.append(error.problem.text)
    except RepositoryError:
        raise
    except StorageOpenError as error:
        result.faults.append(str(error))
    finally:
        if not keep:
            await asyncio.to_thread(shutil.rmtree, scratch, ignore_errors=True)
    return result


def _expected_fault(message: str) -> str:
    """Return the prefix of the message that the storage check gives for a known corruption."""
    channel, _, id = message.partition("/")
    if not id:
        return f"The key {message} belongs to no message."
    return f"Message {id} of channel {channel} cannot be read"


async def _find_missing_files(runtime: Runtime, listed: set[str]) -> list[str]:
    """Report the files that the restored data refers to, and that the backup does not know."""
    missing: list[str] = []
    after = b""
    while held := await runtime.metadata.referenced_blobs(after, 500):
        after = held[-1]
        missing += [hash for hash in map(bytes.hex, held) if hash not in listed]
    return [f"File {entry} is referenced, but is not in the backup." for entry in missing]
