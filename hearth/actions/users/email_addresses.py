"""Setting, verifying and changing email addresses (discord-userdoccers, "Users").

Only the user and the operator's commands see an address. Accounts may share one, because rejecting
duplicates would reveal who has an account.
"""

import secrets

from msgspec import UNSET, Struct, UnsetType
from msgspec.structs import replace

from hearth.actions.users.auth.one_time_links import hash_link_code
from hearth.actions.users.email_queue import (
    acquire_email_quota,
    hash_email_address,
    prepare_account_email,
    store_email,
)
from hearth.core.commits import Entity
from hearth.core.encryption import unseal, unseal_ticket
from hearth.core.errors import FEATURE_DISABLED, INVALID_LINK, ApiError, invalid_form
from hearth.core.i18n.texts import AccountEmailTexts, Translations
from hearth.core.idempotency import Action
from hearth.core.ids import created_ms
from hearth.core.notifications.email.models import (
    EmailAddress,
    QueuedEmail,
    VerifiedEmailObject,
    VerifyEmailForm,
    email_address_problem,
)
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.security import TAKE_BACK_MS, FormerAddress
from hearth.core.users.models import User
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, PublicScope, Scope

CONFIRMATION_TTL_HOURS = 24

CHANGE_NOTICE_TIMEOUT_HOURS = 72
"""How long to keep trying to notify the old address."""


class EmailChange(Struct):
    """A user's next address, or None if they remove it."""

    row: EmailAddress | None = None


def decrypt_address(runtime: Runtime, row: EmailAddress | FormerAddress | None) -> str | None:
    """Return an address as its owner wrote it."""
    if row is None:
        return None
    payload = unseal(runtime.settings.key, f"mail address {row.user_id}", row.address)
    return None if payload is None else payload.decode()


async def confirmed_address(runtime: Runtime, user_id: int) -> str | None:
    """Return the address to which a user gets email, if they have confirmed it."""
    row = await runtime.metadata.get_email_address(user_id)
    return None if row is None or row.verified_at_ms is None else decrypt_address(runtime, row)


async def user_by_email(runtime: Runtime, address: str) -> User | None:
    """Return the only user who has confirmed this address."""
    rows = await runtime.metadata.find_email_addresses(hash_email_address(runtime, address.strip()))
    users = await runtime.metadata.users([rows[0].user_id]) if len(rows) == 1 else []
    return users[0] if users else None


async def prepare_email_change(
    runtime: Runtime, user_id: int, requested: str | UnsetType | None
) -> EmailChange | None:
    """Return the change to the address `requested`; None if nothing changes.

    Clients send the address along with other changes. While email is off, it is ignored. Raises an
    error at the field if the address is invalid.
    """
    if requested is UNSET or not runtime.email.is_enabled:
        return None
    before = await runtime.metadata.get_email_address(user_id)
    old = decrypt_address(runtime, before)
    text = (requested or "").strip() or None
    if text == old:
        return None
    if text is None:
        return EmailChange()
    problem = email_address_problem(text)
    if problem is not None:
        raise invalid_form(problem)
    encrypted = runtime.seal(f"mail address {user_id}", text.encode())
    row = EmailAddress(user_id=user_id, address=encrypted, hash=hash_email_address(runtime, text))
    return EmailChange(row)


async def load_former_addresses(runtime: Runtime, user_id: int) -> list[FormerAddress]:
    """Return the replaced addresses that can still take a user's account back."""
    rows = await runtime.metadata.former_addresses(user_id)
    return [row for row in rows if is_link_valid(runtime, row)]


def is_link_valid(runtime: Runtime, row: FormerAddress) -> bool:
    """Return whether the link of a replaced address still works."""
    # The distance counts, so that a link from a clock that ran ahead doesn't last for years.
    return abs(runtime.wall_ms() - created_ms(row.id)) < TAKE_BACK_MS


async def prepare_removal_notice(
    scope: Scope, added_by: int | None, *, take_back: bool
) -> list[Entity]:
    """Return the email that tells the confirmed address of the scope's user of its removal.

    With `take_back`, it has a link that restores the address.
    """
    runtime, user_id = scope.runtime, scope.aggregate.id
    texts = await texts_for(runtime, user_id, accept_language(scope))
    if take_back and not runtime.settings.sso_only:
        return await prepare_take_back(scope, added_by, texts, texts.address_replaced)
    return await _prepare_notice(scope, texts, texts.address_changed, "/settings/account")


async def prepare_take_back(
    scope: Scope, added_by: int | None, texts: Translations, template: AccountEmailTexts
) -> list[Entity]:
    """Return an email with a link that takes the account back, and the link's row."""
    link = await make_take_back_link(scope, added_by)
    if link is None:
        return []
    former, path = link
    emails = await _prepare_notice(scope, texts, template, path)
    return [former, *emails] if emails else []


