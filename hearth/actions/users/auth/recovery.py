"""Completes a recovery: restores the username, and tells the owner what has ended.

Every event in `RECOVERIES` is planned by `plan_revocation`, and committed here.
"""

from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.mfa import generate_backup_codes
from hearth.actions.users.auth.revocation import Revocation
from hearth.actions.users.auth.security_emails import security_email_steps
from hearth.actions.users.email_addresses import (
    CHANGE_NOTICE_TIMEOUT_HOURS,
    EmailChange,
    confirmed_address,
    decrypt_address,
    make_take_back_link,
)
from hearth.actions.users.email_queue import prepare_account_email
from hearth.actions.users.users import render_own_user, show_user_steps
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.users import usernames
from hearth.core.users.auth.access import Access, Trigger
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
    plan: Revocation,
    *,
    sets_password: bool,
    address: EmailAddress | None = None,
    offers_take_back: bool = False,
) -> None:
    """Commit the plan of a recovery, which may restore an `address`.

    With `offers_take_back`, an address that it removes gets a link that undoes the recovery.
    """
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
    await _plan_report(
        plan, user, address, sets_password=sets_password, offers_take_back=offers_take_back
    )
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
    plan: Revocation,
    user: User,
    address: EmailAddress | None,
    *,
    sets_password: bool,
    offers_take_back: bool,
) -> None:
    """Record what has ended, and send one email to the user's addresses from before and after."""
    scope = plan.scope
    runtime = scope.runtime
    kinds: list[str] = [*dict.fromkeys(item.type for item in plan.ended_items())]
    if kinds:
        plan.record(await build_security_event(scope, "access_ended", " ".join(kinds)))
    elif plan.trigger is not Trigger.SECURE:
        if sets_password:
            plan.steps += security_email_steps(scope, user.id, "password")
        return
    if not runtime.email.is_enabled:
        return
    texts = await texts_for(runtime, user.id, accept_language(scope))
    if plan.ends_password:
        kinds.insert(0, "password")
    # A removed address may be an intruder's, so the email names only the kinds.
    facts = ", ".join(getattr(texts.access, kind) for kind in kinds) or texts.access.sessions
    template, path = texts.secured, "/settings/security/review"
    if offers_take_back and (take_back_path := await _plan_take_back(plan)):
        template, path = texts.secured_take_back, take_back_path
    if sets_password:
        summary, *details = template.text
        template = replace(template, text=(summary, texts.new_password_set, *details))
    url = runtime.settings.origin + path
    # The email must outlast an outage of the mail server, because it may have the only way back.
    hours = CHANGE_NOTICE_TIMEOUT_HOURS
    recipients = {await confirmed_address(runtime, user.id), decrypt_address(runtime, address)}
    plan.store += [
        prepare_account_email(runtime, user, to, texts, template, url, hours=hours, facts=facts)
        for to in recipients
        if to is not None
    ]


async def _plan_take_back(plan: Revocation) -> str | None:
    """Let the address that a plan removes take the account back. Return the path of its link."""
    removed = plan.find(Access.EMAIL)
    if removed is None or plan.scope.runtime.settings.sso_only:
        return None
    link = await make_take_back_link(plan.scope, removed.added_by)
    if link is None:
        return None
    former, path = link
    plan.store.append(former)
    return path
