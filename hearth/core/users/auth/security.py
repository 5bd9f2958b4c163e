"""The security history of an account, and the requests that get an intruder out of it."""

from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.ids import created_ms
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.users.auth.models import BackupCodeObject, CurrentPassword, Password

HISTORY_TTL_MS = 90 * 86_400_000

TAKE_BACK_DAYS = 7
TAKE_BACK_MS = TAKE_BACK_DAYS * 86_400_000
"""How long a replaced email address can take the account back."""

LoginMethod = Literal["password", "passkey", "sso", "code", "reset", "signup", "operator"]

SecurityEventType = Literal[
    "login",
    "logout_others",
    "password_changed",
    "password_reset",
    "secured",
    "access_ended",
    "passkey_added",
    "passkey_removed",
    "identity_added",
    "identity_removed",
    "email_changed",
    "email_removed",
    "email_restored",
    "username_changed",
    "username_restored",
    "second_factor_enabled",
    "second_factor_disabled",
    "backup_codes_created",
    "recovery_key_created",
    "dm_key_created",
    "dm_key_replaced",
    "app_authorized",
    "bot_token_reset",
    "app_secret_reset",
    "app_changed",
    "app_url_added",
    "bot_added",
    "guild_transferred",
    "guild_deleted",
    "operator_action",
    "webhook_urls_viewed",
    "calendar_address_viewed",
]

ItemType = Literal[
    "passkey",
    "identity",
    "email",
    "former_email",
    "second_factor",
    "recovery_key",
    "authorization",
    "application",
    "bot",
    "integration",
    "role",
    "webhook",
    "invite",
    "friend",
    "ownership",
    "operator",
    "username",
    "application_url",
    "webhook_url",
]

ItemId = Annotated[str, Meta(max_length=64)]


class SecurityEvent(Struct, frozen=True, gc=False, kw_only=True):
    """A login, or a change to the ways into an account. Its ID holds its time.

    `target_id` is the application or login method that it concerns, or the session that has
    approved a login. An `alert` is announced on other devices. `skeleton` reserves the username in
    `detail`, which a recovery may restore.
    """

    id: int
    user_id: int
    type: str
    detail: str | None = None
    target_id: int | None = None
    session_id: int | None = None
    os: str | None = None
    platform: str | None = None
    alert: bool = False
    skeleton: str | None = None


class FormerAddress(Struct, frozen=True, gc=False, kw_only=True):
    """An email address, and the link with which it takes its account back after a change.

    The address was replaced, or a second factor shut it out. The ID holds the time of that.
    `session_id` is the session that had added the address.
    """

    id: int
    user_id: int
    link_hash: bytes
    address: bytes
    hash: bytes
    verified_at_ms: int
    session_id: int | None = None


class SecurityEventObject(Struct, gc=False, kw_only=True):
    """An entry of the security history.

    `detail` is a login's method, an operator's action, the item types that a recovery has ended
    (separated by spaces), or the name of what has changed. `current`
    says that the caller's token, or a copy of it, made the change, and `approved` that it let
    another device log in.
    """

    id: str
    type: str
    created_at: str
    detail: str | None
    os: str | None
    platform: str | None
    alert: bool
    current: bool
    approved: bool | UnsetType = UNSET


def security_event_object(row: SecurityEvent, session_id: int | None = None) -> SecurityEventObject:
    """Return an event as the session with this ID sees it."""
    is_approver = row.type == "login" and session_id is not None and row.target_id == session_id
    return SecurityEventObject(
        id=str(row.id),
        type=row.type,
        created_at=timestamp(created_ms(row.id)),
        detail=row.detail,
        os=row.os,
        platform=row.platform,
        alert=row.alert,
        current=session_id is not None and row.session_id == session_id,
        approved=is_approver or UNSET,
    )


class SecurityHistoryQuery(Struct, kw_only=True):
    """Query parameters for get_security_history."""

    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=200)] = 50


class SecurityHistoryObject(Struct, gc=False, kw_only=True):
    """A page of the security history, newest first, and when the caller's token was issued."""

    events: list[SecurityEventObject]
    session_started_at: str


class ReviewItem(Struct, gc=False, kw_only=True):
    """A way into an account, or something that was recently created in its name.

    `place` names a community. Removing an `application` deletes it. Removing a `bot`, which is
    older, revokes its token and its secret. An `integration` is a bot added to a community,
    and a `role` one with moderator permissions that was given to a member. A `username` is the
    one that a recovery has restored. Removing an `ownership` takes back a transferred community.
    """

    type: ItemType
    id: str
    name: str
    place: str | None = None
    created_at: str | None
    recent: bool
    removable: bool


class ReviewObject(Struct, gc=False, kw_only=True):
    """The items to check after an intruder was in their account."""

    items: list[ReviewItem]


class ReviewRemoval(Struct, kw_only=True):
    """Request body for remove_review_item."""

    type: ItemType
    id: ItemId
    password: CurrentPassword


class ResetObject(Struct, gc=False, kw_only=True):
    """The first token after a reset. If a second factor is needed, the response asks for a code.

    `ended` is what the reset has removed. `backup_codes` replace ended ones, and are shown once.
    """

    token: str | UnsetType = UNSET
    user_id: str | UnsetType = UNSET
    mfa: bool | UnsetType = UNSET
    totp: bool | UnsetType = UNSET
    backup: bool | UnsetType = UNSET
    sms: bool | UnsetType = UNSET
    webauthn: UnsetType | None = UNSET
    ticket: str | UnsetType = UNSET
    ended: list[ReviewItem] | UnsetType = UNSET
    backup_codes: list[BackupCodeObject] | UnsetType = UNSET


class SecureAccountForm(Struct, kw_only=True):
    """Request body for secure_my_account. It needs `new_password`, `keep_method_id` or both.

    `keep_method_id` is the passkey or single sign-on link whose proof is in `password`.
    """

    password: CurrentPassword
    new_password: Password | None = None
    keep_method_id: Snowflake | None = None


class SecuredAccountObject(Struct, gc=False, kw_only=True):
    """The new token, a proof for it, and what has `ended`. The key and codes are shown once."""

    token: str
    proof: str
    recovery_key: str | UnsetType = UNSET
    backup_codes: list[BackupCodeObject] | UnsetType = UNSET
    ended: list[ReviewItem]
