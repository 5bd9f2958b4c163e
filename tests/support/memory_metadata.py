"""Empty metadata stores, copied from one template because migrating is slow."""

import sqlite3
from contextlib import closing
from functools import cache
from typing import Any

from hearth.store.metadata import SqlMetadataStore, store
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.migrate import load_migrations, migrate
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine


@cache
def new_database() -> bytes:
    """Return the content of a migrated SQLite file without rows."""
    connection = SqliteEngine(None).connect(write=True)
    migrate(connection, SqliteEngine.keywords, load_migrations())
    file = connection._raw.serialize()
    connection.close()
    return file


def enable_template() -> None:
    """Fill each new SQLite store of this process and its forks from the template.

    Older data is still migrated, as is every store of a server that is not a fork.
    """
    template = new_database()

    def copy_and_migrate(connection: SqlConnection, *args: Any) -> list[str]:
        is_sqlite = isinstance(connection, SqliteConnection)
        if is_sqlite and not connection.one("SELECT 1 FROM sqlite_schema LIMIT 1"):
            with closing(sqlite3.connect(":memory:")) as source:
                source.deserialize(template)
                source.backup(connection._raw)
        return migrate(connection, *args)

    store.migrate = copy_and_migrate


class _TemplateCopy(SqliteEngine):
    def connect(self, write: bool) -> SqliteConnection:
        created = super().connect(write)
        created._raw.deserialize(new_database())
        return created


async def memory_store() -> SqlMetadataStore:
    """Open an empty in-memory metadata store."""
    return await SqlMetadataStore.open_readonly(_TemplateCopy(None))
