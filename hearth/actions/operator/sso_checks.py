"""Asks providers whether their users still have access, and acts only on evidence.

| A check shows | Effect |
| --- | --- |
| The account is confirmed | Its groups apply. |
| The user was removed | The account is locked. |
| Anything else, for one account | Its grace period runs, and then it is locked. |
| Anything else, for everybody | The operator gets an alert, and nobody is locked. |
| Nothing, because the data is unconfirmed | The grace period runs, even during an outage. |
"""

import asyncio
import logging
import random
from collections.abc import Generator
from contextlib import contextmanager

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.account_deletion import set_account_state
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import GuildSelector, find_guild_id
from hearth.actions.users.auth.sso import REFRESH_PURPOSE, confirmed_identity
from hearth.actions.users.auth.sso_groups import change_identity, roles_by_guild, sync_groups
from hearth.actions.users.auth.sso_removals import (
    MemberRemoval,
    kick_members,
    list_removals,
    remove_members,
)
from hearth.core.encryption import unseal
from hearth.core.errors import ApiError
from hearth.core.operations import operation
from hearth.core.operator.models import UNKNOWN_UID, OperatorLogEntry, format_alert_time
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.retry import FailureKind
from hearth.core.users.auth.login_methods import RESTORED, IdentityChange, SsoIdentity
from hearth.core.users.auth.models import ACTIVE, DELETED, SUSPENDED, Account
from hearth.core.users.auth.ports import SsoProfile, SsoProviderError, SsoRejection
from hearth.core.users.auth.sso_policy import DEFAULT_RECHECK_S
from hearth.runtime.expiry_clock import MAX_SKEW_MS
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope, SystemUserScope

logger = logging.getLogger(__name__)

MIN_CONCURRENCY, MAX_CONCURRENCY, USERS_PER_TASK = 4, 64, 500

MAX_RUN_S = 1800
"""A removal can take two runs to have an effect."""

MAX_LISTED_USERS = 20

LEASE_MS = 60_000
"""How long a sent token is left alone. Providers revoke a session whose token is used twice."""

MAX_FAILURES = 8
"""A run stops sending requests after this many new failures in a row."""

MAX_PAUSE_S = 30
"""A run waits this long for a provider's `Retry-After`. A longer one counts as an outage."""

STOP_TIMEOUT_S = 3

MIN_GRACE_AFTER_OUTAGE_MS = 3_600_000

MASS_LOSS_USERS, MASS_LOSS_SHARE = 3, 0.9
"""If so many users lose everything at once, a mistake is likelier than their removal."""

MASS_LOSS_DELAY_S = 1200
"""The operator's time to fix that mistake. With the longest `recheck_s`, it fits in an hour."""


async def recheck_identities(runtime: Runtime) -> float | None:
    """Check all linked accounts, and return the seconds until the next run."""
    providers = runtime.auth.sso_providers
    checks = [_ProviderCheck(runtime, id) for id in providers if providers[id].policy.recheck_s]
    if not checks and not any(provider.policy.groups for provider in providers.values()):
        return None
    problems = await _run_checks(checks) if checks else []
    await remove_members(runtime, [identity for check in checks for identity in check.leaving])
    runtime.auth.sso_problems = [
        await _describe_removals(runtime),
        *problems,
        await _describe_unlinked_users(runtime),
    ]
    waits = [check.next_at - runtime.clock.now() for check in checks]
    return max(1.0, float(min(waits, default=DEFAULT_RECHECK_S)))


async def _run_checks(checks: "list[_ProviderCheck]") -> list[str]:
    """Run the checks. A stop lets the open requests finish, because they replace their tokens."""
    tasks = [asyncio.create_task(check.run()) for check in checks]
    try:
        await asyncio.wait(tasks)
    except asyncio.CancelledError:
        for check in checks:
            check.is_stopping = True
        await asyncio.wait(tasks, timeout=STOP_TIMEOUT_S)
        raise
    finally:
        for task in tasks:
            task.cancel()
    return [task.result() for task in tasks]


class RemovedMembers(Struct):
    """The number of members who were kicked."""

    removed: int


@operation()
async def confirm_sso_removals(scope: OperatorScope, body: GuildSelector) -> RemovedMembers:
    """Kick the members whose groups no longer grant a guild, however many they are."""
    runtime = scope.runtime
    guild_id = await find_guild_id(runtime, body.guild)
    await log_operator_action(scope, "confirm_removals", guild_id)
    user_ids = (await list_removals(runtime)).get(guild_id, ())
    removed = await kick_members(runtime, guild_id, MemberRemoval([*user_ids], 0, True))
    runtime.auth.sso_problems[:1] = [await _describe_removals(runtime)]
    return RemovedMembers(removed)


