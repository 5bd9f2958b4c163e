"""A restore or rollback brings back no voice remote that was revoked since."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.store.backups.carry_over import carry_deletions, readonly_uri
from tests.support.paths import GOLDEN_SCHEMAS


@pytest.mark.parametrize(("change", "count"), [("", 1), ("DELETE FROM voice_remotes", 0)])
def test_only_current_remotes_are_restored(tmp_path: Path, change: str, count: int) -> None:
    dump = (GOLDEN_SCHEMAS / "0058_voice_remotes.sql").read_text("utf-8")
    older, newer = tmp_path / "older.db", tmp_path / "newer.db"
    for path, script in ((older, dump), (newer, dump + change)):
        with closing(sqlite3.connect(path)) as sql:
            sql.executescript(script)
    carry_deletions(readonly_uri(newer), older, bytes(32))
    with closing(sqlite3.connect(older)) as sql:
        assert sql.execute("SELECT count(*) FROM voice_remotes").fetchone() == (count,)
