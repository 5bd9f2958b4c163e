"""Passkeys and single sign-on. The forms of passkeys are those of discord-userdoccers."""

from base64 import urlsafe_b64encode
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.guilds.display_names import name_limits
from hearth.core.ids import created_ms
from hearth.core.serialization import timestamp
from hearth.core.users.auth.models import CurrentPassword, GlobalName, GuildCreators
from hearth.core.users.models import LoginObject
from hearth.core.wire_names import wire_name

Ticket = Annotated[str, Meta(max_length=4096)]
"""An encrypted ticket from an earlier response."""

CredentialJson = Annotated[str, Meta(max_length=32_768)]
"""The `PublicKeyCredential` that a browser returned, as a string of JSON."""

PasskeyName = Annotated[str, name_limits(1, 32)]
ProviderId = Annotated[str, Meta(max_length=32)]


class Passkey(Struct, frozen=True, gc=False, kw_only=True):
    """The public part of a passkey. It works only while the server has the same `domain`."""

    id: int
    user_id: int
    credential_id: bytes
    public_key: bytes
    sign_count: int
    domain: str
    name: str
    used_at_ms: int | None = None


class UsedChallenge(Struct, frozen=True, gc=False, kw_only=True):
    """A used passkey challenge, kept until its ticket expires to prevent replay."""

    user_id: int
    challenge: bytes
    expires_at_ms: int


RESTORED = 0
"""The `sent_at_ms` of an identity that nothing has confirmed since a restore or rollback."""

LEAVING = "/0"
"""Follows a guild ID in `grants` while the user's removal from that guild is pending."""


@wire_name("Identity")
class SsoIdentity(Struct, frozen=True, gc=False, kw_only=True):
    """A user's account at an OpenID Connect provider. `issuer` has no trailing slash."""

    id: int
    user_id: int
    issuer: str
    subject: str
    refresh_token: bytes | None = None
    """Encrypted."""
    sent_at_ms: int | None = None
    """When the token was last sent in vain. The provider may have replaced it."""
    unconfirmed_since_ms: int | None = None
    """The start of the grace period, in which the user must log in at the provider."""
    locked: bool = False
    """Whether the account is disabled until the user logs in at this provider."""
    grants: tuple[str, ...] = ()
    """The grants of the user's groups when they were last applied."""

    @property
    def granted(self) -> set[str]:
        """Return the grants without the pending removals."""
        return {grant for grant in self.grants if not grant.endswith(LEAVING)}

    @property
    def leaving_ids(self) -> set[int]:
        """Return the guilds from which the user's removal is pending."""
        return {int(grant.removesuffix(LEAVING)) for grant in {*self.grants} - self.granted}


class IdentityChange(Struct):
    """Replaces `before`, or any version. A change of `locked` suspends or restores the account."""

    before: SsoIdentity | None
    after: SsoIdentity

    def apply_to(self, stored: SsoIdentity) -> SsoIdentity | None:
        """Return the changed identity, or None if another change came first.

        The grants change independently of the rest, so that they never cost a rotated token.
        """
        before, after = self.before, self.after
        if before and before.grants != after.grants:
            return replace(stored, grants=after.grants) if stored.grants == before.grants else None
        if before and replace(before, grants=stored.grants) != stored:
            return None
        return replace(after, grants=stored.grants)


def base64url(data: bytes) -> str:
    """Encode bytes as unpadded base64url."""
    return urlsafe_b64encode(data).rstrip(b"=").decode()


# Passkeys


class ChallengeObject(Struct, gc=False, kw_only=True):
    """`challenge` has the options for `navigator.credentials`, as a string of JSON."""

    ticket: str
    challenge: str


class PasskeyAssertionForm(Struct, kw_only=True):
    """A passkey assertion, with the ticket of its challenge."""

    ticket: Ticket
    credential: CredentialJson


class PasskeyLogin(PasskeyAssertionForm, kw_only=True):
    """Request body for login_with_passkey.

    `undelete` enables an account that its owner disabled.
    """

    undelete: bool = False


class PasskeyUse(Struct, kw_only=True):
    """An assertion to verify under the user's lock."""

    credential_id: bytes
    challenge: bytes
    answer: str


class PasskeyCreate(Struct, kw_only=True):
    """Request body for create_passkey: `password` in the first call, the rest in the second."""

    password: CurrentPassword | UnsetType | None = UNSET
    name: PasskeyName | UnsetType = UNSET
    ticket: Ticket | UnsetType = UNSET
    credential: CredentialJson | UnsetType = UNSET


class PasskeyCreated(Struct, gc=False, kw_only=True):
    """A challenge after the first call, and the new passkey after the second."""

    ticket: str | UnsetType = UNSET
    challenge: str | UnsetType = UNSET
    id: str | UnsetType = UNSET
    type: int | UnsetType = UNSET
    name: str | UnsetType = UNSET


class PasskeySignupStart(Struct, kw_only=True):
    """Request body for start_passkey_signup. The fields are those of register."""

    username: Annotated[str, Meta(extra_json_schema={"minLength": 2, "maxLength": 32})]
    global_name: GlobalName | UnsetType | None = UNSET
    invite: Annotated[str, Meta(max_length=64)] | UnsetType | None = UNSET
    claim: Annotated[str, Meta(max_length=128)] | UnsetType | None = UNSET


class PasskeyRegister(Struct, kw_only=True):
    """Request body for register_with_passkey. The optional fields are those of register.

    `name` is the passkey's name. The ticket holds the username.
    """

    ticket: Ticket
    credential: CredentialJson
    name: PasskeyName
    global_name: GlobalName | UnsetType | None = UNSET
    invite: Annotated[str, Meta(max_length=64)] | UnsetType | None = UNSET
    claim: Annotated[str, Meta(max_length=128)] | UnsetType | None = UNSET
    guild_creators: GuildCreators | UnsetType = UNSET


