"""Accounts: login, registration, second factor, sessions and profile (discord-userdoccers)."""

from collections.abc import Iterable
from typing import Annotated, Literal
from unicodedata import normalize

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import name_limits
from hearth.core.guilds.members import MemberObject
from hearth.core.ids import created_ms
from hearth.core.notifications.email.models import EmailInput
from hearth.core.operator.identity import ServerIdentity
from hearth.core.serialization import Form, Snowflake, timestamp
from hearth.core.users.models import LoginSettings, Token, UserObject
from hearth.core.validation import FormProblem

PASSWORD_LENGTH = 8, 128
"""Minimum and maximum characters of a new password. Hashing a longer one takes too much time."""

Password = Annotated[str, Meta(min_length=PASSWORD_LENGTH[0], max_length=PASSWORD_LENGTH[1])]
"""A new password."""

CurrentPassword = Annotated[str, Meta(min_length=1, max_length=1024)]
"""The current password, or a passkey or SSO proof."""


def normalize_password(text: str) -> str:
    """Return a password in one Unicode form, because keyboards write letters in several ways."""
    return normalize("NFC", text)


def password_problem(text: str) -> FormProblem | None:
    """Return what is wrong with the length of a new password, or None."""
    min_length, max_length = PASSWORD_LENGTH
    # Normalizing takes quadratic time at worst, and joins at most four characters into one.
    if len(text) <= 4 * max_length and min_length <= len(normalize_password(text)) <= max_length:
        return None
    return (
        ("password",),
        "BASE_TYPE_BAD_LENGTH",
        f"Must be between {min_length} and {max_length} in length.",
    )


MfaCode = Annotated[str, Meta(min_length=1, max_length=32)]
"""A code of an authenticator (6 digits), or a backup code."""

GlobalName = Annotated[str, name_limits(0, 32)]
Bio = Annotated[str, Meta(max_length=190)]
Pronouns = Annotated[str, Meta(max_length=40)]
GuildCreators = Literal["everyone", "operators"]
Color = Annotated[int, Meta(ge=0, le=0xFFFFFF)]

ACTIVE, DISABLED, SUSPENDED, DELETED = range(4)
"""Values of `Account.disabled`. Users disable their own account; the operator suspends one."""


class Account(Struct, frozen=True, gc=False, kw_only=True):
    """Data of a user or bot that others do not see. Accounts without a row have the defaults."""

    user_id: int
    operator: bool = False
    disabled: int = ACTIVE
    locale: str = "en-US"
    bio: str = ""
    pronouns: str = ""
    accent_color: int | None = None
    claim: bytes | None = None
    banner: str | None = None


class TokenUse(Struct, frozen=True, gc=False, kw_only=True):
    """When a token was last used, to within ten minutes."""

    hash: bytes
    used_at_ms: int


class SecondFactor(Struct, frozen=True, gc=False, kw_only=True):
    """An authenticator (RFC 6238): its sealed secret, and the time step of the last code."""

    user_id: int
    secret: bytes
    step: int = 0


class RecoveryCode(Struct, frozen=True, gc=False, kw_only=True):
    """The keyed hash of a backup code."""

    user_id: int
    hash: bytes


RECOVERY_KEY_KIND = "recovery"
"""Recovery keys are stored as link rows of this kind."""

CALENDAR_KIND = "calendar"
"""A calendar address works while its link row of this kind exists."""


class OneTimeLink(Struct, frozen=True, gc=False, kw_only=True):
    """A single-use link: "claim" creates an operator account, and "reset" sets a password."""

    hash: bytes
    kind: str
    user_id: int | None
    expires_at_ms: int


# Login and registration


class RegisterForm(Struct, kw_only=True):
    """Request body for register.

    `claim` is the code of a claim link; `invite` is accepted at once. The server's first account
    can choose `guild_creators`, the users who may create guilds.

    Other fields that clients send (email, birthday, fingerprint, consent) are not stored. The
    operation checks the name and the password itself, to report all invalid fields together.
    """

    username: Annotated[str, Meta(extra_json_schema={"minLength": 2, "maxLength": 32})]
    password: Annotated[
        str,
        Meta(extra_json_schema={"minLength": PASSWORD_LENGTH[0], "maxLength": PASSWORD_LENGTH[1]}),
    ]
    global_name: GlobalName | UnsetType | None = UNSET
    invite: Annotated[str, Meta(max_length=64)] | UnsetType | None = UNSET
    claim: Annotated[str, Meta(max_length=128)] | UnsetType | None = UNSET
    guild_creators: GuildCreators | UnsetType = UNSET


class StayForm(Struct, kw_only=True):
    """Request body for stay_as_member. The fields are those of `RegisterForm`."""

    username: str
    password: str
    invite: Annotated[str, Meta(min_length=1, max_length=64)]


