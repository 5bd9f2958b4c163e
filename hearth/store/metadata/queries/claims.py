"""SQL queries for imported authors and claims."""

from collections.abc import Iterable
from typing import TypeVar

from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.imports.claims.models import (
    ERASED,
    PRESENT,
    AuthorClaim,
    AuthorSweep,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    ImportOrigin,
    Objection,
)
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.name_search import name_condition
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

Row = TypeVar("Row", bound=Struct)

_OF_AUTHOR = [("imported_authors", "author_id")]

ORIGINS = Table(ImportOrigin, "origins", ["guild_id"])
AUTHORS = Table(ImportedAuthor, "imported_authors")
FORMER_ACCESS = Table(FormerAccess, "former_access", ["author_id", "channel_id"])
CLAIMS = Table(AuthorClaim, "claims", ["author_id"])
CLAIM_REQUESTS = Table(ClaimRequest, "claim_requests", ["author_id", "user_id"])
CLAIM_SECRETS = Table(ClaimSecret, "claim_secrets", ["author_id", "kind"], parents=_OF_AUTHOR)
AUTHOR_SWEEPS = Table(AuthorSweep, "author_sweeps", ids=["id"], parents=_OF_AUTHOR)
OBJECTIONS = Table(Objection, "objections", ["mark"], monotonic="state")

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

_ID_TABLES = ("users", "guilds", "channels", "roles", "webhooks", "applications")
_CLAIMED = "EXISTS (SELECT 1 FROM claims WHERE author_id = imported_authors.id)"

_HASH_BATCH_SIZE = 200
"""Hashes per statement."""