class RecoveryKeyObject(Struct, gc=False, kw_only=True):
    """A key that works like the code of a password reset link, but never expires."""

    recovery_key: str


class PasskeyAccountObject(RecoveryKeyObject, gc=False, kw_only=True):
    """The first token of a new account, and its recovery key, which is shown only once."""

    token: str


class PasskeyAccounts(Struct, frozen=True):
    """How many accounts have neither a password nor single sign-on, but only passkeys."""

    accounts: int
    without_recovery_key: int


class PasskeyPatch(Struct, kw_only=True):
    """Request body for update_passkey."""

    name: PasskeyName


WEBAUTHN = 1
"""Discord's type of authenticator for passkeys."""


class PasskeyObject(Struct, gc=False, kw_only=True):
    """A passkey. It is not `usable` if the server has moved away from its `domain`."""

    id: str
    type: int = WEBAUTHN
    name: str
    cred_id: str
    last_used: str | None
    created_at: str
    domain: str
    usable: bool


def passkey_object(passkey: Passkey, domain: str | None) -> PasskeyObject:
    """Return a passkey as its owner sees it. `domain` is the server's present one."""
    return PasskeyObject(
        id=str(passkey.id),
        name=passkey.name,
        cred_id=base64url(passkey.credential_id),
        last_used=None if passkey.used_at_ms is None else timestamp(passkey.used_at_ms),
        created_at=timestamp(created_ms(passkey.id)),
        domain=passkey.domain,
        usable=passkey.domain == domain,
    )


# Single sign-on


class SsoStart(Struct, kw_only=True):
    """Request body for start_sso_login: the ID of a provider.

    With `force_login`, the provider asks for credentials even if it has a session.
    """

    provider: ProviderId
    force_login: bool = False


class MySsoStart(Struct, kw_only=True):
    """Request body for start_my_sso. To `link` an account, the caller gives the password."""

    provider: ProviderId
    purpose: Literal["link", "proof"]
    password: CurrentPassword | UnsetType | None = UNSET
    force_login: bool = False


class SsoStarted(Struct, gc=False, kw_only=True):
    """The client keeps `ticket` and opens `url`. The provider sends it back to `redirect_uri`."""

    url: str
    redirect_uri: str
    ticket: str


class SsoCallbackForm(Struct, kw_only=True):
    """The flow's ticket, plus the provider and query parameters from the callback URL."""

    ticket: Ticket
    provider: ProviderId
    code: Annotated[str, Meta(min_length=1, max_length=8192)]
    state: Annotated[str, Meta(max_length=128)]
    iss: Annotated[str, Meta(max_length=512)] | UnsetType | None = UNSET


class SsoLogin(SsoCallbackForm, kw_only=True):
    """Request body for login_with_sso. `undelete` enables an account that its owner disabled."""

    undelete: bool = False


class SsoSignupObject(Struct, gc=False, kw_only=True):
    """A user whom the provider knows and this server does not. The names are suggestions.

    `mode` says whether they can create an account: `open`, with an `invite`, or `closed`.
    """

    ticket: str
    mode: str
    username: str
    global_name: str | None


class SsoLoginObject(Struct, gc=False, kw_only=True):
    """A regular `login` response, or signup data in `newcomer` if no account is linked."""

    login: LoginObject | UnsetType = UNSET
    newcomer: SsoSignupObject | UnsetType = UNSET


class SsoRegister(Struct, kw_only=True):
    """Request body for register_with_sso. The optional fields are those of register."""

    ticket: Annotated[str, Meta(max_length=32_768)]
    username: Annotated[str, Meta(extra_json_schema={"minLength": 2, "maxLength": 32})]
    global_name: GlobalName | UnsetType | None = UNSET
    invite: Annotated[str, Meta(max_length=64)] | UnsetType | None = UNSET
    claim: Annotated[str, Meta(max_length=128)] | UnsetType | None = UNSET
    guild_creators: GuildCreators | UnsetType = UNSET


class IdentityObject(Struct, gc=False, kw_only=True):
    """A linked account. `provider` is null if the server no longer has this issuer.

    A `managed` one cannot be unlinked. If `confirm_by` is set, the user must log in or
    reauthenticate at the provider by then to stay logged in.
    """

    id: str
    provider: str | None
    issuer: str
    subject: str
    created_at: str
    managed: bool = False
    confirm_by: str | None = None


# Common to all login methods


class OperatorResetObject(Struct, gc=False):
    """A password link that the operator with this username has created in the console."""

    operator: str
    created_at: str


class LoginMethodsObject(Struct, gc=False, kw_only=True):
    """A user's login methods. `operator_resets` is absent if there are none."""

    password: bool
    passkeys: list[PasskeyObject]
    identities: list[IdentityObject]
    operator_resets: list[OperatorResetObject] | UnsetType = UNSET
    recovery_key: bool = False
    recovery_key_created_at: str | UnsetType = UNSET


class ProofObject(Struct, gc=False, kw_only=True):
    """A short-lived proof that this session can send instead of the current password.

    `method_id` is the passkey or single sign-on link that has given it.
    """

    proof: str
    expires_in: int
    method_id: str | UnsetType = UNSET


class TotpQrForm(Struct, kw_only=True):
    """Request body for draw_totp_secret: a secret in Base32 that the client created."""

    secret: Annotated[str, Meta(max_length=128)]


class TotpQr(Struct, gc=False, kw_only=True):
    """The link that sets up an authenticator, and its QR code as a data URI."""

    url: str
    image: str
