"""Erases deleted guilds and channels in batches, so that no transaction holds up other writes.

The batches follow the schema's foreign keys, from the leaves up. The engine still deletes any row
that they miss along with its parent.
"""

# ruff: noqa: S608
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.channels import IS_THREAD, mark_purges_sql
from hearth.store.metadata.queries.erasure import redact_thread_titles
from hearth.store.sql.database import Cascade, SqlConnection, Value

BATCH_SIZE = 1000
"""Maximum number of rows that one transaction deletes."""

BATCHES_PER_SEARCH = 10
"""A search for the next rows takes many statements, so it serves several transactions."""

_MARKER_TABLES = ("deleted_guilds", "deleted_channels")
"""These rows hide their parent, so they must last as long as it does."""

_FINAL_DELETIONS = (
    "deleted_guilds WHERE NOT EXISTS (SELECT 1 FROM owner_actions a"
    " WHERE a.guild_id = deleted_guilds.guild_id AND a.is_deletion = 1)"
)

_ERASED_FIRST = {"members": -2, "channels": -1}
"""Users would notice leftover memberships, and deleted channels refer to moderators' actions."""


class _Rows(NamedTuple):
    """The rows of a table that match a condition."""

    table: str
    condition: str
    parameters: Sequence[Value]

    @property
    def batch(self) -> str:
        """The source of a query for the first rows."""
        return f"FROM {self.table} WHERE {self.condition} LIMIT {BATCH_SIZE}"

    def exist(self, connection: SqlConnection) -> bool:
        """Return whether any row matches."""
        probe = f"SELECT 1 FROM {self.table} WHERE {self.condition} LIMIT 1"
        return connection.one(probe, self.parameters) is not None


class CascadeQueries(BaseQueries):
    """Each call erases some rows, and returns the channels among them, or None if none was left."""

    _cascades: Mapping[str, list[Cascade]] | None = None

    async def deleted_guild_ids(self) -> list[int]:
        """Return the guilds that are deleted for good, but not erased yet."""
        return await self._ids("guild_id", f"FROM {_FINAL_DELETIONS} ORDER BY guild_id")

    async def erase_guild_batch(self, guild_id: int) -> list[int] | None:
        """Erase some rows of a guild that is deleted for good."""
        # Each batch depends on the mark, because an import can reuse the guild's IDs afterward.
        condition = f"id IN (SELECT guild_id FROM {_FINAL_DELETIONS} AND guild_id = ?)"
        return await self._erase_batch(lambda _: [_Rows("guilds", condition, [guild_id])])

    async def erase_action_batch(self, action_ids: Collection[int]) -> list[int] | None:
        """Erase some rows of moderators' actions, or of the channels that they have deleted."""

        def select(connection: SqlConnection) -> list[_Rows]:
            condition, ids = connection.in_condition("action_id", action_ids)
            deleted = f"(SELECT channel_id FROM deleted_channels WHERE {condition})"
            return [
                _Rows("channels", f"parent_id IN {deleted} AND {IS_THREAD}", [ids]),
                _Rows("channels", f"id IN {deleted}", [ids]),
                _Rows("moderator_actions", connection.in_condition("id", ())[0], [ids]),
            ]

        return await self._erase_batch(select)

    async def _erase_batch(
        self, select: Callable[[SqlConnection], Sequence[_Rows]]
    ) -> list[int] | None:
        def find(connection: SqlConnection) -> _Rows | None:
            if self._cascades is None:
                self._cascades = _load_cascades(connection)
            # Statistics still count the erased rows, so a scan would seem to find one at once.
            connection.require_indexes()
            return _find_leaves(connection, self._cascades, select(connection))

        rows = await self._database.read(find, consistent=True)
        if rows is None:
            return None
        if rows.table == "channels":
            return await self._database.write(partial(_delete_channels, rows=rows))
        has_children = self._cascades is not None and rows.table in self._cascades
        # The search has checked the children of only one batch.
        for _ in range(1 if has_children else BATCHES_PER_SEARCH):
            if not await self._database.write(partial(_delete_batch, rows=rows)):
                break
        return []


def _load_cascades(connection: SqlConnection) -> Mapping[str, list[Cascade]]:
    """Return each table's children, in the order in which they are erased."""
    by_parent: defaultdict[str, list[Cascade]] = defaultdict(list)
    cascades = connection.list_cascades()
    for cascade in sorted(cascades, key=lambda each: (_ERASED_FIRST.get(each.table, 0), each)):
        if cascade.table not in _MARKER_TABLES:
            by_parent[cascade.parent].append(cascade)
    return dict(by_parent)


def _find_leaves(
    connection: SqlConnection, cascades: Mapping[str, list[Cascade]], candidates: Sequence[_Rows]
) -> _Rows | None:
    """Return the first candidate that has rows, or else rows that depend on its first batch."""
    for rows in candidates:
        if not rows.exist(connection):
            continue
        children: list[_Rows] = []
        for key in cascades.get(rows.table, ()):
            condition = f"({key.columns}) IN (SELECT {key.parent_columns} {rows.batch})"
            children.append(_Rows(key.table, condition, rows.parameters))
        return _find_leaves(connection, cascades, children) or rows
    return None


def _delete_batch(connection: SqlConnection, rows: _Rows) -> bool:
    """Delete the first rows, and return whether others are left."""
    connection.require_indexes()
    row_id = connection.row_id_column
    statement = f"DELETE FROM {rows.table} WHERE {row_id} IN (SELECT {row_id} {rows.batch})"
    connection.execute(statement, rows.parameters)
    return rows.exist(connection)


def _delete_channels(connection: SqlConnection, rows: _Rows) -> list[int]:
    """Delete the first channels, mark their messages for purging, and return their IDs."""
    connection.require_indexes()
    channel_ids = [id for (id,) in connection.bulk(["id"], rows.batch, rows.parameters)]
    condition, ids = connection.in_condition("id", channel_ids)
    redact_thread_titles(connection, channel_ids)
    connection.execute(mark_purges_sql(condition), (ids,))
    connection.execute(f"DELETE FROM channels WHERE {condition}", (ids,))
    return channel_ids