class ProviderObject(Struct, gc=False, kw_only=True):
    """A provider of single sign-on, and the registration mode for its users."""

    id: str
    name: str
    mode: str


class ClaimLinkForm(Struct, gc=False):
    """The code of a claim link."""

    claim: Annotated[str, Meta(max_length=200)]


class ClaimLinkStatusObject(Struct, gc=False):
    """Whether a claim link can still create an account, and choose `guild_creators`."""

    valid: bool
    asks_guild_creators: bool | UnsetType = UNSET


class RegistrationOptionsObject(Struct, gc=False, kw_only=True):
    """The registration mode: `open` to everyone, with an `invite`, or `closed`.

    `mail` says whether this server sends email, and so can reset passwords. Passkeys work on pages
    of `passkey_origin` only. With `sso_only`, only the providers log users in.
    """

    mode: str
    mail: bool = False
    passkey_origin: str | None = None
    providers: list[ProviderObject] = []
    identity: ServerIdentity = ServerIdentity()
    sso_only: bool = False


class NewAccountObject(Struct, gc=False, kw_only=True):
    """The first token of a new account."""

    token: str
    show_verification_form: bool = False


class MfaLogin(Struct, kw_only=True):
    """Request body for the second step of a login."""

    ticket: Annotated[str, Meta(max_length=256)]
    code: MfaCode


class MfaCodeSubmission(Struct):
    """A two-factor code to verify, and which code types are accepted."""

    code: str
    recovery: bool = True
    totp: bool = True


class MfaLoginObject(Struct, gc=False, kw_only=True):
    """The token after both steps of a login."""

    user_id: str
    token: str
    user_settings: LoginSettings


class ForgotPasswordForm(Struct, kw_only=True):
    """Request body for forgot_password."""

    login: Annotated[str, Meta(min_length=1, max_length=320)]


class ResetLinkForm(Struct, gc=False):
    """The code of a password reset link, or a recovery key."""

    token: Annotated[str, Meta(max_length=200)]


class ResetLinkStatusObject(Struct, gc=False):
    """The account whose password a reset link can set. `username` is null if it no longer works.

    The name is the one that the account has after the reset. A link that `restores_email` was sent
    to a replaced address, and also secures the account.
    """

    username: str | None
    restores_email: bool | UnsetType = UNSET
    user_id: str | UnsetType = UNSET


class ResetPasswordForm(Struct, kw_only=True):
    """Request body for reset_password. `token` is the code from the link, or a recovery key.

    `code` is a two-factor code, if an earlier response required one. Clients also send `method` and
    `ticket`.
    """

    token: Annotated[str, Meta(min_length=1, max_length=128)]
    password: Password
    code: MfaCode | UnsetType | None = UNSET


class NewPassword(Struct, kw_only=True):
    """A new password hash, and the hash of the reset link that authorizes it."""

    link: bytes
    password_hash: str
    code: MfaCodeSubmission | None = None


class NewLogin(Struct, kw_only=True):
    """A new token's hash, and the credentials fingerprint (`mark`) from the start of the login."""

    token: bytes
    mark: str


class PasswordRehash(Struct, kw_only=True):
    """A new hash of an unchanged password, and the hash that it replaces."""

    before: str
    after: str


class TokenObject(Struct, gc=False, kw_only=True):
    """A new token that replaces the old one."""

    token: str


# Sessions


class AuthClientInfo(Struct, gc=False, kw_only=True):
    """The client that got a token. Its location is not looked up."""

    os: str | None = None
    platform: str | None = None
    location: None = None


class AuthSessionObject(Struct, gc=False, kw_only=True):
    """One session of a user. `id_hash` reveals nothing about its token."""

    id_hash: str
    approx_last_used_time: str
    client_info: AuthClientInfo
    logged_in_at: str


class AuthSessionsObject(Struct, gc=False, kw_only=True):
    """A user's sessions, most recently used first."""

    user_sessions: list[AuthSessionObject]


class AuthSessionsLogout(Struct, kw_only=True):
    """Request body for logout_auth_sessions."""

    session_id_hashes: Annotated[
        list[Annotated[str, Meta(max_length=64)]], Meta(min_length=1, max_length=64)
    ]
    password: CurrentPassword | UnsetType | None = UNSET
    erase_dm_key: bool = False


class SessionStatusForm(Struct, kw_only=True):
    """Request body for check_ended_session."""

    token: Annotated[str, Meta(max_length=200)]


class SessionStatusObject(Struct, gc=False):
    """Whether a user or the operator ended a session. False if the server does not know it.

    A device erases its DM key only after a `device_logout`, because it may hold the last copy.
    """

    ended: bool
    reason: Literal["device_logout", "other"] | None = None


