"""Accounts, passwords, tokens, second factors and single-use links in SQL."""

from collections.abc import Iterable

from hearth.core.models.accounts import (
    DELETED,
    Account,
    OneTimeLink,
    RecoveryCode,
    SecondFactor,
    TokenUse,
)
from hearth.core.models.users import Credential, Token, User
from hearth.store.directory.queries import Queries
from hearth.store.directory.sanctions import suspended
from hearth.store.directory.tables import Table
from hearth.store.directory.users import USERS
from hearth.store.sql.database import Connection

ACCOUNTS = Table(Account, "accounts", ["user_id"])
CREDENTIALS = Table(Credential, "credentials", ["user_id"])
TOKENS = Table(Token, "tokens", ["hash"])
TOKEN_USES = Table(TokenUse, "token_uses", ["hash"])
SECOND_FACTORS = Table(SecondFactor, "second_factors", ["user_id"])
RECOVERY_CODES = Table(RecoveryCode, "recovery_codes", ["user_id", "hash"])
LINKS = Table(OneTimeLink, "links", ["hash"])


class AccountQueries(Queries):
    """Reads of accounts and of how people log in."""

    async def credential(self, user_id: int) -> Credential | None:
        return await self._one(CREDENTIALS, "user_id = ?", user_id)

    async def token(self, hash: bytes) -> Token | None:
        return await self._one(TOKENS, "hash = ?", hash)

    async def token_hashes(self, user_ids: Iterable[int]) -> set[bytes]:
        wanted = list(user_ids)

        def read(connection: Connection) -> set[bytes]:
            condition, ids = connection.among("user_id", wanted)
            condition += f" AND NOT {suspended('tokens.user_id')}"
            rows = connection.all(f"SELECT hash FROM tokens WHERE {condition}", (ids,))  # noqa: S608
            return {row[0] for row in rows}

        return await self._database.read(read)

    async def tokens_of(self, user_id: int) -> list[Token]:
        return await self._few(TOKENS, "WHERE user_id = ? ORDER BY created_at_ms, hash", user_id)

    async def token_uses(self, user_id: int) -> dict[bytes, int]:
        rest = "WHERE hash IN (SELECT hash FROM tokens WHERE user_id = ?)"
        return {use.hash: use.used_at_ms for use in await self._few(TOKEN_USES, rest, user_id)}

    async def account(self, user_id: int) -> Account | None:
        return await self._one(ACCOUNTS, "user_id = ?", user_id)

    async def deleted_among(self, user_ids: Iterable[int]) -> set[int]:
        wanted = list(user_ids)

        def read(connection: Connection) -> set[int]:
            condition, parameter = connection.among("user_id", wanted)
            source = f"FROM accounts WHERE {condition} AND disabled = {DELETED}"
            return {id for (id,) in connection.bulk(["user_id"], source, (parameter,))}

        return await self._database.read(read)

    async def second_factor(self, user_id: int) -> SecondFactor | None:
        return await self._one(SECOND_FACTORS, "user_id = ?", user_id)

    async def recovery_codes(self, user_id: int) -> list[RecoveryCode]:
        return await self._few(RECOVERY_CODES, "WHERE user_id = ? ORDER BY hash", user_id)

    async def link(self, hash: bytes) -> OneTimeLink | None:
        return await self._one(LINKS, "hash = ?", hash)

    async def links(self, kind: str) -> list[OneTimeLink]:
        return await self._few(LINKS, "WHERE kind = ? ORDER BY expires_at_ms, hash", kind)

    async def departing(self) -> list[int]:
        source = (
            "FROM accounts a JOIN users u ON u.id = a.user_id WHERE a.disabled = 3"
            " AND u.username NOT LIKE 'deleted_user_%' ORDER BY u.bot DESC, u.id"
        )
        return await self._ids("u.id", source)

    async def has_people(self) -> bool:
        return await self._value("SELECT 1 FROM credentials LIMIT 1") is not None

    async def user_alike(self, skeleton: str) -> User | None:
        return await self._one(USERS, "skeleton = ?", skeleton)