class ClaimQueries(BaseQueries):
    """Queries for imported authors, claims and objections."""

    async def get_import_origin(self, guild_id: int) -> ImportOrigin | None:
        """Return where a guild was imported from."""
        return await self._one(ORIGINS, "guild_id = ?", guild_id)

    async def list_import_origins(self) -> list[ImportOrigin]:
        """Return the origins of all imported guilds."""
        return await self._few(ORIGINS, "ORDER BY guild_id")

    async def get_authors(self, guild_id: int, ids: Iterable[int]) -> list[ImportedAuthor]:
        """Return the authors of a guild among `ids`."""
        return await self._select_in_guild(AUTHORS, guild_id, "id", ids)

    async def get_authors_by_hash(
        self, guild_id: int, marks: Iterable[str]
    ) -> list[ImportedAuthor]:
        """Return a guild's authors by ID hash."""
        return await self._select_by_hash(AUTHORS, marks, "guild_id = ? AND", guild_id)

    async def find_authors_by_username(self, guild_id: int, username: str) -> list[ImportedAuthor]:
        """Return up to two authors with this normalized former username."""
        clause = f"WHERE guild_id = ? AND username = ? AND state = {PRESENT} LIMIT 2"
        return await self._few(AUTHORS, clause, guild_id, username)

    async def list_authors(
        self, guild_id: int, after: int, limit: int, folded: str = "", claimed: bool | None = None
    ) -> list[ImportedAuthor]:
        """Return a page of the authors who are PRESENT and whose names contain `folded`, by ID."""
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
        clause = f"WHERE {where} ORDER BY id LIMIT ?"
        return await self._many(AUTHORS, clause, guild_id, after, *values, limit)

    async def count_authors(self, guild_id: int) -> tuple[int, int]:
        """Return the number of authors who are PRESENT, and of the claimed ones among them."""
        statement = (
            "SELECT count(*), count(c.author_id) FROM imported_authors a"
            " LEFT JOIN claims c ON c.author_id = a.id WHERE a.guild_id = ? AND a.state = ?"
        )
        row = await self._database.read(lambda c: c.one(statement, (guild_id, PRESENT)))
        return (int(row[0]), int(row[1])) if row else (0, 0)

    async def get_erased_author_ids(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        """Return the erased authors among `ids`."""
        id_list = list(ids)

        def read(connection: SqlConnection) -> set[int]:
            condition, values = connection.in_condition("id", id_list)
            source = f"FROM imported_authors WHERE {condition} AND guild_id + 0 = ? AND state = ?"
            return {row[0] for row in connection.bulk(["id"], source, (values, guild_id, ERASED))}

        return await self._database.read(read)

    async def find_used_ids(self, ids: Iterable[int]) -> set[int]:
        """Return those `ids` that a user, guild, channel, role, webhook or application has."""
        id_list = list(ids)

        def read(connection: SqlConnection) -> set[int]:
            condition, values = connection.in_condition("id", id_list)
            sources = (f"FROM {table} WHERE {condition}" for table in _ID_TABLES)
            return {
                row[0] for source in sources for row in connection.bulk(["id"], source, (values,))
            }

        return await self._database.read(read)

    async def list_former_members(self, thread_id: int) -> list[FormerAccess]:
        """Return the authors who belonged to a private thread at the source."""
        clause = "WHERE channel_id = ? AND thread = 1 ORDER BY author_id"
        return await self._many(FORMER_ACCESS, clause, thread_id)

    async def list_guild_claims(self, guild_id: int) -> list[AuthorClaim]:
        """Return all claims in a guild."""
        return await self._many(CLAIMS, "WHERE guild_id = ? ORDER BY author_id", guild_id)

    async def list_former_access(self, author_id: int) -> list[FormerAccess]:
        """Return an author's overwrites and private threads."""
        return await self._many(FORMER_ACCESS, "WHERE author_id = ? ORDER BY channel_id", author_id)

    async def get_claims(self, guild_id: int, author_ids: Iterable[int]) -> list[AuthorClaim]:
        """Return the claims on these authors of a guild."""
        return await self._select_in_guild(CLAIMS, guild_id, "author_id", author_ids)

    async def list_user_claims(self, user_id: int) -> list[AuthorClaim]:
        """Return a user's claims in all guilds."""
        return await self._few(CLAIMS, "WHERE user_id = ? ORDER BY author_id", user_id)

    async def list_claim_requests(self, guild_id: int, limit: int) -> list[ClaimRequest]:
        """Return the oldest requests of a guild."""
        clause = "WHERE guild_id = ? ORDER BY at_ms, author_id, user_id LIMIT ?"
        return await self._many(CLAIM_REQUESTS, clause, guild_id, limit)

    async def list_author_claim_requests(self, author_id: int) -> list[ClaimRequest]:
        """Return the requests for one author."""
        return await self._many(CLAIM_REQUESTS, "WHERE author_id = ? ORDER BY user_id", author_id)

    async def list_user_claim_requests(self, user_id: int) -> list[ClaimRequest]:
        """Return a user's requests in all guilds."""
        return await self._few(CLAIM_REQUESTS, "WHERE user_id = ? ORDER BY author_id", user_id)

    async def list_claim_secrets(self, author_id: int) -> list[ClaimSecret]:
        """Return an author's code and personal link, including expired ones."""
        return await self._few(CLAIM_SECRETS, "WHERE author_id = ? ORDER BY kind", author_id)

    async def list_author_sweeps(self) -> list[AuthorSweep]:
        """Return the pending sweeps, oldest first. Those of a deleted guild wait for it."""
        return await self._many(AUTHOR_SWEEPS, f"WHERE {IN_LIVE_GUILD} ORDER BY id")

    async def get_objections(self, marks: Iterable[str]) -> dict[str, int]:
        """Return the objection state for each ID hash that has one."""
        return {
            objection.mark: objection.state
            for objection in await self._select_by_hash(OBJECTIONS, marks)
        }

    async def _select_in_guild(
        self, table: Table[Row], guild_id: int, key: str, ids: Iterable[int]
    ) -> list[Row]:
        id_list = list(ids)

        def read(connection: SqlConnection) -> list[Row]:
            condition, values = connection.in_condition(key, id_list)
            # The `+ 0` stops the query planner from scanning the whole guild by its index.
            clause = f"WHERE {condition} AND guild_id + 0 = ? ORDER BY {key}"
            return table.many(connection, clause, (values, guild_id))

        return await self._database.read(read)

    async def _select_by_hash(
        self, table: Table[Row], marks: Iterable[str], where: str = "", *values: Value
    ) -> list[Row]:
        hashes = list(marks)

        def read(connection: SqlConnection) -> list[Row]:
            rows: list[Row] = []
            for batch in batched(hashes, _HASH_BATCH_SIZE):
                clause = f"WHERE {where} mark IN ({', '.join('?' * len(batch))})"
                rows += table.many(connection, clause, (*values, *batch))
            return rows

        return await self._database.read(read)
