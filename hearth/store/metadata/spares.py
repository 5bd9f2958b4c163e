"""Compares access rules with their spare copies as they are read, so a flipped bit fails closed."""

# ruff: noqa: S608
import sqlite3
from collections.abc import Callable, Sequence
from functools import cache
from operator import itemgetter
from typing import TypeVar

from hearth.core.ports.errors import AlteredRuleError
from hearth.store.sql.database import Row, SqlConnection, Value
from hearth.store.sql.integrity import ALTERED_RULE, SPARE_CONDITION
from hearth.store.sql.sqlite import REPAIR_HINT, SqliteConnection
from hearth.store.suspicion import report_suspicion

Rows = TypeVar("Rows", bound=Sequence[Row])

_RESTRICTIONS = frozenset(
    {
        "accounts", "archive_consents", "bans", "bridge_consents", "bridge_members",
        "command_permissions", "departures", "integrations", "objections", "relationships",
        "second_factors", "settings", "welcomes",
    }
)  # fmt: skip
"""Tables in which a missing row gives access."""


def read_verified(
    connection: SqlConnection,
    read: Callable[[Sequence[str], str, Sequence[Value]], Rows],
    table: str,
    columns: Sequence[str],
    rest: str,
    parameters: Sequence[Value],
) -> Rows:
    """Return the rows of SELECT `columns` FROM `table` `rest`. Raises `AlteredRuleError`.

    `read` works like `SqlConnection.bulk`. The rows may have one further column.
    """
    source = f"FROM {table} {rest}"
    rule = connection.get_rule_columns(table) if isinstance(connection, SqliteConnection) else ()
    if not rule or not rest.startswith(("WHERE ", "LEFT JOIN ")):
        return read(columns, source, parameters)
    try:
        rows = read([*columns, _matches_spare(table, rule)], source, parameters)
        is_intact = all(map(itemgetter(-1), rows))
        if is_intact and table in _RESTRICTIONS and rest.startswith(f"WHERE {rule[0]} "):
            query = _counts_agree(table, columns, rest)
            is_intact = connection.one(query, [*parameters, *parameters]) == (1,)
    except sqlite3.DatabaseError as error:
        # A bad block in the spare copy must not take the intact table with it.
        code = getattr(error, "sqlite_errorcode", 0) & 0xFF
        if code in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_IOERR):
            report_suspicion(f"Table {table} or its spare copy is unreadable.")
        elif str(error) != "no query solution":  # Another version's planner may refuse the index.
            raise
        return read(columns, source, parameters)
    if not is_intact:
        problem = f"Table {table} is damaged: {ALTERED_RULE}."
        report_suspicion(problem)
        raise AlteredRuleError(f"{problem} {REPAIR_HINT}")
    return rows


@cache
def _matches_spare(table: str, columns: tuple[str, ...]) -> str:
    equal = " AND ".join(f"spare.{column} IS {table}.{column}" for column in columns)
    return (
        f"EXISTS (SELECT 1 FROM {table} spare INDEXED BY {table}_spare"
        f" WHERE {SPARE_CONDITION} AND {equal})"
    )


def _counts_agree(table: str, columns: Sequence[str], rest: str) -> str:
    """Return one statement for both counts, so that no write comes between them."""
    select = f"SELECT {', '.join(columns)} FROM {table}"
    spares = f"INDEXED BY {table}_spare WHERE {SPARE_CONDITION} AND {rest.removeprefix('WHERE ')}"
    return (
        f"SELECT (SELECT count(*) FROM ({select} {rest}))"
        f" = (SELECT count(*) FROM ({select} {spares}))"
    )
