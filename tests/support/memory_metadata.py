"""Empty metadata stores, copied from one template because migrating is slow."""

from functools import cache

from hearth.store.metadata import SqlMetadataStore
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


class _TemplateCopy(SqliteEngine):
    def connect(self, write: bool) -> SqliteConnection:
        created = super().connect(write)
        created._raw.deserialize(new_database())
        return created


async def memory_store() -> SqlMetadataStore:
    """Open an empty in-memory metadata store."""
    return await SqlMetadataStore.open_readonly(_TemplateCopy(None))
