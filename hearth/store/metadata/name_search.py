"""Case- and accent-insensitive name search that behaves the same in SQLite and PostgreSQL.

Neither database folds text like `core.text.words`, so SQL matches ASCII names and Python matches
the rest. Nothing depends on how an earlier version folded a stored name.
"""

from collections.abc import Callable, Sequence

from hearth.core.text.words import fold
from hearth.store.sql.database import SqlConnection, Value

_PAGE_SIZE = 2000
"""Rows that are folded at a time."""


def name_condition(
    connection: SqlConnection,
    terms: Sequence[str],
    column: str,
    *,
    id: str,
    source: str,
    parameters: Sequence[Value] = (),
    key: Callable[[str], str] = fold,
) -> tuple[str, list[Value]]:
    """Return a condition that `column` contains all `terms`, and its parameters.

    `source` is a FROM clause with a condition, in which `id` identifies the named entity.
    """
    folded_terms = [folded for term in terms if (folded := key(term.replace("\0", " ")))]
    if not folded_terms:
        return "1 = 1", []
    paged = f"{source} AND {connection.non_ascii(column)} AND {id} >= ? ORDER BY {id} LIMIT ?"
    ids: list[int] = []
    first = 0
    while True:
        rows = connection.bulk([id, column], paged, (*parameters, first, _PAGE_SIZE))
        ids += [row[0] for row in rows if all(map(key(row[1]).__contains__, folded_terms))]
        if len(rows) < _PAGE_SIZE:
            break
        first = max(rows[-1][0], first + 1)  # The last ID can have more rows.
    among, value = connection.in_condition(id, ids)
    likes = " AND ".join([connection.like(column)] * len(folded_terms))
    return f"({likes} OR {among})", [*map(like_pattern, folded_terms), value]


def like_pattern(text: str) -> str:
    """Return the pattern for `SqlConnection.like` that finds `text` anywhere."""
    return f"%{text.replace('!', '!!').replace('%', '!%').replace('_', '!_')}%"
