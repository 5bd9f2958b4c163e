"""Reads of everything that a log-in needs, in as few steps as possible.

If thousands of people log in at once, each statement costs more than its rows, because its thread
waits for the interpreter. One statement therefore reads for many people.
"""

from collections.abc import Iterable
from functools import partial

from msgspec.structs import replace

from hearth.core.models.entering import Caller, Entering
from hearth.core.models.settings import Personal
from hearth.store.directory.accounts import ACCOUNTS
from hearth.store.directory.mail import MAIL_ADDRESSES
from hearth.store.directory.private import private_channels
from hearth.store.directory.queries import Queries
from hearth.store.directory.sanctions import suspended
from hearth.store.directory.social import personal, watchers
from hearth.store.sql.database import KEYS, Connection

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

# The names of tables and columns come from this code. `{user}` and `{u}` are conditions.
_LISTED = {
    kind: f"SELECT user_id, {kind} AS kind, {column} AS id FROM {table} WHERE {{user}}"  # noqa: S608
    for kind, (column, table) in _LISTS.items()
}


def _flag(kind: int, tables: list[str]) -> str:
    """Return a statement with one row of this kind for each user who is in one of the tables."""
    found = (f"EXISTS (SELECT 1 FROM {table} t WHERE t.user_id = u.id)" for table in tables)  # noqa: S608
    return f"SELECT u.id, {kind}, 0 FROM users u WHERE {{u}} AND ({' OR '.join(found)})"  # noqa: S608


_FOUND = [*_LISTED.values(), *(_flag(kind, tables) for kind, tables in _ROWS.items())]
_AUDIENCE = [_LISTED[_GUILDS], _flag(_TIES, ["relationships", "recipients"])]

_CALLERS = (
    "FROM tokens t LEFT JOIN applications a ON a.bot_id = t.user_id"
    " LEFT JOIN second_factors f ON f.user_id = t.user_id WHERE t.hash IN ({})"
    f" AND NOT {suspended('t.user_id')}"
)

Kinds = dict[int, list[int]]
"""The kinds of rows that a user has, each with its IDs in order."""


def _callers(connection: Connection, hashes: list[bytes]) -> dict[bytes, Caller]:
    # Statements have only three sizes, because each one is cached.
    size = next(each for each in (1, 8, KEYS) if each >= len(hashes))
    columns = [connection.in_hex("t.hash"), "t.user_id", "f.user_id", "a.flags"]
    source = _CALLERS.format(",".join("?" * size))
    rows = connection.bulk(columns, source, hashes + hashes[:1] * (size - len(hashes)))
    return {
        bytes.fromhex(hash): Caller(user_id, factor is not None, flags or 0)
        for hash, user_id, factor, flags in rows
    }


def _kinds(parts: list[str], connection: Connection, user_ids: list[int]) -> dict[int, Kinds]:
    """Return what the statements in `parts` find about these users."""
    user, ids = connection.among("user_id", user_ids)
    union = " UNION ALL ".join(parts).format(user=user, u=connection.among("u.id", ())[0])
    source = f"FROM ({union}) AS found ORDER BY id"
    found: dict[int, Kinds] = {}
    for user_id, kind, id in connection.bulk(["user_id", "kind", "id"], source, [ids] * len(parts)):
        found.setdefault(user_id, {}).setdefault(kind, []).append(id)
    return found


_found = partial(_kinds, _FOUND)

Wanted = tuple[int, frozenset[int]]
"""A user, and the kinds of rows to read."""


def _rest(connection: Connection, wanted: list[Wanted]) -> dict[Wanted, Entering]:
    """Return everything but the lists of IDs."""

    def having(*some: int) -> list[int]:
        return [user_id for user_id, kinds in wanted if not kinds.isdisjoint(some)]

    private = private_channels(connection, having(_PRIVATE))
    accounts = ACCOUNTS.by(connection, "user_id", having(_ACCOUNT))
    addresses = MAIL_ADDRESSES.by(connection, "user_id", having(_ADDRESS))
    own = personal(connection, having(_TIES, _OTHERS), archived=False)
    watching = watchers(connection, having(_TIES, _PRIVATE))
    return {
        (i, kinds): Entering(
            guild_ids=[],
            private=private.get(i, []),
            account=next(iter(accounts[i]), None),
            mfa=_FACTOR in kinds,
            address=next(iter(addresses[i]), None),
            personal=own.get(i, Personal()),
            watchers=watching.get(i, []),
        )
        for i, kinds in wanted
    }


class EnteringQueries(Queries):
    """Reads for log-ins."""

    async def caller(self, hash: bytes) -> Caller | None:
        return await self._database.read_for(_callers, hash)

    async def entering(self, user_id: int, *, bot: bool = False) -> Entering:
        # Most tables have nothing about most users. The first statement tells which ones do.
        found = await self._database.read_for(_found, user_id) or {}
        guild_ids = found.get(_GUILDS, [])
        if found.keys() <= {_GUILDS}:
            return Entering(guild_ids=guild_ids)
        kinds = frozenset(found) - ({_PRIVATE} if bot else set[int]())
        rest = await self._database.read_for(_rest, (user_id, kinds), one_moment=True)
        assert rest is not None
        return replace(rest, guild_ids=guild_ids, private_ids=found.get(_PRIVATE, []))

    async def memberships(self, user_ids: Iterable[int], *, private: bool) -> list[tuple[int, int]]:
        wanted, (column, table) = list(user_ids), _LISTS[_PRIVATE if private else _GUILDS]

        def read(connection: Connection) -> list[tuple[int, int]]:
            condition, ids = connection.among("user_id", wanted)
            rows = connection.bulk(["user_id", column], f"FROM {table} WHERE {condition}", [ids])
            return [(user_id, key) for user_id, key in rows]

        return await self._database.read(read)

    async def audiences(self, user_ids: Iterable[int]) -> dict[int, tuple[list[int], list[int]]]:
        wanted = list(user_ids)

        def read(connection: Connection) -> dict[int, tuple[list[int], list[int]]]:
            found = {i: Kinds() for i in wanted} | _kinds(_AUDIENCE, connection, wanted)
            watching = watchers(connection, [i for i, kinds in found.items() if _TIES in kinds])
            return {i: (kinds.get(_GUILDS, []), watching.get(i, [])) for i, kinds in found.items()}

        return await self._database.read(read)
