"""Completes a recovery: restores the username, and tells the owner what has ended.

Every event in `RECOVERIES` is planned by `plan_revocation`, and committed here.
"""

from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.mfa import generate_backup_codes
from hearth.actions.users.auth.revocation import Revocation
from hearth.actions.users.auth.security_emails import DELIVERY_TIMEOUT_HOURS, security_email_steps
from hearth.actions.users.email_addresses import EmailChange, confirmed_address, decrypt_address
from hearth.actions.users.email_queue import prepare_account_email
from hearth.actions.users.users import render_own_user, show_user_steps
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.users import usernames
from hearth.core.users.auth.access import Access
from hearth.core.users.auth.models import BackupCodeObject
from hearth.core.users.events import UserUpdate
from hearth.core.users.models import User
from hearth.runtime.languages import accept_language, texts_for


async def renew_backup_codes(plan: Revocation) -> list[BackupCodeObject] | UnsetType:
    """Return new backup codes if the plan would leave a second factor without any."""
    runtime, user_id = plan.scope.runtime, plan.scope.aggregate.id
    if await runtime.metadata.second_factor(user_id) is None or plan.ends(Access.SECOND_FACTOR):
        return UNSET
    if await runtime.metadata.recovery_codes(user_id) and not plan.ends(Access.BACKUP_CODE):
        return UNSET
    codes, rows = generate_backup_codes(runtime, user_id)
    plan.store += rows
    return codes


async def commit_recovery(
    plan: Revocation, *, sets_password: bool, address: EmailAddress | None = None
) -> None:
    """Commit the plan of a recovery, which may restore an `address`."""
    scope = plan.scope
    runtime, user_id = scope.runtime, scope.aggregate.id
    await runtime.users.refresh([user_id])  # The whole row is written back.
    before = user = runtime.user(user_id)
    if rename := plan.find(Access.USERNAME):
        user = replace(before, username=rename.name, skeleton=usernames.skeleton(rename.name))
        plan.steps += await show_user_steps(runtime, before)
        plan.record(await build_security_event(scope, "username_restored", rename.name))
    if address is not None:
        plan.store.append(address)
    await _plan_report(plan, user, address, sets_password=sets_password)
    await announce_account_change(plan, user=user, address=address)
    await plan.commit([user] if rename else [])
    runtime.email.wakeup.set()


async def announce_account_change(
    plan: Revocation, *, user: User | None = None, address: EmailAddress | None = None
) -> None:
    """Show the user's open pages if a plan changes their username, address or second factor."""
    runtime, user_id = plan.scope.runtime, plan.scope.aggregate.id
    email = EmailChange(address) if address or plan.ends(Access.EMAIL) else None
    mfa = False if plan.ends(Access.SECOND_FACTOR) else None
    if email is not None or mfa is not None or plan.ends(Access.USERNAME):
        shown = await render_own_user(runtime, user_id, user=user, mfa=mfa, email=email)
        plan.events.append(UserUpdate(user_id, shown))


async def _plan_report(
    plan: Revocation, user: User, address: EmailAddress | None, *, sets_password: bool
) -> None:
    """Record what has ended, and email it to the user's addresses from before and after."""
    scope = plan.scope
    runtime = scope.runtime
    kinds: list[str] = [*dict.fromkeys(item.type for item in plan.ended_items())]
    if not kinds:
        if sets_password:
            plan.steps += security_email_steps(scope, user.id, "password")
        return
    plan.record(await build_security_event(scope, "access_ended", " ".join(kinds)))
    if not runtime.email.is_enabled:
        return
    texts = await texts_for(runtime, user.id, accept_language(scope))
    if plan.ends_password:
        kinds.insert(0, "password")
    # A removed address may be an intruder's, so the email names only the kinds.
    facts = ", ".join(getattr(texts.access, kind) for kind in kinds)
    url = f"{runtime.settings.origin}/settings/security/review"
    recipients = {await confirmed_address(runtime, user.id), decrypt_address(runtime, address)}
    plan.store += [
        prepare_account_email(
            runtime, user, to, texts, texts.secured, url, hours=DELIVERY_TIMEOUT_HOURS, facts=facts
        )
        for to in recipients
        if to is not None
    ]
