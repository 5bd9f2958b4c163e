"""A restore keeps a page's newest text, and the text of the backup becomes a version."""

import sqlite3
from contextlib import closing
from pathlib import Path

import lmdb
import pytest

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.messages.models import Message
from hearth.core.messages.pages import SharedPage
from hearth.core.messages.record import add_checksum, encode_record
from hearth.store.backups import edits
from hearth.store.messages.tables import message_key

SCHEMA = """
CREATE TABLE users (id, bot);
CREATE TABLE pages AS SELECT 7 AS guild_id, 5 AS page_id;
CREATE TABLE page_versions (guild_id, page_id, id, author_id, editor_ids, content, public);
"""


def write_log(path: Path, text: str, version_id: int) -> Path:
    page = SharedPage(id=5, role_ids=(), version_id=version_id, editor_id=3, editor_ids=(3,))
    message = Message(
        id=1, channel_id=2, author_id=3, type=0, content=text, edited_at_ms=version_id, page=page
    )
    key = message_key.pack(2, 1)
    path.parent.mkdir(parents=True, exist_ok=True)
    with lmdb.open(str(path), subdir=False, lock=False, max_dbs=1) as env:
        table = env.open_db(b"messages")
        with env.begin(table, write=True) as txn:
            txn.put(key, add_checksum(key, encode_record(message)))
    return path


def test_the_text_of_the_backup_stays_in_the_history(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(edits, "is_log_intact", lambda *_, **__: True)
    restored, log = tmp_path / "restored.db", write_log(tmp_path / "log", "good", 5)
    write_log(tmp_path / "newer" / MESSAGES_FILE, "vandalized", 6)
    with closing(sqlite3.connect(restored)) as sql:
        sql.executescript(SCHEMA)
        assert edits.keep_edits(restored, log, tmp_path / "newer", ":memory:") == []
        assert sql.execute("SELECT * FROM page_versions").fetchall() == [
            (7, 5, 5, 3, "[3]", "good", 0)
        ]
