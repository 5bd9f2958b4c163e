"""The interface of SSO providers."""

from enum import Enum, auto
from typing import Protocol

from msgspec import Struct

from hearth.core.retry import FailureKind
from hearth.core.users.auth.sso_policy import SsoPolicy


class SsoProviderError(Exception):
    """The provider returned no usable response. The message contains no secrets."""

    def __init__(
        self,
        text: str,
        failure: FailureKind = FailureKind.OPERATOR,
        *,
        maybe_processed: bool = False,
    ) -> None:
        super().__init__(text)
        self.failure = failure
        self.maybe_processed = maybe_processed
        """Whether the request may have succeeded, and only its response was lost."""


class SsoRejection(Enum):
    """Why a provider rejects a refresh token."""

    REMOVED = auto()
    """The response shows that the user has lost access."""
    LOST = auto()
    """It shows that unless most tokens fail alike, as when the provider has lost its keys."""
    IDLE = auto()
    """It would show that, but the token may have expired in an outage, or be a snapshot's."""
    EXPIRED = auto()
    """The provider wants a new login, which says nothing about the user."""


class SsoAuthRequest(Struct, frozen=True, gc=False, kw_only=True):
    """The parameters of one authorization request.

    With `max_age_s`, the user must have authenticated at most that long before `began_s`.
    """

    redirect_uri: str
    state: str
    nonce: str
    verifier: str
    began_s: int
    max_age_s: int | None = None
    force_login: bool = False


class SsoProfile(Struct, frozen=True, gc=False, kw_only=True):
    """A user profile from a provider. Only `subject` is a stable identifier."""

    subject: str
    username: str = ""
    name: str = ""
    groups: tuple[str, ...] | None = None
    """Only those that the policy names. None if they are unknown or not needed."""
    problem: str = ""
    """Why the groups are unknown, or the account is not confirmed."""
    failure: FailureKind = FailureKind.OPERATOR
    """The kind of that problem."""
    refresh_token: bytes | None = None
    """The argument for `SsoProvider.refresh`."""


class SsoProvider(Protocol):
    """An OpenID Connect provider."""

    name: str
    issuer: str
    """Has no trailing slash."""
    new_accounts: str | None
    """The registration mode for its users. None means the server's."""
    policy: SsoPolicy
    problem: str | None
    """Why logins fail, if the operator must know. The next successful login clears it."""
    retry_at: float
    """The monotonic time at which the provider's last `Retry-After` ends."""

    async def login_url(self, visit: SsoAuthRequest) -> str:
        """Return the authorization URL. Raises `SsoProviderError`."""
        ...

    async def exchange_code(self, visit: SsoAuthRequest, code: str) -> SsoProfile:
        """Exchange an authorization code for the user's profile. Raises `SsoProviderError`."""
        ...

    async def refresh(self, token: bytes, *, maybe_used: bool) -> SsoProfile | SsoRejection:
        """Return a user's current groups and next token. Raises `SsoProviderError`."""
        ...

    def is_inherited(self, token: bytes, since: float) -> bool:
        """Return whether a token is older than the Unix time `since`, and may work only once."""
        ...

    async def find_outage(self) -> str:
        """Return why logins fail, as far as that is known without a token."""
        ...
