"""The keyspace's stamp, in its `server` table."""

import time
from collections.abc import Mapping

import msgspec

from hearth.core.operator.stamps import (
    FOREIGN_STAMP,
    KEYSPACE_STAMPS,
    Stamp,
    StampHistory,
    Standing,
    get_standing,
)
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.session import CassandraSession, Rows, Statement
from hearth.store.sql.database import SqlConnection
from hearth.store.transfer.stamps import read_history

_SELECT_TIMESTAMP = "SELECT WRITETIME(value) FROM {}.server WHERE name = 'stamp'"


class KeyspaceStamp:
    """Implements the `StampedStore` port."""

    def __init__(self, session: CassandraSession) -> None:
        self._session = session
        self.name = session.location.name

    async def read_stamp(self) -> Stamp | None:
        rows = await self._session.select("SELECT value FROM {}.server WHERE name = 'stamp'")
        return _decode(rows[0][0] if rows else None)

    async def write_stamp(self, stamp: Stamp) -> None:
        timestamps = await self._session.select(_SELECT_TIMESTAMP)
        await self._session.write(_overwrite(timestamps, msgspec.json.encode(stamp).decode()))


def clear_stamp(connection: CassandraConnection) -> None:
    """Empty the stamp. A tombstone would hide its timestamp, which the next write must exceed."""
    if timestamps := connection.all(_SELECT_TIMESTAMP):
        connection.all(*_overwrite(timestamps, ""))


def read_stamp_history(sql: SqlConnection) -> StampHistory:
    """Return the stamps that this data has written to keyspaces."""
    return read_history(sql, KEYSPACE_STAMPS)


def has_current_stamp(state: Mapping[str, str], history: StampHistory) -> bool:
    """Return whether only the data with `history` has used the `server` table `state`."""
    return get_standing(_decode(state.get("stamp")), history) is Standing.CURRENT


def _decode(value: str | None) -> Stamp | None:
    try:
        return msgspec.json.decode(value, type=Stamp) if value else None
    except msgspec.DecodeError:
        return FOREIGN_STAMP


def _overwrite(timestamps: Rows, value: str) -> Statement:
    """Return a write that wins even if the last writer's clock was ahead."""
    timestamp = max([time.time_ns() // 1000, *((last or 0) + 1 for (last,) in timestamps)])
    insert = "INSERT INTO {}.server (name, value) VALUES ('stamp', ?) USING TIMESTAMP ?"
    return insert, (value, timestamp)
