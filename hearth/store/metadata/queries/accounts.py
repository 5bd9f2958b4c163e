"""Accounts, passwords, tokens, second factors and single-use links in SQL."""

from collections.abc import Iterable

from hearth.core.errors import LAST_OPERATOR, ApiError
from hearth.core.users.auth.models import (
    ACTIVE,
    DELETED,
    Account,
    OneTimeLink,
    RecoveryCode,
    SecondFactor,
    TokenUse,
)
from hearth.core.users.models import Credential, Token, User
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.sanctions import suspended_condition
from hearth.store.metadata.queries.users import USERS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

ACCOUNTS = Table(Account, "accounts", ["user_id"])
CREDENTIALS = Table(Credential, "credentials", ["user_id"])
TOKENS = Table(Token, "tokens", ["hash"])
TOKEN_USES = Table(TokenUse, "token_uses", ["hash"])
SECOND_FACTORS = Table(SecondFactor, "second_factors", ["user_id"])
RECOVERY_CODES = Table(RecoveryCode, "recovery_codes", ["user_id", "hash"])
LINKS = Table(OneTimeLink, "links", ["hash"])


def require_other_operator(connection: SqlConnection, user_id: int) -> None:
    """Enforce `KeepOperator`."""
    ACCOUNTS.lock(connection, "operator = 1")
    others = "operator = 1 AND disabled = ? AND user_id <> ?"
    if ACCOUNTS.one(connection, others, [ACTIVE, user_id]) is None:
        raise ApiError(LAST_OPERATOR)


class AccountQueries(BaseQueries):
    """Queries for accounts and credentials."""

    async def credential(self, user_id: int) -> Credential | None:
        """Return a user's password hash."""
        return await self._one(CREDENTIALS, "user_id = ?", user_id)

    async def token(self, hash: bytes) -> Token | None:
        """Return the token whose SHA-256 is `hash`."""
        return await self._one(TOKENS, "hash = ?", hash)

    async def token_hashes(self, user_ids: Iterable[int]) -> set[bytes]:
        """Return the hashes of all tokens of these users."""
        requested = list(user_ids)

        def read(connection: SqlConnection) -> set[bytes]:
            condition, ids = connection.in_condition("user_id", requested)
            condition += f" AND NOT {suspended_condition('tokens.user_id')}"
            rows = connection.all(f"SELECT hash FROM tokens WHERE {condition}", (ids,))  # noqa: S608
            return {row[0] for row in rows}

        return await self._database.read(read)

    async def user_tokens(self, user_id: int) -> list[Token]:
        """Return every token of a user, oldest first."""
        return await self._few(TOKENS, "WHERE user_id = ? ORDER BY created_at_ms, hash", user_id)

    async def has_token_from(self, user_id: int, address: bytes) -> bool:
        """Return whether a user has logged in from an address."""
        return await self._one(TOKENS, "user_id = ? AND address = ?", user_id, address) is not None

    async def token_uses(self, user_id: int) -> dict[bytes, int]:
        """Return when each of a user's tokens was last used: epoch milliseconds by hash."""
        clause = "WHERE hash IN (SELECT hash FROM tokens WHERE user_id = ?)"
        return {use.hash: use.used_at_ms for use in await self._few(TOKEN_USES, clause, user_id)}

    async def account(self, user_id: int) -> Account | None:
        """Return a user's private account data. None means the defaults."""
        return await self._one(ACCOUNTS, "user_id = ?", user_id)

    async def deleted_user_ids(self, user_ids: Iterable[int]) -> set[int]:
        """Return the users whose accounts are deleted."""
        requested = list(user_ids)

        def read(connection: SqlConnection) -> set[int]:
            condition, parameter = connection.in_condition("user_id", requested)
            source = f"FROM accounts WHERE {condition} AND disabled = {DELETED}"
            return {id for (id,) in connection.bulk(["user_id"], source, (parameter,))}

        return await self._database.read(read)

    async def second_factor(self, user_id: int) -> SecondFactor | None:
        """Return a user's authenticator."""
        return await self._one(SECOND_FACTORS, "user_id = ?", user_id)

    async def recovery_codes(self, user_id: int) -> list[RecoveryCode]:
        """Return a user's unused recovery codes."""
        return await self._few(RECOVERY_CODES, "WHERE user_id = ? ORDER BY hash", user_id)

    async def one_time_link(self, hash: bytes) -> OneTimeLink | None:
        """Return the single-use link whose SHA-256 is `hash`, even if it has expired."""
        return await self._one(LINKS, "hash = ?", hash)

    async def list_links_by_user(self, user_id: int) -> list[OneTimeLink]:
        """Return a user's one-time links of all kinds."""
        return await self._few(LINKS, "WHERE user_id = ? ORDER BY hash", user_id)

    async def one_time_links(self, kind: str) -> list[OneTimeLink]:
        """Return every single-use link of a kind, expired ones included, by expiry."""
        return await self._few(LINKS, "WHERE kind = ? ORDER BY expires_at_ms, hash", kind)

    async def pending_deletions(self) -> list[int]:
        """Return the IDs of users whose deletion has begun but not ended, bots first."""
        source = (
            "FROM accounts a JOIN users u ON u.id = a.user_id WHERE a.disabled = 3"
            " AND u.username NOT LIKE 'deleted_user_%' ORDER BY u.bot DESC, u.id"
        )
        return await self._ids("u.id", source)

    async def has_accounts(self) -> bool:
        """Return whether anyone can log in."""
        return await self._value("SELECT 1 FROM credentials LIMIT 1") is not None

    async def oldest_account_id(self) -> int | None:
        """Return the ID of the first person who has signed up here."""
        return await self._value(
            "SELECT id FROM users WHERE imported_in IS NULL AND bot = 0 AND guest = 0"
            " ORDER BY id LIMIT 1"
        )

    async def user_by_skeleton(self, skeleton: str) -> User | None:
        """Return the user whose name has this confusable skeleton (see `usernames.py`)."""
        return await self._one(USERS, "skeleton = ?", skeleton)
