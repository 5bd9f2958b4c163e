"""Migrations: data of earlier versions can be opened, and data of newer ones is rejected."""

import asyncio
import os
import re
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
import pytest
import sqlite_utils

from hearth.core.guilds.members import Departure, Hold
from hearth.core.ids import first_id
from hearth.core.moderation.member_records import DAY_MS
from hearth.core.ports.errors import StorageFullError
from hearth.core.wire_names import get_wire_name
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.migrate import (
    Migration,
    UnknownMigrationError,
    load_migrations,
    migrate,
    split_statements,
)
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine
from tests.contract.dumps import CURRENT_SCHEMA, DUMPS, write_missing_dump
from tests.contract.samples.entities import ANN, BOB, BOT, CHANNEL, ENTITIES, GUILD, stored_entities
from tests.support.earlier_versions import RELEASES
from tests.support.memory_metadata import new_database
from tests.support.paths import GOLDEN_SCHEMAS, ROOT

NAMES = [migration.name for migration in load_migrations()]
WORDS = SqliteEngine.keywords


@pytest.fixture
def connection() -> Iterator[SqliteConnection]:
    opened = SqliteEngine(None).connect(write=True)
    yield opened
    opened.close()


def schema(file: Path) -> list[tuple[str, str]]:
    connection = sqlite3.connect(file)
    rows = connection.execute("SELECT name, sql FROM sqlite_schema WHERE sql <> '' ORDER BY name")
    found = rows.fetchall()
    connection.close()
    return found


def tables(connection: SqliteConnection) -> set[str]:
    return {row[0] for row in connection.all("SELECT name FROM sqlite_schema WHERE type = 'table'")}


def test_migrations_have_distinct_numbers() -> None:
    assert sorted(NAMES) == NAMES
    # Numbers are reserved before the work is done. A number may be missing, but never used twice.
    assert len({name[:4] for name in NAMES}) == len(NAMES)


def test_every_release_has_a_golden_dump() -> None:
    assert sorted(path.stem for path in GOLDEN_SCHEMAS.glob("*.json")) == DUMPS
    assert {*DUMPS} <= {*NAMES}
    assert RELEASES.keys() <= {int(name[:4]) for name in DUMPS}
    newest_section = re.findall(r"^## .*", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.M)[0]
    is_tagged = os.environ.get("GITHUB_REF_TYPE") == "tag"
    if is_tagged or "unreleased" not in newest_section.lower():
        assert CURRENT_SCHEMA in DUMPS, (
            "For a release, run `python -m tests.contract.dumps --write`. Otherwise, start an"
            " unreleased section in CHANGELOG.md."
        )


async def test_a_dump_is_written_once(tmp_path: Path) -> None:
    await write_missing_dump(tmp_path)
    dump = tmp_path / f"{CURRENT_SCHEMA}.sql"
    assert len(msgspec.json.decode(dump.with_suffix(".json").read_bytes())) == len(ENTITIES)
    dump.write_text("released")
    await write_missing_dump(tmp_path)
    assert dump.read_text() == "released"


@pytest.fixture(params=DUMPS)
def golden(request: pytest.FixtureRequest, tmp_path: Path) -> tuple[Path, list[Any]]:
    """Create a database from a dump, and return it with its expected records."""
    dump = GOLDEN_SCHEMAS / f"{request.param}.sql"
    old = sqlite3.connect(tmp_path / "old.db")
    old.execute("PRAGMA synchronous = OFF")
    old.executescript(dump.read_text("utf-8"))
    old.close()
    return tmp_path / "old.db", msgspec.json.decode(dump.with_suffix(".json").read_bytes())


def kept(old: Any, now: Any) -> bool:
    """Return whether a value is unchanged, apart from new fields in it or in nested records."""
    if isinstance(old, dict) and isinstance(now, dict):
        return all(key in now and kept(value, now[key]) for key, value in old.items())
    if isinstance(old, list) and isinstance(now, list):
        return len(old) == len(now) and all(map(kept, old, now))
    return old == now


async def test_a_golden_dump_can_be_opened(golden: tuple[Path, list[Any]], tmp_path: Path) -> None:
    file, held = golden
    store = await SqlMetadataStore.open(file)
    entities = await stored_entities(store)
    if all(kind != "Departure" for kind, _ in held):  # A migration derives these from bans.
        entities = [entity for entity in entities if not isinstance(entity, Departure)]
    found = [
        (get_wire_name(type(n)), msgspec.json.decode(msgspec.json.encode(n))) for n in entities
    ]
    assert len(found) == len(held)
    for kind, fields in held:
        # Record types have gained fields since then, but lost none.
        assert any(kind == name and kept(fields, now) for name, now in found), fields
    assert await store.cursor("unread") == 9
    assert await store.check() == []
    await store.close()
    # A migrated database has the same schema as a new one, so that no released migration was
    # changed.
    (tmp_path / "new.db").write_bytes(new_database())
    assert schema(file) == schema(tmp_path / "new.db")


