"""Disables and deletes accounts. `docs/operate/accounts.md` lists what remains."""

from collections.abc import Generator, Sequence
from contextlib import contextmanager, nullcontext

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.channels import delete_channel
from hearth.actions.guilds.guilds import leave_guild
from hearth.actions.guilds.invites import invite_revoke
from hearth.actions.oauth.integrations import delete_guild_integration
from hearth.actions.operator.exports import delete_user_export
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.operator.provisioning import (
    UserSelector,
    find_user,
    protect_last_operator,
)
from hearth.actions.operator.purge import adopt_legacy_purges, find_started_purges, purge_users
from hearth.actions.users.auth.grants import load_grants
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.revocation import Revocation, plan_revocation
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.webhooks.webhooks import revoke_webhook
from hearth.core.commits import Commit, Entity
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    ACCOUNT_RECOVERABLE,
    INVALID_ACCOUNT_TYPE,
    OWNS_GUILDS,
    ApiError,
)
from hearth.core.events.base import Event
from hearth.core.guilds.invites import Invite
from hearth.core.ids import created_ms
from hearth.core.imports.claims.models import ANONYMIZED, ERASED
from hearth.core.messages.dms.events import DmChannelUpdate
from hearth.core.messages.erasure.models import Erasure
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.core.users.auth.access import Access, Trigger
from hearth.core.users.auth.models import (
    ACTIVE,
    DELETED,
    DISABLED,
    SUSPENDED,
    Account,
    PasswordForm,
)
from hearth.core.users.events import RelationshipRemove
from hearth.core.users.models import Credential, User, deleted_username
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import is_retry, roll_forward
from hearth.runtime.maintenance import redact
from hearth.runtime.moderation.paused import is_invite_paused, is_webhook_paused
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, OperatorScope, Scope, SystemScope, SystemUserScope
from hearth.runtime.state.stamps import unconfirmed_error


class SuspensionForm(Struct):
    """The new account state: SUSPENDED or ACTIVE. `keep_one` protects the last operator."""

    disabled: int
    keep_one: bool = False


class UserDeleteForm(UserSelector):
    """A user to delete; `purge` deletes their messages too."""

    purge: bool = False


# Self-service


@operation("POST", "/users/@me/disable", lock="call", extension=True)
async def disable_my_account(scope: HumanScope, body: PasswordForm) -> None:
    """Disable the caller's account and end its sessions. Log in with `undelete` to revert."""
    await reauthenticate(scope, body.password)
    await set_account_state(scope, DISABLED)


@operation("POST", "/users/@me/delete", lock="call", extension=True)
async def delete_my_account(scope: HumanScope, body: PasswordForm) -> None:
    """Delete the caller's account and bots. Their messages remain, anonymized.

    The caller must first transfer or delete any guilds that they own. The server's last active
    operator must first appoint another operator. While an email address can take the account back,
    only a session that is older than that address can delete it.
    """
    await reauthenticate(scope, body.password)
    held_since_ms = created_ms((await require_active_session(scope)).session)
    links = await load_grants(scope.runtime, scope.caller.user_id, [Access.FORMER_EMAIL])
    if not all(link.yields_to(held_since_ms) for link in links):
        raise ApiError(ACCOUNT_RECOVERABLE)
    await delete_account(scope, keep_one=True, by_operator=False)


# Operator actions


@operation()
async def suspend_user(scope: OperatorScope, body: UserSelector) -> None:
    """Suspend a user or bot: end their sessions and block logins."""
    await _request_suspension(
        scope, body, SuspensionForm(SUSPENDED, keep_one=bool(get_operator_id(scope)))
    )


@operation()
async def restore_user(scope: OperatorScope, body: UserSelector) -> None:
    """Re-enable a user or bot account."""
    await _request_suspension(scope, body, SuspensionForm(ACTIVE))


