"""Passkeys, login codes and accounts at providers in SQL."""

from collections.abc import Sequence

from hearth.core.users.auth.login_codes import LoginCode
from hearth.core.users.auth.login_methods import (
    LEAVING,
    Passkey,
    PasskeyAccounts,
    SsoIdentity,
    UsedChallenge,
)
from hearth.core.users.auth.models import DELETED, RECOVERY_KEY_KIND, SUSPENDED
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

PASSKEYS = Table(Passkey, "passkeys", ids=["id"])
USED_CHALLENGES = Table(UsedChallenge, "used_challenges", ["user_id", "challenge"])
IDENTITIES = Table(SsoIdentity, "identities", ids=["id"])
LOGIN_CODES = Table(LoginCode, "login_codes", ["login"])

_IS_ENABLED = (
    "NOT EXISTS (SELECT 1 FROM accounts a"
    " WHERE a.user_id = identities.user_id AND a.disabled IN (?, ?))"
)


class LoginMethodQueries(BaseQueries):
    """Queries for passkeys, login codes and SSO identities."""

    async def passkey(self, credential_id: bytes) -> Passkey | None:
        """Return the passkey with the ID that its authenticator gave it."""
        return await self._one(PASSKEYS, "credential_id = ?", credential_id)

    async def passkeys(self, user_id: int) -> list[Passkey]:
        """Return a user's passkeys, oldest first."""
        return await self._few(PASSKEYS, "WHERE user_id = ? ORDER BY id", user_id)

    async def count_passkey_accounts(self, domain: str | None) -> PasskeyAccounts:
        """Count the accounts that have only passkeys, of which none belongs to `domain`."""
        source = (
            "FROM credentials c WHERE password_hash = ''"
            " AND user_id IN (SELECT user_id FROM passkeys)"
            " AND NOT EXISTS (SELECT 1 FROM passkeys WHERE user_id = c.user_id AND domain = ?)"
            " AND NOT EXISTS (SELECT 1 FROM identities WHERE user_id = c.user_id)"
            " AND NOT EXISTS (SELECT 1 FROM accounts"
            " WHERE user_id = c.user_id AND disabled IN (?, ?))"
        )
        no_key = "NOT EXISTS (SELECT 1 FROM links WHERE user_id = c.user_id AND kind = ?)"
        values = domain or "", SUSPENDED, DELETED
        accounts = await self._value(f"SELECT count(*) {source}", *values)
        without_key = await self._value(
            f"SELECT count(*) {source} AND {no_key}", *values, RECOVERY_KEY_KIND
        )
        return PasskeyAccounts(accounts or 0, without_key or 0)

    async def login_code(self, hash: bytes) -> LoginCode | None:
        """Return the login code whose short or long form has this hash, even if it has expired."""
        return await self._one(LOGIN_CODES, "link_hash = ? OR code_hash = ?", hash, hash)

    async def session_login_code(self, login: bytes) -> LoginCode | None:
        """Return the login code that the session with this token hash has created."""
        return await self._one(LOGIN_CODES, "login = ?", login)

    async def list_login_codes(self, before_ms: int) -> list[LoginCode]:
        """Return the login codes whose last wait began before a time."""
        return await self._few(LOGIN_CODES, "WHERE started_at_ms < ? ORDER BY login", before_ms)

    async def used_challenges(self, user_id: int) -> list[UsedChallenge]:
        """Return a user's used passkey challenges, including expired ones."""
        return await self._few(USED_CHALLENGES, "WHERE user_id = ? ORDER BY challenge", user_id)

    async def identity(self, issuer: str, subject: str) -> SsoIdentity | None:
        """Return the link of an account at a provider."""
        return await self._one(IDENTITIES, "issuer = ? AND subject = ?", issuer, subject)

    async def identities(self, user_id: int) -> list[SsoIdentity]:
        """Return a user's accounts at providers, the oldest link first."""
        return await self._few(IDENTITIES, "WHERE user_id = ? ORDER BY id", user_id)

    async def linked_user_ids(self, issuer: str) -> list[int]:
        """Return a provider's users, except suspended and deleted ones."""
        source = f"FROM identities WHERE issuer = ? AND {_IS_ENABLED}"
        return await self._ids("user_id", source, issuer, SUSPENDED, DELETED)

    async def leaving_identities(self) -> list[SsoIdentity]:
        """Return the identities with a pending removal, except of suspended and deleted users."""
        clause = f"WHERE grants LIKE ? AND {_IS_ENABLED} ORDER BY id"
        return await self._few(IDENTITIES, clause, f'%{LEAVING}"%', SUSPENDED, DELETED)

    async def unlinked_user_ids(self, issuers: Sequence[str], limit: int) -> list[int]:
        """Return users with a session but no link to these issuers, except bots and operators."""
        source = (
            "FROM users u WHERE bot = 0 AND guest = 0 AND id IN (SELECT user_id FROM tokens)"  # noqa: S608
            " AND NOT EXISTS (SELECT 1 FROM accounts a WHERE user_id = u.id AND a.operator = 1)"
            " AND NOT EXISTS (SELECT 1 FROM identities WHERE user_id = u.id"
            f" AND issuer IN ({', '.join('?' * len(issuers))})) ORDER BY id LIMIT ?"
        )
        return await self._ids("id", source, *issuers, limit)