async def test_a_newer_database_is_rejected_without_changes(tmp_path: Path) -> None:
    file = tmp_path / "hearth.db"
    await (await SqlMetadataStore.open(file)).close()
    newer = sqlite3.connect(file)
    newer.execute(
        "INSERT INTO _sqlite_migrations (migration_set, name) VALUES ('hearth', '9999_later')"
    )
    newer.commit()
    newer.close()
    before = schema(file)
    with pytest.raises(UnknownMigrationError, match=r"newer version of Hearth \(9999_later\)"):
        await SqlMetadataStore.open(file)
    assert schema(file) == before
    assert os.listdir(tmp_path) == ["hearth.db"]


async def test_sqlite_utils_can_read_the_list_of_migrations(tmp_path: Path) -> None:
    file = tmp_path / "hearth.db"
    await (await SqlMetadataStore.open(file)).close()

    def read() -> list[str]:
        db = sqlite_utils.Database(file)
        record = sqlite_utils.Migrations("hearth")
        names = [applied.name for applied in record.applied(db)]
        record.apply(db)
        db.close()
        return names

    assert await asyncio.to_thread(read) == NAMES
    await (await SqlMetadataStore.open(file)).close()


def test_each_migration_runs_once_and_other_sets_are_ignored(connection: SqliteConnection) -> None:
    first, second = Migration("0001_a", "CREATE TABLE a (id ID);"), Migration("0002_b", "SELECT 1;")
    assert migrate(connection, WORDS, [first]) == ["0001_a"]
    connection.execute(
        "INSERT INTO _sqlite_migrations (id, migration_set, name) VALUES (5, 'admins own', 'x')"
    )
    assert migrate(connection, WORDS, [first, second]) == ["0002_b"]
    assert migrate(connection, WORDS, [first, second]) == []


def test_a_failed_migration_changes_nothing(connection: SqliteConnection) -> None:
    good = Migration("0001_good", "CREATE TABLE a (id ID);")
    bad = Migration("0002_bad", "CREATE TABLE b (id ID);\nCREATE TABLE b (id ID);")
    with pytest.raises(sqlite3.OperationalError):
        migrate(connection, WORDS, [good, bad])
    assert tables(connection) == set()
    assert migrate(connection, WORDS, [good]) == ["0001_good"]


FAMILY = """
CREATE TABLE parents (id ID PRIMARY KEY);
CREATE TABLE children (id ID REFERENCES parents (id) ON DELETE CASCADE);
INSERT INTO parents (id) VALUES (1);
INSERT INTO children (id) VALUES (1);
"""
REBUILD = """
CREATE TABLE more (id ID PRIMARY KEY, name TEXT);
INSERT INTO more (id) SELECT id FROM parents;
DROP TABLE parents;
ALTER TABLE more RENAME TO parents;
"""


def test_a_table_with_dependent_tables_can_be_rebuilt(connection: SqliteConnection) -> None:
    known = [Migration("0001_family", FAMILY), Migration("0002_rebuild", REBUILD)]
    migrate(connection, WORDS, known[:1])
    migrate(connection, WORDS, known)
    assert connection.all("SELECT id FROM children") == [(1,)]
    connection.execute("DELETE FROM parents")
    assert connection.all("SELECT id FROM children") == [], "keys are enforced again"


def spare_columns(connection: SqliteConnection) -> dict[str, list[str]]:
    """Return the columns of each table's spare index."""
    rows = connection.all(
        "SELECT tbl_name, info.name FROM sqlite_schema s, pragma_index_info(s.name) info"
        " WHERE s.name = tbl_name || '_spare' ORDER BY seqno"
    )
    found: dict[str, list[str]] = {}
    for table, column in rows:
        found.setdefault(table, []).append(column)
    return found


def test_every_spare_index_is_complete(connection: SqliteConnection) -> None:
    known = load_migrations()
    migrate(connection, WORDS, known)
    spares = spare_columns(connection)
    for table, columns in spares.items():
        rows = connection.all("SELECT name FROM pragma_table_info(?)", [table])
        assert sorted(columns) == sorted(name for (name,) in rows)
    declared = re.findall(r"(?i)--\s*spare:\s*(\S+)", "".join(each.sql for each in known))
    assert {*declared} <= spares.keys()


@pytest.mark.parametrize(
    ("change", "columns"),
    [
        ("SELECT 1;", ["id", "old"]),
        ("ALTER TABLE parents ADD COLUMN new TEXT;", ["id", "old", "new"]),
        ("ALTER TABLE parents RENAME COLUMN old TO new;", ["id", "new"]),
        ("ALTER TABLE parents DROP COLUMN old;", ["id"]),
        (REBUILD, ["id", "name"]),
        ("DROP TABLE parents;", None),
    ],
    ids=["nothing", "add", "rename", "drop", "rebuild", "drop the table"],
)
def test_a_spare_index_follows_its_table(
    connection: SqliteConnection, change: str, columns: list[str] | None
) -> None:
    first = Migration(
        "0001_parents",
        "-- spare: parents\nCREATE TABLE parents (old TEXT, id ID PRIMARY KEY);\n"
        "INSERT INTO parents VALUES ('a', 1);",
    )
    migrate(connection, WORDS, [first])
    migrate(connection, WORDS, [first, Migration("0002_change", change)])
    assert spare_columns(connection).get("parents") == columns
    assert connection.check_integrity() == []


