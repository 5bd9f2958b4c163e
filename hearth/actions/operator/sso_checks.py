"""Asks providers whether their users still have access, and locks the accounts of those who don't.

`docs/develop/design/permissions.md` explains why some rejections only start a grace period.
"""

import asyncio
import logging
import random
from collections.abc import Generator
from contextlib import contextmanager

from msgspec.structs import replace

from hearth.actions.operator.account_deletion import set_account_state
from hearth.actions.users.auth.sso import REFRESH_PURPOSE, confirmed_identity, redirect_uri
from hearth.actions.users.auth.sso_groups import change_identity, roles_by_guild, sync_groups
from hearth.core.encryption import unseal
from hearth.core.errors import ApiError
from hearth.core.operations import operation
from hearth.core.operator.models import UNKNOWN_UID, OperatorLogEntry
from hearth.core.ports.errors import StorageFullError, failure_reason
from hearth.core.retry import FailureKind
from hearth.core.users.auth.login_methods import IdentityChange, SsoIdentity
from hearth.core.users.auth.models import ACTIVE, DELETED, SUSPENDED, Account
from hearth.core.users.auth.ports import SsoProviderError, SsoRejection
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

logger = logging.getLogger(__name__)

MIN_CONCURRENCY, MAX_CONCURRENCY, USERS_PER_TASK = 4, 64, 500

MAX_RUN_S = 1800
"""A removal can take two runs to have an effect."""

MAX_LISTED_USERS = 20

LEASE_MS = 60_000
"""How long a sent token is left alone. Providers revoke a session whose token is used twice."""

OUTAGE_FAILURES = 8
"""A run ends after this many temporary failures in a row."""

MASS_LOSS_USERS, MASS_LOSS_SHARE = 3, 0.9
"""If so many users lose everything at once, a mistake is likelier than their removal."""

MASS_LOSS_DELAY_S = 1200
"""The operator's time to fix that mistake. With the longest `recheck_s`, it fits in an hour."""


async def recheck_identities(runtime: Runtime) -> float | None:
    """Check all linked accounts, and return the seconds until the next run."""
    providers = runtime.auth.sso_providers.items()
    checks = [_ProviderCheck(runtime, id) for id, item in providers if item.policy.recheck_s]
    if not checks:
        return None
    problems = await asyncio.gather(*(check.run() for check in checks))
    runtime.auth.sso_problems = [*problems, await _describe_unlinked_users(runtime)]
    return max(1.0, float(min(check.next_at for check in checks) - runtime.clock.now()))


async def _describe_unlinked_users(runtime: Runtime) -> str:
    """Name the users who bypass `sso_only`. Logging them out would leave them no way to link."""
    if not runtime.settings.sso_only:
        return ""
    issuers = [provider.issuer for provider in runtime.auth.sso_providers.values()]
    ids = await runtime.metadata.unlinked_user_ids(issuers, MAX_LISTED_USERS)
    names = ", ".join(sorted(user.username for user in await runtime.metadata.users(ids)))
    return names and (
        f"No provider can remove logged-in users without a linked account, including: {names}."
        " Ask them to link their accounts, or disable them."
    )