async def _request_suspension(
    scope: OperatorScope, body: UserSelector, request: SuspensionForm
) -> None:
    user = await find_user(scope.runtime, body.user)
    action = "restore_user" if request.disabled == ACTIVE else "suspend_user"
    await log_operator_action(scope, action, user.id)
    await dispatch(scope.runtime, set_disabled, SYSTEM, {"user_id": user.id}, request)


@operation(lock="call")
async def set_disabled(scope: SystemUserScope, body: SuspensionForm) -> None:
    """Suspend or restore a user, under the lock of the user's aggregate."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    # The operator's decision replaces a provider's lock, which a login would lift.
    identities = await runtime.metadata.identities(user_id)
    rows = [replace(row, locked=False) for row in identities if row.locked]
    await set_account_state(scope, body.disabled, keep_one=body.keep_one, rows=rows)


# On a crash: an outbox entry repeats the step.
@operation()
async def delete_user(scope: OperatorScope, body: UserDeleteForm) -> None:
    """Delete a user or bot account. With `purge`, also delete its messages.

    An account that is already deleted can still be purged.
    """
    runtime = scope.runtime
    user = await find_user(runtime, body.user)
    if body.purge and not await runtime.stamps.may_destroy_messages():
        raise unconfirmed_error()
    await log_operator_action(scope, "delete_user", user.id)
    params: dict[str, int | str] = {
        "user_id": user.id,
        "keep_one": int(bool(get_operator_id(scope))),
    }
    if body.purge:
        async with roll_forward(scope, Step("purge_user", params)):
            await dispatch(runtime, purge_user, SYSTEM, params)
    else:
        await dispatch(runtime, erase_user, SYSTEM, params)


# On a crash: an outbox entry repeats the step.
@operation()
async def purge_user(scope: SystemScope, user_id: int) -> None:
    """Delete an account if it still exists, and then its messages."""
    runtime = scope.runtime
    try:
        await dispatch(runtime, erase_user, SYSTEM, scope.params)
    except ApiError as exc:
        if exc.error is not INVALID_ACCOUNT_TYPE:
            raise
    await purge_users(runtime, [user_id])


@operation(lock="call")
async def erase_user(scope: SystemUserScope) -> None:
    """Delete a user, under the lock of the user's aggregate."""
    keep_one, by_user = (bool(scope.params.get(name)) for name in ("keep_one", "by_user"))
    await delete_account(scope, keep_one=keep_one, by_operator=not by_user)


# Deletion steps


async def _get_account(runtime: Runtime, user_id: int) -> Account:
    return await runtime.metadata.account(user_id) or Account(user_id=user_id)


async def set_account_state(
    scope: Scope, state: int, *, keep_one: bool = False, rows: Sequence[Entity] = ()
) -> None:
    """Change the state of the scope's user, in one transaction with `rows`, under their lock."""
    runtime, aggregate, user_id = scope.runtime, scope.aggregate, scope.aggregate.id
    conditions = await protect_last_operator(runtime, user_id) if keep_one else []
    account = await _get_account(runtime, user_id)
    if account.disabled == DELETED:
        raise ApiError(ACCOUNT_DISABLED)
    plan = Revocation(scope)
    if state != ACTIVE:
        trigger = Trigger.SUSPENSION if state == SUSPENDED else Trigger.DEACTIVATION
        plan = await plan_revocation(scope, trigger)
    plan.store += [*conditions, replace(account, disabled=state), *rows]
    affects_bots = SUSPENDED in (account.disabled, state)
    applications = await runtime.metadata.owned_applications(user_id) if affects_bots else []
    async with runtime.account_guard(Commit(user_id, 0, 0, applications)):
        await plan.commit()
        # Bot tokens stay stored, so they work again when the owner is re-enabled.
        for application in applications:
            paused = await runtime.metadata.user_tokens(application.bot_id)
            if state == SUSPENDED:
                runtime.publish(aggregate, delete=paused)
            else:
                runtime.publish(aggregate, save=paused)


