"""Cursors of the journal's consumers, and markers of other background work, in SQL."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from hearth.core.batches import batched
from hearth.core.operator.stamps import DOUBT_CURSOR
from hearth.store.metadata.base import BaseQueries
from hearth.store.sql.database import SqlConnection

MARKER_BATCH_SIZE = 1024
"""Maximum number of markers that one transaction deletes."""


def _chunks(names: Sequence[str]) -> Iterator[Sequence[str]]:
    """Split names into chunks of only a few sizes, because each statement is cached."""
    while names:
        size = 1 << len(names).bit_length() - 1
        yield names[:size]
        names = names[size:]


def read(connection: SqlConnection, names: Sequence[str]) -> dict[str, int]:
    """Return the stored cursors among these."""
    found: dict[str, int] = {}
    for chunk in _chunks(names):
        source = f"FROM cursors WHERE consumer IN ({','.join('?' * len(chunk))})"
        found |= {row[0]: row[1] for row in connection.bulk(["consumer", "n"], source, chunk)}
    return found


def has_reached(stored: Mapping[str, int], cursors: Mapping[str, int]) -> bool:
    """Return whether a stored cursor is already at its new position or above."""
    return any(row <= stored.get(name, 0) for name, row in cursors.items())


def advance(connection: SqlConnection, cursors: Mapping[str, int]) -> None:
    """Set cursors, unless one is already there or above."""
    if not has_reached(read(connection, sorted(cursors)), cursors):
        _write(connection, cursors)


def advance_or_fail(connection: SqlConnection, cursors: Mapping[str, int]) -> None:
    """Like `advance`, but fail with a conflict. That needs no read, which saves a round trip."""
    pair = f"({connection.placeholders[str]}, {connection.placeholders[int]})"
    for chunk in _chunks(sorted(cursors)):
        # This inserts a duplicate of each cursor that has reached its new position.
        connection.execute(
            "INSERT INTO cursors (consumer, n) SELECT consumer, n"  # noqa: S608
            f" FROM (VALUES {','.join([pair] * len(chunk))}) AS v CROSS JOIN cursors"
            " WHERE consumer = v.column1 AND n >= v.column2",
            [value for name in chunk for value in (name, cursors[name])],
        )
    _write(connection, cursors)


def _write(connection: SqlConnection, cursors: Mapping[str, int]) -> None:
    for chunk in _chunks(sorted(cursors)):
        connection.execute(
            f"INSERT INTO cursors (consumer, n) VALUES {','.join(['(?, ?)'] * len(chunk))}"  # noqa: S608
            " ON CONFLICT (consumer) DO UPDATE SET n = excluded.n",
            [value for name in chunk for value in (name, cursors[name])],
        )


class CursorQueries(BaseQueries):
    """Queries for cursors."""

    unsaved_doubt: Mapping[str, int] | None = None
    """The cursors that would record a move, if an offline command has noticed one."""

    async def cursor(self, consumer: str) -> int:
        """Return the last journal row that a consumer has finished; 0 at first."""
        return (await self.cursors([consumer])).get(consumer, 0)

    async def cursors(self, names: Sequence[str]) -> dict[str, int]:
        """Return the stored cursors among these."""
        return await self._database.read(lambda c: read(c, names))

    async def has_doubt(self) -> bool:
        """Return whether this data may be a copy even if it knows the latest stamps."""
        return self.unsaved_doubt is not None or bool(await self.cursor(DOUBT_CURSOR))

    async def save_doubt(self) -> None:
        """Store the doubt that this start has found, if there is one."""
        if self.unsaved_doubt is not None:
            await self.set_cursors(self.unsaved_doubt)
        self.unsaved_doubt = None

    async def end_doubt(self) -> None:
        """Record that the operator has confirmed this data."""
        await self.set_cursors({**(self.unsaved_doubt or {}), DOUBT_CURSOR: 0})
        self.unsaved_doubt = None

    async def identify_postgres(self) -> int:
        """Return a number that a PostgreSQL database keeps in a failover and in `pg_upgrade`.

        A duplicate changes the database's OID, and a loaded dump changes the table's.
        """
        identity = await self._value(
            "SELECT (oid::bigint << 31) # 'hearth_server'::regclass::oid::bigint"
            " FROM pg_database WHERE datname = current_database()"
        )
        return identity or 0

    async def markers(self, prefix: str) -> dict[int, int]:
        """Return the cursors whose names are this prefix and an ID, by that ID."""
        source = "FROM cursors WHERE consumer LIKE ?"
        rows = await self._database.read(
            lambda c: c.bulk(["consumer", "n"], source, [f"{prefix}%"])
        )
        return {int(row[0].removeprefix(prefix)): row[1] for row in rows}

    async def delete_markers(self, prefix: str, ids: Sequence[int]) -> None:
        """Delete some of the cursors that `markers` returns."""

        def delete(connection: SqlConnection, names: Sequence[str]) -> None:
            for chunk in _chunks(names):
                marks = ",".join("?" * len(chunk))
                connection.execute(f"DELETE FROM cursors WHERE consumer IN ({marks})", chunk)  # noqa: S608

        for names in batched([f"{prefix}{id}" for id in sorted(ids)], MARKER_BATCH_SIZE):
            await self._database.write(partial(delete, names=names))

    async def set_cursors(self, cursors: Mapping[str, int]) -> None:
        """Store cursors, even if that moves them back."""
        await self._database.write(lambda c: _write(c, cursors))