async def make_take_back_link(
    scope: Scope, added_by: int | None
) -> tuple[FormerAddress, str] | None:
    """Return the row and the path of a link for the user's confirmed address, if they have one.

    `added_by` is the session that has added the address.
    """
    runtime, code = scope.runtime, secrets.token_urlsafe(24)
    row = await runtime.metadata.get_email_address(scope.aggregate.id)
    if row is None or row.verified_at_ms is None:
        return None
    former = FormerAddress(
        id=runtime.make_id(),
        user_id=row.user_id,
        link_hash=hash_link_code(code),
        address=row.address,
        hash=row.hash,
        verified_at_ms=row.verified_at_ms,
        session_id=added_by,
    )
    return former, f"/#reset={code}"


async def _prepare_notice(
    scope: Scope, texts: Translations, template: AccountEmailTexts, path: str
) -> list[Entity]:
    """Return an email to the user's confirmed address. No rate limit may suppress it."""
    runtime, user_id = scope.runtime, scope.aggregate.id
    to = await confirmed_address(runtime, user_id) if runtime.email.is_enabled else None
    if to is None:
        return []
    await runtime.load_users([user_id])
    url, hours = runtime.settings.origin + path, CHANGE_NOTICE_TIMEOUT_HOURS
    return [
        prepare_account_email(runtime, runtime.user(user_id), to, texts, template, url, hours=hours)
    ]


async def prepare_confirmation(scope: Scope, user: User, row: EmailAddress) -> QueuedEmail | None:
    """Return an email with a verification link, unless the address is rate limited."""
    runtime = scope.runtime
    to = decrypt_address(runtime, row)
    if to is None or not await acquire_email_quota(runtime, row.user_id, "confirm", to):
        return None
    until = int(runtime.clock.wall()) + CONFIRMATION_TTL_HOURS * 3600
    payload = f"{row.user_id} {until} {row.hash.hex()[:16]}".encode()
    code = runtime.seal_ticket("verify", payload)
    texts = await texts_for(runtime, user.id, accept_language(scope))
    url = f"{runtime.settings.origin}/#verify={code}"
    return prepare_account_email(
        runtime, user, to, texts, texts.confirm, url, hours=CONFIRMATION_TTL_HOURS
    )


# Operations


@operation("POST", "/auth/verify", rate=Rate(10, per=60), runs_on="any_leader", extension=True)
async def verify_email(scope: PublicScope, body: VerifyEmailForm) -> VerifiedEmailObject:
    """Confirm an email address with the link that was sent there.

    The response includes no token: the link may have reached a stranger, if the address was
    mistyped.
    """
    payload = unseal_ticket(scope.runtime.settings.key, "verify", body.token)
    if payload is None:
        raise ApiError(INVALID_LINK)
    user_id, until, hash_prefix = payload.decode().split()
    if scope.runtime.has_expired(int(until) * 1000, CONFIRMATION_TTL_HOURS * 3600):
        # An expired link confirms nothing, but it still reports an earlier success.
        row = await scope.runtime.metadata.get_email_address(int(user_id))
        if mark_confirmed(scope.runtime, row, hash_prefix) is not None:
            raise ApiError(INVALID_LINK)
        return VerifiedEmailObject(user_id=user_id)
    params = {"user_id": int(user_id)}
    handler = OPERATIONS["confirm_address"].handler
    await dispatch(scope.runtime, handler, SYSTEM, params, EmailConfirmation(mark=hash_prefix))
    return VerifiedEmailObject(user_id=user_id)


@operation("POST", "/auth/verify/resend", rate=Rate(3, per=300), extension=True, retry=Action())
async def resend_verification(scope: HumanScope) -> None:
    """Send the link that confirms the caller's email address again."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if not runtime.email.is_enabled:
        raise email_disabled_error("email")
    row = await runtime.metadata.get_email_address(caller_id)
    if row is None:
        raise invalid_form((("email",), "BASE_TYPE_REQUIRED", "This field is required"))
    if row.verified_at_ms is None:
        await runtime.load_users([caller_id])
        if email := await prepare_confirmation(scope, runtime.user(caller_id), row):
            await store_email(runtime, email)


class EmailConfirmation(Struct, kw_only=True):
    """A prefix of the hash of the address that a link verifies."""

    mark: str


def mark_confirmed(
    runtime: Runtime, row: EmailAddress | None, hash_prefix: str
) -> EmailAddress | None:
    """Return the confirmed address; None if it was confirmed before. Raise 50020 for another."""
    if row is None or row.hash.hex()[:16] != hash_prefix:
        raise ApiError(INVALID_LINK)
    return (
        None if row.verified_at_ms is not None else replace(row, verified_at_ms=runtime.wall_ms())
    )


def email_disabled_error(field: str) -> ApiError:
    """Return the error for a request that needs email, on a server without it."""
    message = "This server sends no email; ask the operator for `hearth admin user reset`."
    leaf = {"code": "NOT_SUPPORTED_YET", "message": message}
    return ApiError(FEATURE_DISABLED, {"errors": {field: {"_errors": [leaf]}}})
