"""A restore neither trusts outdated refresh tokens, nor gives locked users a grace period."""

import sqlite3
from contextlib import closing

from hearth.store.backups.carry_over import carry_refresh_tokens, readonly_uri


def test_tokens_come_from_newer_data_and_count_as_used(tmp_path):
    for name, rows in (
        ("old", [(1, b"old", 0), (2, b"old", 0), (3, b"old", 0)]),
        ("new", [(1, b"new", 0), (2, None, 1)]),
    ):
        with closing(sqlite3.connect(tmp_path / name)) as sql, sql:
            sql.execute("CREATE TABLE identities (id, refresh_token, locked, sent_at_ms)")
            sql.executemany("INSERT INTO identities VALUES (?, ?, ?, NULL)", rows)
    carry_refresh_tokens(tmp_path / "old", readonly_uri(tmp_path / "new"))
    with closing(sqlite3.connect(tmp_path / "old")) as sql:
        rows = sql.execute("SELECT refresh_token, sent_at_ms FROM identities").fetchall()
    assert rows == [(b"new", 0), (b"old", None), (b"old", 0)]
