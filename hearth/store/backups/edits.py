"""Keeps what authors took out of their messages from returning with a restore or rollback."""

import json
import logging
import sqlite3
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import lmdb
from msgspec.structs import replace

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.pages import SharedPage
from hearth.core.messages.record import (
    CorruptRecordError,
    add_checksum,
    decode_record,
    encode_record,
    verify_checksum,
)
from hearth.store.backups.carry_over import tolerate_corruption
from hearth.store.backups.damage import is_log_intact
from hearth.store.messages.swap import DATA_FILE
from hearth.store.messages.tables import message_key
from hearth.store.sql.sqlite_tools import column_names

logger = logging.getLogger(__name__)

EDITS_NOT_KEPT = "Later edits of messages are undone."

_EDITED_FIELDS = (
    "content",
    "ciphertext",
    "edited_at_ms",
    "mention_everyone",
    "mentions",
    "mention_roles",
    "embeds",
    "stickers",
    "components",
    "public",
)

_SAVE_VERSION = (
    "INSERT OR IGNORE INTO page_versions"
    " (id, author_id, editor_ids, content, public, guild_id, page_id)"
    " SELECT ?, ?, ?, ?, ?, guild_id, page_id FROM pages WHERE page_id = ?"
)


def keep_edits(restored: Path, log: Path | None, newer: Path, newer_uri: str) -> list[str]:
    """Repeat the edits of the directory `newer` in a restored log, and in its metadata.

    `newer_uri` is that directory's metadata. Return a warning if that fails. Raises OSError.
    """
    if log is None or not (newer / MESSAGES_FILE).exists():
        return [EDITS_NOT_KEPT]
    # LMDB would abort on a bad page.
    if not is_log_intact(newer, check_messages=False):
        return [EDITS_NOT_KEPT]
    try:
        retained, moves = _read_retained(newer_uri), _read_moves(newer_uri)
        edits = _rewrite(log, newer / MESSAGES_FILE, retained, moves, _read_bot_ids(restored))
    except lmdb.Error as error:
        logger.warning("edits not carried over reason=%s", error)
        return [EDITS_NOT_KEPT]
    file_ids = [(f.id,) for old, new in edits for f in old.attachments if f not in new.attachments]
    versions = [row for old, new in edits if (row := _replaced_version(old, new))]
    try:
        with closing(sqlite3.connect(restored)) as sql, sql:
            # Early formats lack these tables.
            if file_ids:
                sql.executemany("DELETE FROM attachments WHERE id = ?", file_ids)
            if versions:
                sql.executemany(_SAVE_VERSION, versions)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of removed files")
    return []


def _replaced_version(old: Message, new: Message) -> tuple[object, ...] | None:
    """Return the text that a page had in the backup, if a later edit replaces it."""
    page = old.page
    if page is None or new.page is None or page.version_id in (0, new.page.version_id):
        return None
    editor_ids = json.dumps(page.editor_ids)
    return page.version_id, page.editor_id, editor_ids, old.content, bool(old.public), page.id


def _read_bot_ids(restored: Path) -> set[int]:
    """Return the bots. Like their deletions, their edits may be what a restore should undo."""
    try:
        with closing(sqlite3.connect(restored)) as sql:
            return {id for (id,) in sql.execute("SELECT id FROM users WHERE bot")}
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of bots")
        return set()


def _read_retained(newer: str) -> dict[bytes, bytes]:
    """Return the last records of the messages that moderators have deleted, by key."""
    try:
        with closing(sqlite3.connect(newer, uri=True)) as sql:
            if column_names(sql, "kept_messages"):
                rows = sql.execute("SELECT channel_id, id, record FROM kept_messages")
                return {message_key.pack(channel_id, id): row for channel_id, id, row in rows}
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of deleted messages")
    return {}


def _read_moves(newer: str) -> dict[int, int]:
    """Return the channels of moved messages, by message ID."""
    try:
        with closing(sqlite3.connect(newer, uri=True)) as sql:
            if column_names(sql, "message_locations"):
                return dict(sql.execute("SELECT id, channel_id FROM message_locations"))
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of moved messages")
    return {}


@contextmanager
def _open(path: Path, *, write: bool = False) -> Generator[lmdb.Transaction]:
    # In the worst case, every page is copied.
    size = 3 * path.stat().st_size + (1 << 26)
    # A server may still write to the newer log. Its lock keeps it from reusing pages meanwhile.
    is_shared = path.name == DATA_FILE and path.with_name("lock.mdb").exists()
    with lmdb.open(
        str(path.parent if is_shared else path),
        subdir=is_shared,
        lock=is_shared,
        readonly=not write,
        map_size=size,
        max_dbs=16,
    ) as env:
        table = env.open_db(b"messages", create=False)
        with env.begin(table, write=write) as txn:
            yield txn


def _rewrite(
    log: Path, newer: Path, retained: dict[bytes, bytes], moves: dict[int, int], bot_ids: set[int]
) -> list[tuple[Message, Message]]:
    """Store the edited messages. Return each as it was before, and as it is now."""
    with _open(log) as old_log, _open(newer) as new_log:
        found = _find_edits(old_log, new_log, retained, moves)
        edits = [(old, new) for old, new in found if old.author_id not in bot_ids]
    if not edits:
        return []
    with _open(log, write=True) as txn:
        for _, after in edits:
            key = message_key.pack(after.channel_id, after.id)
            txn.put(key, add_checksum(key, encode_record(after)))
    return edits


def _find_edits(
    old_log: lmdb.Transaction,
    new_log: lmdb.Transaction,
    retained: dict[bytes, bytes],
    moves: dict[int, int],
) -> Iterator[tuple[Message, Message]]:
    for raw_key, stored in old_log.cursor():
        key = bytes(raw_key)
        later_key, later = key, new_log.get(key)
        if later is None and key not in retained:
            channel_id, id = message_key.unpack(key)
            later_key = message_key.pack(moves.get(id, channel_id), id)
            later = new_log.get(later_key)
        if later == stored or (later is None and later_key not in retained):
            continue
        with suppress(CorruptRecordError):
            old = decode_record(verify_checksum(key, stored))
            record = retained[later_key] if later is None else verify_checksum(later_key, later)
            new = decode_record(record)
            if (edited := _with_edits(old, new)) != old:
                yield old, edited


def _with_edits(old: Message, new: Message) -> Message:
    """Return a restored message with its newer text, and without the files that it has lost.

    Files that an edit has added are lost like all newer uploads.
    """
    is_older = (new.edited_at_ms or 0) < (old.edited_at_ms or 0)
    # A redacted copy follows its source, which may be back.
    if is_older or new.flags & MessageFlag.SOURCE_MESSAGE_DELETED:
        return old
    remaining = {file.id for file in new.attachments}
    files = tuple(file for file in old.attachments if file.id in remaining)
    if new.channel_id != old.channel_id:
        # A move is undone, and its later text may not be meant for the old channel's readers.
        return replace(old, attachments=files, page=_with_common_roles(old.page, new.page))
    # The roles that may edit a page change without an edit.
    edited = replace(old, attachments=files, page=_with_common_roles(new.page, old.page))
    if new.edited_at_ms == old.edited_at_ms:
        return edited
    return replace(edited, **{name: getattr(new, name) for name in _EDITED_FIELDS})


def _with_common_roles(page: SharedPage | None, other: SharedPage | None) -> SharedPage | None:
    """Return a page with only the roles that both sides let edit it, like any other grant."""
    if page is None:
        return None
    allowed_ids = other.role_ids if other else ()
    return replace(page, role_ids=tuple(id for id in page.role_ids if id in allowed_ids))