def test_a_migration_that_breaks_a_foreign_key_is_rolled_back(connection: SqliteConnection) -> None:
    known = [Migration("0001_family", FAMILY), Migration("0002_bad", "DELETE FROM parents;")]
    migrate(connection, WORDS, known[:1])
    with pytest.raises(ValueError, match="references a row in parents that does not exist"):
        migrate(connection, WORDS, known)
    assert connection.all("SELECT id FROM parents") == [(1,)]


def test_migrations_use_the_column_types_of_the_engine() -> None:
    words = {"ID": "BIGINT", "BYTES": "BYTEA", "STRICT": ""}
    sql = (
        "-- A; comment.\nCREATE TABLE a (\n  id ID, -- it's the key; ID\n  b BYTES\n) STRICT;\nX;\n"
    )
    assert list(split_statements(sql, words)) == [
        "CREATE TABLE a (\n  id BIGINT, -- it's the key; BIGINT\n  b BYTEA\n)",
        "X",
    ]
    with pytest.raises(ValueError, match="without a semicolon at its end: Y"):
        list(split_statements("X;\nY", words))


async def test_a_full_disk_at_the_start_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    connect = SqliteEngine.connect

    def small(engine: SqliteEngine, write: bool) -> SqliteConnection:
        created = connect(engine, write)
        created.execute("PRAGMA max_page_count = 3")
        return created

    monkeypatch.setattr(SqliteEngine, "connect", small)
    with pytest.raises(StorageFullError):
        await SqlMetadataStore.open(tmp_path / "hearth.db")


async def test_earlier_accounts_begin_with_their_latest_trace_as_visit(tmp_path: Path) -> None:
    """Otherwise the first prune after an upgrade would remove users who come every day."""
    old = sqlite3.connect(tmp_path / "old.db")
    old.executescript((GOLDEN_SCHEMAS / "0036_welcome.sql").read_text("utf-8"))
    old.execute("UPDATE token_uses SET used_at_ms = ?", (21_000 * DAY_MS,))
    old.execute(
        "INSERT INTO read_states VALUES (?, ?, ?)", (BOB, CHANNEL, first_id(20_500 * DAY_MS))
    )
    old.commit()
    old.close()
    store = await SqlMetadataStore.open(tmp_path / "old.db")
    assert await store.get_last_seen_days([ANN, BOB]) == {ANN: 21_000, BOB: 20_500}
    await store.close()


async def test_earlier_kicks_and_bans_pause_what_users_set_up(tmp_path: Path) -> None:
    old = sqlite3.connect(tmp_path / "old.db")
    old.executescript((GOLDEN_SCHEMAS / "0050_maintenance.sql").read_text("utf-8"))
    old.execute("UPDATE applications SET owner_id = ?", (BOB,))  # The dump has a ban of bob.
    old.execute("INSERT INTO users (id, username, bot, flags) VALUES (7, 'kicked', 0, 0)")
    old.execute("UPDATE audit_log SET action_type = 20, target_id = 7")
    old.execute("CREATE TEMP TABLE copy AS SELECT * FROM members WHERE user_id = ?", (BOB,))
    old.execute("UPDATE copy SET user_id = ?", (BOT,))
    old.execute("INSERT INTO members SELECT * FROM copy")
    old.commit()
    old.close()
    store = await SqlMetadataStore.open(tmp_path / "old.db")
    departures = await store.list_departures(GUILD, [7, ANN, BOB])
    assert [(row.user_id, row.expelled) for row in departures] == [(7, True), (BOB, True)]
    snapshot = await store.guild(GUILD)
    assert snapshot is not None
    assert snapshot.members[BOT].holds == Hold.OWNER_EXPELLED
    await store.close()


@pytest.mark.parametrize("was_capped", [False, True])
async def test_earlier_bots_and_webhooks_lose_nothing(tmp_path: Path, was_capped: bool) -> None:
    old = sqlite3.connect(tmp_path / "old.db")
    old.executescript((GOLDEN_SCHEMAS / "0085_feeds.sql").read_text("utf-8"))
    old.execute("UPDATE guilds SET bots_capped = ?", (was_capped,))
    old.commit()
    old.close()
    store = await SqlMetadataStore.open(tmp_path / "old.db")
    snapshot = await store.guild(GUILD)
    assert snapshot is not None
    assert snapshot.integrations[BOT].is_cap_deferred != was_capped
    assert {webhook.outlives_creator for webhook in snapshot.webhooks.values()} == {True}
    await store.close()