def auth_session_object(token: Token, id_hash: str, used_at_ms: int) -> AuthSessionObject:
    """Return a token as its owner sees it."""
    return AuthSessionObject(
        id_hash=id_hash,
        approx_last_used_time=timestamp(used_at_ms),
        client_info=AuthClientInfo(os=token.os, platform=token.platform),
        logged_in_at=timestamp(created_ms(token.session)),
    )


# The second factor


class TotpEnable(Struct, kw_only=True):
    """Request body for enable_totp: a client-generated Base32 secret and a code for it."""

    password: CurrentPassword
    secret: Annotated[str, Meta(max_length=128)] | UnsetType | None = UNSET
    code: MfaCode | UnsetType | None = UNSET


class BackupCodeObject(Struct, gc=False, kw_only=True):
    """A backup code. It is shown only when it is created."""

    user_id: str
    code: str
    consumed: bool = False


class TotpEnabled(Struct, gc=False, kw_only=True):
    """The new token, and the backup codes."""

    token: str
    backup_codes: list[BackupCodeObject]


class TotpDisable(Struct, kw_only=True):
    """Request body for disable_totp: a code of the authenticator, or a backup code."""

    code: MfaCode


class BackupCodesForm(Struct, kw_only=True):
    """Request body for regenerate_backup_codes.

    Only hashes are stored, so the old codes cannot be shown.

    Clients also send data for emails, which Hearth does not send.
    """

    password: CurrentPassword
    regenerate: bool = True


class BackupCodes(Struct, gc=False, kw_only=True):
    """The new backup codes. The old ones are invalid."""

    backup_codes: list[BackupCodeObject]


class MfaLevelPut(Struct, kw_only=True):
    """Request body for set_guild_mfa_level: 1 means that moderators need a second factor."""

    level: Literal[0, 1]


class MfaLevelObject(Struct, gc=False, kw_only=True):
    """Whether moderators need a second factor."""

    level: int


# The user's own account


class MyUserPatch(Form, kw_only=True):
    """Request body for update_my_user. Bots change names only.

    A new username, password or email address needs `password`.
    """

    username: Annotated[str, Meta(min_length=1, max_length=64)] | UnsetType = UNSET
    global_name: GlobalName | UnsetType | None = UNSET
    bio: Bio | UnsetType | None = UNSET
    pronouns: Pronouns | UnsetType | None = UNSET
    accent_color: Color | UnsetType | None = UNSET
    password: CurrentPassword | UnsetType | None = UNSET
    new_password: Password | UnsetType | None = UNSET
    avatar: str | UnsetType | None = UNSET
    banner: str | UnsetType | None = UNSET
    email: EmailInput | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Require the old password for a new one."""
        if self.new_password and not self.password:
            yield ("password",), "BASE_TYPE_REQUIRED", "This field is required"


class MyProfilePatch(Struct, kw_only=True):
    """Request body for update_my_profile."""

    bio: Bio | UnsetType | None = UNSET
    pronouns: Pronouns | UnsetType | None = UNSET
    accent_color: Color | UnsetType | None = UNSET
    banner: str | UnsetType | None = UNSET


class PasswordForm(Struct, kw_only=True):
    """The current password, as a proof of identity."""

    password: CurrentPassword


class ProfileQuery(Struct, kw_only=True):
    """Query parameters for get_user_profile."""

    with_mutual_guilds: bool = True
    with_mutual_friends: bool = False
    with_mutual_friends_count: bool = False
    guild_id: Snowflake | UnsetType = UNSET


class ProfileUserObject(UserObject, gc=False, kw_only=True):
    """A user with the public part of the profile."""

    bio: str = ""
    banner: str | None = None
    accent_color: int | None = None


class ProfileMetadata(Struct, gc=False, kw_only=True):
    """The profile that a user wrote. A guild can have another bio."""

    bio: str = ""
    pronouns: str = ""
    accent_color: int | None = None
    banner: str | None = None
    theme_colors: None = None
    emoji: None = None
    popout_animation_particle_type: None = None
    profile_effect: None = None
    guild_id: str | UnsetType = UNSET


class MutualGuild(Struct, gc=False, kw_only=True):
    """A guild that both users are in, and the other user's nickname there."""

    id: str
    nick: str | None


class ProfileObject(Struct, gc=False, kw_only=True):
    """A user's profile, for friends and for users who share a guild or a DM."""

    user: ProfileUserObject
    user_profile: ProfileMetadata
    badges: tuple[()] = ()
    guild_badges: tuple[()] = ()
    connected_accounts: tuple[()] = ()
    premium_type: None = None
    premium_since: None = None
    premium_guild_since: None = None
    legacy_username: None = None
    mutual_guilds: list[MutualGuild] | UnsetType = UNSET
    mutual_friends: list[UserObject] | UnsetType = UNSET
    mutual_friends_count: int | UnsetType = UNSET
    guild_member: MemberObject | UnsetType = UNSET
    guild_member_profile: ProfileMetadata | UnsetType = UNSET
