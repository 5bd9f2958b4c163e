"""SQL queries that find users by a part of their name."""

from collections.abc import Sequence

from hearth.core.messages.search.users import NameMatch, rank_names
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.name_search import like_pattern
from hearth.store.sql.database import SqlConnection, Value

SCANNED_ACCOUNTS = 25_000
"""Accounts whose names one lookup reads, oldest first. Newer ones need their whole username."""

FOLDED_ROWS = 5000
"""Rows with non-ASCII names that one query passes to Python."""

_NAMES = "coalesce(u.imported_name, u.username)", "u.global_name"
"""The names that others see. An imported author's `username` is internal."""


def _match_names(
    connection: SqlConnection,
    folded: str,
    limit: int,
    source: str,
    parameters: Sequence[Value],
    *,
    are_members: bool = False,
) -> list[NameMatch]:
    """Return the best matches in `source`, a FROM clause with a condition that calls users `u`.

    As in `name_search.py`, SQL matches ASCII names and Python matches the rest. If the rows
    `are_members`, called `m`, they have nicknames, and a user can have several of them.
    """
    names = [*_NAMES, "m.nick"] if are_members else _NAMES
    columns, pattern = ["u.id", *names], like_pattern(folded)
    contains = " OR ".join(map(connection.like, names))
    equals = " OR ".join(f"lower({name}) = ?" for name in names)
    # A username is unique, so it must get past any number of equal display names.
    order = (
        f"CASE WHEN u.username = ? THEN 0 WHEN {equals} THEN 1 WHEN {contains} THEN 2 ELSE 3 END"
    )
    anywhere, whole, prefix = ([text] * len(names) for text in (pattern, folded, pattern[1:]))
    matching = f"{source} AND ({contains})"
    values = *parameters, *anywhere, folded, *whole, *prefix, limit
    if are_members:
        best = f"SELECT u.id {matching} GROUP BY u.id ORDER BY min({order}), u.id LIMIT ?"
        rows = connection.bulk(columns, f"{source} AND u.id IN ({best})", (*parameters, *values))
    else:
        rows = connection.bulk(columns, f"{matching} ORDER BY {order}, u.id LIMIT ?", values)
    if folded:
        non_ascii = " OR ".join(map(connection.non_ascii, names))
        # Many names differ from their folded form only in the first letter, so those come first.
        likely = f"CASE WHEN {contains} THEN 0 ELSE 1 END"
        tails = [like_pattern(folded[1:])] * len(names)
        rows += connection.bulk(
            columns,
            f"{source} AND ({non_ascii}) ORDER BY {likely}, u.id LIMIT ?",
            (*parameters, *tails, FOLDED_ROWS),
        )
    matches: dict[int, NameMatch] = {}
    for user_id, username, global_name, *nick in rows:
        rank = rank_names(folded, [username, global_name, *nick])
        if rank is not None and (user_id not in matches or rank < matches[user_id].rank):
            matches[user_id] = NameMatch(rank, user_id, *nick)
    return sorted(matches.values(), key=lambda match: match.rank)[:limit]


class UserLookupQueries(BaseQueries):
    """Queries for users by name. Each kind of user has its own `limit`.

    The reads are `consistent`, because short reads would otherwise wait in a batch with them.
    """

    async def match_participants(
        self, aggregate_ids: Sequence[int], folded: str, limit: int
    ) -> list[NameMatch]:
        """Return the matching members of these guilds, and recipients of these DMs."""

        def read(connection: SqlConnection) -> list[NameMatch]:
            in_guild, ids = connection.in_condition("m.guild_id", aggregate_ids)
            in_dm, _ = connection.in_condition("r.channel_id", aggregate_ids)
            joined = "members m JOIN users u ON u.id = m.user_id"
            members = f"FROM {joined} WHERE {in_guild} AND m.guest_channel_id IS NULL"
            recipient_ids = f"SELECT r.user_id FROM recipients r WHERE {in_dm}"  # noqa: S608
            recipients = f"FROM users u WHERE u.id IN ({recipient_ids})"
            return [
                *_match_names(connection, folded, limit, members, [ids], are_members=True),
                *_match_names(connection, folded, limit, recipients, [ids]),
            ]

        return await self._database.read(read, consistent=True)

    async def match_possible_authors(
        self, guild_ids: Sequence[int], folded: str, limit: int
    ) -> list[NameMatch]:
        """Return these guilds' matching imported authors, and any matching accounts."""

        def read(connection: SqlConnection) -> list[NameMatch]:
            in_guild, ids = connection.in_condition("u.imported_in", guild_ids)
            imported = f"FROM users u WHERE {in_guild}"
            named = "FROM users u WHERE u.username = ?"
            accounts = (
                "FROM (SELECT id, username, global_name, imported_name FROM users"
                " WHERE imported_in IS NULL ORDER BY id LIMIT ?) u WHERE 1 = 1"
            )
            return [
                *_match_names(connection, folded, limit, named, [folded]),
                *_match_names(connection, folded, limit, imported, [ids]),
                *_match_names(connection, folded, limit, accounts, [SCANNED_ACCOUNTS]),
            ]

        return await self._database.read(read, consistent=True)