# On a crash: the effect is that of a lost response.
async def revoke_invite(runtime: Runtime, invite: Invite) -> None:
    """Delete an invite as the system."""
    with _unless_gone():  # Its channel is deleted, so only the row is left.
        await dispatch(runtime, invite_revoke, SYSTEM, {"code": invite.code})
    await runtime.write([], [invite])


async def _revoke_paused(runtime: Runtime, user_id: int, *, all_invites: bool) -> None:
    """Delete paused invites and webhooks, which would resume once the account is gone."""
    for invite in await runtime.metadata.list_invites_by_user(user_id):
        snapshot = (await runtime.load_aggregate(invite.guild_id, members=[user_id])).snapshot
        if all_invites or (snapshot and await is_invite_paused(runtime, snapshot, invite)):
            await revoke_invite(runtime, invite)
    # The public archive would show a suspended creator's posts again if their webhook stayed.
    is_suspended = await runtime.sanctions.is_suspended(user_id)
    for webhook in await runtime.metadata.list_webhooks_by_user(user_id):
        if not webhook.outlives_creator and not is_suspended:
            continue  # It stays paused, and its other readers' tokens keep working.
        snapshot = (await runtime.load_aggregate(webhook.guild_id, members=[user_id])).snapshot
        if snapshot and await is_webhook_paused(runtime, snapshot, webhook):
            await revoke_webhook(runtime, webhook)


# On a crash: an outbox entry repeats the step.
async def delete_account(scope: Scope, *, keep_one: bool, by_operator: bool) -> None:
    """Delete the account of the scope's aggregate in three steps: credentials, memberships, data.

    `keep_one` protects the last operator.
    """
    runtime, aggregate, user_id = scope.runtime, scope.aggregate, scope.aggregate.id
    await runtime.users.refresh([user_id])
    if runtime.user(user_id).is_deleted:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    bots = [app.bot_id for app in await runtime.metadata.owned_applications(user_id)]
    deleted = [user_id, *bots]
    for account_id in deleted:
        if await runtime.metadata.guilds_owned_by(account_id):
            raise ApiError(OWNS_GUILDS)
    marked = [
        replace(await _get_account(runtime, account_id), disabled=DELETED) for account_id in deleted
    ]
    # Only the user's own webhook URLs end. `_revoke_paused` decides about the webhooks.
    plan = await plan_revocation(scope, Trigger.DELETION, spared=[Access.WEBHOOK])
    # The rest waits for the account's row to go, but nobody must get in until then.
    bot_tokens = [token for bot_id in bots for token in await runtime.metadata.user_tokens(bot_id)]
    plan.delete += [Credential(user_id=user_id, password_hash=""), *bot_tokens]
    conditions = await protect_last_operator(runtime, user_id) if keep_one else []
    step = Step(
        "erase_user",
        {"user_id": user_id, "keep_one": int(keep_one), "by_user": int(not by_operator)},
    )
    async with nullcontext() if is_retry(scope) else roll_forward(scope, step):
        for account_id in deleted:
            await _revoke_paused(runtime, account_id, all_invites=by_operator)
        plan.store += [*conditions, *marked]
        await plan.commit()
        for bot_id in bots:  # Under the bot's lock, so that no write can revive its data.
            await dispatch(runtime, forget_user, SYSTEM, {"user_id": bot_id})
        await _remove_memberships(runtime, user_id)
        await _anonymize(runtime, aggregate, user_id)


@contextmanager
def _unless_gone() -> Generator[None]:
    """Ignore a rejected step, but not an outage: the deletion must then be resumed later."""
    try:
        yield
    except ApiError as exc:
        if exc.error.status >= 500:
            raise


