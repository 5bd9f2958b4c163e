"""Asks providers whether their users still have access, and locks the accounts of those who don't.

`docs/develop/design/permissions.md` explains why some rejections only start a grace period.
"""

import asyncio
import logging
import random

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
from hearth.core.users.auth.models import ACTIVE, DELETED, DISABLED, SUSPENDED, Account
from hearth.core.users.auth.ports import SsoProviderError, SsoRejection
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

logger = logging.getLogger(__name__)

CONCURRENCY = 4

LEASE_MS = 60_000
"""How long a sent token is left alone. Providers revoke a session whose token is used twice."""

OUTAGE_FAILURES = 8
"""A run ends after this many temporary failures in a row."""

MASS_LOSS_USERS, MASS_LOSS_SHARE = 3, 0.9
"""If so many users lose everything at once, a mistake is likelier than their removal."""


async def recheck_identities(runtime: Runtime) -> float | None:
    """Check all linked accounts, and return the seconds until the next run."""
    providers = runtime.auth.sso_providers.items()
    intervals = {
        id: float(item.policy.recheck_s) for id, item in providers if item.policy.recheck_s
    }
    runtime.auth.sso_problems = [await _ProviderCheck(runtime, id).run() for id in intervals]
    return min(intervals.values(), default=None)


class _ProviderCheck:
    def __init__(self, runtime: Runtime, provider_id: str) -> None:
        self._runtime, self._id = runtime, provider_id
        self._provider = runtime.auth.sso_providers[provider_id]
        self._policy = self._provider.policy
        self._problem = ""
        self._confirmed = self._failures = 0
        self._losses: list[tuple[SsoIdentity, tuple[str, ...] | None]] = []
        """Users who lost access or all groups. None stands for a rejected token."""

    async def run(self) -> str:
        """Check the provider's users. Return what the operator must fix, if anything."""
        await self._validate_grants()
        pending = await self._runtime.metadata.active_identities(self._provider.issuer)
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
        await asyncio.gather(*(self._drain(pending) for _ in range(CONCURRENCY)))
        lost = len(self._losses)
        is_mass_loss = lost >= max(MASS_LOSS_USERS, MASS_LOSS_SHARE * (lost + self._confirmed))
        if is_mass_loss:
            self._problem = (
                "It rejects nearly all users, or reports no groups for them. They keep their access"
                " for grace_hours. Check required_group, groups_claim and the provider."
            )
        for identity, groups in self._losses:
            was_spared = groups is None and identity.unconfirmed_since_ms is not None
            if (is_mass_loss or was_spared) and await self._is_in_grace(identity):
                continue
            if groups is None or not self._policy.admits(groups):
                after = await self._lock(identity, SUSPENDED)
            else:
                after = await self._save(identity, replace(identity, unconfirmed_since_ms=None))
            if after and groups is not None:
                await sync_groups(self._runtime, self._policy, after, groups)
        return self._problem and f"Account checks with {self._provider.name} fail. {self._problem}"

    async def _validate_grants(self) -> None:
        for guild_id, roles in roles_by_guild(self._policy.grants_of(self._policy.groups)).items():
            snapshot = await self._runtime.load_membership(guild_id, ())
            if unknown := roles - snapshot.roles.keys() if snapshot else {guild_id}:
                self._problem = f"The setting groups has an unknown ID: {min(unknown)}."

    async def _drain(self, pending: list[SsoIdentity]) -> None:
        while pending and self._failures < OUTAGE_FAILURES:
            identity = pending.pop()
            try:
                await self._check(identity)
                self._failures = 0
            except SsoProviderError as error:
                logger.warning("account not checked user=%d reason=%s", identity.user_id, error)
                if error.failure is FailureKind.TEMPORARY:
                    self._failures += 1
                else:
                    self._problem = str(error)
            except (ApiError, StorageFullError) as error:
                reason = failure_reason(error)
                logger.warning("account not checked user=%d reason=%s", identity.user_id, reason)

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
            return self._losses.append((identity, None))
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
        if not await self._is_in_grace(identity):
            await self._lock(identity, DISABLED)

    async def _is_in_grace(self, identity: SsoIdentity) -> bool:
        """Start the grace period if necessary, and return whether it still runs."""
        runtime, since_ms = self._runtime, identity.unconfirmed_since_ms
        if since_ms is None:
            await self._save(identity, replace(identity, unconfirmed_since_ms=runtime.wall_ms()))
        return since_ms is None or runtime.expiry_clock.now_ms() < since_ms + self._policy.grace_ms

    async def _lock(self, identity: SsoIdentity, state: int) -> SsoIdentity | None:
        after = replace(identity, locked=True, refresh_token=None, unconfirmed_since_ms=None)
        return await self._save(identity, after, state)

    async def _save(
        self, before: SsoIdentity, after: SsoIdentity, state: int = ACTIVE
    ) -> SsoIdentity | None:
        change = IdentityChange(before, after, state)
        return after if await change_identity(self._runtime, change) else None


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
    is_closed = account.disabled in (SUSPENDED, DELETED) or any(row.locked for row in identities)
    if after.locked and is_closed:  # A login here must not lift someone else's lock.
        return False
    entry = OperatorLogEntry(
        id=runtime.make_id(),
        at_ms=runtime.wall_ms(),
        uid=UNKNOWN_UID,
        action="sso_lock" if after.locked else "sso_unlock",
        target_id=user_id,
        summary=f"{'Disable' if after.locked else 'Enable'} <@{user_id}> for {after.issuer}",
    )
    await set_account_state(runtime, scope.aggregate, user_id, body.state, rows=[after, entry])
    return True
