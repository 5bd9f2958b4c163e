"""Verifies a backup's message log, and repairs corrupt messages from an earlier backup."""

import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from struct import Struct as Layout

import lmdb
import msgspec

from hearth.core.backups.manifest import MANIFEST_FILE, MESSAGES_FILE, BackupManifest
from hearth.core.messages.record import CorruptRecordError, verify_checksum
from hearth.store.filesystem import digest_file

_BATCH_SIZE = 100
"""Messages to verify before yielding the GIL."""

_HEADROOM_BYTES = 64 << 20
"""Extra map size for the repaired messages."""

_key = Layout(">QQ")


def find_corrupt_messages(backup: Path, checkpoint: Callable[[], None]) -> list[bytes]:
    """Return the keys of the damaged messages.

    `checkpoint` is called periodically, and may raise.
    """
    corrupt: list[bytes] = []
    with _open_log(backup) as env, env.begin() as txn:
        messages = env.open_db(b"messages", txn=txn, create=False)
        with txn.cursor(messages) as cursor:
            for count, (key, stored) in enumerate(cursor.iternext()):
                if not count % _BATCH_SIZE:
                    checkpoint()
                    time.sleep(0)
                if not _is_intact(key, stored):
                    corrupt.append(key)
    return corrupt


def replace_messages(
    backup: Path, keys: list[bytes], previous: Path, checkpoint: Callable[[], None]
) -> list[bytes]:
    """Copy messages from `previous` into `backup`, and return the keys that were repaired.

    A `previous` backup that is itself corrupt is ignored. `checkpoint` may raise to cancel.
    """
    intact: dict[bytes, bytes] = {}
    if not _matches_manifest(previous, checkpoint):
        return []
    with _open_log(previous) as env, env.begin() as txn:
        messages = env.open_db(b"messages", txn=txn, create=False)
        for key in keys:
            stored = txn.get(key, db=messages)
            if stored is not None and _is_intact(key, stored):
                intact[key] = stored
    if intact:
        path = backup / MESSAGES_FILE
        size = path.stat().st_size + sum(map(len, intact.values())) + _HEADROOM_BYTES
        with (
            lmdb.open(str(path.parent), max_dbs=16, lock=False, map_size=size) as env,
            env.begin(db=env.open_db(b"messages"), write=True) as txn,
        ):
            for key, stored in intact.items():
                txn.put(key, stored)
    return list(intact)


def format_message_key(key: bytes) -> str:
    """Return `CHANNEL/MESSAGE`, as a manifest names a message."""
    if len(key) != _key.size:
        return key.hex()
    return "/".join(map(str, _key.unpack(key)))


def _open_log(backup: Path) -> lmdb.Environment:
    return lmdb.open(str((backup / MESSAGES_FILE).parent), readonly=True, lock=False, max_dbs=16)


def _is_intact(key: bytes, stored: bytes) -> bool:
    try:
        verify_checksum(key, stored)
    except CorruptRecordError:
        return False
    return True


def _matches_manifest(backup: Path, checkpoint: Callable[[], None]) -> bool:
    """Return whether the log of a backup has the bytes that its manifest says, and is sound."""
    with suppress(OSError, ValueError, KeyError):
        manifest = msgspec.json.decode((backup / MANIFEST_FILE).read_bytes(), type=BackupManifest)
        if MESSAGES_FILE in manifest.damaged_stores:
            return False
        return digest_file(backup / MESSAGES_FILE, checkpoint) == manifest.files[MESSAGES_FILE]
    return False