# On a crash: a job repeats the step.
async def finish_deletions(runtime: Runtime) -> None:
    """Resume deletions and purges left unfinished by a restore or an old version."""
    metadata = runtime.metadata
    for user_id in await metadata.pending_deletions():  # Bots come before their owners.
        with _unless_gone():
            await dispatch(runtime, forget_user, SYSTEM, {"user_id": user_id})
    states = await metadata.erasure_states()
    legacy = [id for id, state in states.items() if state < ANONYMIZED]
    await adopt_legacy_purges(runtime, legacy)
    for user_id in legacy:
        await redact(metadata.redact_user(user_id, purge=False))
        await runtime.write([Erasure(user_id=user_id, state=ANONYMIZED)])
    if purged := await find_started_purges(
        runtime, [id for id, state in states.items() if state < ERASED]
    ):
        await purge_users(runtime, purged)


@operation(lock="call")
async def forget_user(scope: SystemUserScope) -> None:
    """Finish the deletion of a user, under the lock of the user's aggregate."""
    user_id = int(scope.params["user_id"])
    await scope.runtime.load_users([user_id])
    if scope.runtime.user(user_id).is_deleted:
        return
    await _remove_memberships(scope.runtime, user_id)
    await _anonymize(scope.runtime, scope.aggregate, user_id)


# On a crash: an outbox entry repeats the step.
async def _remove_memberships(runtime: Runtime, user_id: int) -> None:
    """Remove a user from all guilds and group DMs, close their DMs, and notify the others."""
    await runtime.load_users([user_id])
    principal = Principal(kind="bot" if runtime.user(user_id).bot else "user", user_id=user_id)
    for guild_id in await runtime.metadata.user_guild_ids(user_id):
        with _unless_gone():  # Removed in the meantime.
            await dispatch(runtime, leave_guild, principal, {"guild_id": guild_id})
    for integration in await runtime.metadata.list_integrations(user_id):
        params = {"guild_id": integration.guild_id, "integration_id": integration.application_id}
        with _unless_gone():
            await dispatch(runtime, delete_guild_integration, SYSTEM, params)
    for dm in await runtime.metadata.open_dms(user_id):
        with _unless_gone():
            await dispatch(runtime, delete_channel, principal, {"channel_id": dm.channel.id})


# On a crash: an outbox entry repeats the step.
async def _anonymize(runtime: Runtime, aggregate: Aggregate, user_id: int) -> None:
    """Delete a user's data, and leave an anonymous placeholder.

    Friends are notified. DM memberships remain, so that the other recipient keeps the conversation.
    """
    await delete_user_export(runtime, user_id)
    await dispatch(runtime, OPERATIONS["withdraw_claimed"].handler, SYSTEM, {"user_id": user_id})
    await redact(runtime.metadata.redact_user(user_id, purge=False))
    before = runtime.user(user_id)
    after = User(id=user_id, username=deleted_username(user_id), bot=before.bot, guest=before.guest)
    retained: list[Entity] = [
        Account(user_id=user_id, disabled=DELETED),
        Erasure(user_id=user_id, state=ANONYMIZED),
    ]
    retained += await runtime.metadata.recipient_rows(
        user_id
    )  # Deleting the user cascades to these.
    retained += await runtime.metadata.dm_cards(user_id)  # They verify reported messages.
    application = await runtime.metadata.bot_application(user_id) if before.bot else None
    deleted: list[Entity] = [before] if application is None else [before, application]
    dms = await runtime.metadata.open_dms_with(user_id)
    events: list[Event] = [DmChannelUpdate(dm, other_id, (user_id,)) for other_id, dm in dms]
    for outgoing in await runtime.metadata.relationships(user_id):
        incoming = await runtime.metadata.relationship(outgoing.other_id, user_id)
        deleted.append(outgoing)
        if incoming is not None:
            deleted.append(incoming)
            events.append(
                RelationshipRemove(incoming.user_id, user_id, incoming.type, incoming.nickname)
            )
    await runtime.commit(
        aggregate, save=[after], delete=deleted, events=events, store_only=retained
    )
