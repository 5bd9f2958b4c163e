"""Cursors of the journal's consumers in SQL."""

from hearth.store.metadata.base import BaseQueries
from hearth.store.sql.database import SqlConnection


def cursor(connection: SqlConnection, consumer: str) -> int:
    """Return the last journal row that `consumer` has finished; 0 at first."""
    row = connection.one("SELECT n FROM cursors WHERE consumer = ?", (consumer,))
    return 0 if row is None else row[0]


def advance(connection: SqlConnection, consumer: str, n: int) -> bool:
    """Set the cursor to `n`. Return False and change nothing if it is already there or above."""
    if n <= cursor(connection, consumer):
        return False
    connection.execute(
        "INSERT INTO cursors (consumer, n) VALUES (?, ?)"
        " ON CONFLICT (consumer) DO UPDATE SET n = excluded.n",
        (consumer, n),
    )
    return True


class CursorQueries(BaseQueries):
    """Queries for cursors."""

    async def cursor(self, consumer: str) -> int:
        return await self._database.read(lambda c: cursor(c, consumer))
