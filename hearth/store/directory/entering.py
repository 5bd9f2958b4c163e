"""Reads of everything that a log-in needs, in as few steps as possible.

If thousands of people log in at once, each step of a thread costs more than the read itself.
"""

from collections.abc import Iterable

from hearth.core.models.entering import Caller, Entering
from hearth.core.models.settings import Personal
from hearth.store.directory.accounts import ACCOUNTS
from hearth.store.directory.mail import MAIL_ADDRESSES
from hearth.store.directory.private import private_channels
from hearth.store.directory.queries import Queries
from hearth.store.directory.social import personal, watchers
from hearth.store.sql.database import Connection

_GUILDS, _PRIVATE, _ACCOUNT, _FACTOR, _ADDRESS, _TIES, _OTHERS = range(7)

_LISTS = {_GUILDS: ("guild_id", "members"), _PRIVATE: ("channel_id", "recipients")}
_ROWS = {
    _ACCOUNT: ["accounts"],
    _FACTOR: ["second_factors"],
    _ADDRESS: ["mail_addresses"],
    _TIES: ["relationships"],
    _OTHERS: [
        "notes",
        "settings",
        "notification_settings",
        "read_states",
        "pin_acks",
        "dismissed_mentions",
    ],
}

# The names of tables and columns come from this code.
_PARTS = [
    *(
        f"SELECT {kind} AS kind, {column} AS id FROM {table} WHERE user_id = ?"  # noqa: S608
        for kind, (column, table) in _LISTS.items()
    ),
    *(
        f"SELECT {kind}, 0 WHERE EXISTS (SELECT 1 FROM {table} WHERE user_id = ?)"  # noqa: S608
        for kind, tables in _ROWS.items()
        for table in tables
    ),
]
_FOUND = f"FROM ({' UNION ALL '.join(_PARTS)}) AS found ORDER BY kind, id"

_AUDIENCE = (
    "FROM (SELECT 0 AS kind, guild_id AS id FROM members WHERE user_id = ?"
    " UNION ALL SELECT 1, 0 WHERE EXISTS (SELECT 1 FROM relationships WHERE user_id = ?)"
    " OR EXISTS (SELECT 1 FROM recipients WHERE user_id = ?)) AS found ORDER BY kind, id"
)


class EnteringQueries(Queries):
    """Reads for log-ins."""

    async def caller(self, hash: bytes) -> Caller | None:
        statement = (
            "SELECT t.user_id, (SELECT 1 FROM second_factors f WHERE f.user_id = t.user_id),"
            " (SELECT a.flags FROM applications a WHERE a.bot_id = t.user_id)"
            " FROM tokens t WHERE t.hash = ?"
        )
        row = await self._database.read(lambda c: c.one(statement, (hash,)))
        return None if row is None else Caller(row[0], row[1] is not None, row[2] or 0)

    async def entering(self, user_id: int, *, bot: bool = False) -> Entering:
        # Most tables have nothing about most users. The first statement tells which ones do.
        found: dict[int, list[int]] = {}
        parameters = [user_id] * len(_PARTS)
        rows = await self._database.read(lambda c: c.bulk(["kind", "id"], _FOUND, parameters))
        for kind, id in rows:
            found.setdefault(kind, []).append(id)
        guild_ids = found.pop(_GUILDS, [])
        if not found:
            return Entering(guild_ids=guild_ids)

        def read(connection: Connection) -> Entering:
            mine = "user_id = ?", (user_id,)
            has_ties, has_private = _TIES in found, _PRIVATE in found and not bot
            return Entering(
                guild_ids=guild_ids,
                private_ids=found.get(_PRIVATE, []),
                private=private_channels(connection, user_id) if has_private else [],
                account=ACCOUNTS.one(connection, *mine) if _ACCOUNT in found else None,
                mfa=_FACTOR in found,
                address=MAIL_ADDRESSES.one(connection, *mine) if _ADDRESS in found else None,
                personal=(
                    personal(connection, user_id, archived=False)
                    if has_ties or _OTHERS in found
                    else Personal()
                ),
                watchers=watchers(connection, user_id) if has_ties or has_private else [],
            )

        return await self._database.read(read, one_moment=True)

    async def memberships(self, user_ids: Iterable[int], *, private: bool) -> list[tuple[int, int]]:
        wanted, (column, table) = list(user_ids), _LISTS[_PRIVATE if private else _GUILDS]

        def read(connection: Connection) -> list[tuple[int, int]]:
            condition, ids = connection.among("user_id", wanted)
            rows = connection.bulk(["user_id", column], f"FROM {table} WHERE {condition}", [ids])
            return [(user_id, key) for user_id, key in rows]

        return await self._database.read(read)

    async def audience(self, user_id: int) -> tuple[list[int], list[int]]:
        def read(connection: Connection) -> tuple[list[int], list[int]]:
            rows = connection.bulk(["kind", "id"], _AUDIENCE, [user_id] * 3)
            guild_ids = [id for kind, id in rows if not kind]
            has_others = len(rows) > len(guild_ids)
            return guild_ids, watchers(connection, user_id) if has_others else []

        return await self._database.read(read)
