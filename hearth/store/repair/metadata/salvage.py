"""Copies the readable rows of a damaged file into a draft with the current schema."""

# ruff: noqa: S608
import sqlite3
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from pathlib import Path

from hearth.store.backups.carry_over import immutable_uri
from hearth.store.metadata.check import check_table
from hearth.store.repair.metadata.draft import Draft
from hearth.store.repair.metadata.pages import PageFile
from hearth.store.repair.metadata.shapes import HISTORY_TABLE, MODELS, load_shapes
from hearth.store.repair.metadata.trees import Forest, SchemaEntry
from hearth.store.repair.metadata.witnesses import TableSalvage
from hearth.store.sql.integrity import READ_ERRORS, find_table_fault
from hearth.store.sql.migrate import UnknownMigrationError, load_migrations, migrate
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine


class _UncheckedConnection(SqliteConnection):
    """Lets migrations run while rows still lack their parents."""

    def check_foreign_keys(self) -> list[str]:
        return []

    def set_foreign_keys(self, on: bool) -> None:
        """Leave them off."""


def upgrade(path: Path, version: int | None = None) -> bool:
    """Apply the first `version` migrations, or all. Return whether any was pending."""
    with closing(sqlite3.connect(path, isolation_level=None)) as sql:
        sql.execute("PRAGMA synchronous = OFF")
        migrations = load_migrations()[:version]
        return bool(migrate(_UncheckedConnection(sql), SqliteEngine.keywords, migrations))


def find_version(image: Path) -> int:
    """Return how many migrations a damaged file has had. Raises `UnknownMigrationError`."""
    migrations = load_migrations()
    with image.open("rb") as file:
        forest = Forest(PageFile(file.fileno()))
        schema = forest.read_schema()
        root = schema[HISTORY_TABLE].root if HISTORY_TABLE in schema else 0
        tree = forest.walk(root, is_table=True)
        records = [record or [] for _, record, _ in forest.records(tree)]
    names = {record[2] for record in records if len(record) == 4 and record[1] == "hearth"}
    if len(names) > len(migrations):
        raise UnknownMigrationError(
            "The database was changed by a newer version of Hearth. Repair it with that version."
        )
    if names and not tree.holes and names == {each.name for each in migrations[: len(records)]}:
        return len(names)
    # The newest of the best matches makes lost definitions count as lost tables.
    found = {(name, entry.sql) for name, entry in schema.items()}
    scores: list[tuple[int, int]] = []
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as sql:
        for version in range(1, len(migrations) + 1):
            migrate(_UncheckedConnection(sql), SqliteEngine.keywords, migrations[:version])
            expected = {*sql.execute("SELECT name, sql FROM sqlite_schema")}
            scores.append((len(expected & found), version))
            if expected == found:
                scores.append((len(found) + 1, version))
    return max(scores)[1]


def salvage(
    image: Path, draft: Draft, progress: Callable[[float], None], *, may_be_stale: bool
) -> None:
    """Fill a draft that has the image's schema. See `TableSalvage` for `may_be_stale`."""
    shapes = load_shapes(draft.sql)
    with image.open("rb") as file:
        forest = Forest(PageFile(file.fileno()))
        schema = forest.read_schema()
        trees = forest.find_trees(schema, shapes)
        progress(0.3)
        del shapes[HISTORY_TABLE]
        with suppress(*READ_ERRORS):
            draft.sql.execute("ATTACH ? AS image", [immutable_uri(image)])
        draft.sql.execute("BEGIN")
        with closing(sqlite3.connect(immutable_uri(image), uri=True)) as source:
            for number, (name, shape) in enumerate(shapes.items(), 1):
                if _is_intact(source, draft, schema, name) and not trees[name].holes:
                    # Without a condition, SQLite would copy the indexes instead of building them.
                    draft.sql.execute(f"INSERT INTO main.{name} SELECT * FROM image.{name} WHERE 1")
                else:
                    TableSalvage(draft, forest, shape, may_be_stale=may_be_stale).run(trees)
                progress(0.3 + 0.7 * number / len(shapes))
        draft.sql.execute("COMMIT")


def _is_intact(
    source: sqlite3.Connection, draft: Draft, schema: Mapping[str, SchemaEntry], name: str
) -> bool:
    """Return whether SQLite can copy a table, which is much faster."""
    if name not in schema or not draft.find("pragma_database_list", {"name": "image"}):
        return False
    if not draft.find("main.sqlite_schema", {"name": name, "sql": schema[name].sql}):
        return False
    if find_table_fault(source, name) is not None:
        return False
    try:
        return name not in MODELS or not check_table(SqliteConnection(source), MODELS[name])
    except READ_ERRORS:
        return False
