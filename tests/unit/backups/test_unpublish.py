"""A restore or rollback publishes nothing, and revives no withdrawn consent."""

import sqlite3
from contextlib import closing

from hearth.store.backups.carry_over import readonly_uri, unpublish_channels
from tests.contract.samples.entities import ANN, BOB
from tests.support.paths import GOLDEN_SCHEMAS


def test_channels_go_offline_and_newer_choices_stay(tmp_path):
    dump = next(GOLDEN_SCHEMAS.glob("*_public_archive.sql")).read_text("utf-8")
    older, newer = tmp_path / "older.db", tmp_path / "newer.db"
    changes = {
        older: "UPDATE channels SET published = 1",
        newer: "UPDATE archive_consents SET choice = 'none';"
        "INSERT INTO archive_consents VALUES (1, 2, 'all')",
    }
    for path, change in changes.items():
        with closing(sqlite3.connect(path)) as sql:
            sql.executescript(dump + change)
    assert "public archive" in unpublish_channels(older, readonly_uri(newer))[0]
    with closing(sqlite3.connect(older)) as sql:
        choices = sql.execute("SELECT user_id, choice FROM archive_consents")
        assert dict(choices) == {ANN: "none", BOB: "new"}
        assert sql.execute("SELECT max(published) FROM channels").fetchone() == (0,)
        assert ("public-archive",) in sql.execute("SELECT key FROM alerts").fetchall()
    assert unpublish_channels(older) == []
