"""The people of imported guilds in SQL."""

from collections.abc import Iterable
from typing import TypeVar

from msgspec import Struct

from hearth.core.models.authors import (
    ERASED,
    PRESENT,
    AuthorSweep,
    Claim,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    Objection,
    Origin,
)
from hearth.store.directory.name_search import name_condition
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection, Value

Row = TypeVar("Row", bound=Struct)

_OF_AUTHOR = [("imported_authors", "author_id")]

ORIGINS = Table(Origin, "origins", ["guild_id"])
AUTHORS = Table(ImportedAuthor, "imported_authors")
FORMER_ACCESS = Table(FormerAccess, "former_access", ["author_id", "channel_id"])
CLAIMS = Table(Claim, "claims", ["author_id"])
CLAIM_REQUESTS = Table(ClaimRequest, "claim_requests", ["author_id", "user_id"])
CLAIM_SECRETS = Table(ClaimSecret, "claim_secrets", ["author_id", "kind"], follows=_OF_AUTHOR)
AUTHOR_SWEEPS = Table(AuthorSweep, "author_sweeps", ids=["id"], follows=_OF_AUTHOR)
OBJECTIONS = Table(Objection, "objections", ["mark"], grows="state")

AUTHOR_TABLES = (
    ORIGINS,
    AUTHORS,
    FORMER_ACCESS,
    CLAIMS,
    CLAIM_REQUESTS,
    CLAIM_SECRETS,
    AUTHOR_SWEEPS,
    OBJECTIONS,
)

_WITH_IDS = ("users", "guilds", "channels", "roles", "webhooks", "applications")
_CLAIMED = "EXISTS (SELECT 1 FROM claims WHERE author_id = imported_authors.id)"

_MARKS = 200
"""Marks in one statement."""


class AuthorQueries(Queries):
    """Reads of imported authors, claims and objections."""

    async def origin(self, guild_id: int) -> Origin | None:
        return await self._one(ORIGINS, "guild_id = ?", guild_id)

    async def origins(self) -> list[Origin]:
        return await self._few(ORIGINS, "ORDER BY guild_id")

    async def authors(self, guild_id: int, ids: Iterable[int]) -> list[ImportedAuthor]:
        return await self._of_guild(AUTHORS, guild_id, "id", ids)

    async def authors_marked(self, guild_id: int, marks: Iterable[str]) -> list[ImportedAuthor]:
        return await self._marked(AUTHORS, marks, "guild_id = ? AND", guild_id)

    async def authors_named(self, guild_id: int, username: str) -> list[ImportedAuthor]:
        rest = f"WHERE guild_id = ? AND username = ? AND state = {PRESENT} LIMIT 2"
        return await self._few(AUTHORS, rest, guild_id, username)

    async def authors_after(
        self, guild_id: int, after: int, limit: int, folded: str = "", claimed: bool | None = None
    ) -> list[ImportedAuthor]:
        scope = f"guild_id = ? AND id > ? AND state = {PRESENT}"
        source = f"FROM {AUTHORS.name} WHERE {scope}"
        named, values = await self._database.read(
            lambda c: name_condition(
                c, [folded], "folded", id="id", source=source, parameters=(guild_id, after)
            )
        )
        where = f"{scope} AND {named}"
        if claimed is not None:
            where += f" AND {_CLAIMED}" if claimed else f" AND NOT {_CLAIMED}"
        rest = f"WHERE {where} ORDER BY id LIMIT ?"
        return await self._many(AUTHORS, rest, guild_id, after, *values, limit)

    async def author_counts(self, guild_id: int) -> tuple[int, int]:
        statement = (
            "SELECT count(*), count(c.author_id) FROM imported_authors a"
            " LEFT JOIN claims c ON c.author_id = a.id WHERE a.guild_id = ? AND a.state = ?"
        )
        row = await self._database.read(lambda c: c.one(statement, (guild_id, PRESENT)))
        return (int(row[0]), int(row[1])) if row else (0, 0)

    async def erased_authors(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        wanted = list(ids)

        def read(connection: Connection) -> set[int]:
            among, values = connection.among("id", wanted)
            source = f"FROM imported_authors WHERE {among} AND guild_id + 0 = ? AND state = ?"
            return {row[0] for row in connection.bulk(["id"], source, (values, guild_id, ERASED))}

        return await self._database.read(read)

    async def taken_by_others(self, ids: Iterable[int]) -> set[int]:
        wanted = list(ids)

        def read(connection: Connection) -> set[int]:
            among, values = connection.among("id", wanted)
            sources = (f"FROM {table} WHERE {among}" for table in _WITH_IDS)
            return {row[0] for each in sources for row in connection.bulk(["id"], each, (values,))}

        return await self._database.read(read)

    async def former_access(self, author_id: int) -> list[FormerAccess]:
        return await self._many(FORMER_ACCESS, "WHERE author_id = ? ORDER BY channel_id", author_id)

    async def claims(self, guild_id: int, author_ids: Iterable[int]) -> list[Claim]:
        return await self._of_guild(CLAIMS, guild_id, "author_id", author_ids)

    async def claims_of(self, user_id: int) -> list[Claim]:
        return await self._few(CLAIMS, "WHERE user_id = ? ORDER BY author_id", user_id)

    async def claim_requests(self, guild_id: int, limit: int) -> list[ClaimRequest]:
        rest = "WHERE guild_id = ? ORDER BY at_ms, author_id, user_id LIMIT ?"
        return await self._many(CLAIM_REQUESTS, rest, guild_id, limit)

    async def claim_requests_for(self, author_id: int) -> list[ClaimRequest]:
        return await self._many(CLAIM_REQUESTS, "WHERE author_id = ? ORDER BY user_id", author_id)

    async def claim_requests_of(self, user_id: int) -> list[ClaimRequest]:
        return await self._few(CLAIM_REQUESTS, "WHERE user_id = ? ORDER BY author_id", user_id)

    async def claim_secrets(self, author_id: int) -> list[ClaimSecret]:
        return await self._few(CLAIM_SECRETS, "WHERE author_id = ? ORDER BY kind", author_id)

    async def author_sweeps(self) -> list[AuthorSweep]:
        return await self._many(AUTHOR_SWEEPS, "ORDER BY id")

    async def objections(self, marks: Iterable[str]) -> dict[str, int]:
        return {each.mark: each.state for each in await self._marked(OBJECTIONS, marks)}

    async def _of_guild(
        self, table: Table[Row], guild_id: int, key: str, ids: Iterable[int]
    ) -> list[Row]:
        wanted = list(ids)

        def read(connection: Connection) -> list[Row]:
            among, values = connection.among(key, wanted)
            # The sum keeps the engines from reading the whole guild by its index.
            rest = f"WHERE {among} AND guild_id + 0 = ? ORDER BY {key}"
            return table.many(connection, rest, (values, guild_id))

        return await self._database.read(read)

    async def _marked(
        self, table: Table[Row], marks: Iterable[str], where: str = "", *values: Value
    ) -> list[Row]:
        wanted = list(marks)

        def read(connection: Connection) -> list[Row]:
            found: list[Row] = []
            for start in range(0, len(wanted), _MARKS):
                some = wanted[start : start + _MARKS]
                rest = f"WHERE {where} mark IN ({', '.join('?' * len(some))})"
                found += table.many(connection, rest, (*values, *some))
            return found

        return await self._database.read(read)