class _ProviderCheck:
    def __init__(self, runtime: Runtime, provider_id: str) -> None:
        self._runtime, self._id = runtime, provider_id
        self._provider = runtime.auth.sso_providers[provider_id]
        self._policy = self._provider.policy
        self._problem = ""
        self._confirmed = self._refreshed = self._failures = 0
        self._losses: list[tuple[SsoIdentity, tuple[str, ...] | None]] = []
        """Users who lost access or all groups. None stands for a rejected token."""
        self._idle: list[SsoIdentity] = []
        """Users whose token was rejected after an outage."""
        self._started_at = runtime.clock.now()
        self.next_at = self._started_at + self._policy.recheck_s

    async def run(self) -> str:
        """Check the provider's users. Return what the operator must fix, if anything."""
        pending = await self._runtime.metadata.linked_user_ids(self._provider.issuer)
        try:
            # An outage must neither leave tokens in doubt, nor end a grace period.
            if pending:
                await self._provider.require_available(
                    redirect_uri(self._runtime.settings.origin, self._id)
                )
        except SsoProviderError as error:
            logger.warning("accounts not checked provider=%s reason=%s", self._id, error)
            self._problem = str(error)
            pending.clear()
        random.shuffle(pending)  # Accounts that always fail must not hide the others.
        tasks = min(MIN_CONCURRENCY + len(pending) // USERS_PER_TASK, MAX_CONCURRENCY)
        await asyncio.gather(*(self._drain(pending) for _ in range(tasks)))
        if self._runtime.clock.now() - self._started_at > MAX_RUN_S:
            self._problem = "They are so slow that removing a user can take more than an hour."
        await self._apply_losses()
        name = self._provider.name
        failure = self._problem and f"Account checks with {name} fail. {self._problem}"
        return f"{failure} {await self._describe_unknown_ids()}".strip()

    async def _apply_losses(self) -> None:
        for identity in self._idle:
            if len(self._idle) > self._refreshed or identity.unconfirmed_since_ms is not None:
                with self._isolate(identity.user_id):
                    await self._require_login(identity)
            else:  # Most tokens outlasted the outage, so this one was revoked.
                self._losses.append((identity, None))
        lost = len(self._losses)
        is_mass_loss = lost >= max(MASS_LOSS_USERS, MASS_LOSS_SHARE * (lost + self._confirmed))
        for identity, groups in self._losses:
            with self._isolate(identity.user_id):
                await self._apply_loss(identity, groups, is_mass_loss=is_mass_loss)
        if is_mass_loss:
            self.next_at = min(self.next_at, self._runtime.clock.now() + MASS_LOSS_DELAY_S + 1)
            self._problem = (
                "It rejects nearly all users, or reports no groups for them. They lose access after"
                f" {MASS_LOSS_DELAY_S // 60} minutes. Check required_group, groups_claim and the"
                " provider."
            )

    async def _apply_loss(
        self, identity: SsoIdentity, groups: tuple[str, ...] | None, *, is_mass_loss: bool
    ) -> None:
        if is_mass_loss and await self._is_in_grace(identity, MASS_LOSS_DELAY_S * 1000):
            return
        # A login undoes a lock, but leaving a guild loses nicknames and unmapped roles for good.
        stay = is_mass_loss and await self._is_in_grace(identity, self._policy.grace_ms)
        if groups is None or not self._policy.admits(groups):
            after = await self._lock(identity)
        else:
            since_ms = identity.unconfirmed_since_ms if stay else None
            after = await self._save(identity, replace(identity, unconfirmed_since_ms=since_ms))
        if after and groups is not None:
            await sync_groups(self._runtime, self._policy, after, groups, stay=stay)

    async def _describe_unknown_ids(self) -> str:
        unknown: list[str] = []
        for guild_id, roles in roles_by_guild(self._policy.grants_of(self._policy.groups)).items():
            snapshot = await self._runtime.load_membership(guild_id, ())
            if snapshot:
                unknown += [f"{guild_id}/{id}" for id in roles - snapshot.roles.keys()]
            else:
                unknown.append(str(guild_id))
        ids = ", ".join(sorted(unknown))
        return ids and f"sso.{self._id}.groups has unknown IDs: {ids}. Correct them and restart."

    async def _drain(self, pending: list[int]) -> None:
        while pending and self._failures < OUTAGE_FAILURES:
            with self._isolate(user_id := pending.pop()):
                for identity in await self._runtime.metadata.identities(user_id):
                    if identity.issuer == self._provider.issuer:
                        await self._check(identity)
                self._failures = 0

    @contextmanager
    def _isolate(self, user_id: int) -> Generator[None]:
        """Record a failure, so that the run continues with the other users."""
        try:
            yield
        except SsoProviderError as error:
            logger.warning("account not checked user=%d reason=%s", user_id, error)
            if error.failure is FailureKind.TEMPORARY:
                self._failures += 1
            else:
                self._problem = str(error)
        except (ApiError, StorageFullError) as error:
            logger.warning("account not checked user=%d reason=%s", user_id, failure_reason(error))

    async def _check(self, identity: SsoIdentity) -> None:
        runtime, policy, now = self._runtime, self._policy, self._runtime.wall_ms()
        token = unseal(runtime.settings.key, REFRESH_PURPOSE, identity.refresh_token or b"")
        if token is None:
            return await self._require_login(identity)
        sent = replace(identity, sent_at_ms=now)
        if abs(now - (identity.sent_at_ms or 0)) < LEASE_MS or not await self._save(identity, sent):
            return None
        try:
            result = await self._provider.refresh(token, maybe_used=identity.sent_at_ms is not None)
        except SsoProviderError as error:
            if not error.maybe_processed:
                await self._save(sent, identity)
            raise
        if isinstance(result, SsoRejection):
            await self._save(sent, identity)
            if result is SsoRejection.UNCLEAR:
                return await self._require_login(identity)
            if result is SsoRejection.IDLE:
                return self._idle.append(identity)
            return self._losses.append((identity, None))
        self._refreshed += 1
        after, groups = confirmed_identity(runtime, policy, identity, result), result.groups
        if groups is not None and (not policy.admits(groups) or (identity.grants and not groups)):
            after = replace(after, unconfirmed_since_ms=identity.unconfirmed_since_ms)
            await self._save(sent, after)
            return self._losses.append((after, groups))
        self._confirmed += bool(groups) or not policy.uses_groups
        self._problem = result.problem or self._problem
        if await self._save(sent, after) and groups is not None:
            await sync_groups(runtime, policy, after, groups)
        return None

    async def _require_login(self, identity: SsoIdentity) -> None:
        """Lock an account that cannot be checked, once its user has had time to log in again."""
        if not await self._is_in_grace(identity, self._policy.grace_ms):
            await self._lock(identity)

    async def _is_in_grace(self, identity: SsoIdentity, grace_ms: int) -> bool:
        """Start the grace period if necessary, and return whether it still runs."""
        runtime, since_ms = self._runtime, identity.unconfirmed_since_ms
        if since_ms is None:
            await self._save(identity, replace(identity, unconfirmed_since_ms=runtime.wall_ms()))
        return since_ms is None or runtime.expiry_clock.now_ms() < since_ms + grace_ms

    async def _lock(self, identity: SsoIdentity) -> SsoIdentity | None:
        after = replace(identity, locked=True, refresh_token=None, unconfirmed_since_ms=None)
        return await self._save(identity, after)

    async def _save(self, before: SsoIdentity, after: SsoIdentity) -> SsoIdentity | None:
        return (
            after if await change_identity(self._runtime, IdentityChange(before, after)) else None
        )


@operation(name="update_identity", commits=True)
async def update_identity(scope: SystemUserScope, user_id: int, body: IdentityChange) -> bool:
    """Store an identity, and lock or unlock its account. Return False if the change is outdated."""
    runtime, after = scope.runtime, body.after
    identities = await runtime.metadata.identities(user_id)
    stored = next((row for row in identities if row.id == after.id), None)
    if stored is None or body.before not in (None, stored):
        return False
    if stored.locked == after.locked:
        await runtime.write([after])
        return True
    account = await runtime.metadata.account(user_id) or Account(user_id=user_id)
    if after.locked and account.disabled in (SUSPENDED, DELETED):
        return False  # A login here must not lift someone else's lock.
    entry = OperatorLogEntry(
        id=runtime.make_id(),
        at_ms=runtime.wall_ms(),
        uid=UNKNOWN_UID,
        action="sso_lock" if after.locked else "sso_unlock",
        target_id=user_id,
        summary=f"{'Disable' if after.locked else 'Enable'} <@{user_id}> for {after.issuer}",
    )
    state = SUSPENDED if after.locked else ACTIVE
    await set_account_state(runtime, scope.aggregate, user_id, state, rows=[after, entry])
    return True
