"""Caches tokens, so authenticating a call doesn't query SQL."""

import asyncio
import base64
import hashlib
from collections.abc import Awaitable, Callable, Collection
from functools import partial

from hearth.core.caches import BoundedDict
from hearth.core.commits import Commit
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.operations import Principal
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.auth.models import SecondFactor
from hearth.core.users.models import CONTENT_INTENT_FLAGS, Application, Token
from hearth.runtime.caches.fresh_reads import FreshReads
from hearth.runtime.caches.users import UserCache
from hearth.runtime.metadata import MetadataStore

MAX_ENTRIES = 250_000
"""Maximum number of cached tokens. The older half is evicted at once."""

MAX_REVOKED = 10_000
"""How many revoked tokens are remembered for workers whose cache lags behind."""

PEER_TTL_S = 30.0
"""How long another worker's answer is cached. It can lack two-factor authentication."""

GUEST_TOKEN_SUFFIX = ".guest"  # noqa: S105


def hash_token(token: str) -> bytes:
    """Return the hash under which a token is stored."""
    # The HTTP parser decodes invalid UTF-8 as lone surrogates.
    data = token.encode(errors="surrogateescape")
    if token.endswith(GUEST_TOKEN_SUFFIX):
        # A node of 0.2.0 would take a guest for a member, so it must not find their token.
        return hashlib.blake2s(data).digest()
    return hashlib.sha256(data).digest()


class TokenCache:
    """A cache of valid tokens. Commits remove revoked ones."""

    def __init__(self, metadata: MetadataStore, users: UserCache) -> None:
        self._metadata = metadata
        self._users = users
        self._principals: dict[bytes, Principal] = {}
        self._bot_tokens: dict[int, set[bytes]] = {}
        self._reads = FreshReads()
        self.revoked = BoundedDict[bytes, Token](MAX_REVOKED)
        """The most recently revoked tokens."""
        self.used: set[bytes] = set()
        """Tokens whose latest use has not been stored yet."""
        self.ask_peers: Callable[[int, bytes], Awaitable[Principal | None]] | None = None
        """In a cluster's worker: finds a connected user's token and channels without SQL."""

    async def authenticate(self, token: str, *, is_fresh: bool = False) -> Principal | None:
        """Return the caller with this token, or None if the token is invalid.

        The prefixes `Bot ` and `Bearer ` are optional. `is_fresh` bypasses the cache.
        """
        bare = token.removeprefix("Bot ").removeprefix("Bearer ").strip()
        digest = hash_token(bare)
        cached = self._principals.get(digest)
        if cached is not None and not is_fresh:
            self.used.add(digest)
            return cached
        try:
            principal = await self._reads.read(digest, partial(self._load, digest))
        except DatabaseUnavailableError:
            if cached is not None and self.is_cached(cached):
                return cached
            if self.ask_peers is None or (user_id := _claimed_user_id(bare)) is None:
                raise
            principal = await self._reads.read(digest, partial(self.ask_peers, user_id, digest))
            if principal is None or digest in self.revoked:
                raise
            asyncio.get_running_loop().call_later(PEER_TTL_S, self._evict, digest)
        if principal is not None:
            if len(self._principals) >= MAX_ENTRIES:
                self._principals = dict([*self._principals.items()][MAX_ENTRIES // 2 :])
            self._principals[digest] = principal
            if principal.kind == "bot":
                self._bot_tokens.setdefault(principal.user_id, set()).add(digest)
            self.used.add(digest)
        return principal

    async def preload(self, digest: bytes) -> None:
        """Cache a user's token by its hash, so that its next use doesn't wait for SQL."""
        principal = await self._reads.read(digest, partial(self._load, digest))
        if principal is not None and principal.kind == "user":
            self._principals[digest] = principal

    def _evict(self, digest: bytes) -> None:
        self._principals.pop(digest, None)

    async def _load(self, digest: bytes) -> Principal | None:
        caller = await self._metadata.token_owner(digest)
        if caller is None:
            return None
        user = caller.user
        self._users.add([user])
        return Principal(
            kind="bot" if user.bot else "user",
            user_id=user.id,
            token=digest,
            mfa=caller.mfa,
            content=caller.flags & CONTENT_INTENT_FLAGS != 0,
            guest=user.guest,
        )

    async def verify(self, principal: Principal) -> bool:
        """Return whether SQL still has a caller's token. Raises a 503 if it grants less by now."""
        stored = await self._metadata.token_owner(principal.token)
        if stored is None:
            return False
        await self._users.refresh([stored.user.id])
        has_content = stored.flags & CONTENT_INTENT_FLAGS != 0
        if principal.mfa > stored.mfa or (
            principal.kind == "bot" and principal.content > has_content
        ):
            raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})  # A 401 would log it out.
        return True

    def user_ids(self) -> set[int]:
        """Return the users whom `authenticate` would not load again."""
        return {principal.user_id for principal in self._principals.values()}

    def cached(self, digest: bytes) -> Principal | None:
        """Return the caller of a cached token."""
        return self._principals.get(digest)

    def is_cached(self, principal: Principal) -> bool:
        """Return whether a caller's token is still in the cache, and therefore valid."""
        return principal.token in self._principals

    def apply_commit(self, commit: Commit) -> None:
        """Evict the tokens that a commit deletes, and those of applications that it changes."""
        if commit.unknown_types:  # It may revoke any token.
            self.clear()
        for entity in commit.save:
            if isinstance(entity, Application):
                # The bot's access to message content may have changed.
                for digest in self._bot_tokens.pop(entity.bot_id, ()):
                    self._principals.pop(digest, None)
                self._reads.invalidate_all()  # Their users are not known yet.
            elif isinstance(entity, Token):  # A paused token is valid again.
                self.revoked.pop(entity.hash, None)
        for entity in commit.delete:
            if isinstance(entity, Token):
                self._principals.pop(entity.hash, None)
                self._bot_tokens.get(entity.user_id, set()).discard(entity.hash)
                self.used.discard(entity.hash)
                self.revoked[entity.hash] = entity
                self._reads.invalidate(entity.hash)
            elif isinstance(entity, SecondFactor):
                self.clear([entity.user_id])

    async def reload_revoked(self, user_ids: Collection[int] | None = None) -> None:
        """Accept paused tokens that are valid again, because that commit may have been missed."""
        before = {
            k: v for k, v in self.revoked.items() if user_ids is None or v.user_id in user_ids
        }
        if not before:
            return
        valid = await self._metadata.token_hashes({token.user_id for token in before.values()})
        for digest in valid & before.keys():
            if self.revoked.get(digest) is before[digest]:  # A commit during the read is newer.
                del self.revoked[digest]

    def clear(self, user_ids: Collection[int] | None = None) -> None:
        """Evict some users' tokens or all, because a commit may have been missed."""
        if user_ids is None:
            self._principals.clear()
        elif user_ids:
            cached = self._principals.items()
            self._principals = {key: who for key, who in cached if who.user_id not in user_ids}
        self._reads.invalidate_all()


def _claimed_user_id(token: str) -> int | None:
    """Return the user ID that a token begins with. It proves nothing."""
    try:
        user_id = int(base64.urlsafe_b64decode(token.partition(".")[0] + "=="))
    except ValueError:
        return None
    return user_id if 0 < user_id <= MAX_ID else None
