"""A restore keeps a page's newest text, and the text of the backup becomes a version."""

import sqlite3
from contextlib import closing
from pathlib import Path

import lmdb
import pytest
from msgspec.structs import replace

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.messages.models import Message
from hearth.core.messages.pages import SharedPage
from hearth.core.messages.record import add_checksum, decode_record, encode_record, verify_checksum
from hearth.store.backups import edits
from hearth.store.messages.tables import message_key

SCHEMA = """
CREATE TABLE users (id, bot);
CREATE TABLE pages AS SELECT 7 AS guild_id, 5 AS page_id;
CREATE TABLE page_versions (guild_id, page_id, id, author_id, editor_ids, content, public);
"""


def write_log(
    path: Path, text: str, version_id: int, role_ids: tuple[int, ...] = (), channel_id: int = 2
) -> Path:
    page = SharedPage(id=5, role_ids=role_ids, version_id=version_id, editor_id=3, editor_ids=(3,))
    message = Message(
        id=1,
        channel_id=channel_id,
        author_id=3,
        type=0,
        content=text,
        edited_at_ms=version_id,
        page=page,
    )
    key = message_key.pack(channel_id, 1)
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


@pytest.mark.parametrize(("channel_id", "text"), [(2, "later"), (9, "earlier")])
def test_only_the_roles_of_both_sides_edit_a_page_even_if_it_moved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, channel_id: int, text: str
) -> None:
    monkeypatch.setattr(edits, "is_log_intact", lambda *_, **__: True)
    restored, log = tmp_path / "restored.db", write_log(tmp_path / "log", "earlier", 5, (10, 11))
    write_log(tmp_path / "newer" / MESSAGES_FILE, "later", 6, (11, 12), channel_id)
    # One file serves as the metadata of both sides.
    with closing(sqlite3.connect(restored)) as sql:
        sql.executescript(SCHEMA)
        sql.execute(f"CREATE TABLE message_locations AS SELECT 1 id, {channel_id} channel_id")
    assert edits.keep_edits(restored, log, tmp_path / "newer", restored.as_uri()) == []

    key = message_key.pack(2, 1)
    with lmdb.open(str(log), subdir=False, lock=False, max_dbs=1) as env:
        table = env.open_db(b"messages")
        with env.begin(table) as txn:
            message = decode_record(verify_checksum(key, txn.get(key) or b""))
    assert message.page is not None
    assert (message.content, message.page.role_ids) == (text, (11,))


def test_an_encrypted_message_keeps_its_edit() -> None:
    old = Message(id=1, channel_id=2, author_id=3, type=0, content="", ciphertext=b"regretted")
    new = replace(old, ciphertext=b"edited", edited_at_ms=5)
    assert edits._with_edits(old, new) == new
