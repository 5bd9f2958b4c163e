"""Batched queries for authentication and READY.

When thousands of clients connect at once, the cost per statement dominates, because its thread
waits for the GIL. Each statement therefore serves many users.
"""

from collections.abc import Iterable
from functools import partial

from msgspec.structs import replace

from hearth.core.users.ready import ReadyData, TokenOwner
from hearth.core.users.settings import UserState
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.accounts import ACCOUNTS
from hearth.store.metadata.queries.dms import request_open_dms
from hearth.store.metadata.queries.email import EMAIL_ADDRESSES
from hearth.store.metadata.queries.relationships import (
    request_presence_watchers,
    request_user_states,
)
from hearth.store.metadata.queries.sanctions import suspended_condition
from hearth.store.metadata.queries.users import USERS
from hearth.store.sql.database import MAX_BATCH_KEYS, SqlConnection

_GUILDS, _DMS, _ACCOUNT, _FACTOR, _ADDRESS, _RELATIONSHIPS, _OTHERS, _ALERT = range(8)
_CHARACTERS = 8

_LISTS = {_GUILDS: ("guild_id", "members"), _DMS: ("channel_id", "recipients")}
_ROWS = {
    _ACCOUNT: ["accounts"],
    _FACTOR: ["second_factors"],
    _ADDRESS: ["mail_addresses"],
    _RELATIONSHIPS: ["relationships"],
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
_LIST_QUERIES = {
    kind: f"SELECT user_id, {kind} AS kind, {column} AS id FROM {table} WHERE {{user}}"  # noqa: S608
    for kind, (column, table) in _LISTS.items()
}


def _exists_query(kind: int, tables: list[str]) -> str:
    """Return a statement with one row of this kind for each user who is in one of the tables."""
    clauses = (f"EXISTS (SELECT 1 FROM {table} t WHERE t.user_id = u.id)" for table in tables)  # noqa: S608
    return f"SELECT u.id, {kind}, 0 FROM users u WHERE {{u}} AND ({' OR '.join(clauses)})"  # noqa: S608


_PROBE_QUERIES = [
    *_LIST_QUERIES.values(),
    *(_exists_query(kind, tables) for kind, tables in _ROWS.items()),
    f"SELECT user_id, {_ALERT}, max(id) FROM security_events"  # noqa: S608
    " WHERE {user} AND alert = 1 GROUP BY user_id",
    f"SELECT DISTINCT user_id, {_CHARACTERS}, 0 FROM characters WHERE {{user}}",  # noqa: S608
]


_TOKEN_OWNERS = (
    "FROM tokens JOIN users u ON u.id = tokens.user_id"
    " LEFT JOIN applications a ON a.bot_id = tokens.user_id"
    " LEFT JOIN second_factors f ON f.user_id = tokens.user_id WHERE tokens.hash IN ({})"
    f" AND NOT {suspended_condition('tokens.user_id')}"
)

IdsByKind = dict[int, list[int]]
"""The kinds of rows that a user has, each with its IDs in order."""


def _load_token_owners(connection: SqlConnection, hashes: list[bytes]) -> dict[bytes, TokenOwner]:
    # Pad to one of three sizes, so that the statement cache stays effective.
    size = next(batch_size for batch_size in (1, 8, MAX_BATCH_KEYS) if batch_size >= len(hashes))
    columns = [connection.to_hex("tokens.hash"), "f.user_id", "a.flags"]
    columns += [f"u.{column}" for column in USERS.columns]
    source = _TOKEN_OWNERS.format(",".join("?" * size))
    padded = hashes + hashes[:1] * (size - len(hashes))
    rows = connection.bulk(columns, source, padded)
    return {
        bytes.fromhex(hash): TokenOwner(USERS.from_row(user), factor is not None, flags or 0)
        for hash, factor, flags, *user in rows
    }


def _probe_tables(
    parts: list[str], connection: SqlConnection, user_ids: list[int]
) -> dict[int, IdsByKind]:
    """Return what the statements in `parts` find about these users."""
    user, ids = connection.in_condition("user_id", user_ids)
    union = " UNION ALL ".join(parts).format(user=user, u=connection.in_condition("u.id", ())[0])
    source = f"FROM ({union}) AS found ORDER BY id"
    probed: dict[int, IdsByKind] = {}
    for user_id, kind, id in connection.bulk(["user_id", "kind", "id"], source, [ids] * len(parts)):
        probed.setdefault(user_id, {}).setdefault(kind, []).append(id)
    return probed


_probe_all = partial(_probe_tables, _PROBE_QUERIES)
_probe_lists = partial(_probe_tables, [*_LIST_QUERIES.values()])

ReadyRequest = tuple[int, frozenset[int]]
"""A user, and the kinds of rows to read."""


def _load_details(
    connection: SqlConnection, requested: list[ReadyRequest]
) -> dict[ReadyRequest, ReadyData]:
    """Return everything but the lists of IDs."""

    def having(*some: int) -> list[int]:
        return [user_id for user_id, kinds in requested if not kinds.isdisjoint(some)]

    get_private = request_open_dms(connection, having(_DMS))
    get_accounts = ACCOUNTS.request_groups(connection, "user_id", having(_ACCOUNT))
    get_addresses = EMAIL_ADDRESSES.request_groups(connection, "user_id", having(_ADDRESS))
    get_states = request_user_states(connection, having(_RELATIONSHIPS, _OTHERS), archived=False)
    get_watching = request_presence_watchers(connection, having(_RELATIONSHIPS, _DMS))
    private, accounts, addresses = get_private(), get_accounts(), get_addresses()
    states, watching = get_states(), get_watching()
    return {
        (i, kinds): ReadyData(
            guild_ids=[],
            private=private.get(i, []),
            account=next(iter(accounts[i]), None),
            mfa=_FACTOR in kinds,
            address=next(iter(addresses[i]), None),
            personal=states.get(i, UserState()),
            watchers=watching.get(i, []),
        )
        for i, kinds in requested
    }


class ReadyQueries(BaseQueries):
    """Reads for logins."""

    async def token_owner(self, hash: bytes) -> TokenOwner | None:
        """Return the owner of a token with this hash."""
        return await self._database.read_batched(_load_token_owners, hash)

    async def ready_data(self, user_id: int, *, bot: bool = False) -> ReadyData:
        """Return everything that READY needs about a user.

        A `bot` gets no DMs and no watchers: it can have thousands of them.
        """
        # Most users have no rows in most tables, so probe first.
        probed = await self._database.read_batched(_probe_all, user_id) or {}
        guild_ids = probed.get(_GUILDS, [])
        (alert_id,) = probed.get(_ALERT, [0])
        has_characters = _CHARACTERS in probed
        if probed.keys() <= {_GUILDS, _ALERT, _CHARACTERS}:
            return ReadyData(
                guild_ids=guild_ids, security_alert_id=alert_id, has_characters=has_characters
            )
        kinds = frozenset(probed) - {_ALERT, _CHARACTERS} - ({_DMS} if bot else set[int]())
        clause = await self._database.read_batched(_load_details, (user_id, kinds), consistent=True)
        assert clause is not None
        return replace(
            clause,
            guild_ids=guild_ids,
            private_ids=probed.get(_DMS, []),
            security_alert_id=alert_id,
            has_characters=has_characters,
        )

    async def aggregate_ids(self, user_id: int) -> tuple[list[int], list[int]]:
        """Return the IDs of a user's guilds, and of their DMs."""
        probed = await self._database.read_batched(_probe_lists, user_id) or {}
        return probed.get(_GUILDS, []), probed.get(_DMS, [])

    async def memberships(self, user_ids: Iterable[int], *, private: bool) -> list[tuple[int, int]]:
        """Return the guilds of these users, or their `private` channels, as (user, aggregate)."""
        requested, (column, table) = list(user_ids), _LISTS[_DMS if private else _GUILDS]

        def read(connection: SqlConnection) -> list[tuple[int, int]]:
            condition, ids = connection.in_condition("user_id", requested)
            rows = connection.bulk(["user_id", column], f"FROM {table} WHERE {condition}", [ids])
            return [(user_id, key) for user_id, key in rows]

        return await self._database.read(read)