async def _describe_removals(runtime: Runtime) -> str:
    """Return the alert for the removals that wait for the operator, if any."""
    return " ".join(
        [
            f"The groups of {len(user_ids)} of its members no longer grant the community"
            f' "{snapshot.required_guild.name}". They stay until you correct the group map or the'
            f" provider, or run `hearth admin confirm-removals {guild_id}`."
            for guild_id, user_ids in sorted((await list_removals(runtime)).items())
            if user_ids and (snapshot := await runtime.load_membership(guild_id, ()))
        ]
    )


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
    """One run over a provider's accounts. It collects all responses before it takes anything."""

    def __init__(self, runtime: Runtime, provider_id: str) -> None:
        self._runtime, self._id = runtime, provider_id
        self._provider = runtime.auth.sso_providers[provider_id]
        self._policy = self._provider.policy
        self._problem = ""
        """A problem for the operator, even if other accounts pass."""
        self._last_error = "The last request got no response."
        self._confirmed = self._failures = 0
        self._is_throttled = self._was_idle = self.is_stopping = False
        self._losses: list[tuple[SsoIdentity, tuple[str, ...] | None]] = []
        """Accounts that lost access or all groups. None stands for a removed user."""
        self._ambiguous: list[SsoIdentity] = []
        self._expired: list[SsoIdentity] = []
        """Accounts without a working token, which only a login can confirm."""
        self._failed: list[SsoIdentity] = []
        self._skipped: list[SsoIdentity] = []
        self._withheld: list[SsoIdentity] = []
        """Accounts whose tokens were not sent, because another copy of the data may need them."""
        self._is_data_confirmed = False
        self.leaving: list[SsoIdentity] = []
        """Accounts whose current groups no longer grant one of their guilds."""
        self.next_at = runtime.clock.now() + self._policy.recheck_s

    async def run(self) -> str:
        """Check the provider's users. Return what the operator must know, if anything."""
        started_at = self._runtime.clock.now()
        pending = await self._runtime.metadata.linked_user_ids(self._provider.issuer)
        random.shuffle(pending)  # Accounts that always fail must not hide the others.
        tasks = min(MIN_CONCURRENCY + len(pending) // USERS_PER_TASK, MAX_CONCURRENCY)
        self._is_data_confirmed = (await self._runtime.stamps.read_status()).may_destroy
        await asyncio.gather(*(self._drain(pending) for _ in range(tasks)))
        if self.is_stopping:
            return ""
        if self._runtime.clock.now() - started_at > MAX_RUN_S:
            self._problem = "They are so slow that removing a user can take more than an hour."
        if len(self._ambiguous) > max(self._confirmed, 0 if self._was_idle else 1):
            self._expired += self._ambiguous
        else:  # Most tokens work, or only one in regular use failed, so these were revoked.
            self._losses += [(identity, None) for identity in self._ambiguous]
        await self._apply_losses()
        await self._apply_grace()
        name = self._provider.name
        failure = self._problem and f"Account checks with {name} fail. {self._problem}"
        unknown_ids = await self._describe_unknown_ids()
        parts = self._describe_restore(), failure, unknown_ids
        return " ".join(filter(None, parts))

    async def _drain(self, pending: list[int]) -> None:
        while pending and not self.is_stopping:
            with _isolate(user_id := pending.pop()):
                for identity in await self._runtime.metadata.identities(user_id):
                    if identity.issuer == self._provider.issuer:
                        await self._check(identity)

    async def _check(self, identity: SsoIdentity) -> None:
        runtime = self._runtime
        token = unseal(runtime.settings.key, REFRESH_PURPOSE, identity.refresh_token or b"")
        if token is None:
            return self._expired.append(identity)
        is_inherited = self._provider.is_inherited(token, runtime.stamps.started_at)
        if is_inherited and not self._is_data_confirmed:
            return self._withheld.append(identity)
        if self._is_backing_off(identity):
            return self._expired.append(identity)
        is_leased = abs(runtime.wall_ms() - (identity.sent_at_ms or 0)) < LEASE_MS
        if is_leased or not await self._wait_for_provider():
            return self._skipped.append(identity)
        sent = replace(identity, sent_at_ms=runtime.wall_ms())
        if not await self._save(identity, sent):
            return None
        try:
            result = await self._provider.refresh(token, maybe_used=identity.sent_at_ms is not None)
        except SsoProviderError as error:
            self._failures += identity.unconfirmed_since_ms is None
            if not error.maybe_processed:
                await self._save(sent, identity)
            return self._record_failure(sent if error.maybe_processed else identity, error)
        self._failures = 0
        if isinstance(result, SsoProfile):
            return await self._record_profile(sent, result)
        logger.info("refresh token rejected user=%d kind=%s", identity.user_id, result.name.lower())
        if result is SsoRejection.REMOVED:
            await self._save(sent, identity)
            return self._losses.append((identity, None))
        if identity.sent_at_ms == RESTORED:  # The provider has replaced the backup's token.
            await self._save(sent, sent := replace(identity, refresh_token=None))
        self._was_idle |= result is SsoRejection.IDLE
        return (self._expired if result is SsoRejection.EXPIRED else self._ambiguous).append(sent)

    def _is_backing_off(self, identity: SsoIdentity) -> bool:
        """Return whether a failed token rests. Providers limit failed requests, even for logins."""
        sent_ms, since_ms = identity.sent_at_ms, identity.unconfirmed_since_ms
        if not sent_ms or since_ms is None:
            return False
        now, grace_ms = self._runtime.wall_ms(), self._policy.grace_ms
        is_last_chance = sent_ms < since_ms + grace_ms <= now
        wait_ms = max(LEASE_MS, min(3 * (sent_ms - since_ms), grace_ms // 2))
        return abs(now - sent_ms) < wait_ms and not is_last_chance

    async def _wait_for_provider(self) -> bool:
        """Honor `Retry-After`, and return whether this run may send another request."""
        wait_s = self._provider.retry_at - self._runtime.clock.now()
        self._is_throttled |= wait_s > MAX_PAUSE_S
        if self._is_throttled or self._failures >= MAX_FAILURES:
            return False
        await asyncio.sleep(max(wait_s, 0))
        return not self.is_stopping

    def _record_failure(self, identity: SsoIdentity, error: SsoProviderError) -> None:
        logger.warning("account not confirmed user=%d reason=%s", identity.user_id, error)
        self._failed.append(identity)
        self._last_error = str(error)
        if error.failure is FailureKind.OPERATOR:
            self._problem = str(error)

    async def _record_profile(self, sent: SsoIdentity, profile: SsoProfile) -> None:
        policy, groups = self._policy, profile.groups
        confirmed = confirmed_identity(self._runtime, policy, sent, profile)
        after = replace(confirmed, unconfirmed_since_ms=sent.unconfirmed_since_ms)
        if profile.problem:
            self._record_failure(after, SsoProviderError(profile.problem, profile.failure))
        elif groups is not None and (not policy.admits(groups) or (sent.granted and not groups)):
            self._losses.append((after, groups))
        else:
            self._confirmed += 1
            if await self._save(sent, confirmed):
                await self._sync(confirmed, groups)
            return
        await self._save(sent, after)

    async def _apply_losses(self) -> None:
        lost = len(self._losses)
        is_mass_loss = lost >= max(MASS_LOSS_USERS, MASS_LOSS_SHARE * (lost + self._confirmed))
        for identity, groups in self._losses:
            with _isolate(identity.user_id):
                if is_mass_loss and await self._is_in_grace(identity, MASS_LOSS_DELAY_S * 1000):
                    continue
                is_locked = groups is None or not self._policy.admits(groups)
                after = _locked(identity) if is_locked else identity
                if await self._save(identity, after := replace(after, unconfirmed_since_ms=None)):
                    await self._sync(after, groups)
        if is_mass_loss:
            self.next_at = min(self.next_at, self._runtime.clock.now() + MASS_LOSS_DELAY_S + 1)
            self._problem = self._describe_mass_loss()

    def _describe_mass_loss(self) -> str:
        delay, section = f"after {MASS_LOSS_DELAY_S // 60} minutes", f"sso.{self._id}"
        reported = [groups for _, groups in self._losses if groups is not None]
        if len(reported) < len(self._losses):
            return f"It rejects nearly all users. They are locked {delay}. Check the provider."
        check = f"Check its spelling, {section}.groups_claim and the provider."
        if not all(map(self._policy.admits, reported)):
            return (
                f"It reports nearly all users outside {section}.required_group. They are locked"
                f" {delay}. {check}"
            )
        return (
            f"It reports nearly all users outside every group in {section}.groups. They lose their"
            f" mapped roles {delay}, and mass removals then wait for you. {check}"
        )

    async def _apply_grace(self) -> None:
        """Lock unconfirmed accounts, once their users have had time and the means to log in."""
        grace_ms, expired = self._policy.grace_ms, self._expired
        # An outage doesn't stop this, or nothing would ever end a removed user's access.
        for identity in self._withheld:
            with _isolate(identity.user_id):
                if not await self._is_in_grace(identity, grace_ms):
                    await self._save(identity, _locked(identity))
        outage = await self._find_outage()
        for identity in expired if outage else [*expired, *self._failed]:
            with _isolate(identity.user_id):
                if not (await self._is_in_grace(identity, grace_ms) or outage):
                    await self._save(identity, _locked(identity))
        if outage:
            self._problem = f"{outage} Nobody is locked until it works again."
            since_ms = self._runtime.wall_ms() + MIN_GRACE_AFTER_OUTAGE_MS - grace_ms
            for identity in *expired, *self._failed, *self._skipped:
                if (identity.unconfirmed_since_ms or since_ms) < since_ms:
                    with _isolate(identity.user_id):
                        await self._save(identity, replace(identity, unconfirmed_since_ms=since_ms))

    async def _find_outage(self) -> str:
        """Return why nobody can log in, as far as this run can tell."""
        is_silent = not (self._confirmed or self._losses)
        if is_silent and self._expired:
            await self._wait_for_provider()
        if self._is_throttled:
            return "It asks this server to wait. Check its rate limits."
        if is_silent and (self._failed or self._skipped):
            return self._last_error
        if is_silent and self._expired and (outage := await self._provider.find_outage()):
            return outage
        rejected = sum(identity.sent_at_ms is not None for identity in self._expired)
        is_everybody = not self._confirmed and rejected == len(self._expired) > 1
        return "It accepts nobody's token, so ask a user to log in." if is_everybody else ""

    async def _is_in_grace(self, identity: SsoIdentity, grace_ms: int) -> bool:
        """Start the grace period if necessary, and return whether it still runs."""
        clock, since_ms = self._runtime.expiry_clock, identity.unconfirmed_since_ms
        # A system clock that is behind, or was ahead, must not decide the deadline.
        latest_ms = clock.latest_ms()
        if since_ms is None or since_ms > latest_ms:
            await self._save(identity, replace(identity, unconfirmed_since_ms=latest_ms))
            return True
        # If the period began after a long downtime, the expiry clock may need months to get there.
        began_after_jump = since_ms > clock.reached_ms() + MAX_SKEW_MS
        now_ms = self._runtime.wall_ms() if began_after_jump else clock.now_ms()
        return now_ms < since_ms + grace_ms

    async def _sync(self, identity: SsoIdentity, groups: tuple[str, ...] | None) -> None:
        if groups is not None:
            self.leaving += await sync_groups(self._runtime, self._policy, identity, groups)

    async def _save(self, before: SsoIdentity, after: SsoIdentity) -> bool:
        return await change_identity(self._runtime, IdentityChange(before, after))

    def _describe_restore(self) -> str:
        waiting = *self._expired, *self._withheld
        restored = [identity for identity in waiting if identity.sent_at_ms == RESTORED]
        if not restored:
            return ""
        since_ms = min(item.unconfirmed_since_ms or self._runtime.wall_ms() for item in restored)
        deadline = format_alert_time(since_ms + self._policy.grace_ms)
        return (
            f"Since the restore or rollback, {self._provider.name} has not confirmed"
            f" {len(restored)} of its accounts. They will be locked on"
            f" {deadline}, unless their users log in there."
            " Users whom it removed since the backup have access until then, so disable them."
        )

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


def _locked(identity: SsoIdentity) -> SsoIdentity:
    return replace(
        identity, locked=True, refresh_token=None, sent_at_ms=None, unconfirmed_since_ms=None
    )


@contextmanager
def _isolate(user_id: int) -> Generator[None]:
    """Log a failure of this server, so that the run continues with the other users."""
    try:
        yield
    except (ApiError, StorageError) as error:
        logger.warning("account not checked user=%d reason=%s", user_id, failure_reason(error))


@operation(lock="call")
async def update_identity(scope: SystemUserScope, user_id: int, body: IdentityChange) -> bool:
    """Store an identity, and lock or unlock its account. Return False if the change is outdated."""
    runtime = scope.runtime
    identities = await runtime.metadata.identities(user_id)
    stored = next((row for row in identities if row.id == body.after.id), None)
    after = stored and body.apply_to(stored)
    if stored is None or after is None:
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
    await set_account_state(scope, state, rows=[after, entry])
    return True
